//go:build !quick

package testcluster_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestDeletedFiles makes the mistakes of an operator who cleans up the data directory of a single node, and follows the advice.
func TestDeletedFiles(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 1, processes.Options{})
	m := &damagedMachine{p: p, bin: bin, dir: p.Dir(0), key: p.Account(100_000)}
	database, backup := filepath.Join(m.dir, "blobs", "db"), filepath.Join(t.TempDir(), "backup")
	large := content(100, 3<<20)

	m.upload(t, content(1, 500), content(2, 30_000), large)
	removeAll(t, m.dir, "blobs/db/*.log", "meta/*/*.log", "logs/*.log")
	m.upload(t, content(3, 600), content(4, 1900<<10))
	p.WaitFor("a new WAL", func() bool { return strings.Contains(p.LogText(0), "never delete *.log") })
	m.upload(t, content(5, 700))
	m.runAsOperator(t, "backup", "create", backup)
	p.Stop(0)
	removeAll(t, m.dir, "blobs/db/*.log", "meta/*/*.log", "logs/*.log")
	m.mustLose(t, 0, "without the WALs")

	tables := matches(t, database, "*.sst")
	at := slices.IndexFunc(tables, func(path string) bool {
		table, err := os.ReadFile(path)
		return err == nil && bytes.Contains(table, large[:100])
	})
	removeAll(t, database, filepath.Base(tables[at]))
	if status, out := runTool(t, bin, "fsck", "--data-dir", m.dir); status == 0 || !strings.Contains(out, "start the node") {
		t.Errorf("fsck without a table: %s", out)
	}
	m.mustLose(t, 1, "without a table")
	m.refill(t, backup)

	database += "-2"
	removeAll(t, database, "marker.*")
	remedy := datadir.BlobStoreRemedy(database)
	if _, out := runTool(t, bin, "fsck", "--data-dir", m.dir); !strings.Contains(out, remedy) {
		t.Errorf("fsck without the markers: %s", out)
	}
	if _, message, _ := m.startAndRead(t); !strings.Contains(message, remedy) {
		t.Errorf("serve without the markers: %s", message)
	}
	if err := os.Rename(database, filepath.Join(t.TempDir(), "damaged")); err != nil {
		t.Fatal(err)
	}
	m.refill(t, backup)
}

// TestMovedFilesReturn checks that a single node refuses to start without files that it needs, and has everything once they are back.
func TestMovedFilesReturn(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 1, processes.Options{})
	m := &damagedMachine{p: p, bin: bin, dir: p.Dir(0), key: p.Account(100_000)}
	m.upload(t, content(1, 500), content(2, 30_000))
	p.Kill(0)

	for _, missing := range []struct {
		paths []string
		says  string
	}{
		{matches(t, m.dir, "blobs/db/*.log"), "*.log files"},
		{[]string{filepath.Join(m.dir, datadir.Raft), filepath.Join(m.dir, datadir.Meta)}, "no other node has them"},
		{[]string{filepath.Join(m.dir, datadir.Blobs)}, "no other node has its content"},
	} {
		putBack := moveAside(t, missing.paths)
		if status, out := runTool(t, bin, "fsck", "--data-dir", m.dir); status == 0 {
			t.Errorf("fsck without %q: %s", missing.paths, out)
		}
		if status, message, _ := m.startAndRead(t); status != 78 || !strings.Contains(message, missing.says) {
			t.Fatalf("serve without %q: status %d: %s", missing.paths, status, message)
		}

		putBack()
		m.mustLose(t, 0, "with the files back")
	}
}

func moveAside(t *testing.T, paths []string) (putBack func()) {
	t.Helper()
	aside := t.TempDir()
	rename := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}

	for _, path := range paths {
		rename(path, filepath.Join(aside, filepath.Base(path)))
	}
	return func() {
		for _, path := range paths {
			rename(filepath.Join(aside, filepath.Base(path)), path)
		}
	}
}

func removeAll(t *testing.T, dir string, globs ...string) {
	t.Helper()
	for _, glob := range globs {
		paths, err := filepath.Glob(filepath.Join(dir, glob))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func (m *damagedMachine) upload(t *testing.T, contents ...[]byte) {
	t.Helper()
	for _, b := range contents {
		if _, err := m.p.PutUntil(t.Context(), 0, m.key, b, 30); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if m.balance, err = m.p.Client(0, m.key).Balance(); err != nil {
		t.Fatal(err)
	}
}

func (m *damagedMachine) runAsOperator(t *testing.T, args ...string) {
	t.Helper()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(m.p.OperatorToken()), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, out := runTool(t, m.bin, append(args, "--url=http://"+m.p.Addr(0), "--admin-token-file="+token)...); status != 0 {
		t.Fatalf("%q: %s", args, out)
	}
}

func (m *damagedMachine) mustLose(t *testing.T, want int, when string) {
	t.Helper()
	if status, message, lost := m.startAndRead(t); status != 0 || lost != want {
		t.Fatalf("%s: status %d, %d losses: %s", when, status, lost, message)
	}
}

// refill starts the node, brings back all its content, and stops it.
func (m *damagedMachine) refill(t *testing.T, backup string) {
	t.Helper()
	m.p.Start(0)
	m.p.WaitReady()
	m.runAsOperator(t, "backup", "refill", backup)
	if lost := countLosses(t, m.p, m.key, m.balance); lost > 0 {
		t.Fatalf("%d losses after the refill", lost)
	}
	m.p.Stop(0)
}
