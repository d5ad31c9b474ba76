package backup

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/storage"
)

// namesStore is an S3 store that keeps only the names of the objects in its one bucket.
type namesStore struct {
	mu      sync.Mutex // protects the fields below
	names   []string
	refuses bool // it writes an object, and answers with an error
	full    bool
	age     time.Duration // of all objects
}

// ServeHTTP implements http.Handler.
func (s *namesStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := strings.TrimPrefix(r.URL.Path, "/backups/")
	s.names = slices.DeleteFunc(s.names, func(n string) bool { return n == name })
	switch r.Method {
	case http.MethodPut:
		if s.full {
			w.WriteHeader(http.StatusInsufficientStorage)
			return
		}
		if s.names = append(s.names, name); s.refuses {
			w.WriteHeader(http.StatusForbidden)
		}
	case http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	default:
		list := ""
		for _, name := range s.names {
			if strings.HasPrefix(name, r.URL.Query().Get("prefix")) {
				list += "<Contents><Key>" + name + "</Key><LastModified>" + time.Now().Add(-s.age).UTC().Format(time.RFC3339) + "</LastModified></Contents>"
			}
		}
		_, _ = fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", list)
	}
}

func (s *namesStore) list() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.names)
}

func bucketIn(t *testing.T, s http.Handler) *bucket {
	t.Helper()
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	b, err := openBucket(bucketScheme+server.URL+"/backups", Access{CredentialsFile: fileWith(t, "ID secret"), Region: "here"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.close)
	return b
}

// TestFailedLockIsRemoved checks that no lock stays when the store has written it and reported an error.
func TestFailedLockIsRemoved(t *testing.T) {
	t.Parallel()
	store := &namesStore{refuses: true}
	err := bucketIn(t, store).withLock(t.Context(), pruning, func(context.Context) error { return nil })
	if storage.KindOf(err) != storage.KindForbidden || len(store.list()) > 0 {
		t.Errorf("the store has %q: %v", store.list(), err)
	}
}

// TestSleepEndsTheLock checks that a run changes nothing once its machine has slept for longer than a lock lasts.
// Another process may have pruned the blobs that it relies on, or may rely on those that it would remove.
func TestSleepEndsTheLock(t *testing.T) {
	t.Parallel()
	store := &namesStore{}
	b := bucketIn(t, store)
	err := b.withLock(t.Context(), adding, func(ctx context.Context) error {
		if err := b.put(ctx, "blob", strings.NewReader("x"), 1); err != nil {
			return err
		}
		b.renewed.Store(new(b.renewed.Load().Add(-lockLease))) // as if the wall clock had moved on, and no timer
		for _, err := range []error{b.put(ctx, manifestFile, strings.NewReader("x"), 1), b.remove(ctx, "blob")} {
			if storage.KindOf(err) != storage.KindUnavailable {
				t.Errorf("a change after the sleep: %v", err)
			}
		}
		return nil
	})
	if names := store.list(); err != nil || !slices.Contains(names, "blob") || slices.Contains(names, manifestFile) {
		t.Errorf("the store has %q: %v", names, err)
	}
}

func TestPruningAFullStore(t *testing.T) {
	t.Parallel()
	const blob = blobsDir + "/expired"
	other := []string{locksDir + "/other"}
	for name, c := range map[string]struct {
		before, during     []string // files of another process
		staysFull, deletes bool
	}{
		"no lock fits":                   {nil, nil, true, true},
		"a lock fits later":              {nil, nil, false, true},
		"another process is running":     {other, nil, true, false},
		"another process uses the room":  {nil, other, false, false},
		"another process has finished":   {nil, []string{snapshotsDir + "/2.json"}, false, false},
		"another process fills it again": {nil, other, true, false},
	} {
		store := &namesStore{full: true, names: append([]string{blob}, c.before...)}
		b := bucketIn(t, store)
		err := b.withLock(t.Context(), freeing, func(ctx context.Context) error {
			store.mu.Lock()
			store.full, store.names = c.staysFull, append(store.names, c.during...)
			store.mu.Unlock()
			_, err := b.removeAll(ctx, blobsDir, func(string) (bool, error) { return true, nil })
			return err
		})
		left := store.list()
		deleted := err == nil && len(left) == 0
		refused := storage.KindOf(err) == storage.KindConflict && slices.Contains(left, blob)
		if deleted != c.deletes || refused == c.deletes {
			t.Errorf("%s: the store has %q: %v", name, left, err)
		}
	}
}
