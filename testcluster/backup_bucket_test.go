package testcluster_test

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// meddler handles a request on its way to a store. It may pass it on to next.
type meddler func(w http.ResponseWriter, r *http.Request, next http.Handler)

// storeProxy stands before a store, and lets a test meddle with its requests.
type storeProxy struct {
	url    string
	meddle atomic.Pointer[meddler]
}

func newStoreProxy(t *testing.T, addr string) *storeProxy {
	t.Helper()
	next := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr}) // it keeps the host, which is signed
	next.Transport = &http.Transport{DisableKeepAlives: true}
	next.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	p := &storeProxy{}
	p.set(nil)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if meddle := *p.meddle.Load(); meddle != nil {
			meddle(w, r, next)
			return
		}
		next.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	p.url = s.URL
	return p
}

func (p *storeProxy) set(m meddler) { p.meddle.Store(&m) }

// rewriting returns a meddler that changes the answers to GET requests whose URL contains a text.
func rewriting(text string, change func(w http.ResponseWriter, body []byte)) meddler {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method != http.MethodGet || !strings.Contains(r.URL.String(), text) {
			next.ServeHTTP(w, r)
			return
		}
		response := httptest.NewRecorder()
		next.ServeHTTP(response, r)
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		change(w, response.Body.Bytes())
	}
}

func secretFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	rewrite(t, path, []byte(text+"\n"))
	return path
}

func newBackupKey(t *testing.T) string {
	t.Helper()
	key, err := backup.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// TestBackupInBucket makes backups to a store that loses bytes, breaks off, and has other users.
func TestBackupInBucket(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, store := testcluster.Start(t, 1, testcluster.Options{}), testcluster.Start(t, 1, testcluster.Options{})
	_, key := c.Account(1000)
	for i := range 3 {
		if _, _, err := c.Client(0, key).Put(content(uint64(i), 1000), 30); err != nil {
			t.Fatal(err)
		}
	}
	k, proxy := newBucketKey(t, store), newStoreProxy(t, store.Addr(0))
	s3 := k.client(t, store, 0, "").Client
	put := func(t *testing.T, name string, b []byte) {
		t.Helper()
		if _, err := s3.PutObject(t.Context(), "backups", name, bytes.NewReader(b), int64(len(b)), minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	access := backup.Access{CredentialsFile: secretFile(t, k.ID+" "+k.Secret)}
	run := func(prefix string, test func(t *testing.T, o backup.CreateOptions)) {
		t.Run(prefix, func(t *testing.T) {
			proxy.set(nil)
			o := backup.CreateOptions{Dir: "s3:" + proxy.url + "/backups/" + prefix, Access: access, Source: &source{c: c}}
			if r, err := backup.Create(t.Context(), o); err != nil || r.Fetched != 3 || r.Verified != 3 {
				t.Fatalf("%+v: %v", r, err)
			}
			test(t, o)
		})
	}
	run("rot", func(t *testing.T, o backup.CreateOptions) {
		t.Helper()
		for o := range s3.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "rot/blobs/", Recursive: true}) {
			put(t, o.Key, make([]byte, o.Size))
			break
		}
		if r, err := backup.Create(t.Context(), o); err != nil || r.Damaged != 1 || r.Fetched != 1 || r.Kept != 2 {
			t.Errorf("the sample must find a damaged file: %+v: %v", r, err)
		}
	})
	for prefix, folder := range map[string]string{"wrong-blobs": "/blobs/", "wrong-snapshot": ".snap"} {
		run(prefix, func(t *testing.T, o backup.CreateOptions) {
			t.Helper()
			proxy.set(rewriting(folder, func(w http.ResponseWriter, body []byte) { _, _ = w.Write(make([]byte, len(body))) }))
			if _, err := backup.Create(t.Context(), o); storage.KindOf(err) != storage.KindCorrupt {
				t.Errorf("a backup that can't be read back: %v", err)
			}
		})
	}
	run("broken", func(t *testing.T, o backup.CreateOptions) {
		t.Helper()
		var breaks atomic.Int64
		proxy.set(rewriting("/blobs/", func(w http.ResponseWriter, body []byte) {
			if breaks.Add(-1) >= 0 {
				body = body[:len(body)/2]
			}
			_, _ = w.Write(body)
		}))
		restore := backup.RestoreOptions{Dir: o.Dir, Access: access, DataDir: filepath.Join(t.TempDir(), "new"), AllowLost: true}
		breaks.Store(1000)
		if r, err := backup.Restore(t.Context(), restore); storage.KindOf(err) != storage.KindUnavailable {
			t.Errorf("content is not lost because the store fails: %+v: %v", r, err)
		}
		breaks.Store(2)
		if r, err := backup.Restore(t.Context(), restore); err != nil || r.Blobs != 3 {
			t.Errorf("two transfers broke off: %+v: %v", r, err)
		}
	})
	run("left", func(t *testing.T, o backup.CreateOptions) {
		t.Helper()
		o.Prune, o.Access.Owner = true, "first"
		proxy.set(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method == http.MethodDelete {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			next.ServeHTTP(w, r)
		})
		if _, err := backup.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		proxy.set(nil)
		for _, owner := range []string{"", "firs", "second", "first"} {
			access := o.Access
			access.Owner = owner
			if err := backup.RemoveLocks(t.Context(), o.Dir, access); err != nil {
				t.Fatal(err)
			}
			if _, err := backup.Create(t.Context(), o); (err == nil) != (owner == "first") {
				t.Errorf("after owner %q has removed its locks: %v", owner, err)
			}
		}
		for o := range s3.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "left/locks/"}) {
			t.Errorf("%s is left: %v", o.Key, o.Err)
		}
	})
	for prefix, name := range map[string]string{"foreign-manifest": "manifest.json", "foreign-lock": "locks/job"} {
		run(prefix, func(t *testing.T, o backup.CreateOptions) {
			t.Helper()
			o.Dir += "/app"
			put(t, prefix+"/app/"+name, []byte(`{"name":"myapp"}`))
			if _, err := backup.Create(t.Context(), o); storage.KindOf(err) != storage.KindConflict || !strings.Contains(backup.ErrorMessage(err), "would destroy") {
				t.Errorf("beside the %s of another program: %v", name, err)
			}
		})
	}
	run("shared", func(t *testing.T, o backup.CreateOptions) {
		t.Helper()
		o.Prune = true
		put(t, "shared/locks/other", nil)
		if r, err := backup.Create(t.Context(), o); err != nil || !strings.Contains(r.NotPruned, "locks/other") {
			t.Errorf("beside a process that adds: %+v: %v", r, err)
		}
		put(t, "shared/locks/other.prune", nil)
		if _, err := backup.Create(t.Context(), o); storage.KindOf(err) != storage.KindConflict {
			t.Errorf("beside a process that prunes: %v", err)
		}
		year := regexp.MustCompile(`(other(?:\.prune)?</Key><LastModified>)\d{4}`)
		proxy.set(rewriting("locks", func(w http.ResponseWriter, body []byte) { _, _ = w.Write(year.ReplaceAll(body, []byte("${1}2001"))) }))
		if r, err := backup.Create(t.Context(), o); err != nil || r.NotPruned != "" {
			t.Errorf("after both have died: %+v: %v", r, err)
		}
		for o := range s3.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "shared/locks/"}) {
			t.Errorf("%s is left: %v", o.Key, o.Err)
		}
	})
}

// TestEncryptedBackup checks that the files of an encrypted backup reveal nothing, and that one backup never
// mixes keys.
func TestEncryptedBackup(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 1, testcluster.Options{})
	account, key := c.Account(1000)
	texts := [][]byte{content(1, 1000), content(2, 200_000)}
	for _, b := range texts {
		if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
			t.Fatal(err)
		}
	}
	access := backup.Access{KeyFile: secretFile(t, newBackupKey(t))}
	create := func(dir string, access backup.Access, stop int64) (backup.CreateReport, error) {
		return backup.Create(t.Context(), backup.CreateOptions{Dir: dir, Access: access, Source: &source{c: c, stop: stop}})
	}
	dir, plain := t.TempDir(), t.TempDir()
	if _, err := create(dir, access, 1); err == nil {
		t.Fatal("the first backup was not interrupted")
	}
	for name, other := range map[string]backup.Access{"no key": {}, "another key": {KeyFile: secretFile(t, newBackupKey(t))}} {
		if _, err := create(dir, other, 0); storage.KindOf(err) != storage.KindUnauthenticated {
			t.Errorf("%s: %v", name, err)
		}
	}
	makeBackup(t, plain, &source{c: c})
	for _, state := range []string{"finished", "unfinished"} {
		if _, err := create(plain, access, 0); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("a key for a %s backup in clear: %v", state, err)
		}
		_ = os.Remove(filepath.Join(plain, "manifest.json")) // the second round finds none
	}
	if r, err := create(dir, access, 0); err != nil || r.Fetched+r.Kept != 2 {
		t.Fatalf("%+v: %v", r, err)
	}
	if r, err := create(dir, access, 0); err != nil || r.Kept != 2 {
		t.Fatalf("%+v: %v", r, err)
	}
	var blobs []string
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if strings.Contains(path, "blobs") {
			blobs = append(blobs, path)
		}
		b, err := os.ReadFile(path)
		for _, secret := range []string{account, string(texts[0][:50]), storage.SumCID(texts[0]).String(), "state_hash"} {
			if strings.Contains(path+string(b), secret) {
				t.Errorf("%s reveals %q", path, secret)
			}
		}
		return err
	})
	if err != nil || len(blobs) != 2 {
		t.Fatalf("%q: %v", blobs, err)
	}
	// One file gets the place of the other. It can be decrypted, and is wrong all the same.
	if err := os.Rename(blobs[0], blobs[1]); err != nil {
		t.Fatal(err)
	}
	if v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: dir, Access: access}); err != nil || len(v.Problems) != 2 {
		t.Errorf("%q: %v", v.Problems, err)
	}
}

// TestBackupsAreKept checks that pruning spares the backups of some days, with content that was deleted since.
func TestBackupsAreKept(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const day = 24 * time.Hour
	c, dir := testcluster.Start(t, 1, testcluster.Options{}), t.TempDir()
	_, key := c.Account(1000)
	// made makes a backup with content that no other one has, and dates it back.
	made := func(age time.Duration) backup.Manifest {
		b := content(uint64(age), 1000)
		if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
			t.Fatal(err)
		}
		m := makeBackup(t, dir, &source{c: c}).Manifest
		m.Created, m.Time = m.Created.Add(-age), m.Time.Add(-age)
		text, err := json.Marshal(m)
		if err == nil {
			err = c.Client(0, key).Delete(storage.SumCID(b))
		}
		if err != nil {
			t.Fatal(err)
		}
		rewrite(t, filepath.Join(dir, "snapshots", m.Name+".json"), text)
		return m
	}
	old, recent := made(11*day), made(2*day)
	for _, step := range []struct {
		keep   time.Duration
		pruned int64
	}{{10 * day, 0}, {7 * day, 3}} { // pruning waits until it is worth it; a manifest, a snapshot and a blob
		r, err := backup.Create(t.Context(), backup.CreateOptions{Dir: dir, Source: &source{c: c}, Prune: true, Keep: step.keep})
		if err != nil || r.Pruned != step.pruned || r.NotPruned != "" {
			t.Errorf("keeping %s: %+v: %v", step.keep, r, err)
		}
	}
	if v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: dir, Index: recent.Index}); err != nil || v.Checked != 1 || len(v.Problems) != 0 {
		t.Errorf("the recent backup: %+v: %v", v, err)
	}
	if _, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: dir, Index: old.Index}); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("the old backup: %v", err)
	}
}
