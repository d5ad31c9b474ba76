package meta

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// versionModel predicts the versions of the names in a bucket, in code as simple as possible.
type versionModel struct {
	versioning Versioning
	names      map[string][]*versionInModel // the newest first
}

type versionInModel struct {
	id     string
	etag   string // "": a marker
	size   int64
	locked int64 // until then
}

// add makes v the newest version of a name. id is the one that the metadata has chosen.
func (m *versionModel) add(name string, v *versionInModel) {
	all := m.names[name]
	if m.versioning != VersionsEnabled { // there is at most one null version
		all = slices.DeleteFunc(all, func(o *versionInModel) bool { return o.id == VersionNull })
	}
	m.names[name] = append([]*versionInModel{v}, all...)
}

func (m *versionModel) current(name string) *versionInModel {
	if all := m.names[name]; len(all) > 0 && all[0].etag != "" {
		return all[0]
	}
	return nil
}

// versionScript carries out random changes of a bucket, and predicts them.
type versionScript struct {
	w    *world
	m    *versionModel
	pick func(int) int
	lock bool // the bucket has locks
}

func (s *versionScript) name() string { return []string{"a", "a/b", "a/c", "b"}[s.pick(4)] }

// version returns one of the versions of a name, or an id that is not there.
func (s *versionScript) version(name string) (*versionInModel, string) {
	all := s.m.names[name]
	if n := s.pick(len(all) + 1); n < len(all) {
		return all[n], all[n].id
	}
	return nil, "10000000000zz"
}

func (s *versionScript) step() {
	s.w.t.Helper()
	name := s.name()
	switch s.pick(10) {
	case 0, 1, 2:
		c := s.w.object(name, int64(100+s.pick(3)))
		v := &versionInModel{etag: c.ETag, size: c.CID.Size()}
		if s.lock && s.pick(2) == 0 {
			v.locked = s.w.now + int64(1+s.pick(3))*dayMillis
			c.Properties.Lock = ObjectLock{Mode: LockCompliance, Until: v.locked}
		}
		s.written(name, v, s.w.must(c))
	case 3: // one version becomes the newest again
		from, id := s.version(name)
		if from == nil || from.etag == "" {
			return
		}
		source := readVersion(s.w, name, id)
		to := s.name()
		s.written(to, &versionInModel{etag: from.etag, size: from.size}, s.w.must(CopyObject{
			FromBucket: "one", FromKey: name, FromVersion: id, FromETag: from.etag, FromModified: source.Modified, Bucket: "one", Key: to,
		}))
	case 4, 5:
		s.hide(name)
	case 6, 7:
		s.erase(name)
	case 8:
		if s.m.versioning = VersionsEnabled; !s.lock && s.pick(2) == 0 {
			s.m.versioning = VersionsSuspended
		}
		s.w.must(UpdateBucket{Name: "one", Versioning: new(s.m.versioning)})
	case 9:
		s.w.now += int64(s.pick(48)) * 60 * minute
		s.w.must(Tick{})
	}
}

func (s *versionScript) written(name string, v *versionInModel, result any) {
	if v.id = valueOf[ObjectWritten](s.w.t, result).Version; v.id == "" {
		v.id = VersionNull
	}
	if (v.id == VersionNull) != (s.m.versioning != VersionsEnabled) {
		s.w.t.Errorf("a write with versioning %d makes version %q", s.m.versioning, v.id)
	}
	s.m.add(name, v)
}

func (s *versionScript) hide(name string) {
	s.w.t.Helper()
	got := valueOf[ObjectsDeleted](s.w.t, s.w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: name}}}))
	if s.m.versioning == VersionsNever {
		delete(s.m.names, name)
		return
	}
	made := got.Versions[0]
	if !made.Marker || (made.ID == VersionNull) != (s.m.versioning == VersionsSuspended) {
		s.w.t.Errorf("a deletion with versioning %d answers %+v", s.m.versioning, got)
	}
	s.m.add(name, &versionInModel{id: made.ID})
}

func (s *versionScript) erase(name string) {
	s.w.t.Helper()
	v, id := s.version(name)
	got := valueOf[ObjectsDeleted](s.w.t, s.w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: name, Version: id}}}))
	if v != nil && v.locked > s.w.now {
		if got.Refused[0] != errcode.ObjectLocked {
			s.w.t.Errorf("the deletion of a locked version answers %+v", got)
		}
		return
	}
	if s.m.versioning == VersionsNever {
		got.Versions = map[int64]DeletedVersion{0: {ID: id}}
	}
	if want := (DeletedVersion{ID: id, Marker: v != nil && v.etag == ""}); got.Versions[0] != want || got.Refused != nil {
		s.w.t.Errorf("the deletion of version %s answers %+v, want %+v", id, got, want)
	}
	s.m.names[name] = slices.DeleteFunc(s.m.names[name], func(o *versionInModel) bool { return o == v })
}

func readVersion(w *world, name, id string) Object {
	w.t.Helper()
	s, err := w.f.Object("one", name, id, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	return s.Object
}

// compare compares reads and lists with the model.
func (s *versionScript) compare() {
	s.w.t.Helper()
	var want, objects []string
	for _, name := range []string{"a", "a/b", "a/c", "b"} {
		for i, v := range s.m.names[name] {
			want = append(want, fmt.Sprint(name, " ", v.id, " ", v.etag, " ", i == 0))
			if o := readVersion(s.w, name, v.id); o.ETag != v.etag || o.Marker != (v.etag == "") {
				s.w.t.Errorf("version %s of %s is %+v, want the ETag %q", v.id, name, o, v.etag)
			}
		}
		if now := s.m.current(name); now != nil {
			objects = append(objects, name+" "+now.etag)
		}
	}
	l := VersionList{Bucket: "one", Limit: 1 + s.pick(4)}
	var got []string
	for more := true; more; {
		page, err := s.w.f.ObjectVersions(l)
		if err != nil || len(got) > len(want) {
			s.w.t.Fatalf("pages of %d versions do not end: %v, %v", l.Limit, got, err)
		}
		for _, v := range page.Versions {
			got = append(got, fmt.Sprint(v.Key, " ", v.ID, " ", v.ETag, " ", v.Latest))
		}
		more, l.AfterKey, l.AfterVersion = page.More, page.LastKey, page.Last
	}
	if !slices.Equal(got, want) {
		s.w.t.Errorf("versions in pages of %d:\n%q, want\n%q", l.Limit, got, want)
	}
	page, err := s.w.f.Objects(ObjectList{Bucket: "one", Limit: 100})
	if err != nil {
		s.w.t.Fatal(err)
	}
	var listed []string
	for _, o := range page.Objects {
		listed = append(listed, o.Key+" "+o.ETag)
	}
	if !slices.Equal(listed, objects) {
		s.w.t.Errorf("objects %q, want %q", listed, objects)
	}
}

// TestVersionModel checks that a bucket keeps its versions as the model predicts, that locked ones stay, and that
// neither check nor audit finds a problem.
func TestVersionModel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		w.must(CreateAccount{ID: "ann", Email: "ann@example.org", Name: "Ann"})
		w.must(w.raise(LevelNewest))
		s := &versionScript{w: w, m: &versionModel{names: map[string][]*versionInModel{}}, pick: picker(rt)}
		if s.lock = s.pick(2) == 0; s.lock {
			s.m.versioning = VersionsEnabled
		}
		w.must(CreateBucket{Name: "one", Account: "ann", Lock: s.lock})
		for range rapid.IntRange(5, 60).Draw(rt, "steps") {
			s.step()
		}
		s.compare()
		w.sweep(100)
		w.sound(t)
	})
}

// TestRulesForOldVersions checks which old versions and markers rules delete, and when.
func TestRulesForOldVersions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	old := func(rule ExpiryRule) []ExpiryRule { rule.ID = "old"; return []ExpiryRule{rule} }
	for name, c := range map[string]struct {
		rules []ExpiryRule
		days  int
		want  string // the ETags of the versions that are left, the newest first; - is a marker
	}{
		"too early":          {old(ExpiryRule{OldDays: 3}), 3, "5 4 3 2 1"},
		"all old ones":       {old(ExpiryRule{OldDays: 3}), 10, "5"},
		"but the newest two": {old(ExpiryRule{OldDays: 3, OldKept: 2}), 10, "5 4 3"},
		"only a count":       {old(ExpiryRule{OldKept: 2}), 1, "5 4 3"},
		"elsewhere":          {old(ExpiryRule{OldDays: 3, Prefix: "b"}), 10, "5 4 3 2 1"},
		"hidden":             {old(ExpiryRule{Days: 3}), 5, "- 5 4 3 2 1"},
		"hidden, then gone":  {old(ExpiryRule{Days: 3, OldDays: 1}), 20, ""},
		"a marker stays":     {old(ExpiryRule{Days: 100, OldDays: 3}), 200, "-"},
		"and goes by itself": {old(ExpiryRule{Days: 100, OldDays: 3}), 210, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newCluster(t)
			w.must(w.raise(LevelNewest))
			w.must(CreateBucket{Name: "one", Account: "ann"})
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled), Rules: &c.rules})
			for i := range 5 {
				p := w.object("a", 100)
				p.ETag = fmt.Sprint(i + 1)
				w.must(p)
			}
			for range c.days {
				w.now += dayMillis
				w.expire()
			}
			page, err := w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 100})
			if err != nil {
				t.Fatal(err)
			}
			var left string
			for i, v := range page.Versions {
				if i > 0 {
					left += " "
				}
				if v.Marker {
					left += "-"
				}
				left += v.ETag
			}
			if left != c.want {
				t.Errorf("left are %q, want %q", left, c.want)
			}
			w.sound(t)
		})
	}
}

// erased deletes a version of "a" for good, with a request to end its lock. It returns the refusal, or nil.
func (w *world) erased(h Header, id string) *storage.Error {
	w.t.Helper()
	r := w.do(h, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a", Version: id}}, Bypass: true})
	if r.Err != nil {
		return r.Err
	}
	if code := valueOf[ObjectsDeleted](w.t, r.Value).Refused[0]; code != "" {
		return &storage.Error{Code: code}
	}
	return nil
}

// TestMarkersCountAgainstQuota checks that a full account can delete what it has, and can't fill the metadata with
// markers of names that it never had.
func TestMarkersCountAgainstQuota(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(4 << 10))}) // also a quota of 4 references
	w.must(CreateBucket{Name: "one", Account: "ann"})
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	for _, name := range []string{"a", "b", "c", "d"} {
		w.must(w.object(name, 100))
	}
	remove := func(name string) string {
		return valueOf[ObjectsDeleted](t, w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: name}}})).Refused[0]
	}
	if code := remove("a"); code != "" {
		t.Errorf("an object of a full account can't be deleted: %s", code)
	}
	if code := remove("never there"); code != "insufficient_storage" {
		t.Errorf("a marker that hides nothing: %q", code)
	}
	w.sound(t)
}

// TestLocks checks who can delete a locked version or change its lock.
func TestLocks(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	w.must(CreateBucket{Name: "one", Account: "ann", Lock: true})
	w.must(CreateS3Key{ID: "ann-writes", Account: "ann", Name: "k", Hash: secret(20), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write}})
	w.must(CreateS3Key{ID: "ann-bypasses", Account: "ann", Name: "k", Hash: secret(21), Sealed: []byte{1}, Scopes: []string{S3Read, S3Write, S3Bypass}})
	in := func(l ObjectLock) ObjectLock { // its date is in days from now
		if l.Until != 0 {
			l.Until = w.now + l.Until*dayMillis
		}
		return l
	}
	for _, c := range []struct {
		name    string
		was     ObjectLock
		change  UpdateObject // of the lock; nothing set: the version is deleted
		writes  bool         // a key that writes may do it
		bypass  bool         // and a key with the scope for it, which asks to
		already bool         // the lock is over by then
	}{
		{"delete, governance", ObjectLock{Mode: LockGovernance, Until: 2}, UpdateObject{}, false, true, false},
		{"delete, compliance", ObjectLock{Mode: LockCompliance, Until: 2}, UpdateObject{}, false, false, false},
		{"delete, hold", ObjectLock{Hold: true}, UpdateObject{}, false, false, false},
		{"delete, over", ObjectLock{Mode: LockCompliance, Until: 2}, UpdateObject{}, true, true, true},
		{"longer, governance", ObjectLock{Mode: LockGovernance, Until: 2}, UpdateObject{Retention: &ObjectLock{Mode: LockGovernance, Until: 5}}, true, true, false},
		{"shorter, governance", ObjectLock{Mode: LockGovernance, Until: 2}, UpdateObject{Retention: &ObjectLock{Mode: LockGovernance, Until: 1}}, false, true, false},
		{"none, governance", ObjectLock{Mode: LockGovernance, Until: 2}, UpdateObject{Retention: &ObjectLock{}}, false, true, false},
		{"longer, compliance", ObjectLock{Mode: LockCompliance, Until: 2}, UpdateObject{Retention: &ObjectLock{Mode: LockCompliance, Until: 5}}, true, true, false},
		{"shorter, compliance", ObjectLock{Mode: LockCompliance, Until: 2}, UpdateObject{Retention: &ObjectLock{Mode: LockCompliance, Until: 1}}, false, false, false},
		{"governance for compliance", ObjectLock{Mode: LockCompliance, Until: 2}, UpdateObject{Retention: &ObjectLock{Mode: LockGovernance, Until: 5}}, false, false, false},
		{"hold off", ObjectLock{Hold: true}, UpdateObject{Hold: new(false)}, false, true, false},
		{"hold on", ObjectLock{}, UpdateObject{Hold: new(true)}, true, true, false},
	} {
		for key, may := range map[string]bool{"ann-writes": c.writes, "ann-bypasses": c.bypass} {
			p := w.object("a", 100)
			p.Properties.Lock = in(c.was)
			id := valueOf[ObjectWritten](t, w.must(p)).Version
			if c.already {
				w.now += 3 * dayMillis
				w.must(Tick{})
			}
			h := Header{Actor: Actor{Account: "ann", Key: key}}
			var err *storage.Error
			if c.change == (UpdateObject{}) {
				err = w.erased(h, id)
			} else {
				change := c.change
				if change.Retention != nil {
					change.Retention = new(in(*change.Retention))
				}
				change.Bucket, change.Key, change.Version, change.Bypass = "one", "a", id, true
				err = w.do(h, change).Err
			}
			if may != (err == nil) || err != nil && err.Code != errcode.ObjectLocked {
				t.Errorf("%s by %s: %v", c.name, key, err)
			}
		}
	}
	w.sound(t)
}

// TestLocksOutlastTakedowns checks that the bytes of a locked version stay while it is taken down, whether it is one
// content or was uploaded in parts.
func TestLocksOutlastTakedowns(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	w.must(CreateBucket{Name: "one", Account: "ann", Lock: true})
	locked := w.object("a", 100)
	locked.Properties.Lock = ObjectLock{Mode: LockCompliance, Until: w.now + 40*dayMillis}
	w.must(locked)
	free := w.object("b", 100)
	w.must(free)
	w.must(BeginUpload{ID: "up", Bucket: "one", Key: "parts", Properties: ObjectProperties{Lock: ObjectLock{Hold: true}}})
	part := sized(200, 77)
	w.must(PutPart{Upload: "up", Number: 1, CID: part, ETag: "p", Receipts: w.proof(part)})
	w.must(CompleteUpload{Upload: "up", Revision: 1, Parts: 1, Size: 200, ETag: "p-1"})
	for _, cid := range []storage.CID{locked.CID, free.CID, part} {
		w.must(BlockContent{CID: cid, Block: true, Reason: "test"})
	}
	references := func(cid storage.CID) (n int64) {
		if err := w.f.view("test", func(r table.Reader) { b, _ := readBlobRecord(r, cid); n = b.References }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	condemn := func() {
		for range 30 {
			w.now += dayMillis
			due, err := w.f.CIDsDueForErasure(w.now, 100)
			if err != nil {
				t.Fatal(err)
			}
			w.must(Condemn{CIDs: due})
		}
	}
	condemn()
	if references(locked.CID) != 1 || references(part) != 1 || references(free.CID) != 0 {
		t.Errorf("references: locked %d, part %d, free %d", references(locked.CID), references(part), references(free.CID))
	}
	if s, err := w.f.Object("one", "a", "", w.now); err != nil || !s.Blocked {
		t.Errorf("a locked object that was taken down: %+v, %v", s, err)
	}
	w.poke(func(x *tx) { x.updateUploadLock("up", ObjectLock{Hold: true}, ObjectLock{}) })
	condemn()
	if references(locked.CID) != 0 || references(part) != 0 {
		t.Errorf("after the locks: locked %d, part %d", references(locked.CID), references(part))
	}
	w.sound(t)
}
