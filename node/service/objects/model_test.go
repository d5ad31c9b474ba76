package objects

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// The model knows nothing about operations. It compares the bucket before and after each one, and requires that the
// principal was entitled to each difference, and to everything that it has read. It states the manual's rules in its
// own terms, and uses none of the permission checks that it tests.

// principal is a client. Account "a" owns the bucket, "b" can be named in its policy, and "c" never is.
type principal struct {
	caller accounts.Caller
	scopes string
	prefix string // to which its key is restricted
}

func (p principal) String() string {
	return fmt.Sprintf("account %q with the scopes %q and the prefix %q", p.caller.Account, p.scopes, p.prefix)
}

// has reports whether the principal's key has one of the scopes for an object name.
func (p principal) has(name string, scopes ...string) bool {
	return strings.HasPrefix(name, p.prefix) && slices.ContainsFunc(strings.Split(p.scopes, ","), func(s string) bool {
		return slices.Contains(scopes, s)
	})
}

// changes is like has, and adds the exception for the lock files of backup programs.
func (p principal) changes(name string, scopes ...string) bool {
	return p.has(name, scopes...) || strings.HasPrefix(name, "locks/") && p.has(name, "append")
}

// versionID tells versions apart, also those that have the id "null" one after another.
type versionID struct {
	key, etag string
	sequence  int64
}

// snapshot is the state of a bucket.
type snapshot struct {
	bucket   meta.Bucket
	versions map[versionID]meta.ListedVersion
	listed   []meta.ListedVersion
}

// granted reports whether the account owns the bucket or has a grant for the action.
func (s snapshot) granted(account string, action meta.Actions, name string) bool {
	return account == "a" || slices.ContainsFunc(s.bucket.Grants, func(g meta.Grant) bool {
		return g.Account == account && g.Actions&action != 0 && strings.HasPrefix(name, g.Prefix)
	})
}

func (s snapshot) mayRead(p principal, v meta.ListedVersion, byID bool) bool {
	account := p.caller.Account
	if account != "" && !p.has(v.Key, "read", "get", "append") {
		return false
	}
	action, public := meta.ActionGetVersions, false
	if !byID {
		action, public = meta.ActionGet, v.Properties.Access == meta.AccessPublic || v.Properties.Access == meta.AccessAsBucket && s.bucket.Public
	}
	public = public || s.granted("", action, v.Key)
	return public && s.bucket.Block != meta.BlockPublic || account != "" && s.granted(account, action, v.Key)
}

func (s snapshot) mayDelete(p principal, action meta.Actions, name string) bool {
	return p.changes(name, "write", "delete") && s.granted(p.caller.Account, action, name)
}

// mayErase reports whether the principal may make v disappear. overwritten is true if a new object took its place.
func (s snapshot) mayErase(p principal, v meta.ListedVersion, overwritten bool) bool {
	switch {
	case v.Properties.Lock.Hold || v.Properties.Lock.Mode != meta.LockNone && !p.has(v.Key, "bypass"):
		return false
	case s.mayDelete(p, meta.ActionDeleteVersions, v.Key):
		return true
	case v.ID != meta.VersionNull:
		return false
	case v.Marker: // it has no content, and gives way to the next version "null"
		return overwritten || s.mayDelete(p, meta.ActionDelete, v.Key)
	case overwritten:
		return p.changes(v.Key, "write", "put") && s.granted(p.caller.Account, meta.ActionReplace, v.Key)
	}
	return v.Latest && s.mayDelete(p, meta.ActionDelete, v.Key)
}

func (p principal) manages(name string) bool { return p.caller.Account == "a" && p.has(name, "write") }

// settings returns the bucket without its counters.
func (s snapshot) settings() meta.Bucket {
	b := s.bucket
	return meta.Bucket{Public: b.Public, Grants: b.Grants, Block: b.Block, Versioning: b.Versioning}
}

// model runs random operations on one bucket.
type model struct {
	t      *testing.T
	s      *Service
	random *rand.Rand
	bucket string
	seen   map[string]int // the effects that have occurred

	// The current operation.
	step   int
	who    principal
	what   string
	before snapshot
}

func pick[T any](m *model, from ...T) T { return from[m.random.IntN(len(from))] }

func (m *model) snapshot() snapshot {
	page, err := m.s.state.Applied.ObjectVersions(meta.VersionList{Bucket: m.bucket, Limit: 10_000})
	if err != nil {
		m.t.Fatal(err)
	}
	s := snapshot{bucket: page.Bucket, listed: page.Versions, versions: map[versionID]meta.ListedVersion{}}
	for _, v := range page.Versions {
		s.versions[versionID{v.Key, v.ETag, v.Sequence}] = v
	}
	return s
}

// require records an effect of the current operation, and fails the test unless it was allowed.
func (m *model) require(allowed bool, effect, name string) {
	m.seen[effect]++
	if !allowed {
		m.t.Fatalf("%s, step %d: %s %s %q by %s", m.bucket, m.step, m.who, effect, name, m.what)
	}
}

// read records that the current operation has read an object.
func (m *model) read(n Name) {
	byID := n.Version != "" && m.before.bucket.Versioning != meta.VersionsNever
	m.require(slices.ContainsFunc(m.before.listed, func(v meta.ListedVersion) bool {
		return v.Key == n.Key && (v.ID == n.Version || n.Version == "" && v.Latest) && m.before.mayRead(m.who, v, byID)
	}), "reads", n.Key)
}

// compare checks the differences between the bucket before and after the current operation.
func (m *model) compare(after snapshot) {
	p, before := m.who, m.before
	if !reflect.DeepEqual(before.settings(), after.settings()) {
		m.require(p.manages(""), "configures", m.bucket)
	}
	overwritten := false
	for id, v := range after.versions {
		old, existed := before.versions[id]
		switch {
		case existed:
		case v.Marker:
			m.require(before.mayDelete(p, meta.ActionDelete, v.Key), "hides", v.Key)
		default:
			overwritten = true
			m.require(p.has(v.Key, "write", "put", "append") && before.granted(p.caller.Account, meta.ActionAdd, v.Key), "adds", v.Key)
		}
		m.compareProperties(v.Key, old.Properties, v.Properties, existed)
	}
	for id, v := range before.versions {
		if _, kept := after.versions[id]; !kept {
			m.require(before.mayErase(p, v, overwritten), "erases", v.Key)
		}
	}
}

// hasScope reports whether the client is the owner, with the scope lock or publish.
func (m *model) hasScope(name, scope string) bool {
	return m.who.caller.Account == "a" && m.who.has(name, "write", "put", "append") && m.who.has(name, scope)
}

func (m *model) compareProperties(name string, was, now meta.ObjectProperties, existed bool) {
	p := m.who
	if now.Access == meta.AccessPublic && was.Access != meta.AccessPublic {
		m.require(p.manages("") || p.manages(name) && p.has(name, "read") ||
			m.hasScope(name, "publish") && (!existed || p.has(name, "read", "get", "append")), "publishes", name)
	}
	if now.Lock.Until > was.Lock.Until || now.Lock.Hold && !was.Lock.Hold {
		m.require(p.manages(name) || m.hasScope(name, "lock"), "locks", name)
	}
	if now.Lock.Until < was.Lock.Until || was.Lock.Hold && !now.Lock.Hold {
		m.require(p.has(name, "bypass"), "unlocks", name)
	}
}

func (m *model) key() string { return pick(m, "a", "in/a", "in/b", "locks/a") }

// name returns an object name, or one of its versions.
func (m *model) name() Name {
	if len(m.before.listed) == 0 || m.random.IntN(3) > 0 {
		return Name{Bucket: m.bucket, Key: m.key()}
	}
	v := pick(m, m.before.listed...)
	return Name{Bucket: m.bucket, Key: v.Key, Version: v.ID}
}

func (m *model) lock() meta.ObjectLock {
	if !m.before.bucket.Lock.On {
		return meta.ObjectLock{}
	}
	until := m.s.state.Now() + pick[int64](m, 10, 20)*24*3_600_000
	return pick(m, meta.ObjectLock{}, meta.ObjectLock{}, meta.ObjectLock{Hold: true}, meta.ObjectLock{Mode: meta.LockGovernance, Until: until})
}

func (m *model) write() Write {
	access := pick(m, meta.AccessAsBucket, meta.AccessAsBucket, meta.AccessPrivate, meta.AccessPublic)
	return Write{Bucket: m.bucket, Key: m.key(), Properties: meta.ObjectProperties{Access: access, Lock: m.lock(), Tags: []meta.Tag{{Key: "t"}}}}
}

// content returns bytes that no other step writes, and the function that ends their upload.
func (m *model) content() (*strings.Reader, func() (string, meta.ObjectChecksum, error)) {
	text := fmt.Sprint(m.step)
	return strings.NewReader(text), func() (string, meta.ObjectChecksum, error) { return etag(text), meta.ObjectChecksum{}, nil }
}

func (m *model) put() error {
	body, finish := m.content()
	_, err := m.s.Put(m.t.Context(), m.who.caller, m.write(), body.Size(), body, finish)
	return err
}

func (m *model) multipart() error {
	ctx, c := m.t.Context(), m.who.caller
	u, err := m.s.Begin(ctx, c, m.write())
	if err != nil {
		return err
	}
	body, finish := m.content()
	p, err := m.s.UploadPart(ctx, c, UploadName{Bucket: m.bucket, Key: u.Key, ID: u.ID}, 1, body.Size(), body, finish)
	if err == nil {
		_, err = m.s.CompleteUpload(ctx, c, UploadName{Bucket: m.bucket, Key: u.Key, ID: u.ID}, []Part{p}, Condition{})
	}
	return err
}

func (m *model) copy() error {
	from := m.name()
	_, err := m.s.Copy(m.t.Context(), m.who.caller, Source{Name: from}, m.write(), true)
	if err == nil {
		m.read(from)
	}
	return err
}

func (m *model) get() error {
	n, account := m.name(), m.who.caller.Account
	o, content, err := m.s.Open(m.t.Context(), m.who.caller, n)
	if err != nil {
		return err
	}
	m.read(n)
	if len(o.Properties.Tags) > 0 {
		m.require(account != "" && m.before.granted(account, meta.ActionGet|meta.ActionGetVersions, n.Key), "sees the tags of", n.Key)
	}
	return content.Close()
}

func (m *model) delete() error {
	n := m.name()
	if pick(m, true, false) {
		_, err := m.s.Delete(m.t.Context(), m.who.caller, n, Condition{Bypass: true})
		return err
	}
	_, err := m.s.DeleteMany(m.t.Context(), m.who.caller, m.bucket, []meta.ObjectDeletion{{Key: n.Key, Version: n.Version}}, Condition{Bypass: true})
	return err
}

func (m *model) update() error {
	l := m.lock()
	change := pick(m,
		Change{Access: new(meta.AccessPublic)}, Change{Access: new(meta.AccessPrivate)},
		Change{Hold: &l.Hold}, Change{Retention: &meta.ObjectLock{Mode: l.Mode, Until: l.Until}, Bypass: true})
	_, err := m.s.Update(m.t.Context(), m.who.caller, m.name(), change)
	return err
}

func (m *model) configure() error {
	ctx, c := m.t.Context(), m.who.caller
	switch m.random.IntN(6) {
	case 0:
		return m.s.SetPublic(ctx, c, m.bucket, pick(m, true, false))
	case 1:
		return m.s.SetPublicBlock(ctx, c, m.bucket, pick(m, meta.BlockNothing, meta.BlockNothing, meta.BlockPublic))
	case 2:
		const puts = meta.ActionAdd | meta.ActionReplace
		actions := pick(m, meta.ActionGet, puts, meta.ActionDelete, puts|meta.ActionGet|meta.ActionDelete, meta.ActionsOnObjects)
		grants := []meta.Grant{{Account: "b", Actions: actions, Prefix: pick(m, "", "in/")}, {Actions: meta.ActionGet, Prefix: "in/b"}}
		return m.s.ReplacePolicy(ctx, c, m.bucket, Policy{Text: []byte("{}"), Grants: grants[:pick(m, 1, 2)]}, nil)
	}
	return m.s.SetVersioning(ctx, c, m.bucket, pick(m, true, false))
}

// run carries out random operations. The first of the principals has all rights, and acts most often.
func (m *model) run(principals []principal, steps int) {
	type operation struct {
		name string
		do   func() error
	}
	operations := []operation{
		{"Put", m.put},
		{"a multipart upload", m.multipart},
		{"Copy", m.copy},
		{"Open", m.get},
		{"Delete", m.delete},
		{"Update", m.update},
		{"a setting", m.configure},
	}
	m.before = m.snapshot()
	for m.step = range steps {
		o := pick(m, operations...)
		m.who, m.what = pick(m, principals[0], pick(m, principals...), pick(m, principals...), pick(m, principals...)), o.name
		if err := o.do(); err != nil && storage.KindOf(err) == storage.KindInternal {
			m.t.Fatalf("%s by %s: %v", o.name, m.who, err)
		}
		after := m.snapshot()
		m.compare(after)
		m.before = after
	}
}

// newPrincipals returns keys of the owner with every scope, keys of other accounts, and an anonymous client.
func newPrincipals(t *testing.T, s *Service, buckets []string) (all []principal) {
	t.Helper()
	add := func(account, scopes, prefix string) {
		k := accounts.NewKey{API: meta.APIS3, Name: "k", Scopes: strings.Split(scopes, ",")}
		for _, bucket := range buckets {
			k.Buckets = append(k.Buckets, bucket+"/"+prefix)
		}
		made, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, account, k)
		if err != nil {
			t.Fatal(err)
		}
		c, _, err := s.accounts.Key(t.Context(), made.ID)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, principal{caller: c, scopes: scopes, prefix: prefix})
	}
	combined := []string{"read,write,bypass", "get,put", "put,delete,bypass", "put,lock,publish"}
	for _, scopes := range append(combined, (^(meta.ActionRetain | meta.ActionPublish | meta.ActionBackdate)).Scopes()...) {
		add("a", scopes, "")
		add("a", scopes, "in/")
	}
	statetest.MustRun(t, s.state, meta.CreateAccount{ID: "b", Email: "b@example.com"})
	statetest.MustRun(t, s.state, meta.CreateAccount{ID: "c", Email: "c@example.com"})
	for _, scopes := range []string{"read,write", "read,write,bypass", "get,put,delete", "append"} {
		add("b", scopes, "")
	}
	add("c", "read,write,bypass", "")
	return append(all, principal{}, principal{})
}

// TestPermissionModel checks that nobody reads, erases, publishes or locks more than its scopes and grants allow.
func TestPermissionModel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, level := range []meta.Level{meta.Level7, meta.LevelNewest} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			t.Parallel()
			s, _, owner := newServiceAt(t, level, "s3.example")
			buckets := make([]string, 16)
			for i := range buckets {
				buckets[i] = fmt.Sprint("seed-", i)
			}
			principals, seen := newPrincipals(t, s, buckets), map[string]int{}
			for i, bucket := range buckets {
				if _, err := s.CreateBucket(t.Context(), owner, NewBucket{Name: bucket, Lock: i%4 == 0}); err != nil {
					t.Fatal(err)
				}
				m := model{t: t, s: s, random: rand.New(rand.NewPCG(uint64(i), uint64(level))), bucket: bucket, seen: seen}
				m.run(principals, 400)
			}
			for _, effect := range []string{"reads", "sees the tags of", "adds", "hides", "erases", "publishes", "locks", "unlocks", "configures"} {
				if seen[effect] == 0 {
					t.Errorf("nobody %s anything: %v", effect, seen)
				}
			}
			t.Log(seen)
		})
	}
}
