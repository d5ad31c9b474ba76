package objects

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// statement returns an Allow for all principals.
func statement(actions access.Actions, resources ...string) access.Statement {
	return access.Statement{Number: 1, Accounts: []string{access.Everybody}, Actions: actions | access.Enter, Resources: resources}
}

func denial(actions access.Actions, resources ...string) access.Statement {
	return access.Statement{Number: 2, Deny: true, Accounts: []string{access.Everybody}, Actions: actions, Resources: resources}
}

// withPolicy returns a caller with a new key of account a.
func withPolicy(t *testing.T, s *Service, p ...access.Statement) accounts.Caller {
	t.Helper()
	wanted := accounts.NewKey{API: meta.APIS3, Name: "k", Policy: &meta.KeyPolicy{Text: "{}", Statements: p}}
	k, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, "a", wanted)
	if err != nil {
		t.Fatal(err)
	}
	return callerOfKey(t, s, k.ID)
}

// fromMinIO is like withPolicy for an imported key. A test can have only one.
func fromMinIO(t *testing.T, s *Service, p ...access.Statement) accounts.Caller {
	t.Helper()
	in := accounts.KeyImport{AccessKey: "imported", Secret: "a-long-enough-secret", Name: "k", Policy: &meta.KeyPolicy{Text: "{}", Statements: p}}
	if _, err := s.accounts.ImportKey(t.Context(), accounts.Caller{Operator: true}, "a", in); err != nil {
		t.Fatal(err)
	}
	return callerOfKey(t, s, in.AccessKey)
}

func callerOfKey(t *testing.T, s *Service, id string) accounts.Caller {
	t.Helper()
	c, _, err := s.accounts.Key(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// newWriter is like newAccount, for a member that may write to the bucket "one".
func newWriter(t *testing.T, s *Service) accounts.Caller {
	t.Helper()
	c := newAccount(t, s, "writer")
	statetest.MustRun(t, s.state, meta.SetMembers{Bucket: "one", Members: []meta.Member{{Account: c.Account, Role: meta.Writer}}})
	return c
}

func TestIsUploadTarget(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	uploads := statement(access.PutObject, "one/in/*")
	guest := newAccount(t, s, "guest")
	forGuest := uploads
	forGuest.Accounts = []string{guest.Account}
	setPolicy(t, s, access.Policy{forGuest})

	for name, row := range map[string]struct {
		c      accounts.Caller
		bucket string
		want   bool
	}{
		"the owner":               {owner, "one", true},
		"no bucket":               {owner, "two", false},
		"a key for other buckets": {withKey(t, s, "read,write", "two"), "one", false},
		"a key for a prefix":      {withKey(t, s, "read,write", "one/in/"), "one", true},
		"no scope to add":         {withKey(t, s, "read"), "one", false},
		"a writer":                {newWriter(t, s), "one", true},
		"a reader":                {newReader(t, s), "one", false},
		"a guest":                 {guest, "one", true},
		"a stranger":              {newAccount(t, s, "stranger"), "one", false},
		"a key policy":            {withPolicy(t, s, uploads), "one", true},
		"no Allow":                {withPolicy(t, s, statement(access.GetObject, "one/*")), "one", false},
		"a Deny of some names":    {withPolicy(t, s, uploads, denial(access.PutObject, "one/in/kept/*")), "one", true},
		"a key from MinIO":        {fromMinIO(t, s, uploads), "one", false},
	} {
		if s.IsUploadTarget(t.Context(), row.c, row.bucket) != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

func TestRepeatACL(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	for _, key := range []string{"k", "public"} {
		statetest.ExpectCode(t, key, put(t, s, owner, "one", key, "text"), "")
	}
	_, err := s.Update(t.Context(), owner, Name{Bucket: "one", Key: "public"}, Change{Access: new(meta.AccessPublic)})
	statetest.ExpectCode(t, "publish", err, "")

	type input struct {
		c      accounts.Caller
		n      Name
		public bool
		cond   Condition
	}
	as := func(c accounts.Caller) func(*input) { return func(in *input) { in.c = c } }
	copies := statement(access.GetObject|access.GetACL|access.PutObject, "one/*")
	writer := newWriter(t, s)

	for name, row := range map[string]struct {
		change   func(*input)
		isRepeat bool
		code     string
	}{
		"base":               {func(*input) {}, true, ""},
		"a public object":    {func(in *input) { in.n.Key, in.public = "public", true }, true, ""},
		"to publish":         {func(in *input) { in.public = true }, false, ""},
		"to unpublish":       {func(in *input) { in.n.Key = "public" }, false, ""},
		"no object":          {func(in *input) { in.n.Key = "missing" }, false, ""},
		"no bucket":          {func(in *input) { in.n.Bucket = "two" }, false, ""},
		"the object's ETag":  {func(in *input) { in.cond.ETag = etag("text") }, true, ""},
		"another ETag":       {func(in *input) { in.cond.ETag = etag("other") }, true, errcode.PreconditionFailed},
		"an import":          {func(in *input) { in.cond.Import = &meta.Import{IfOrigin: "source"} }, false, ""},
		"may change it":      {as(owner), false, ""},
		"may not replace it": {as(appender(t, s)), true, ""},
		"may not upload":     {as(newReader(t, s)), false, ""},
		"may not read it":    {as(withPolicy(t, s, statement(access.PutObject, "one/*"))), false, ""},
		"a key policy":       {as(withPolicy(t, s, copies)), true, ""},
		"a Deny":             {as(withPolicy(t, s, copies, denial(access.PutACL, "one/*"))), false, ""},
		"a key from MinIO":   {as(fromMinIO(t, s, copies)), false, ""},
	} {
		in := input{c: writer, n: Name{Bucket: "one", Key: "k"}}
		row.change(&in)

		_, isRepeat, err := s.RepeatACL(t.Context(), in.c, in.n, in.public, in.cond)
		statetest.ExpectCode(t, name, err, row.code)
		if isRepeat != row.isRepeat {
			t.Errorf("%s: want %t", name, row.isRepeat)
		}
	}
}

func TestNotFoundIfFolder(t *testing.T) {
	t.Parallel()
	s, _, _ := newService(t)
	listsFolder := statement(access.ListObjects, "one")
	listsFolder.Conditions = []access.Condition{{Key: access.Prefix, Values: []string{"in/*"}}}
	setPolicy(t, s, access.Policy{listsFolder})
	confined := withKey(t, s, "read", "one/in/")

	type input struct {
		c        accounts.Caller
		n        Name
		decision access.Decision
	}
	as := func(c accounts.Caller) func(*input) { return func(in *input) { in.c = c } }

	for name, row := range map[string]struct {
		change func(*input)
		want   string
	}{
		"base":             {func(*input) {}, errcode.NoSuchKey},
		"a Deny":           {func(in *input) { in.decision.Denied = true }, denied},
		"no decision":      {func(in *input) { in.decision = access.Decision{} }, denied},
		"a version":        {func(in *input) { in.n.Version = meta.VersionNull }, denied},
		"another folder":   {func(in *input) { in.n.Key = "out" }, denied},
		"a subfolder":      {func(in *input) { in.n.Key = "in/deeper" }, denied},
		"another bucket":   {func(in *input) { in.n.Bucket = "two" }, denied},
		"a guest":          {as(newAccount(t, s, "guest")), errcode.NoSuchKey},
		"anonymous":        {as(accounts.Caller{}), denied},
		"a key policy":     {as(withPolicy(t, s, listsFolder)), errcode.NoSuchKey},
		"a key from MinIO": {as(fromMinIO(t, s, listsFolder)), denied},
	} {
		in := input{c: confined, n: Name{Bucket: "one", Key: "in"}, decision: access.Decision{Layer: access.BucketLayer}}
		row.change(&in)

		refusal := refusalError("test", in.c, in.decision)
		statetest.ExpectCode(t, name, s.NotFoundIfFolder(t.Context(), in.c, in.n, refusal), row.want)
	}
}
