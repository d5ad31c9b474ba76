package objects

import (
	"context"
	"slices"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

const denied = "access_denied"

// newAccount creates an account, and returns a caller with a key that reads and writes.
func newAccount(t *testing.T, s *Service, id string) accounts.Caller {
	t.Helper()
	statetest.MustRun(t, s.state, meta.CreateAccount{ID: id, Email: id + "@example.com", Name: id})
	k, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, id, accounts.NewKey{API: meta.APIS3, Name: "k"})
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := s.accounts.Key(t.Context(), k.ID)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// newReader is like newAccount, for a member that may read the bucket "one".
func newReader(t *testing.T, s *Service) accounts.Caller {
	t.Helper()
	c := newAccount(t, s, "reader")
	statetest.MustRun(t, s.state, meta.SetMembers{Bucket: "one", Members: []meta.Member{{Account: c.Account, Role: meta.Reader}}})
	return c
}

// denying returns a policy that denies actions in the bucket "one".
func denying(actions access.Actions) access.Policy {
	return access.Policy{{
		Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: actions, Resources: []string{"one", "one/*"},
	}}
}

func setPolicy(t *testing.T, s *Service, p access.Policy) {
	t.Helper()
	statetest.MustRun(t, s.state, meta.SetBucketText{Bucket: "one", Kind: meta.TextPolicy, Text: []byte("{}"), Policy: p})
}

func TestAdmit(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	stranger := newAccount(t, s, "b")
	reader := newReader(t, s)
	confined := withKey(t, s, "read,write", "one/in/")
	setPolicy(t, s, denying(access.DeleteObject))
	write := access.To(access.PutObject, "one", "k")

	for name, row := range map[string]struct {
		c    accounts.Caller
		on   Resource
		q    access.Request
		want string
	}{
		"the owner":               {owner, OnObject, write, ""},
		"no key for buckets":      {accounts.Caller{Account: "a"}, OnKey, write.For(access.Enter), denied},
		"no scope":                {withKey(t, s, "read"), OnKey, write, denied},
		"append-only":             {appender(t, s), OnKey, write.For(access.DeleteBucket), "append_only"},
		"another prefix":          {confined, OnObject, write, denied},
		"any prefix":              {confined, OnSomeObjects, write, ""},
		"a stranger":              {stranger, OnObject, write, denied},
		"only a stranger's key":   {stranger, OnKey, write, ""},
		"a member":                {reader, OnObject, write, ""},
		"a member, for a setting": {reader, OnBucket, write.For(access.PutCORS), denied},
		"a Deny":                  {owner, OnObject, write.For(access.DeleteObject), denied},
		"no bucket":               {owner, OnObject, access.To(access.PutObject, "two", "k"), "no_such_bucket"},
		"no bucket for its key":   {confined, OnObject, access.To(access.PutObject, "two", "k"), denied},
	} {
		statetest.ExpectCode(t, name, s.Admit(t.Context(), row.c, row.on, row.q), row.want)
	}
}

func TestAnonymousRead(t *testing.T) {
	t.Parallel()
	type acl = meta.ObjectProperties
	for name, row := range map[string]struct {
		hasDomain bool
		bucket    meta.Bucket
		acl       acl
		want      bool
	}{
		"public bucket":            {true, meta.Bucket{Public: true}, acl{}, true},
		"private bucket":           {true, meta.Bucket{}, acl{}, false},
		"private object":           {true, meta.Bucket{Public: true}, noACL, false},
		"public bucket, no domain": {false, meta.Bucket{Public: true}, acl{}, false},
		"bucket for any host":      {false, meta.Bucket{Public: true, AnyHost: true}, acl{}, true},
		"public object":            {true, meta.Bucket{}, acl{Access: meta.AccessPublic}, true},
		"public object, no domain": {false, meta.Bucket{}, acl{Access: meta.AccessPublic}, false},
		"object for any host":      {false, meta.Bucket{}, acl{Access: meta.AccessPublic, AnyHost: true}, true},
		"a Deny":                   {true, meta.Bucket{Public: true, Policy: denying(access.GetObject)}, acl{}, false},
	} {
		a := authorizer{hasDomain: row.hasDomain}
		row.bucket.Name = "one"
		if a.isOpen(row.bucket, Object{Key: "k", Properties: row.acl}) != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

func TestWhoReadsAnObject(t *testing.T) {
	t.Parallel()
	s, st, owner := newService(t)
	stranger := newAccount(t, s, "b")
	reader := newReader(t, s)
	for _, key := range []string{"k", "reported", "blocked"} {
		statetest.ExpectCode(t, key, put(t, s, owner, "one", key, key), "")
	}
	publish := Change{Access: new(meta.AccessPublic)} // reports hide only what is public
	_, err := s.Update(t.Context(), owner, Name{Bucket: "one", Key: "reported"}, publish)
	statetest.ExpectCode(t, "publish", err, "")
	statetest.Hide(t, st, meta.ObjectItem("one", "reported", ""))
	statetest.MustRun(t, st, meta.BlockContent{CID: storage.SumCID([]byte("blocked")), Block: true, Reason: "spam"})

	for name, row := range map[string]struct {
		c                 accounts.Caller
		bucket, key, want string
	}{
		"a member":              {reader, "one", "k", ""},
		"a stranger":            {stranger, "one", "k", denied},
		"anonymous":             {accounts.Caller{}, "one", "k", denied},
		"missing":               {reader, "one", "none", "no_such_key"},
		"missing, a stranger":   {stranger, "one", "none", denied},
		"no bucket":             {reader, "two", "k", "no_such_bucket"},
		"no bucket, anonymous":  {accounts.Caller{}, "two", "k", denied},
		"reported":              {reader, "one", "reported", denied},
		"reported, the owner":   {owner, "one", "reported", ""},
		"taken down, the owner": {owner, "one", "blocked", denied},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(s.Object(t.Context(), row.c, Name{Bucket: row.bucket, Key: row.key})), row.want)
	}
	statetest.ExpectCode(t, "anonymous, for a missing bucket", statetest.ErrorOf(s.Locate(t.Context(), accounts.Caller{}, access.HeadBucket, "two")), denied)

	setPolicy(t, s, denying(access.GetObject))
	for _, key := range []string{"k", "none"} {
		statetest.ExpectCode(t, "a Deny of "+key, statetest.ErrorOf(s.Object(t.Context(), owner, Name{Bucket: "one", Key: key})), denied)
	}

	st.CatchUp = func(context.Context) error { return state.NoLeaderError("test", nil) }
	for _, c := range []accounts.Caller{owner, {}} {
		statetest.ExpectCode(t, "outdated metadata", statetest.ErrorOf(s.Object(t.Context(), c, Name{Bucket: "one", Key: "k"})), "no_leader")
	}
	statetest.ExpectCode(t, "outdated settings", statetest.ErrorOf(s.Bucket(t.Context(), owner, "one")), "no_leader")
}

func TestDeniedTagsAreNeitherReadNorCopied(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	n := Name{Bucket: "one", Key: "k"}
	statetest.ExpectCode(t, "put", put(t, s, owner, "one", "k", "x"), "")
	statetest.ExpectCode(t, "tag", statetest.ErrorOf(s.Update(t.Context(), owner, n, Change{Tags: &[]meta.Tag{{Key: "a"}}})), "")
	setPolicy(t, s, denying(access.SeeTags))

	if o, err := s.Object(t.Context(), owner, n); err != nil || len(o.Properties.Tags) != 0 {
		t.Errorf("read the tags %v, %v", o.Properties.Tags, err)
	}
	for keep, want := range map[bool]string{false: "", true: denied} {
		_, err := s.Copy(t.Context(), owner, Source{Name: n}, Write{Bucket: "one", Key: "copy", KeepTags: keep}, false)
		statetest.ExpectCode(t, "copy", err, want)
	}
}

func TestWithhold(t *testing.T) {
	t.Parallel()
	lock := meta.ObjectLock{Mode: meta.LockGovernance, Until: 1, Hold: true}
	onlyHold := meta.ObjectLock{Hold: true}
	onlyRetention := meta.ObjectLock{Mode: lock.Mode, Until: lock.Until}
	uploads := meta.ScopePolicy(meta.S3Write)

	for name, row := range map[string]struct {
		c        meta.Client
		policy   access.Policy
		withheld bool
		want     meta.ObjectLock
	}{
		"no policy":          {meta.Client{}, nil, false, lock},
		"tags":               {meta.Client{}, denying(access.SeeTags), true, lock},
		"retention":          {meta.Client{}, denying(access.GetRetention), true, onlyHold},
		"legal hold":         {meta.Client{}, denying(access.GetLegalHold), true, onlyRetention},
		"by the key":         {meta.Client{KeyPolicy: denying(access.GetRetention)}, nil, true, onlyHold},
		"by the session":     {meta.Client{SessionPolicy: denying(access.GetRetention)}, nil, true, onlyHold},
		"no Allow":           {meta.Client{KeyPolicy: uploads}, nil, false, lock},
		"an Allow, imported": {meta.Client{KeyPolicy: meta.ScopePolicy(meta.S3Read), Imported: &meta.ImportedKey{}}, nil, false, lock},
		"no Allow, imported": {meta.Client{KeyPolicy: uploads, Imported: &meta.ImportedKey{}}, nil, true, meta.ObjectLock{}},
	} {
		row.c.Account = "a"
		row.c.Rights = meta.OwnerRights
		o := Object{Properties: meta.ObjectProperties{Lock: lock}}
		o.withhold(row.c, meta.Bucket{Name: "one", Account: "a", Policy: row.policy}, Name{Bucket: "one", Key: "k"})
		if o.Withheld != row.withheld || o.Properties.Lock != row.want {
			t.Errorf("%s: withheld %t, lock %+v", name, o.Withheld, o.Properties.Lock)
		}
	}
}

func TestWhoSeesABucket(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	reader := newReader(t, s)
	for name, row := range map[string]struct {
		c               accounts.Caller
		deny            access.Actions
		settings, enter string
	}{
		"the owner":             {owner, access.PutObject, "", ""},
		"a Deny of the setting": {owner, access.GetLifecycle, denied, ""},
		"a key for a prefix":    {withKey(t, s, "read", "one/in/"), access.PutObject, denied, denied},
		"a member":              {reader, access.PutObject, denied, ""},
		"a member with a Deny":  {reader, access.Locate, denied, denied},
		"a stranger":            {newAccount(t, s, "b"), access.PutObject, denied, denied},
	} {
		setPolicy(t, s, denying(row.deny))
		statetest.ExpectCode(t, name+" reads a setting", statetest.ErrorOf(s.BucketFor(t.Context(), row.c, access.GetLifecycle, "one")), row.settings)
		statetest.ExpectCode(t, name+" enters", statetest.ErrorOf(s.Enter(t.Context(), row.c, "one")), row.enter)
	}
}

func TestGuestLearnsNeitherSizeNorAddress(t *testing.T) {
	t.Parallel()
	s, _, _ := newService(t)
	for name, row := range map[string]struct {
		role           meta.MemberRole
		operator, want bool
	}{
		"a member":     {meta.Reader, false, true},
		"a guest":      {meta.NoRole, false, false},
		"the operator": {meta.NoRole, true, true},
	} {
		shared := meta.SharedBucket{Bucket: meta.Bucket{Account: "a", Bytes: 1}, Role: row.role}
		r := s.reached(accounts.Caller{Operator: row.operator}, shared)
		if (r.Bytes != 0) != row.want || (r.Owner.Email != "") != row.want {
			t.Errorf("%s sees %d bytes of %q", name, r.Bytes, r.Owner.Email)
		}
	}
}

func TestWhoNamesAMemberByID(t *testing.T) {
	t.Parallel()
	s, _, _ := newService(t)
	for name, row := range map[string]struct {
		operator bool
		members  []meta.Member
		id       string
		want     bool
	}{
		"the operator":         {true, nil, "a", true},
		"an unknown id":        {true, nil, "b", false},
		"a user":               {false, nil, "a", false},
		"a user, for a member": {false, []meta.Member{{Account: "a"}}, "a", true},
	} {
		_, err := s.findMember(accounts.Caller{Operator: row.operator}, meta.Bucket{Members: row.members}, row.id)
		if (err == nil) != row.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOperationsOfTheOperator(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	for name, err := range map[string]error{
		"AllBuckets":      statetest.ErrorOf(s.AllBuckets(t.Context(), owner, "", 1, "")),
		"AnyBucket":       statetest.ErrorOf(s.AnyBucket(t.Context(), owner, "one")),
		"ReviewEncrypted": statetest.ErrorOf3(s.ReviewEncrypted(t.Context(), owner, Name{Bucket: "one", Key: "k"}, 1)),
		"ReachOf":         statetest.ErrorOf(s.ReachOf(t.Context(), owner, "a")),
		"Transfer":        s.Transfer(t.Context(), owner, "one", "a"),
	} {
		statetest.ExpectCode(t, name, err, "auth_invalid")
	}

	// Apply takes a command without an actor for the operator's, so only the node can refuse an anonymous client.
	for c, want := range map[accounts.Caller]string{{}: denied, {Operator: true}: ""} {
		statetest.ExpectCode(t, "SetQuota", statetest.ErrorOf(s.SetQuota(t.Context(), c, "one", 1<<20)), want)
		statetest.ExpectCode(t, "ReplacePolicy", s.ReplacePolicy(t.Context(), c, "one", Policy{}, nil), want)
	}
	for _, r := range slices.Concat(requests, ofBuckets) {
		statetest.ExpectCode(t, "anonymous: "+r.name, r.do(t, s, owner, accounts.Caller{}, "one", "k"), denied)
	}
}

func TestCheckRefusesBeforeTheBody(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	setPolicy(t, s, denying(access.PutTagging))
	public := meta.ObjectProperties{Access: meta.AccessPublic}
	for name, row := range map[string]struct {
		c          accounts.Caller
		properties meta.ObjectProperties
		want       string
	}{
		"the owner":                {owner, noACL, ""},
		"a reader":                 {newReader(t, s), noACL, denied},
		"denied tags":              {owner, meta.ObjectProperties{Tags: []meta.Tag{{Key: "a"}}}, denied},
		"public":                   {withKey(t, s, "put,publish"), public, ""},
		"public without the scope": {withKey(t, s, "put"), public, denied},
	} {
		statetest.ExpectCode(t, name, s.Check(t.Context(), row.c, Write{Bucket: "one", Key: "k", Properties: row.properties}, 1), row.want)
	}
}

func TestUploadIsWritable(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	u, _ := begun(t, s, owner, "one", "k")
	writer := newAccount(t, s, "writer")
	statetest.MustRun(t, s.state, meta.SetMembers{Bucket: "one", Members: []meta.Member{{Account: "writer", Role: meta.Writer}}})
	same := func(*meta.UploadState) {}
	const missing = "no_such_upload"

	for name, row := range map[string]struct {
		c      accounts.Caller
		change func(*meta.UploadState)
		want   string
	}{
		"its key":              {owner, same, ""},
		"a key that replaces":  {withKey(t, s, "put"), same, ""},
		"a key that only adds": {appender(t, s), same, "append_only"},
		"a stranger":           {newAccount(t, s, "b"), same, missing},
		"a member that writes": {writer, same, ""},
		"a former owner":       {newAccount(t, s, "c"), func(u *meta.UploadState) { u.Upload.Account = "c" }, missing},
		"not found":            {owner, func(u *meta.UploadState) { u.Found = false }, missing},
		"complete":             {owner, func(u *meta.UploadState) { u.Upload.Expires = 0 }, missing},
		"another bucket":       {owner, func(u *meta.UploadState) { u.Upload.Bucket = "two" }, missing},
		"another name":         {owner, func(u *meta.UploadState) { u.Upload.Key = "other" }, missing},
	} {
		found := meta.UploadState{Upload: u, Found: true}
		row.change(&found)
		statetest.ExpectCode(t, name, s.checkUploadWritable("test", row.c, found, "one", "k", access.PutObject), row.want)
	}

	statetest.ExpectCode(t, "abort by another name", s.Abort(t.Context(), owner, "one", "other", u.ID, nil), missing)
	statetest.ExpectCode(t, "abort by another time", s.Abort(t.Context(), owner, "one", "k", u.ID, new(u.Begun+1000)), "precondition_failed")
	setPolicy(t, s, denying(access.PutObject))
	statetest.ExpectCode(t, "a Deny", statetest.ErrorOf(s.Sums(t.Context(), owner, "one", "k", u.ID)), denied)
}

func TestMayMove(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	statetest.ExpectCode(t, "put", put(t, s, owner, "one", "old", "x"), "")
	onlyOldName := denying(access.PutTagging)
	onlyOldName[0].Resources = []string{"one/old"}

	for name, row := range map[string]struct {
		c      accounts.Caller
		policy access.Policy
		want   bool
	}{
		"the owner":            {owner, denying(access.PutTagging), true},
		"a key that only adds": {appender(t, s), denying(access.PutTagging), false},
		"out of a Deny":        {owner, onlyOldName, false},
		"no read":              {owner, denying(access.GetObject), false},
		"no write":             {owner, denying(access.PutObject), false},
		"no deletion":          {owner, denying(access.DeleteObject), false},
	} {
		setPolicy(t, s, row.policy)
		_, err := s.CheckMove(t.Context(), row.c, Move{Bucket: "one", Renames: []meta.Rename{{From: "old", To: "OLD"}}})
		if (err == nil) != row.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestQuotaClaim(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change   func(*meta.ObjectState)
		account  string
		replaces bool
		freed    int64
	}{
		"a replacement":  {func(*meta.ObjectState) {}, "owner", true, 0},
		"unknown bucket": {func(o *meta.ObjectState) { o.Bucket.Account = "" }, "writer", true, 0},
		"a new object":   {func(o *meta.ObjectState) { o.Found = false }, "owner", false, 0},
		"taken down":     {func(o *meta.ObjectState) { o.Object.TakenDown = true }, "owner", false, 0},
		"versioned":      {func(o *meta.ObjectState) { o.Bucket.Versioning = meta.VersionsEnabled }, "owner", false, 0},
		"multipart":      {func(o *meta.ObjectState) { o.Object.Upload = "u" }, "owner", false, 7},
	} {
		old := meta.ObjectState{Found: true, Bucket: meta.Bucket{Account: "owner"}, Object: meta.Object{Size: 7}}
		row.change(&old)
		got := quotaClaimFor(accounts.Caller{Account: "writer"}, old, meta.Unencrypted)
		if got.Account != row.account || (got.Replaces != nil) != row.replaces || got.Freed != row.freed {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAdmitLeavesTheEncryptionOpen(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	plain := denying(access.PutObject)
	plain[0].Conditions = []access.Condition{{Key: access.ClusterKeyAlgorithm, Absent: true}}
	setPolicy(t, s, plain)

	statetest.ExpectCode(t, "before the choice", s.Admit(t.Context(), owner, OnObject, access.To(access.PutObject, "one", "k")), "")
	statetest.ExpectCode(t, "after it", s.Check(t.Context(), owner, Write{Bucket: "one", Key: "k"}, 1), denied)
}

// TestMayOverwrite writes to a bucket with suspended versioning, which erases the old version null.
func TestMayOverwrite(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	guest := newAccount(t, s, "guest")
	statetest.ExpectCode(t, "grant", s.ReplacePolicy(t.Context(), owner, "one", Policy{Text: []byte("{}"), Grants: []meta.Grant{{Account: "guest", Actions: meta.ActionDelete}}}, nil), "")
	statetest.ExpectCode(t, "put", put(t, s, owner, "one", "k", "old"), "")
	statetest.ExpectCode(t, "enable", s.SetVersioning(t.Context(), owner, "one", true), "")
	statetest.ExpectCode(t, "delete", statetest.ErrorOf(s.Delete(t.Context(), owner, Name{Bucket: "one", Key: "k"}, Condition{})), "")
	statetest.ExpectCode(t, "suspend", s.SetVersioning(t.Context(), owner, "one", false), "")
	adds := appender(t, s)

	statetest.ExpectCode(t, "Put", put(t, s, adds, "one", "k", "new"), denied)
	statetest.ExpectCode(t, "Delete", statetest.ErrorOf(s.Delete(t.Context(), guest, Name{Bucket: "one", Key: "k"}, Condition{})), denied)
	statetest.ExpectCode(t, "the owner", put(t, s, owner, "one", "k", "new"), "")
}
