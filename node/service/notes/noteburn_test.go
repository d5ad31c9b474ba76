package notes

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/propose"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// bareNotes is bareService with all that reading and editing notes needs.
func bareNotes(t *testing.T) (*Service, *statetest.Log) {
	t.Helper()
	s, l := bareService(t)
	trust, err := cluster.ParseTrust([]byte(cluster.NewSecret()))
	if err != nil {
		t.Fatal(err)
	}
	s.trust = trust
	s.sealers = func(kind cluster.SealInfo) (*secrets.Sealer, error) {
		keys, err := s.trust.SealKeys("cluster", kind)
		if err != nil {
			return nil, err
		}
		return secrets.New(keys)
	}
	return s, l
}

// ann is the owner of the notes of bareNotes.
func ann() accounts.Caller {
	return accounts.Caller{Account: "a", Scopes: accounts.TokenScopesOf([]string{meta.TokenRead, meta.TokenWrite})}
}

// testNote makes a note with content so short that its CID contains it.
func (s *Service) testNote(t *testing.T, hash, content string, edit func(*meta.CreateNote)) meta.Note {
	t.Helper()
	cmd := meta.CreateNote{Hash: hash, Code: "c" + hash[3:], Account: "a", Title: "title", Language: "plaintext", Created: state.TruncateToSecond(s.state.Now())}
	if edit != nil {
		edit(&cmd)
	}
	prepared, err := s.prepareContent(t.Context(), "test", cmd.Burn, []byte(content))
	if err != nil {
		t.Fatal(err)
	}
	defer prepared.release()
	cmd.CID = storage.SumCID(prepared.content)
	if cmd.Sealed, err = prepared.sealedKey(s.sealers, hash); err != nil {
		t.Fatal(err)
	}
	statetest.MustRun(t, s.state, cmd)
	return s.noteNow(t, hash)
}

func burns(cmd *meta.CreateNote) { cmd.Burn = true }

func (s *Service) noteNow(t *testing.T, hash string) meta.Note {
	t.Helper()
	n, found, err := s.state.Applied.Note(hash)
	if err != nil || !found {
		t.Fatal(found, err)
	}
	return n
}

func wantRefusal(t *testing.T, what string, err error, kind storage.Kind, code string) {
	t.Helper()
	if err == nil || storage.KindOf(err) != kind || storage.CodeOf(err) != code {
		t.Errorf("%s: %v (code %q), want kind %v, code %s", what, err, storage.CodeOf(err), kind, code)
	}
}

// readers lets many readers read a note at the same time. It returns the contents
// that some got, and counts the error codes of the others.
func (s *Service) readers(ctx context.Context, many int, hash string) (contents []string, codes map[string]int) {
	var mu sync.Mutex
	codes = map[string]int{}
	var wg sync.WaitGroup
	for range many {
		wg.Go(func() {
			v, err := s.ReadNote(ctx, NoteReader{}, hash)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				codes[storage.CodeOf(err)]++
				return
			}
			contents = append(contents, string(v.Content))
			v.Close()
		})
	}
	wg.Wait()
	return contents, codes
}

// TestBurnErases checks that the one reader gets the whole note, and that its record
// then shows only that it was burned.
func TestBurnErases(t *testing.T) {
	t.Parallel()
	s, _ := bareNotes(t)
	was := s.testNote(t, "note0001", "for one", burns)
	v, err := s.ReadNote(t.Context(), NoteReader{}, was.Hash)
	if err != nil {
		t.Fatal(err)
	}
	if string(v.Content) != "for one" || v.Views != 1 || v.Note.Title != "title" || v.Note.Burned != 0 {
		t.Errorf("%q, %d views, %+v", v.Content, v.Views, v.Note)
	}
	v.Close()
	n := s.noteNow(t, was.Hash)
	if n.Burned == 0 || n.Views != 1 || n.Title != "" || n.HasContent() || n.Sealed != nil || n.Code != was.Code || n.Created != was.Created {
		t.Errorf("%+v", n)
	}
	for range 2 {
		_, err = s.ReadNote(t.Context(), NoteReader{Caller: ann()}, was.Hash)
		wantRefusal(t, "read again by its owner", err, storage.KindGone, "note_burned")
	}
	_, err = s.EditNote(t.Context(), ann(), was.Hash, NoteEdit{Title: new("x")})
	wantRefusal(t, "edited", err, storage.KindGone, "note_burned")
	if byCode, err := s.NoteByCode(t.Context(), NoteReader{}, was.Code); err != nil || byCode.Hash != was.Hash {
		t.Errorf("by its code: %+v %v", byCode, err)
	}
	if err := s.DeleteNote(t.Context(), ann(), was.Hash); err != nil {
		t.Error(err)
	}
	wantRefusal(t, "deleted again", s.DeleteNote(t.Context(), ann(), was.Hash), storage.KindNotFound, "not_found")
	_, err = s.NoteByCode(t.Context(), NoteReader{}, was.Code)
	wantRefusal(t, "by its code, deleted", err, storage.KindNotFound, "not_found")
}

// TestBurnUnknownOutcome reads a note while burns have unknown outcomes, and lets the lost entry be
// committed at different times. No reader may get the content without having burned the note, and
// never two of them (invariant I9).
func TestBurnUnknownOutcome(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, c := range []struct {
		name     string
		commitAt time.Duration // 0: never
		healAt   time.Duration
		winners  int
		after    string // error code for the next reader; empty: none
	}{
		{"healed while it is proposed", 0, 3 * time.Second, 1, "note_burned"},
		{"healed while it is asked again", 0, 12 * time.Second, 1, "note_burned"},
		{"committed behind its back", 3 * time.Second, time.Minute, 1, "note_burned"},
		{"committed while it is asked again", 12 * time.Second, time.Minute, 1, "note_burned"},
		{"committed when all had gone", 20 * time.Second, time.Minute, 0, "note_burned"},
		{"never committed", 0, time.Minute, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s, l := bareNotes(t)
				s.testNote(t, "note0001", "for one", burns)
				l.SetFaults(true, false)
				var wg sync.WaitGroup
				wg.Go(func() {
					if c.commitAt != 0 {
						time.Sleep(c.commitAt)
						l.CommitUnknownOutcomeEntries(t)
					}
				})
				wg.Go(func() {
					time.Sleep(c.healAt)
					l.SetFaults(false, false)
				})
				began := time.Now()
				contents, codes := s.readers(t.Context(), 5, "note0001")
				if took := time.Since(began); took > propose.Timeout+burnRetryTimeout+time.Second {
					t.Errorf("answered after %s", took)
				}
				if len(contents) != c.winners || c.winners == 0 && codes["outcome_unknown"] != 5 {
					t.Errorf("%d readers won, the others: %v", len(contents), codes)
				}
				wg.Wait()
				v, err := s.ReadNote(t.Context(), NoteReader{}, "note0001")
				if got := storage.CodeOf(err); got != c.after || (err == nil) != (c.after == "") {
					t.Errorf("the next reader: %v", err)
				}
				if err == nil && string(v.Content) != "for one" {
					t.Errorf("the next reader got %q", v.Content)
				}
			})
		})
	}
}

// TestBurnToldByRecord checks that the note's record shows which burn succeeded
// while the leader can't be reached.
func TestBurnToldByRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, l := bareNotes(t)
		n := s.testNote(t, "note0001", "for one", burns)
		h, other := s.state.Log.WithRequestID(meta.Header{}), s.state.Log.WithRequestID(meta.Header{})
		cmd := meta.BurnNote{Hash: n.Hash, Revision: n.Revision}
		if _, err := s.state.Log.Propose(t.Context(), h, cmd); err != nil {
			t.Fatal(err)
		}
		l.SetFaults(true, true)
		lost := storage.E("test", storage.KindUnknown, nil)
		res, err := s.resolveUnknownBurn(t.Context(), h, cmd, lost)
		if b, ok := res.Value.(meta.Burn); err != nil || !ok || !b.Won || b.Note.Views != 1 {
			t.Errorf("%+v %v", res, err)
		}
		if _, err := s.resolveUnknownBurn(t.Context(), other, cmd, lost); storage.KindOf(err) != storage.KindUnknown {
			t.Errorf("another's: %v", err)
		}
	})
}

// TestBurnOfEdited edits a note between the fetch and the burn. The reader must
// fetch it again, up to noteTries times in all.
func TestBurnOfEdited(t *testing.T) {
	t.Parallel()
	for edits := range noteTries + 1 {
		t.Run(fmt.Sprint(edits, " edits"), func(t *testing.T) {
			t.Parallel()
			s, l := bareNotes(t)
			n := s.testNote(t, "note0001", "edited 0 times", burns)
			done, last := 0, "edited 0 times"
			l.SetBeforeCommitHook(func(int) error {
				if done == edits {
					return nil
				}
				done++
				last = fmt.Sprintf("edited %d times", done)
				sealed, key, err := encryptContent([]byte(last))
				if err != nil {
					return err
				}
				wrapped, err := preparedContent{key: key}.sealedKey(s.sealers, n.Hash)
				if err != nil {
					return err
				}
				return l.CommitCompetingCommand(meta.EditNote{
					Hash: n.Hash, Account: "a", Admin: true, Content: &meta.NoteContent{CID: storage.SumCID(sealed), Sealed: wrapped},
				})
			})
			v, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash)
			if edits == noteTries {
				wantRefusal(t, "edited all the time", err, storage.KindUnavailable, "note_changing")
				if is := s.noteNow(t, n.Hash); is.Burned != 0 || is.Revision != noteTries+1 {
					t.Errorf("%+v", is)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if string(v.Content) != last || done != edits {
				t.Errorf("read %q after %d edits", v.Content, done)
			}
		})
	}
}

// TestBurnNeedsTheContent checks that a note is not burned if its content can't be
// decrypted.
func TestBurnNeedsTheContent(t *testing.T) {
	t.Parallel()
	s, l := bareNotes(t)
	n := s.testNote(t, "note0001", "for one", burns)
	other, err := s.sealers(cluster.SealNotes)
	if err != nil {
		t.Fatal(err)
	}
	_, strange, err := encryptContent(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, sealed := range map[string][]byte{
		"another note's": EncryptNoteKey(other, "note0002", strange), "another key": EncryptNoteKey(other, n.Hash, strange), "garbage": []byte("garbage"),
	} {
		statetest.MustRun(t, s.state, meta.ResealNote{Hash: n.Hash, Revision: n.Revision, Sealed: sealed})
		before := l.EntryCount()
		_, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash)
		wantRefusal(t, name, err, storage.KindUnavailable, "content_unavailable")
		if l.EntryCount() != before || s.noteNow(t, n.Hash).Burned != 0 {
			t.Errorf("%s: burned", name)
		}
	}
	statetest.MustRun(t, s.state, meta.ResealNote{Hash: n.Hash, Revision: n.Revision, Sealed: n.Sealed})
	if v, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash); err != nil || string(v.Content) != "for one" {
		t.Errorf("as it was: %v", err)
	}
}

// TestBurnChecksAgain changes a note between the fetch and the burn. The reader must
// get the same error as if the change had come before the fetch.
func TestBurnChecksAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		kind storage.Kind
		code string
		do   func(hash string) meta.Command
	}{
		{"burned", storage.KindGone, "note_burned", func(hash string) meta.Command { return meta.BurnNote{Hash: hash, Revision: 1} }},
		{"deleted", storage.KindNotFound, "not_found", func(hash string) meta.Command { return meta.DeleteNote{Hash: hash, Account: "a", Admin: true} }},
		{"private", storage.KindNotFound, "not_found", func(hash string) meta.Command {
			return meta.EditNote{Hash: hash, Account: "a", Admin: true, Privacy: new(meta.PrivacyPrivate)}
		}},
		{"with a password", storage.KindForbidden, "password_required", func(hash string) meta.Command {
			return meta.EditNote{Hash: hash, Account: "a", Admin: true, Password: new("$argon2id$")}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s, l := bareNotes(t)
			n := s.testNote(t, "note0001", "for one", burns)
			once := false
			l.SetBeforeCommitHook(func(int) error {
				if once {
					return nil
				}
				once = true
				return l.CommitCompetingCommand(c.do(n.Hash))
			})
			_, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash)
			wantRefusal(t, c.name, err, c.kind, c.code)
		})
	}
}

// TestNoteExpires checks that a note expires for its owner too, and that an edit can
// only extend a note that has not expired. After another 30 days the note is
// reported as not_found.
func TestNoteExpires(t *testing.T) {
	t.Parallel()
	for _, burn := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, l := bareNotes(t)
			const life = 10 * time.Minute
			n := s.testNote(t, "note0001", "for a while", func(cmd *meta.CreateNote) {
				cmd.Burn, cmd.Expires = burn, cmd.Created+life.Milliseconds()
			})
			if !burn {
				if v, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash); err != nil || v.Views != 1 {
					t.Fatal(err)
				}
			}
			if _, err := s.EditNote(t.Context(), ann(), n.Hash, NoteEdit{Expiry: NoteExpiry{Span: time.Hour}}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Hour - time.Second)
			if _, err := s.CheckNote(t.Context(), NoteReader{}, n.Hash); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			for name, c := range map[string]accounts.Caller{"nobody": {}, "its owner": ann()} {
				_, err := s.ReadNote(t.Context(), NoteReader{Caller: c}, n.Hash)
				wantRefusal(t, name, err, storage.KindGone, "note_expired")
			}
			_, err := s.EditNote(t.Context(), ann(), n.Hash, NoteEdit{Expiry: NoteExpiry{Never: true}})
			wantRefusal(t, "edited", err, storage.KindGone, "note_expired")
			const keptFor = 30 * 24 * 60 * 60 * 1000
			l.SetClock(s.state.Now() + keptFor - 1000)
			_, err = s.CheckNote(t.Context(), NoteReader{}, n.Hash)
			wantRefusal(t, "30 days later", err, storage.KindGone, "note_expired")
			l.SetClock(s.state.Now() + keptFor)
			_, err = s.CheckNote(t.Context(), NoteReader{}, n.Hash)
			wantRefusal(t, "and later", err, storage.KindNotFound, "not_found")
			_, err = s.NoteByCode(t.Context(), NoteReader{}, n.Code)
			wantRefusal(t, "by its code", err, storage.KindNotFound, "not_found")
		})
	}
}

// TestNoteExpiresByTheClusterClock checks that a node whose clock is behind does not
// serve a note that has expired by the clock of the cluster.
func TestNoteExpiresByTheClusterClock(t *testing.T) {
	t.Parallel()
	s, l := bareNotes(t)
	n := s.testNote(t, "note0001", "for a while", func(cmd *meta.CreateNote) { cmd.Burn, cmd.Expires = true, cmd.Created+60_000 })
	l.SetClock(s.state.Now() + 60_000)
	_, err := s.ReadNote(t.Context(), NoteReader{Web: true, Addr: netip.MustParseAddr("192.0.2.1")}, n.Hash)
	wantRefusal(t, "behind", err, storage.KindGone, "note_expired")
}

// TestNoteViewsAreWritten checks that views are written at most every five seconds,
// whatever else is counted. Each reader sees a number that includes its own view and
// never falls, even while the log loses entries or reports their outcome late.
func TestNoteViewsAreWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, l := bareNotes(t)
		n := s.testNote(t, "note0001", "often read", nil)
		s.testNote(t, "note0002", "often read, too", nil)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { s.counts.Run(ctx) })
		var views, written int64
		var writtenAt time.Time
		for i := range 600 {
			switch i % 100 {
			case 50:
				l.SetFaults(true, false)
			case 70:
				l.SetFaults(false, false)
			}
			v, err := s.ReadNote(t.Context(), NoteReader{}, n.Hash)
			if err != nil {
				t.Fatal(err)
			}
			v.Close()
			views++
			if v.Views != views {
				t.Fatalf("view %d was shown as %d", views, v.Views)
			}
			s.counts.View("paste001")
			if is := s.noteNow(t, n.Hash).Views; is != written {
				if now := time.Now(); now.Sub(writtenAt) < 4850*time.Millisecond {
					t.Errorf("written %s after the last", now.Sub(writtenAt))
				}
				written, writtenAt = is, time.Now()
			}
			time.Sleep(100 * time.Millisecond)
		}
		if written < views-200 {
			t.Errorf("%d of %d views are written", written, views)
		}
		cancel()
		wg.Wait()
		s.counts.FlushLast(t.Context())
		if is := s.noteNow(t, n.Hash).Views; is != views {
			t.Errorf("%d of %d views are written at the end", is, views)
		}
		got := map[string]float64{}
		s.counts.Metrics(func(name, _ string, read func() float64) { got[name] = read() })
		if n := float64(2 * views); got["counts_gathered_total"] != n || got["counts_flushed_total"] != n || got["counts_dropped_total"] != 0 {
			t.Errorf("%d views of each kind: %v", views, got)
		}
	})
}
