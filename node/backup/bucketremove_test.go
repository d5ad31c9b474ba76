package backup

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// versionsStore has versions with names such as "KEY old", "KEY latest" and "KEY latest-marker". It deletes them only
// singly, and never "KEY locked".
type versionsStore struct {
	mu       sync.Mutex // protects versions
	versions []string
}

// ServeHTTP implements http.Handler.
func (s *versionsStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	query := r.URL.Query()
	switch {
	case r.Method == http.MethodPost, query.Get("versionId") == "locked":
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodDelete:
		name := strings.TrimPrefix(r.URL.Path, "/backups/") + " " + query.Get("versionId")
		s.versions = slices.DeleteFunc(s.versions, func(v string) bool { return v == name })
		w.WriteHeader(http.StatusNoContent)
	default:
		fmt.Fprint(w, "<ListVersionsResult>")
		for _, v := range s.versions {
			key, id, _ := strings.Cut(v, " ")
			element := "Version"
			if strings.HasSuffix(id, "marker") {
				element = "DeleteMarker"
			}
			if strings.HasPrefix(key, query.Get("prefix")) {
				const form = "<%s><Key>%s</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest></%[1]s>"
				fmt.Fprintf(w, form, element, key, id, strings.HasPrefix(id, "latest"))
			}
		}
		fmt.Fprint(w, "</ListVersionsResult>")
	}
}

func TestRemoveOldVersions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ stay, goes []string }{
		"a renewed lock":        {[]string{"locks/a latest"}, []string{"locks/a old"}},
		"a released lock":       {nil, []string{"locks/a latest-marker", "locks/a old"}},
		"one that would return": {[]string{"locks/a latest-marker", "locks/a locked"}, nil},
		"the manifest":          {[]string{"manifest.json latest"}, []string{"manifest.json old", "manifest.json.age old"}},
		"other files":           {[]string{"manifest.json.bak old", "blobs/a old", "locksmith old"}, nil},
	} {
		store := &versionsStore{versions: slices.Concat(c.stay, c.goes)}
		b := bucketIn(t, store)
		b.versioned.Store(true)
		b.removeOldVersions(t.Context())

		store.mu.Lock()
		if !slices.Equal(store.versions, c.stay) {
			t.Errorf("%s: left are %q; %s", name, store.versions, b.versionsKept)
		}
		store.mu.Unlock()
	}
}

func TestJudgeLock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lock string
		left time.Duration
		use  use
		want lockVerdict
	}{
		"its own":                 {"own.prune", 1, pruning, lockHarmless},
		"its own for adding":      {"outer", 1, pruning, lockHarmless},
		"pruning beside adding":   {"other", 1, pruning, lockConflicts},
		"at the end of the lease": {"other", 0, pruning, lockConflicts},
		"after the lease":         {"other", -1, pruning, lockExpired},
		"adding beside adding":    {"other", 1, adding, lockHarmless},
		"adding beside pruning":   {"other.prune", 1, adding, lockConflicts},
	} {
		b := &bucket{ownName: "outer"}
		if got := b.judgeLock(c.lock, "own.prune", c.left, c.use); got != c.want {
			t.Errorf("%s: %d", name, got)
		}
	}
}

func TestPruningABucket(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		other   string
		slept   time.Duration
		refusal string
	}{
		"alone":                 {"blobs/needed", 0, ""},
		"beside another run":    {"locks/other", 0, "another process"},
		"within half the lease": {"blobs/needed", lockLease / 3, ""},
		"after half the lease":  {"blobs/needed", lockLease/2 + time.Second, "not renewed"},
	} {
		const expired = "blobs/expired"
		store := &namesStore{names: []string{expired, c.other}}
		b := bucketIn(t, store)
		err := b.withLock(t.Context(), pruning, func(ctx context.Context) error {
			b.renewed.Store(new(time.Now().Add(-c.slept)))
			_, err := b.removeAll(ctx, blobsDir, func(file string) (bool, error) { return file == expired, nil })
			return err
		})

		checkRefusal(t, name, err, c.refusal)
		if left := store.list(); slices.Contains(left, expired) != (err != nil) || !slices.Contains(left, c.other) {
			t.Errorf("%s: the store has %q", name, left)
		}
	}
}

func TestAgeOfLocksAtAFullStore(t *testing.T) {
	t.Parallel()
	const limit = lockLease + signatureSkewMax
	for name, c := range map[string]struct {
		lock    string
		age     time.Duration
		refusal string
	}{
		"expired by any clock":     {"locks/other", limit + time.Minute, ""},
		"expired only by this one": {"locks/other", limit - time.Minute, "another process"},
		"its own":                  {"locks/own", 0, ""},
	} {
		b := bucketIn(t, &namesStore{names: []string{c.lock}, age: c.age})
		checkRefusal(t, name, b.checkNoOtherLock(t.Context(), "locks/own"), c.refusal)
	}
}

func TestRemoveLocksTakesOnlyTheOwners(t *testing.T) {
	t.Parallel()
	others := []string{"locks/n2-a", "locks/n10-a"}
	store := &namesStore{names: append([]string{"locks/n1-a", "locks/n1-b.prune"}, others...)}
	address := bucketScheme + bucketIn(t, store).client.EndpointURL().String() + "/backups"

	err := RemoveLocks(t.Context(), address, Access{CredentialsFile: fileWith(t, "ID secret"), Region: "here", Owner: "n1"})
	if err != nil || !slices.Equal(store.list(), others) {
		t.Errorf("the store has %q: %v", store.list(), err)
	}
}
