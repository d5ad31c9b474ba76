package audit

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// sink is an output that a test can make fail or hang.
type sink struct {
	mu    sync.Mutex
	text  bytes.Buffer
	fails bool
	hangs chan struct{}
}

func (s *sink) Write(p []byte) (int, error) {
	if s.hangs != nil {
		<-s.hangs
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fails {
		return 0, syscall.ENOSPC
	}
	return s.text.Write(p)
}

func (s *sink) setFailing(fails bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fails = fails
}

func (s *sink) count(text string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(s.text.String(), text)
}

// start opens a log, and returns it with the messages that it reports.
func start(t *testing.T, path string, out *sink) (*Log, *sink) {
	t.Helper()
	messages := &sink{}
	l := New(path, out, slog.New(slog.NewTextHandler(messages, nil)))
	if path == Stdout { // Open would touch signals, which a synctest bubble forbids
		l.start()
	} else if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	return l, messages
}

func settle() {
	time.Sleep(2 * writePause)
	synctest.Wait()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func holds(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has %q, %v; want %q", filepath.Base(path), got, err, want)
	}
}

func TestRotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "logs")
		must(t, os.Mkdir(dir, 0o700))
		path := filepath.Join(dir, "audit.log")
		l, messages := start(t, path, nil)
		add := func(line string) { l.Append([]byte(line + "\n")); settle() }
		add("first")
		must(t, os.Rename(path, path+".1"))
		add("renamed")
		holds(t, path+".1", "first\n")
		holds(t, path, "renamed\n")
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the new file: %v, %v", info, err)
		}
		must(t, os.Truncate(path, 0))
		add("truncated")
		holds(t, path, "truncated\n")

		must(t, os.RemoveAll(dir))
		add("without a directory")
		if l.Failures() == 0 || messages.count("cannot write the audit log") != 1 {
			t.Errorf("%d failures, and the messages %s", l.Failures(), &messages.text)
		}
		must(t, os.Mkdir(dir, 0o700))
		l.Append([]byte("last\n"))
		l.Close()
		holds(t, path, "without a directory\nlast\n")
	})
}

func TestOpen(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	if err := New(filepath.Join(path, "below"), nil, slog.New(slog.DiscardHandler)).Open(); err == nil || !strings.HasPrefix(err.Error(), "audit-log: ") {
		t.Errorf("without a directory: %v", err)
	}
	must(t, os.WriteFile(path, []byte(`{"half`), 0o600))
	must(t, os.Chmod(path, 0o644))
	l, messages := start(t, path, nil)
	l.Append([]byte("{}\n"))
	l.Close()
	holds(t, path, "{\"half\n{}\n")
	if messages.count("every user of this machine can read") != 1 {
		t.Errorf("messages: %s", &messages.text)
	}
}

// Every line is either written or counted, and a healthy output loses none of a burst that exceeds the queue.
func TestFullQueue(t *testing.T) {
	t.Parallel()
	line := []byte(strings.Repeat("x", 1<<20-1) + "\n")
	const fit, sent = queueMax >> 20, queueMax>>20 + 3
	for name, want := range map[string]int{"healthy": sent, "failing": fit, "hanging": fit} {
		synctest.Test(t, func(t *testing.T) {
			out := &sink{fails: name == "failing"}
			if name == "hanging" {
				out.hangs = make(chan struct{})
			}
			l, messages := start(t, Stdout, out)
			began := time.Now()
			for range sent {
				l.Append(line)
			}
			if took := time.Since(began); took > stalledAfter {
				t.Errorf("%s: requests waited for %v", name, took)
			}
			out.setFailing(false)
			if out.hangs != nil {
				close(out.hangs)
			}
			settle()
			l.Close()
			if out.count("\n") != want || l.Dropped() != uint64(sent-want) || messages.count("dropping audit log lines") != min(1, sent-want) {
				t.Errorf("%s: %d lines written and %d dropped; messages: %s", name, out.count("\n"), l.Dropped(), &messages.text)
			}
		})
	}
}

func TestLossAtShutdownIsReported(t *testing.T) {
	t.Parallel()
	l, messages := start(t, Stdout, &sink{fails: true})
	l.Append([]byte("a\n"))
	l.Append([]byte("b\n"))
	l.Close()
	if messages.count("lost at shutdown") != 1 || messages.count("lines=2") != 1 {
		t.Errorf("messages: %s", &messages.text)
	}
}

func TestRemoveHalfLine(t *testing.T) {
	t.Parallel()
	for written, kept := range map[string]string{
		"":            "",
		"one\n":       "one\n",
		"on":          "",
		"one\ntwo\nt": "one\ntwo\n",
	} {
		l := New(filepath.Join(t.TempDir(), "audit.log"), nil, slog.New(slog.DiscardHandler))
		must(t, l.openFile())
		_, err := l.file.WriteString("earlier\n" + written)
		must(t, err)

		if n := l.removeHalfLine([]byte(written)); n != len(kept) {
			t.Errorf("%d bytes of %q count as kept", n, written)
		}
		l.closeFile()
		holds(t, l.path, "earlier\n"+kept)
	}
}
