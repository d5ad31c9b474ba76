package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// newSharing returns a cluster in which ann has the bucket "one" with the objects "in/a" and "out", and bob and eve have a
// key. The returned function sets ann's policy.
func newSharing(t *testing.T) (w *world, share func(grants ...Grant)) {
	t.Helper()
	w = newStore(t)
	w.must(w.raise(Level3))
	for i, id := range []string{"ann", "bob", "eve"} {
		if id != "ann" {
			w.must(CreateAccount{ID: id, Email: id + "@example.org"})
		}
		w.must(CreateS3Key{ID: id + "-key", Account: id, Name: "k", Hash: secret(byte(10 + i)), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	}
	w.must(w.object("in/a", 1000))
	w.must(w.object("out", 1000))
	return w, func(grants ...Grant) {
		t.Helper()
		c := SetBucketText{Bucket: "one", Kind: TextPolicy, Grants: grants}
		if len(grants) > 0 {
			c.Text = []byte("{}")
		}
		w.must(c)
		w.sound(t)
	}
}

func by(account string) Header { return Header{Actor: Actor{Account: account, Key: account + "-key"}} }

// TestSharedBucket checks what another account can do with a policy, and that no command has an effect once the policy is
// withdrawn.
func TestSharedBucket(t *testing.T) {
	t.Parallel()
	w, share := newSharing(t)
	w.must(CreateBucket{Name: "bobs", Account: "bob"})
	found := func(bucket, key string) Object {
		t.Helper()
		o, err := w.f.Object(bucket, key, "", w.now)
		if err != nil || !o.Found {
			t.Fatalf("%s in %s: %+v, %v", key, bucket, o, err)
		}
		return o.Object
	}
	a, out := found("one", "in/a"), found("one", "out")
	copyOf := func(o Object, bucket, key string) CopyObject {
		return CopyObject{FromBucket: "one", FromKey: o.Key, FromETag: o.ETag, FromModified: o.Modified, Bucket: bucket, Key: key}
	}
	cid := sized(1000, 1)
	commands := []Command{ // in this order: each is about what the ones before it left
		w.object("in/b", 1000),
		copyOf(a, "bobs", "a"),
		copyOf(a, "one", "in/c"),
		BeginUpload{ID: "u", Bucket: "one", Key: "in/parts"},
		PutPart{Upload: "u", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)},
		CompleteUpload{Upload: "u", Revision: 1, Parts: 1, Size: 1000, ETag: "e-1"},
		BeginUpload{ID: "v", Bucket: "one", Key: "in/parts"},
		AbortUpload{Upload: "v"},
		DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "in/b"}}},
	}
	refused := func(account string, c Command) {
		t.Helper()
		w.refused(by(account), c, storage.KindForbidden, errcode.AccessDenied)
	}
	for _, c := range commands[:4] {
		refused("bob", c)
	}
	share(Grant{Account: "bob", Actions: ActionGet | ActionAdd | ActionReplace | ActionDelete, Prefix: "in/"})
	for _, c := range commands {
		if r := w.do(by("bob"), c); r.Err != nil {
			t.Fatalf("%T: %v", c, r.Err)
		}
	}
	refused("eve", commands[0])
	for _, properties := range []ObjectProperties{{Access: AccessPublic}, {Lock: ObjectLock{Hold: true}}} { // those are up to the owner
		c := w.object("in/b", 1000)
		c.Properties = properties
		refused("bob", c)
	}
	for _, c := range []Command{
		w.object("b", 1000), copyOf(out, "bobs", "out"), copyOf(a, "one", "c"),
		BeginUpload{ID: "w", Bucket: "one", Key: "parts"},
		UpdateBucket{Name: "one", Public: new(true)},
		DeleteBucket{Name: "one"},
		SetBucketText{Bucket: "one", Kind: TextPolicy},
	} {
		refused("bob", c)
	}
	many := w.do(by("bob"), DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "out"}, {Key: "in/c"}}})
	equal(t, "deletions", many, Result{Index: many.Index, Value: ObjectsDeleted{Refused: map[int64]string{0: errcode.AccessDenied}}})

	parts := found("one", "in/parts")
	w.refused(by("bob"), copyOf(parts, "bobs", "parts"), storage.KindInvalid, "other_owner")
	equal(t, "used by ann", w.account("ann").UsedBytes, int64(3000)) // in/a, out and in/parts
	equal(t, "used by bob", w.account("bob").UsedBytes, int64(1000))

	w.must(BeginUpload{ID: "anns", Bucket: "one", Key: "in/x"})
	refused("bob", AbortUpload{Upload: "anns"}) // another key began it
	if r := w.do(by("bob"), BeginUpload{ID: "bobs", Bucket: "one", Key: "in/x"}); r.Err != nil {
		t.Fatal(r.Err)
	}
	share()
	refused("bob", w.object("in/late", 1000))
	refused("bob", PutPart{Upload: "bobs", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)})
	refused("bob", AbortUpload{Upload: "bobs"})
	w.sound(t)
}

// TestRightsToRead checks for whom policies, ACLs and the public access block open an object.
func TestRightsToRead(t *testing.T) {
	t.Parallel()
	everybody, bob := Grant{Actions: ActionGet, Prefix: "in/"}, Grant{Account: "bob", Actions: ActionGet, Prefix: "in/"}
	for name, tt := range map[string]struct {
		bucket Bucket
		access ObjectAccess
		want   [3]bool // of anonymous clients, bob and eve
	}{
		"private":                          {},
		"public bucket":                    {bucket: Bucket{Public: true}, want: [3]bool{true, true, true}},
		"private object in it":             {bucket: Bucket{Public: true}, access: AccessPrivate},
		"public object":                    {access: AccessPublic, want: [3]bool{true, true, true}},
		"policy for everybody":             {bucket: Bucket{Grants: []Grant{everybody}}, want: [3]bool{true, true, true}},
		"a private object under it":        {bucket: Bucket{Grants: []Grant{everybody}}, access: AccessPrivate, want: [3]bool{true, true, true}},
		"policy for bob":                   {bucket: Bucket{Grants: []Grant{bob}}, want: [3]bool{false, true, false}},
		"policy for other names":           {bucket: Bucket{Grants: []Grant{{Actions: ActionGet, Prefix: "in/b"}, {Actions: ActionGet, Prefix: "in/", Exact: true}}}},
		"policy for other acts":            {bucket: Bucket{Grants: []Grant{{Actions: ^ActionGet}}}},
		"everything public, and the block": {bucket: Bucket{Public: true, Grants: []Grant{everybody}, Block: BlockPublic}, access: AccessPublic},
		"the block and a policy for bob":   {bucket: Bucket{Public: true, Grants: []Grant{everybody, bob}, Block: BlockPublic}, want: [3]bool{false, true, false}},
		"the block was switched off":       {bucket: Bucket{Public: true, Block: BlockNothing}, want: [3]bool{true, true, true}},
	} {
		tt.bucket.Account = "ann"
		o := Object{Key: "in/a", Properties: ObjectProperties{Access: tt.access}}
		equal(t, name, [3]bool{tt.bucket.Shows("", o, ""), tt.bucket.Shows("bob", o, ""), tt.bucket.Shows("eve", o, "")}, tt.want)
		equal(t, name+", for its owner", tt.bucket.Shows("ann", o, ""), true)
	}
	equal(t, "no bucket", Bucket{}.Shows("", Object{Key: "a"}, ""), false)
}

// TestGrantsAreBounded checks which grants a bucket can't have, and that a refused policy leaves the old one.
func TestGrantsAreBounded(t *testing.T) {
	t.Parallel()
	w, share := newSharing(t)
	old := Grant{Account: "bob", Actions: ActionGet}
	share(old)
	refused := func(code string, kind storage.Kind, grants ...Grant) {
		t.Helper()
		w.refused(Header{}, SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("new"), Grants: grants}, kind, code)
	}
	refused(errcode.InvalidGrants, storage.KindInvalid, Grant{Account: "nobody", Actions: ActionGet})
	refused(errcode.InvalidGrants, storage.KindInvalid, make([]Grant, GrantsMax+1)...)
	refused(errcode.InvalidGrants, storage.KindInvalid, Grant{Prefix: string(make([]byte, GrantsTextMax+1)), Actions: ActionGet})
	refused("invalid_parameter", storage.KindInvalid)
	w.refused(Header{}, SetBucketText{Bucket: "one", Kind: TextCORS, Text: []byte("x"), Grants: []Grant{old}}, storage.KindInvalid, "invalid_parameter")

	w.must(UpdateBucket{Name: "one", Block: new(BlockPublic)})
	refused(errcode.PublicBlocked, storage.KindForbidden, Grant{Actions: ActionGet})
	w.refused(Header{}, UpdateBucket{Name: "one", Public: new(true)}, storage.KindForbidden, errcode.PublicBlocked)
	public := w.object("in/b", 1000)
	public.Properties.Access = AccessPublic
	w.refused(Header{}, public, storage.KindForbidden, errcode.PublicBlocked)
	w.refused(Header{}, BeginUpload{ID: "u", Bucket: "one", Key: "a", Properties: public.Properties}, storage.KindForbidden, errcode.PublicBlocked)

	b, _, err := w.f.Bucket("one")
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "grants", b.Grants, []Grant{old})
	text, err := w.f.BucketText(b, TextPolicy)
	equal(t, "text", []any{string(text), err}, []any{"{}", error(nil)})
}

// TestPublicBucketsOfOldMembers checks that no account copies from a public bucket of another one while members of an older
// version, which would refuse that, apply the same log.
func TestPublicBucketsOfOldMembers(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(UpdateBucket{Name: "one", Public: new(true)})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	w.must(CreateS3Key{ID: "bob-key", Account: "bob", Name: "k", Hash: secret(10), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	w.must(CreateBucket{Name: "bobs", Account: "bob"})
	w.must(w.object("a", 1000))
	o, err := w.f.Object("one", "a", "", w.now)
	if err != nil {
		t.Fatal(err)
	}
	c := CopyObject{FromBucket: "one", FromKey: "a", FromETag: o.Object.ETag, FromModified: o.Object.Modified, Bucket: "bobs", Key: "a"}
	w.refused(by("bob"), c, storage.KindForbidden, errcode.AccessDenied)
	w.must(w.raise(Level3))
	if r := w.do(by("bob"), c); r.Err != nil {
		t.Error(r.Err)
	}
}

// TestVersionsOfGuests checks that others read, list and delete old versions only if a policy says so, and that they change
// neither the lock nor the ACL of a version.
func TestVersionsOfGuests(t *testing.T) {
	t.Parallel()
	w, share := newSharing(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled), Public: new(true)})
	w.must(CreateBucket{Name: "bobs", Account: "bob"})
	w.must(w.object("in/a", 1000))
	o, err := w.f.Object("one", "in/a", VersionNull, w.now)
	if err != nil || !o.Found {
		t.Fatalf("%+v, %v", o, err)
	}
	old := CopyObject{FromBucket: "one", FromKey: "in/a", FromVersion: VersionNull, FromETag: o.Object.ETag, FromModified: o.Object.Modified, Bucket: "bobs", Key: "a"}
	erase := DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "in/a", Version: VersionNull}}}
	w.refused(by("bob"), old, storage.KindForbidden, errcode.AccessDenied)

	share(Grant{Account: "bob", Actions: ActionGet | ActionAdd | ActionReplace | ActionDelete, Prefix: "in/"})
	w.refused(by("bob"), old, storage.KindForbidden, errcode.AccessDenied)
	if r := w.do(by("bob"), erase); r.Err != nil || valueOf[ObjectsDeleted](t, r.Value).Refused[0] != errcode.AccessDenied {
		t.Errorf("without a right to versions: %+v", r)
	}
	w.refused(by("bob"), UpdateObject{Bucket: "one", Key: "in/a", Access: new(AccessPublic)}, storage.KindForbidden, errcode.AccessDenied)

	share(Grant{Account: "bob", Actions: ActionsOnObjects, Prefix: "in/"})
	for _, c := range []Command{old, erase} {
		if r := w.do(by("bob"), c); r.Err != nil {
			t.Errorf("%T: %v", c, r.Err)
		}
	}
	if o, err := w.f.Object("one", "in/a", VersionNull, w.now); err != nil || o.Found {
		t.Errorf("the version is still there: %+v, %v", o, err)
	}
	w.must(UpdateBucket{Name: "one", Block: new(BlockPublic)})
	w.refused(Header{}, UpdateObject{Bucket: "one", Key: "in/a", Access: new(AccessPublic)}, storage.KindForbidden, errcode.PublicBlocked)
	w.must(UpdateObject{Bucket: "one", Key: "in/a", Access: new(AccessPrivate)})
	w.sound(t)
}
