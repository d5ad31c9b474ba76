package testcluster_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/operations"
	"ringbin/testcluster/client"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// rot describes damage to one kind of file.
type rot struct {
	kind  string
	glob  string  // the largest match is damaged
	at    float64 // position as a share of the file's size; -1 and -2: see place
	bytes int     // damaged bytes; 0: see place
}

// rots are the kinds of files in a data directory. Each is damaged after the node
// was killed.
var rots = []rot{
	{"blobs, table", "blobs/db*/*.sst", 0.5, 4},
	{"blobs, log", "blobs/db*/*.log", 0, 0}, // place finds the position, because the file is longer than its contents
	{"blobs, manifest", "blobs/db*/MANIFEST-*", 0.5, 4},
	{"metadata, table", "meta/*/*.sst", 0.5, 4},
	{"metadata, log", "meta/*/*.log", 0, 0},
	{"metadata, manifest", "meta/*/MANIFEST-*", 0.5, 4},
	{"raft.db, first page", "raft/raft.db", 0, 64},
	{"raft.db, entries", "raft/raft.db", -1, 1}, // place finds an entry
	{"raft.db, term and vote", "raft/raft.db", -2, 1},
	{"node.json", "node.json", 0.5, 1},
	{"raft.journal, last entry", "raft/raft.journal", -1, 1},
}

// filesRot damages each kind of file of a node. No client may ever get wrong bytes or a wrong
// balance (invariant I2). The node repairs itself from the others, or stops and logs the reason
// (invariant I16). In either case the cluster still takes writes.
func filesRot(t *testing.T, bin string) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(100_000_000)
	upload := func(n, size int) {
		t.Helper()
		for i := range n {
			if _, err := p.PutUntil(t.Context(), i, key, content(uint64(time.Now().UnixNano()), size), 30); err != nil {
				t.Fatal(err)
			}
		}
	}
	upload(20, 3<<10)
	upload(4, 900<<10)
	// Databases write their logs to tables when they open.
	for i := range p.Len() {
		p.Stop(i)
		p.Start(i)
		p.WaitReady()
	}
	kinds := rots
	if !long() {
		kinds = rots[7:] // with a damaged table, Pebble searches for the flipped bit for seconds
	}
	const at = 1
	for _, r := range kinds {
		t.Run(r.kind, func(t *testing.T) {
			// The metadata's log stays empty until its buffer has filled.
			wait.For(t, uploadMax, "content in the file", func() bool {
				upload(10, 2<<10)
				_, size := largestFile(t, p.Dir(at), r.glob)
				return size > 0
			})
			p.Kill(at)
			mend := flip(t, p.Dir(at), r)
			logged := len(p.LogText(at))
			p.Start(at)
			became := observe(t, p, at, key)
			t.Logf("%-24s %s", r.kind, became)
			upload(5, 1<<10) // the cluster still takes writes
			if strings.HasPrefix(became, "stopped") {
				if text := p.LogText(at)[logged:]; !errorLine.MatchString(text) {
					t.Errorf("I16: it stopped and did not say why: %s", tail(text))
				}
				p.Kill(at)
				mend()
				p.Start(at)
			}
			p.WaitReady()
		})
	}
	p.Check()
	stopProcesses(p)
}

// observe describes what a node does after its start on damaged files: either it
// serves only correct data, or it stops.
func observe(t *testing.T, p *processes.Cluster, at int, key string) string {
	t.Helper()
	from := time.Now()
	for time.Since(from) < testenv.Scale(uploadMax) && !p.Ready(at) {
		if ended, err := p.EndedWithin(at, 100*time.Millisecond); ended {
			return fmt.Sprintf("stopped (%v): %s", err, lastError(p.LogText(at)))
		}
	}
	wrong, refused := 0, 0
	want, err := p.Client((at+1)%p.Len(), key).Balance()
	if err != nil {
		t.Error(err)
	}
	for _, cid := range p.Acked() {
		if _, err := p.Client(at, "").Get(cid); errors.Is(err, client.ErrWrongContent) {
			wrong++
		} else if err != nil {
			refused++
		}
	}
	if got, err := p.Client(at, key).Balance(); err == nil && got != want {
		t.Errorf("I10: balance %d through the damaged node, %d through another", got, want)
	}
	if wrong > 0 {
		t.Errorf("I2: %d complete answers with wrong bytes", wrong)
	}

	// A node that finds the damage late closes its ports some time before it exits.
	reasons, err := p.Reasons(at)
	if refused > 0 || err != nil {
		if ended, exit := p.EndedWithin(at, testenv.Scale(uploadMax)); ended {
			return fmt.Sprintf("stopped while it served (%v): %s", exit, lastError(p.LogText(at)))
		}
	}
	if refused > 0 {
		t.Errorf("I17: %d of %d reads refused, with two good copies elsewhere", refused, len(p.Acked()))
	}
	if err != nil {
		return "serves; " + err.Error()
	}
	delete(reasons, "single_copy")
	return fmt.Sprintf("serves after %s, all bytes right; health names %v", time.Since(from).Round(100*time.Millisecond), reasons)
}

var errorLine = regexp.MustCompile(`(?m)^.*(level=ERROR|^panic|^ringbin:|^Error|^error).*$`)

// lastError returns the last line of a log that reports an error.
func lastError(log string) string {
	lines := errorLine.FindAllString(tail(log), -1)
	if len(lines) == 0 {
		return tail(log)
	}
	last := lines[len(lines)-1]
	return last[:min(len(last), 400)]
}

// largestFile returns the largest match of a pattern in a data directory.
func largestFile(t *testing.T, dir, glob string) (name string, size int64) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, glob))
	if err != nil || len(names) == 0 {
		t.Fatalf("no %s: %v", glob, err)
	}
	size = -1
	for _, n := range names {
		aside := strings.Contains(n, "/db.") // the node has set this database aside
		if st, err := os.Stat(n); err == nil && st.Size() > size && !aside {
			name, size = n, st.Size()
		}
	}
	return name, size
}

// flip flips bits in the largest file of a kind. mend flips them back.
func flip(t *testing.T, dir string, r rot) (mend func()) {
	t.Helper()
	name, _ := largestFile(t, dir, r.glob)
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	at, n := damageRange(t, b, r)
	turn := func() {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		if os.IsNotExist(err) {
			return // the node has replaced the file
		}
		if err != nil {
			t.Fatal(err)
		}
		part := make([]byte, n)
		if _, err = f.ReadAt(part, int64(at)); err == nil {
			for i := range part {
				part[i] ^= 0x40
			}
			_, err = f.WriteAt(part, int64(at))
		}
		if closeErr := f.Close(); err != nil || closeErr != nil {
			t.Fatal(err, closeErr)
		}
	}
	turn()
	return turn
}

// damageRange returns the position and the number of the bytes to damage.
func damageRange(t *testing.T, b []byte, r rot) (at, n int) {
	t.Helper()
	last := func(what string) int {
		i := strings.LastIndex(string(b), what)
		if i < 0 {
			t.Fatalf("%s: no %q in it", r.kind, what)
		}
		return i
	}
	switch {
	case r.at == -1:
		// An upload's log entry contains its content type, far behind the entry's
		// header.
		return last("octet-stream"), r.bytes
	case r.at == -2:
		return last("CurrentTerm") + len("CurrentTerm") + 7, r.bytes
	case r.bytes == 0:
		used := len(strings.TrimRight(string(b), "\x00"))
		return used / 2, 4
	}
	return int(float64(len(b)) * r.at), r.bytes
}

// diskIsReplaced replaces the disk of a node by a blank one. The node returns
// under its name as a new member and fetches its copies. The test logs how long
// that takes.
func diskIsReplaced(t *testing.T, bin string) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(1_000_000_000)
	blobs, size := 24, 1<<20
	if long() {
		blobs, size = 256, 4<<20
	}
	for i := range blobs {
		if _, err := p.PutUntil(t.Context(), i, key, content(uint64(i)|1<<40, size), 30); err != nil {
			t.Fatal(err)
		}
	}
	const at = 2
	before := statusRow(t, p, 0, at)
	p.Kill(at)
	p.Wipe(at)
	from := time.Now()
	p.Start(at)
	// The dead member is removed by hand, unless the cluster has replaced it
	// already because its name is back.
	p.WaitFor("the new node a member, the old one gone", func() bool {
		s, err := p.Status(0)
		if err != nil {
			return false
		}
		back, old := false, false
		for _, m := range s.Nodes {
			old = old || m.ID == before.ID
			back = back || m.Name == before.Name && m.ID != before.ID && m.Alive
		}
		if back && old {
			p.Remove(0, before.ID)
		}
		return back && !old
	})
	p.WaitFor("all copies", p.Converged)
	took := time.Since(from)
	after := statusRow(t, p, 0, at)
	if after.ID == before.ID {
		t.Error("I15: a node with a blank disk is its old self")
	}
	gib := float64(blobs) * float64(size) / (1 << 30)
	t.Logf("disk replaced, %.2f GiB of content: all copies there again %s after the start, %s per GiB", gib,
		took.Round(time.Millisecond), time.Duration(float64(took)/gib).Round(time.Millisecond))
	p.Check()
	stopProcesses(p)
}

func statusRow(t *testing.T, p *processes.Cluster, via, at int) (m operations.MemberStatus) {
	t.Helper()
	name := fmt.Sprintf("n%d", at)
	p.WaitFor("status of "+name, func() bool {
		s, err := p.Status(via)
		if err != nil {
			return false
		}
		for _, row := range s.Nodes {
			if row.Name == name && (m.ID == "" || row.Alive) {
				m = row
			}
		}
		return m.ID != ""
	})
	return m
}
