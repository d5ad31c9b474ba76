package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func moveOf(from, to string) Move {
	return Move{Bucket: "one", Renames: []meta.Rename{{From: from, To: to}}}
}

func putAll(t *testing.T, s *Service, c accounts.Caller, names ...string) {
	t.Helper()
	for _, name := range names {
		statetest.ExpectCode(t, name, put(t, s, c, "one", name, "x"), "")
	}
}

func countBelow(t *testing.T, s *Service, c accounts.Caller, folder string) int {
	t.Helper()
	all, _, err := s.Selected(t.Context(), c, "one", []string{folder}, 10_000)
	statetest.ExpectCode(t, folder, err, "")
	return len(all)
}

func TestMoveWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	s, _, c := newServiceAt(t, meta.Level7, "")
	putAll(t, s, c, "a")
	statetest.ExpectCode(t, "move", statetest.ErrorOf(s.Move(t.Context(), c, moveOf("a", "b"))), errcode.UpgradeUnfinished)
}

func TestRepeatingAnInterruptedMoveFinishesIt(t *testing.T) {
	t.Parallel()
	const files = meta.MovePageMax + 50
	s, st, c := newService(t)
	long := strings.Repeat("n", 900) // so that the size of a command ends each batch
	for i := range files {
		putAll(t, s, c, fmt.Sprint("a/", long, i))
	}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	log, _ := st.Log.(*statetest.Log)
	third := log.EntryCount() + 3
	log.SetBeforeCommitHook(func(entry int) error {
		if entry == third {
			interrupt()
			return ctx.Err()
		}
		return nil
	})
	first, err := s.Move(ctx, c, moveOf("a/", "b/"))
	if moved := countBelow(t, s, c, "b/"); err == nil || moved == 0 || int64(moved) != first.Files || countBelow(t, s, c, "a/") != files-moved {
		t.Fatalf("%d files have moved, and the result is %+v, %v", moved, first, err)
	}

	second, err := s.Move(t.Context(), c, moveOf("a/", "b/"))
	if err != nil || first.Files+second.Files != files || countBelow(t, s, c, "b/") != files || countBelow(t, s, c, "a/") != 0 {
		t.Errorf("the repetition: %+v, %v", second, err)
	}
	last, err := s.Move(t.Context(), c, moveOf("a/", "b/"))
	if err != nil || last.Files != 0 || !slices.Equal(last.Missing, []string{"a/"}) {
		t.Errorf("after the end: %+v, %v", last, err)
	}
}

func TestMoveChecksAllBatchesFirst(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	for i := range meta.MovePageMax {
		putAll(t, s, c, fmt.Sprint("a/", i))
	}
	putAll(t, s, c, "a/last", "b/last")

	_, err := s.Move(t.Context(), c, moveOf("a/", "b/"))
	if storage.CodeOf(err) != errcode.NameTaken || !strings.Contains(err.Error(), "b/last") || countBelow(t, s, c, "b/") != 1 {
		t.Errorf("%v, and %d files are in the destination", err, countBelow(t, s, c, "b/"))
	}
}

func TestMoveTakesAFileThatWasReplacedMeanwhile(t *testing.T) {
	t.Parallel()
	s, st, c := newService(t)
	putAll(t, s, c, "a")
	log, _ := st.Log.(*statetest.Log)
	first := log.EntryCount() + 1
	log.SetBeforeCommitHook(func(entry int) error {
		if entry != first {
			return nil
		}
		return log.CommitCompetingCommand(meta.PutObject{Bucket: "one", Key: "a", CID: storage.SumCID([]byte("y")), ETag: etag("y")})
	})

	moved, err := s.Move(t.Context(), c, moveOf("a", "b"))
	if err != nil || moved.Files != 1 || string(readRange(t, s, c, "b", 0, 1)) != "y" {
		t.Errorf("%+v, %v", moved, err)
	}
}

func TestMovedObjectStillDecrypts(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	_, err := putText(t.Context(), s, c, Protection{Cluster: true}, "hello", nil)
	statetest.ExpectCode(t, "put", err, "")
	statetest.ExpectCode(t, "move", statetest.ErrorOf(s.Move(t.Context(), c, moveOf("k", "l"))), "")
	if got := string(readRange(t, s, c, "l", 0, 5)); got != "hello" {
		t.Errorf("read %q", got)
	}
}

func TestInvalidMoves(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	putAll(t, s, c, "a/1", "b/1", "a/"+strings.Repeat("n", 1000))
	for want, renames := range map[string][]meta.Rename{
		"into itself":          {{From: "a/", To: "a/b/"}},
		"must end with":        {{From: "a/", To: "c"}},
		"selected twice":       {{From: "a/", To: "c/"}, {From: "a/1", To: "1"}},
		"would both be named":  {{From: "a/1", To: "1"}, {From: "b/1", To: "1"}},
		"being moved too":      {{From: "a/", To: "b/"}, {From: "b/", To: "c/"}},
		"would be longer than": {{From: "a/", To: strings.Repeat("c", 30) + "/"}},
	} {
		_, err := s.Move(t.Context(), c, Move{Bucket: "one", Renames: renames})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}
