package objects

import (
	"context"
	"errors"
	"strings"
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// withKey returns a caller with a new key of account a.
func withKey(t *testing.T, s *Service, scopes string, buckets ...string) accounts.Caller {
	t.Helper()
	k, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, "a", accounts.NewKey{
		API: meta.APIS3, Name: "k", Scopes: strings.Split(scopes, ","), Buckets: buckets,
	})
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := s.accounts.Key(t.Context(), k.ID)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func put(t *testing.T, s *Service, c accounts.Caller, bucket, key, b string) error {
	t.Helper()
	w := Write{Bucket: bucket, Key: key}
	if err := s.Check(t.Context(), c, w, int64(len(b))); err != nil {
		return err
	}
	_, err := s.Put(t.Context(), c, w, int64(len(b)), strings.NewReader(b), func() (string, meta.ObjectChecksum, error) { return etag(b), meta.ObjectChecksum{}, nil })
	return err
}

// request is a kind of request for a name in a bucket. owner is a caller with all rights, who prepares
// things.
type request struct {
	name string
	do   func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error
}

// begun returns an upload of the owner with a part.
func begun(t *testing.T, s *Service, owner accounts.Caller, bucket, key string) (meta.Upload, Part) {
	t.Helper()
	u, err := s.Begin(t.Context(), owner, Write{Bucket: bucket, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	p, err := sendPart(t, s, owner, u)
	if err != nil {
		t.Fatal(err)
	}
	return u, p
}

func sendPart(t *testing.T, s *Service, c accounts.Caller, u meta.Upload) (Part, error) {
	t.Helper()
	finish := func() (string, meta.ObjectChecksum, error) { return etag("x"), meta.ObjectChecksum{}, nil }
	return s.UploadPart(t.Context(), c, UploadName{Bucket: u.Bucket, Key: u.Key, ID: u.ID}, 1, 1, strings.NewReader("x"), finish)
}

var requests = []request{
	{"get", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, content, err := s.Open(t.Context(), c, Name{Bucket: bucket, Key: key})
		if err == nil {
			err = content.Close()
		}
		return err
	}},
	{"head", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, err := s.Object(t.Context(), c, Name{Bucket: bucket, Key: key})
		return err
	}},
	{"list", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, err := s.List(t.Context(), c, List{Bucket: bucket, Prefix: key, Limit: 10})
		return err
	}},
	{"list uploads", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, _, err := s.ListUploads(t.Context(), c, meta.UploadList{Bucket: bucket, Prefix: key, Limit: 10})
		return err
	}},
	{"list parts", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		u, _ := begun(t, s, owner, bucket, key)
		_, _, _, err := s.ListParts(t.Context(), c, UploadName{Bucket: bucket, Key: key, ID: u.ID}, 0, 10)
		return err
	}},
	{"add", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		if _, err := s.Delete(t.Context(), owner, Name{Bucket: bucket, Key: key}, Condition{}); err != nil {
			t.Fatal(err)
		}
		return put(t, s, c, bucket, key, "new")
	}},
	{"replace", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		return put(t, s, c, bucket, key, "other")
	}},
	{"begin an upload", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, err := s.Begin(t.Context(), c, Write{Bucket: bucket, Key: key})
		return err
	}},
	{"send a part", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		u, _ := begun(t, s, owner, bucket, key)
		_, err := sendPart(t, s, c, u)
		return err
	}},
	{"copy a part", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		u, _ := begun(t, s, owner, bucket, key)
		_, err := s.UploadPartCopy(t.Context(), c, UploadName{Bucket: bucket, Key: key, ID: u.ID}, 2, Source{Name: Name{Bucket: bucket, Key: key}})
		return err
	}},
	{"complete", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		u, p := begun(t, s, owner, bucket, key)
		_, err := s.CompleteUpload(t.Context(), c, UploadName{Bucket: bucket, Key: key, ID: u.ID}, []Part{p}, Condition{})
		return err
	}},
	{"abort", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, key string) error {
		t.Helper()
		u, _ := begun(t, s, owner, bucket, key)
		return s.Abort(t.Context(), c, bucket, key, u.ID, nil)
	}},
	{"copy", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: bucket, Key: key}}, Write{Bucket: bucket, Key: key}, true)
		return err
	}},
	{"delete", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		_, err := s.Delete(t.Context(), c, Name{Bucket: bucket, Key: key}, Condition{})
		return err
	}},
	{"delete many", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, key string) error {
		t.Helper()
		deleted, err := s.DeleteMany(t.Context(), c, bucket, []meta.ObjectDeletion{{Key: key}}, Condition{})
		if err == nil {
			err = deleted[0].Err
		}
		return err
	}},
}

// ofBuckets are requests for a whole bucket. They ignore the key.
var ofBuckets = []request{
	{"list buckets", func(t *testing.T, s *Service, _, c accounts.Caller, _, _ string) error {
		t.Helper()
		_, err := s.Reachable(t.Context(), c, false)
		return err
	}},
	{"head bucket", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		_, err := s.Locate(t.Context(), c, access.HeadBucket, bucket)
		return err
	}},
	{"read settings", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		_, err := s.Bucket(t.Context(), c, bucket)
		return err
	}},
	{"change settings", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		return s.Configure(t.Context(), c, meta.UpdateBucket{Name: bucket, Rules: &[]meta.ExpiryRule{}})
	}},
	{"make public", func(t *testing.T, s *Service, _, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		return s.SetPublic(t.Context(), c, bucket, false)
	}},
	{"create bucket", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		name := bucket + "-new"
		_, err := s.CreateBucket(t.Context(), c, NewBucket{Name: name})
		if err != nil {
			return err
		}
		return s.DeleteBucket(t.Context(), owner, name)
	}},
	{"delete bucket", func(t *testing.T, s *Service, owner, c accounts.Caller, bucket, _ string) error {
		t.Helper()
		name := bucket + "-old"
		if _, err := s.CreateBucket(t.Context(), owner, NewBucket{Name: name}); err != nil {
			t.Fatal(err)
		}
		err := s.DeleteBucket(t.Context(), c, name)
		if err != nil && s.DeleteBucket(t.Context(), owner, name) != nil {
			t.Error("the bucket is left")
		}
		return err
	}},
}

// TestScopes checks each kind of request with keys of each scope. x means that the request succeeds.
func TestScopes(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	names := []string{"read", "write", "append", "get", "list", "put", "delete", "bypass", "get,put", "read,write"}
	table := map[string]string{
		//                  read write append get list put delete bypass get,put read,write
		"get":             "x    .     x      x   .    .   .      .      x       x",
		"head":            "x    .     x      x   .    .   .      .      x       x",
		"list":            "x    .     x      .   x    .   .      .      .       x",
		"list uploads":    "x    .     x      .   x    .   .      .      .       x",
		"list parts":      "x    .     x      .   x    .   .      .      .       x",
		"add":             ".    x     x      .   .    x   .      .      x       x",
		"replace":         ".    x     .      .   .    x   .      .      x       x",
		"begin an upload": ".    x     x      .   .    x   .      .      x       x",
		"send a part":     ".    x     .      .   .    x   .      .      x       x",
		"copy a part":     ".    .     .      .   .    .   .      .      x       x",
		"complete":        ".    x     .      .   .    x   .      .      x       x",
		"abort":           ".    x     .      .   .    x   .      .      x       x",
		"copy":            ".    .     .      .   .    .   .      .      x       x",
		"delete":          ".    x     .      .   .    .   x      .      .       x",
		"delete many":     ".    x     .      .   .    .   x      .      .       x",
		"list buckets":    "x    .     x      .   x    .   .      .      .       x",
		"head bucket":     "x    .     x      x   x    .   .      .      x       x",
		"read settings":   "x    .     x      x   x    .   .      .      x       x",
		"change settings": ".    x     .      .   .    .   .      .      .       x",
		"make public":     ".    x     .      .   .    .   .      .      .       x",
		"create bucket":   ".    x     x      .   .    x   .      .      x       x",
		"delete bucket":   ".    x     .      .   .    .   .      .      .       x",
	}
	for i, scopes := range names {
		c := withKey(t, s, scopes)
		for _, r := range append(requests, ofBuckets...) {
			if err := put(t, s, owner, "one", "k", "old"); err != nil {
				t.Fatal(err)
			}
			err := r.do(t, s, owner, c, "one", "k")
			if want := strings.Fields(table[r.name])[i] == "x"; want != (err == nil) || err != nil && storage.KindOf(err) != storage.KindForbidden {
				t.Errorf("%s with the scope %s: %v", r.name, scopes, err)
			}
		}
		if scopes != meta.S3Append {
			continue
		}
		for _, r := range requests { // it may replace and delete locks
			if err := put(t, s, owner, "one", "locks/k", "old"); err != nil {
				t.Fatal(err)
			}
			if err := r.do(t, s, owner, c, "one", "locks/k"); err != nil {
				t.Errorf("%s of a lock: %v", r.name, err)
			}
		}
	}
}

// TestPlaces checks that a key for photos/2026/ reaches no other name in any way, and that it can do everything
// there.
func TestPlaces(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	c := withKey(t, s, "read,write", "photos/2026/", "backup", "photos/2027")
	for _, bucket := range []string{"photos", "backup", "other"} {
		if _, err := s.CreateBucket(t.Context(), owner, NewBucket{Name: bucket}); err != nil {
			t.Fatal(err)
		}
	}
	for place, allowed := range map[[2]string]bool{
		{"photos", "2026/a"}: true, {"photos", "2026/"}: true, {"photos", "2027-1"}: true, {"backup", "a"}: true,
		{"photos", "2026"}: false, {"photos", "a/2026/a"}: false, {"photos", "2025/a"}: false, {"other", "2026/a"}: false, {"one", "a"}: false,
	} {
		bucket, key := place[0], place[1]
		for _, r := range requests {
			if err := put(t, s, owner, bucket, key, "old"); err != nil {
				t.Fatal(err)
			}
			err := r.do(t, s, owner, c, bucket, key)
			e, _ := errors.AsType[*storage.Error](err)
			named := e != nil && e.Code == "access_denied" && strings.Contains(e.Text, "photos/2026/, backup, photos/2027")
			if allowed && err != nil || !allowed && !named {
				t.Errorf("%s of %s/%s: %v", r.name, bucket, key, err)
			}
		}
	}
	if err := put(t, s, owner, "photos", "2025/a", "old"); err != nil {
		t.Fatal(err)
	}
	inside := Write{Bucket: "photos", Key: "2026/copy"}
	if _, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "photos", Key: "2025/a"}}, inside, true); storage.CodeOf(err) != "access_denied" {
		t.Errorf("copied from outside: %v", err)
	}
	u, _ := begun(t, s, c, "photos", "2026/u")
	if _, err := s.UploadPartCopy(t.Context(), c, UploadName{Bucket: "photos", Key: "2026/u", ID: u.ID}, 2, Source{Name: Name{Bucket: "photos", Key: "2025/a"}}); storage.CodeOf(err) != "access_denied" {
		t.Errorf("copied a part from outside: %v", err)
	}
	for _, r := range ofBuckets {
		err := r.do(t, s, owner, c, "photos", "")
		if want := r.name == "list buckets" || r.name == "head bucket"; want != (err == nil) {
			t.Errorf("%s of a bucket with a place: %v", r.name, err)
		}
	}
	shown, err := s.Reachable(t.Context(), c, false)
	if err != nil || len(shown) != 2 || shown[0].Name != "backup" || shown[1].Name != "photos" {
		t.Errorf("ListBuckets shows %+v, %v", shown, err)
	}
	if err := s.Configure(t.Context(), c, meta.UpdateBucket{Name: "backup", Rules: &[]meta.ExpiryRule{}}); err != nil {
		t.Errorf("settings of a whole bucket: %v", err)
	}
	if _, err := s.CreateBucket(t.Context(), c, NewBucket{Name: "photos"}); storage.CodeOf(err) != "bucket_owned" {
		t.Errorf("create the bucket that is there: %v", err)
	}
}

// TestCheckAsksTheLeader: only a small write that this node's metadata allows needs no up-to-date metadata.
func TestCheckAsksTheLeader(t *testing.T) {
	t.Parallel()
	s, st, c := newService(t)
	asked := 0
	st.CatchUp = func(context.Context) error { asked++; return nil }
	for name, w := range map[string]struct {
		bucket string
		size   int64
		asks   int
		code   string
	}{
		"small":          {"one", localCheckMax, 0, ""},
		"large":          {"one", localCheckMax + 1, 1, ""},
		"unknown size":   {"one", -1, 1, ""},
		"unknown bucket": {"two", 1, 1, "no_such_bucket"},
	} {
		asked = 0
		err := s.Check(t.Context(), c, Write{Bucket: w.bucket, Key: "k"}, w.size)
		if asked != w.asks || (err == nil) != (w.code == "") || err != nil && storage.CodeOf(err) != w.code {
			t.Errorf("%s: the leader was asked %d times, want %d; %v", name, asked, w.asks, err)
		}
	}
}
