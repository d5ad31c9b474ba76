package meta

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// objectModel predicts the behaviour of the metadata of the S3 API, in code as simple as
// possible.
type objectModel struct {
	time    int64
	buckets map[string]*bucketInModel
	uploads map[string]*uploadInModel
	blocked map[storage.CID]int64
	calls   map[Call]callInModel
	dates   bool // the cluster is at Level3
	keys    bool // it is at Level5, and has a master key
}

type bucketInModel struct {
	account string
	objects map[string]*objectInModel // including expired ones that are not removed yet
	rules   []ExpiryRule
	public  bool
	guest   Grant // of the policy, for everything; without Actions there is no policy
}

// admits predicts whether the policy lets the actor of a command use a name.
func (b *bucketInModel) admits(h Header, name string) bool {
	return b.invites(h) && strings.HasPrefix(name, b.guest.Prefix)
}

// invites predicts whether the actor of a command may use any name.
func (b *bucketInModel) invites(h Header) bool {
	return b.guest.Actions != 0 && (b.guest.Account == "" || b.guest.Account == h.Actor.Account)
}

// expiry predicts the midnight at which something expires, or returns 0.
func (b *bucketInModel) expiry(key string, since int64, days func(ExpiryRule) int64) int64 {
	first := int64(0)
	for _, r := range b.rules {
		if r.Disabled || days(r) == 0 || !strings.HasPrefix(key, r.Prefix) {
			continue
		}
		at := time.UnixMilli(since).UTC().AddDate(0, 0, int(days(r))+1).Truncate(24 * time.Hour).UnixMilli()
		if first == 0 || at < first {
			first = at
		}
	}
	return first
}

func (b *bucketInModel) expired(o *objectInModel, now int64) bool {
	end := b.expiry(o.Key, o.Modified, func(r ExpiryRule) int64 { return r.Days })
	return end != 0 && end <= now
}

// object returns an object that has not expired, or nil.
func (m *objectModel) object(b *bucketInModel, key string) *objectInModel {
	if o := b.objects[key]; o != nil && !b.expired(o, m.time) {
		return o
	}
	return nil
}

type objectInModel struct {
	Object

	upload *uploadInModel // nil: it is one content
}

type uploadInModel struct {
	bucket *bucketInModel
	name   string // of the bucket
	key    string
	header ObjectHeader
	parts  map[int64]*Part
	by     string // key that began it, from Level3 on

	encryption Encryption

	references int64 // that it counts while it is unfinished
	begun      int64
	expires    int64 // 0: it was completed
	rev        uint64
}

type callInModel struct {
	value any
	until int64
}

func newObjectModel() *objectModel {
	return &objectModel{
		buckets: map[string]*bucketInModel{}, uploads: map[string]*uploadInModel{}, blocked: map[storage.CID]int64{}, calls: map[Call]callInModel{},
	}
}

// use returns a bucket that the actor of a command may change, or the code of a refusal. Guests are those of the
// policy whom the command does not need the owner for; nil: nobody.
func (m *objectModel) use(h Header, name string, guest func(*bucketInModel) bool) (*bucketInModel, string) {
	b := m.buckets[name]
	switch {
	case b == nil:
		return nil, "no_such_bucket"
	case h.Actor.Account != "" && h.Actor.Account != b.account && (guest == nil || !guest(b)):
		return nil, "access_denied"
	}
	return b, ""
}

// useKey is use for an object.
func (m *objectModel) useKey(h Header, name, key string) (*bucketInModel, string) {
	return m.use(h, name, func(b *bucketInModel) bool { return b.admits(h, key) })
}

// open returns an upload that has not ended, or the code of a refusal.
func (m *objectModel) open(h Header, id string) (*uploadInModel, string) {
	u := m.uploads[id]
	if u == nil || u.expires != 0 && u.expires <= m.time || u.expires == 0 && m.users(u) == 0 {
		return nil, "no_such_upload"
	}
	if m.buckets[u.name] != u.bucket {
		return nil, "no_such_upload"
	}
	_, code := m.useKey(h, u.name, u.key)
	if code == "" && appends(h, u.key) && u.by != "" && u.by != h.Actor.Key {
		code = "append_only"
	}
	return u, code
}

// users returns how many objects have the parts of an upload.
func (m *objectModel) users(u *uploadInModel) (n int64) {
	for _, b := range m.buckets {
		for _, o := range b.objects {
			if o.upload == u {
				n++
			}
		}
	}
	return n
}

func (c ObjectMatch) refuses(o *objectInModel) string {
	switch {
	case c.ETag != "" && o == nil:
		return "no_such_key"
	case c.Absent && o != nil, c.ETag != "" && c.ETag != o.ETag:
		return "precondition_failed"
	}
	return ""
}

// appends reports whether the key of a command must not change an object.
func appends(h Header, name string) bool {
	return h.Actor.Key == "ann-appends" && !strings.HasPrefix(name, "locks/")
}

// do predicts the value of a command, or the code of its refusal.
func (m *objectModel) do(h Header, c Command) (any, string) {
	switch c := c.(type) {
	case CreateBucket:
		switch b := m.buckets[c.Name]; {
		case h.Actor.Account != "" && h.Actor.Account != c.Account:
			return nil, "not_own_account"
		case b != nil && b.account == c.Account:
			return nil, "bucket_owned"
		case b != nil:
			return nil, "bucket_exists"
		}
		m.buckets[c.Name] = &bucketInModel{account: c.Account, objects: map[string]*objectInModel{}, public: c.Public}
		return nil, ""
	case SetBucketText:
		b, code := m.use(h, c.Bucket, nil)
		if code == "" && h.Actor.Key == "ann-appends" {
			code = "append_only"
		}
		if code == "" {
			b.guest = append(c.Grants, Grant{})[0]
		}
		return nil, code
	case UpdateBucket:
		b, code := m.use(h, c.Name, nil)
		if code == "" && h.Actor.Key == "ann-appends" {
			code = "append_only"
		}
		if code == "" && c.Rules != nil {
			b.rules = *c.Rules
		}
		if code == "" && c.Public != nil {
			b.public = *c.Public
		}
		return nil, code
	case DeleteBucket:
		b, code := m.use(h, c.Name, nil)
		if code == "" && len(b.objects) > 0 {
			code = "bucket_not_empty"
		}
		if code == "" {
			delete(m.buckets, c.Name)
		}
		return nil, code
	case PutObject:
		return m.put(h, c)
	case CopyObject:
		return m.copy(h, c)
	case DeleteObjects:
		return m.remove(h, c)
	case BeginUpload:
		b, code := m.useKey(h, c.Bucket, c.Key)
		if code == "" {
			u := &uploadInModel{bucket: b, name: c.Bucket, key: c.Key, header: c.Header, parts: map[int64]*Part{}, begun: m.time, expires: m.time + 7*dayMillis}
			if u.encryption = c.Encryption; m.dates {
				u.by, u.references = h.Actor.Key, 1+m.further(Object{Key: c.Key, Header: c.Header})
			}
			m.uploads[c.ID] = u
		}
		return nil, code
	case PutPart:
		u, code := m.unfinished(h, c.Upload)
		if code == "" && c.Mode != u.encryption.Mode {
			code = "invalid_parameter"
		}
		if _, blocked := m.blocked[c.CID]; code == "" && blocked {
			code = "content_blocked"
		}
		if code != "" {
			return nil, code
		}
		u.rev++
		u.parts[c.Number] = &Part{CID: c.CID, ETag: c.ETag, Modified: m.time}
		return ObjectWritten{Size: sizeInModel(c.CID, c.Mode), ETag: c.ETag, Modified: m.time}, ""
	case DropParts:
		u, code := m.unfinished(h, c.Upload)
		if code == "" {
			u.rev++
			for _, n := range c.Numbers {
				delete(u.parts, n)
			}
		}
		return nil, code
	case CompleteUpload:
		return m.complete(h, c)
	case AbortUpload:
		u, code := m.unfinished(h, c.Upload)
		if code == "" {
			u.expires = m.time
		}
		return nil, code
	}
	panic(fmt.Sprintf("the model knows no %T", c))
}

func (m *objectModel) unfinished(h Header, id string) (*uploadInModel, string) {
	u, code := m.open(h, id)
	if code == "" && u.expires == 0 {
		code = "no_such_upload"
	}
	return u, code
}

func (m *objectModel) put(h Header, c PutObject) (any, string) {
	b, code := m.useKey(h, c.Bucket, c.Key)
	if code != "" {
		return nil, code
	}
	if known := m.calls[c.Call]; known.until > m.time {
		return known.value, ""
	}
	old := m.object(b, c.Key)
	if code := c.Match.refuses(old); code != "" {
		return nil, code
	}
	if _, blocked := m.blocked[c.CID]; blocked {
		return nil, "content_blocked"
	}
	if old != nil && appends(h, c.Key) {
		same := map[EncryptionMode]bool{Unencrypted: old.CID == c.CID, WithClusterKey: old.CID.Size() == c.CID.Size() && old.ETag == c.ETag}
		if old.upload == nil && old.Encryption.Mode == c.Encryption.Mode && same[c.Encryption.Mode] && !old.TakenDown {
			return Bucket{}.objectWrittenResult(old.Object), ""
		}
		return nil, "append_only"
	}
	o := Object{Key: c.Key, Size: sizeInModel(c.CID, c.Encryption.Mode), ETag: c.ETag, Modified: m.time, CID: c.CID, Header: c.Header, Encryption: c.Encryption}
	o.References = m.further(o)
	return m.write(b, &objectInModel{Object: o}, c.Call)
}

// sizeInModel predicts how many bytes of an object a blob has.
func sizeInModel(cid storage.CID, mode EncryptionMode) (size int64) {
	if mode == Unencrypted {
		return cid.Size()
	}
	for left := cid.Size(); left > 0; left -= 65536 + 32 {
		size += min(left-32, 65536)
	}
	return size
}

// further predicts how many references an object counts as besides those of its content.
func (m *objectModel) further(o Object) int64 {
	if !m.dates {
		return 0
	}
	return int64(len(o.Key)+len(o.Header.ContentType)-1) / 1024
}

func (m *objectModel) write(b *bucketInModel, o *objectInModel, call Call) (any, string) {
	b.objects[o.Key] = o
	if call != (Call{}) {
		m.calls[call] = callInModel{value: Bucket{}.objectWrittenResult(o.Object), until: m.time + 10*minute}
	}
	return Bucket{}.objectWrittenResult(o.Object), ""
}

func (m *objectModel) copy(h Header, c CopyObject) (any, string) {
	from, code := m.use(h, c.FromBucket, func(b *bucketInModel) bool { return m.dates && b.public || b.admits(h, c.FromKey) })
	if code != "" {
		return nil, code
	}
	b, code := m.useKey(h, c.Bucket, c.Key)
	if code != "" {
		return nil, code
	}
	if b.account != from.account && h.Actor.Account == "" {
		return nil, "access_denied"
	}
	source, old := m.object(from, c.FromKey), m.object(b, c.Key)
	if source == nil {
		return nil, "no_such_key"
	}
	if b.account != from.account && source.upload != nil && c.Content == nil {
		return nil, "other_owner"
	}
	if source.ETag != c.FromETag || source.Modified != c.FromModified || !source.Encryption.Equal(c.FromEncryption) {
		return nil, "source_changed"
	}
	if code := c.Match.refuses(old); code != "" {
		return nil, code
	}
	if old != nil && appends(h, c.Key) {
		return nil, "append_only"
	}
	o := *source
	if o.Encryption = c.Encryption; c.Content != nil {
		o.CID, o.ETag, o.Upload, o.Parts, o.upload = c.Content.CID, c.Content.ETag, "", 0, nil
	}
	if _, blocked := m.blocked[o.CID]; o.upload == nil && (blocked || o.TakenDown) {
		return nil, "content_blocked"
	}
	o.Key, o.Modified = c.Key, m.time
	if c.Header != nil {
		o.Header = *c.Header
	}
	o.References = m.further(o.Object)
	return m.write(b, &o, c.Call)
}

func (m *objectModel) remove(h Header, c DeleteObjects) (any, string) {
	b, code := m.use(h, c.Bucket, func(b *bucketInModel) bool { return b.invites(h) })
	if code != "" {
		return nil, code
	}
	var res ObjectsDeleted
	for i, d := range c.Objects {
		o := m.object(b, d.Key)
		code := ObjectMatch{ETag: d.ETag}.refuses(o)
		if _, denied := m.useKey(h, c.Bucket, d.Key); denied != "" {
			code = denied
		}
		if code == "" && o != nil && appends(h, d.Key) {
			code = "append_only"
		}
		if code == "" {
			delete(b.objects, d.Key)
			continue
		}
		if res.Refused == nil {
			res.Refused = map[int64]string{}
		}
		res.Refused[int64(i)] = code
	}
	return res, ""
}

func (m *objectModel) complete(h Header, c CompleteUpload) (any, string) {
	u, code := m.open(h, c.Upload)
	if code != "" {
		return nil, code
	}
	old := m.object(u.bucket, u.key)
	if u.expires == 0 {
		if old == nil || old.upload != u || old.ETag != c.ETag {
			return nil, "no_such_upload"
		}
		return Bucket{}.objectWrittenResult(old.Object), ""
	}
	if u.rev != c.Revision {
		return nil, "upload_changed"
	}
	if code := c.Match.refuses(old); code != "" {
		return nil, code
	}
	if old != nil && appends(h, u.key) {
		return nil, "append_only"
	}
	for _, n := range c.Drop {
		delete(u.parts, n)
	}
	u.expires, u.by = 0, ""
	o := Object{Key: u.key, Size: c.Size, ETag: c.ETag, Modified: m.time, Upload: c.Upload, Parts: c.Parts, Header: u.header, Encryption: u.encryption}
	o.References = m.further(o)
	return m.write(u.bucket, &objectInModel{Object: o, upload: u}, Call{})
}

// TestObjectModel checks that the metadata of S3 answers as the model predicts and has
// the same contents, and that neither check nor audit finds a problem.
func TestObjectModel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		s := newObjectScript(w, picker(rt))
		m := s.m
		for range rapid.IntRange(10, 120).Draw(rt, "steps") {
			m.compareParts(rt, w) // each time, so that it finds parts in memory that are out of date
			if s.pick(6) == 0 {
				s.aside()
				continue
			}
			h, c := s.command()
			m.time = w.now
			got := w.do(h, c)
			want, code := m.do(h, c)
			switch {
			case got.Err != nil && got.Err.Code != code, got.Err == nil && code != "":
				rt.Fatalf("%T %+v by %+v: %+v, want %q", c, c, h.Actor, got, code)
			case got.Err == nil && want != nil:
				equal(rt, fmt.Sprintf("%T %+v", c, c), got.Value, want)
			}
		}
		if s.pick(2) == 0 {
			s.expire()
		}
		w.sweep(1 + s.pick(3))
		m.compare(t, rt, w, s.pick)
	})
}

// compareParts compares the parts of objects, which the metadata keeps in memory, with those of their
// uploads.
func (m *objectModel) compareParts(rt *rapid.T, w *world) {
	rt.Helper()
	for name, b := range m.buckets {
		for key, o := range b.objects {
			if o.upload == nil || b.expired(o, w.now) {
				continue
			}
			var want []storage.CID
			blocked := false
			for _, n := range slices.Sorted(maps.Keys(o.upload.parts)) {
				p := o.upload.parts[n]
				_, down := m.blocked[p.CID]
				want, blocked = append(want, p.CID), blocked || down || p.TakenDown
			}
			got, err := w.f.ObjectParts(name, key, "", w.now)
			if err != nil || got.Blocked != blocked || !slices.Equal(got.Parts, want) {
				rt.Errorf("object %s of %s: blocked %t, parts %v, %v; want %t, %v", key, name, got.Blocked, got.Parts, err, blocked, want)
			}
		}
	}
}

func (m *objectModel) compare(t *testing.T, rt *rapid.T, w *world, pick func(int) int) {
	t.Helper()
	m.time = w.now
	m.compareParts(rt, w)
	used := map[string]int64{}
	references, uploads := map[string]int64{}, map[string]int64{} // of records, without those of content
	objects := int64(0)
	for name, b := range m.buckets {
		var bytes int64
		for key, o := range b.objects {
			replaced, err := w.f.ObjectToReplace(name, key, w.now)
			if err != nil {
				rt.Fatal(err)
			}
			got, err := w.f.Object(name, key, "", w.now)
			equal(rt, "object to replace", replaced, got)
			_, blocked := m.blocked[o.CID]
			if b.expired(o, w.now) {
				if err != nil || got.Found {
					rt.Errorf("expired object %s of %s: %+v, %v", key, name, got, err)
				}
				got.Object = o.Object
			} else if err != nil || !got.Found || got.Blocked != (o.upload == nil && (blocked || o.TakenDown)) {
				rt.Errorf("object %s of %s: %+v, %v", key, name, got, err)
			}
			equal(rt, "object", got.Object, o.Object)
			references[b.account] += o.References
			if bytes += o.Size; o.upload == nil && !o.TakenDown {
				used[b.account] += stored(o.CID)
			}
		}
		objects += int64(len(b.objects))
		got, found, err := w.f.Bucket(name)
		if err != nil || !found || got.Account != b.account || got.Public != b.public || !slices.EqualFunc(got.Rules, b.rules, ExpiryRule.Equal) || got.Objects != int64(len(b.objects)) || got.Bytes != bytes {
			rt.Errorf("bucket %s: %+v, %t, %v; want %d objects of %d bytes", name, got, found, err, len(b.objects), bytes)
		}
		m.compareLists(rt, w, name, pick)
	}
	for id, u := range m.uploads {
		users := m.users(u)
		alive := u.expires == 0 && users > 0 || u.expires > m.time && m.buckets[u.name] == u.bucket
		got, err := w.f.Upload(id, 0, PartsMax)
		if err != nil || got.Found != alive || alive && len(got.Parts) != len(u.parts) {
			rt.Errorf("upload %s: %+v, %v; want found %t with %d parts", id, got, err, alive, len(u.parts))
		}
		if !alive {
			continue
		}
		if u.expires != 0 && u.references > 0 {
			references[u.bucket.account] += u.references
			uploads[u.bucket.account]++
		}
		var size int64
		for _, p := range u.parts {
			if size += p.CID.Size(); !p.TakenDown {
				used[u.bucket.account] += stored(p.CID)
			}
		}
		if users > 1 {
			used[u.bucket.account] += (users - 1) * size
		}
	}
	for _, account := range []string{"ann", "bob"} {
		equal(rt, "used by "+account, w.account(account).UsedBytes, used[account])
		equal(rt, "unfinished uploads of "+account, w.account(account).Free.Uploads, uploads[account])
		equal(rt, "references of records of "+account, w.account(account).Free.References-w.references(account), references[account])
	}
	counts := w.f.RecordCounts()
	equal(rt, "counts", []int64{counts.Buckets, counts.Objects}, []int64{int64(len(m.buckets)), objects})
	if err := w.f.Check(t.Context(), func(problem string) { rt.Errorf("%s", problem) }); err != nil {
		rt.Fatal(err)
	}
	if _, err := w.f.Audit(t.Context()); err != nil {
		rt.Error(err)
	}
}

// references returns how many references to content an account has. Each copy of an object in
// parts counts as one.
func (w *world) references(account string) (n int64) {
	w.t.Helper()
	err := w.f.view("test", func(r table.Reader) {
		forEachReference(r, func(_ refID, ref refRecord) {
			if ref.Account == account {
				n++
			}
		})
		table.Scan(r, []byte{tableUploads}, func(_, v []byte) bool {
			var u Upload
			err := table.Unmarshal(v, &u)
			if u.Account == account && u.Objects > 1 {
				n += u.Objects - 1
			}
			table.AbortOnError(err)
			return true
		})
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return n
}

// compareLists compares lists of a bucket, page by page, with a sorted slice.
func (m *objectModel) compareLists(rt *rapid.T, w *world, bucket string, pick func(int) int) {
	rt.Helper()
	var names []string
	for _, name := range slices.Sorted(maps.Keys(m.buckets[bucket].objects)) {
		if m.object(m.buckets[bucket], name) != nil {
			names = append(names, name)
		}
	}
	prefixes, delimiters := []string{"", "a", "a/", "b", "ä", "x"}, []string{"", "/", "b", "/b"}
	l := ObjectList{Bucket: bucket, Prefix: prefixes[pick(len(prefixes))], Delimiter: delimiters[pick(len(delimiters))], Limit: 1 + pick(4), Now: w.now}
	if pick(2) == 0 {
		l.After = append(objectKeys, "a/b/", "a1", "0")[pick(len(objectKeys)+3)]
	}
	equal(rt, fmt.Sprintf("%+v of %q", l, names), listAll(rt, w.f, l), foldedNames(names, l))
}

// foldedNames returns the names and common prefixes that a list has on all its pages.
func foldedNames(names []string, l ObjectList) []string {
	items := []string{}
	for _, name := range names {
		rest, ok := strings.CutPrefix(name, l.Prefix)
		if !ok {
			continue
		}
		if before, _, folded := strings.Cut(rest, cmp.Or(l.Delimiter, "\x00")); folded {
			name = l.Prefix + before + l.Delimiter
		}
		if name > l.After && !slices.Contains(items, name) {
			items = append(items, name)
		}
	}
	return items
}

// listAll returns the names and common prefixes on all pages of a list.
func listAll(t tester, f *FSM, l ObjectList) []string {
	t.Helper()
	all := []string{}
	for {
		page, err := f.Objects(l)
		if err != nil {
			t.Fatal(err)
		}
		items := slices.Clone(page.Prefixes)
		for _, o := range page.Objects {
			items = append(items, o.Key)
		}
		slices.Sort(items)
		all = append(all, items...)
		if len(items) > l.Limit || page.More && (len(items) != l.Limit || page.Last != items[len(items)-1]) {
			t.Fatalf("%+v gives the page %+v", l, page)
		}
		if !page.More {
			return all
		}
		l.After = page.Last
	}
}

// TestObjectDeterminism checks that one log gives one state, however its entries are
// batched, and even if a snapshot replaces its beginning.
func TestObjectDeterminism(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		s := newObjectScript(w, picker(rt))
		for range rapid.IntRange(5, 60).Draw(rt, "steps") {
			if s.pick(6) == 0 {
				s.aside()
			}
			h, c := s.command()
			s.m.time = w.now
			w.do(h, c)
			s.m.do(h, c)
		}
		f, err := Open(testDir, testOptions(vfs.NewMem()))
		if err != nil {
			rt.Fatal(err)
		}
		at := s.pick(len(w.log) + 1)
		applyInBatches(f, w.log[:at], s.pick)
		if err := restore(f, snapshotOf(rt, f)); err != nil {
			rt.Fatal(err)
		}
		applyInBatches(f, w.log[at:], s.pick)
		equal(rt, "state hash", stateHash(rt, f), stateHash(rt, w.f))
		if err := f.RecomputeStateHash(t.Context()); err != nil {
			rt.Error(err)
		}
		if err := f.Close(); err != nil {
			rt.Error(err)
		}
	})
}
