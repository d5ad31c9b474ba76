package transfer

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"ringbin/api/client"
)

// fixedACL is a source whose versions all have the same ACL.
type fixedACL struct {
	bucketSource

	acl accessList
	err error
}

func (f *fixedACL) readACL(context.Context, version) (accessList, error) { return f.acl, f.err }

// aclRig is an import of a public version, which the source serves to anonymous clients.
type aclRig struct {
	*importRig

	acls     fixedACL
	unsigned fakeBucket
	copied   version
}

func newACLRig(t *testing.T) *aclRig {
	t.Helper()
	r := &aclRig{
		importRig: newImportRig(t),
		acls:      fixedACL{acl: accessList{public: true}},
		unsigned:  fakeBucket{status: http.StatusOK},
		copied:    version{Key: "k", Latest: true},
	}
	r.from = &r.acls
	r.anonymous = newRemote(clientOf(t, &r.unsigned), "photos")
	r.settings = sourceSettings{hasACLs: true, want: map[string]string{}}
	r.readsACLs.Store(true)
	return r
}

type aclChanges []func(*aclRig)

func (changes aclChanges) newRig(t *testing.T) *aclRig {
	t.Helper()
	r := newACLRig(t)
	for _, change := range changes {
		change(r)
	}
	return r
}

func TestWhichACLAVersionGets(t *testing.T) {
	t.Parallel()
	private := func(r *aclRig) { r.acls.acl.public = false }
	old := func(r *aclRig) { r.copied.Latest = false }
	appended := func(r *aclRig) { r.appends = true }
	notServed := func(r *aclRig) { r.unsigned.status = http.StatusForbidden }
	fromRingbin := func(r *aclRig) { r.settings.isRingbin = true }
	publicSource := func(r *aclRig) { r.settings.want["acl"] = publicRead }
	publicTarget := func(r *aclRig) { r.has["acl"] = publicRead }
	responds := func(status int) func(*aclRig) {
		return func(r *aclRig) { r.acls = fixedACL{err: &client.Error{Status: status}} }
	}

	for name, c := range map[string]struct {
		changes aclChanges
		want    string
		losses  int
		fails   bool
	}{
		"public":                      {want: publicRead},
		"private":                     {changes: aclChanges{private}},
		"ACLs have no effect":         {changes: aclChanges{func(r *aclRig) { r.settings.hasACLs = false }}},
		"restricted by a policy":      {changes: aclChanges{func(r *aclRig) { r.settings.restricted = true }}, losses: 1},
		"further grants":              {changes: aclChanges{func(r *aclRig) { r.acls.acl.others = true }}, want: publicRead, losses: 1},
		"not served":                  {changes: aclChanges{notServed}, losses: 1},
		"ringbin is not asked":        {changes: aclChanges{notServed, fromRingbin}, want: publicRead},
		"old":                         {changes: aclChanges{old}, losses: 1},
		"old and appended":            {changes: aclChanges{old, appended}},
		"public like its bucket":      {changes: aclChanges{publicSource}},
		"private in a public bucket":  {changes: aclChanges{private, publicSource}, want: "private"},
		"appended to a public bucket": {changes: aclChanges{private, appended, publicTarget}, want: "private"},
		"unreadable":                  {changes: aclChanges{responds(http.StatusForbidden), publicSource}, want: "private", losses: 1},
		"unsupported":                 {changes: aclChanges{responds(http.StatusNotImplemented)}},
		"unsupported by ringbin":      {changes: aclChanges{responds(http.StatusNotImplemented), fromRingbin}, fails: true},
	} {
		r := c.changes.newRig(t)
		d := description{headers: map[string]string{}}
		err := r.describeACL(t.Context(), r.from, r.copied, &d)
		if d.headers[aclHeader] != c.want || len(d.losses) != c.losses || (err != nil) != c.fails {
			t.Errorf("%s: %q, losses %q, %v", name, d.headers[aclHeader], d.losses, err)
		}
	}
}

// publishingBucket lists the version "1" of the key "k", and counts the public ACLs that it gets.
type publishingBucket struct {
	isCurrent bool
	published int
}

func (p *publishingBucket) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get(aclHeader) == publicRead {
		p.published++
	}
	w := httptest.NewRecorder()
	_, _ = fmt.Fprintf(w, "<ListVersionsResult><Version><Key>k</Key><VersionId>1</VersionId><ETag>e</ETag>"+
		"<IsLatest>%t</IsLatest></Version></ListVersionsResult>", p.isCurrent)
	return w.Result(), nil
}

func TestWhichOldVersionsGetAPublicACL(t *testing.T) {
	t.Parallel()
	var target publishingBucket
	for name, c := range map[string]struct {
		change func(*aclRig)
		want   int
	}{
		"public and hidden":        {func(*aclRig) {}, 1},
		"still current in ringbin": {func(*aclRig) { target.isCurrent = true }, 0},
		"current at the source":    {func(r *aclRig) { r.copied.Latest = true }, 0},
		"private":                  {func(r *aclRig) { r.acls.acl.public = false }, 0},
		"not appended":             {func(r *aclRig) { r.appends = false }, 0},
		"a dry run":                {func(r *aclRig) { r.DryRun = true }, 0},
		"ACLs have no effect":      {func(r *aclRig) { r.settings.hasACLs = false }, 0},
		"restricted by a policy":   {func(r *aclRig) { r.settings.restricted = true }, 0},
		"in a public bucket":       {func(r *aclRig) { r.settings.want["acl"] = publicRead }, 0},
	} {
		target = publishingBucket{}
		r := newACLRig(t)
		r.to = newRemote(clientOf(t, &target), "photos")
		r.appends = true
		r.comparer.byContent = true
		r.copied = version{Key: "k", ID: "1", ETag: "e"}
		c.change(r)

		added := []version{r.copied}
		k := &keyImport{bucketImport: r.bucketImport, history: history{key: "k", source: added}, change: change{add: added}, written: 1}
		if err := k.publishOldVersions(t.Context()); err != nil || target.published != c.want {
			t.Errorf("%s: %d ACLs, %v", name, target.published, err)
		}
	}
}

func TestWhenAPolicyCountsAsInEffect(t *testing.T) {
	t.Parallel()
	public := func(r *aclRig) { r.plan.publicKeys = []string{"k"} }
	conditional := func(r *aclRig) { r.plan.conditionalKey = "k" }
	minIO := func(r *aclRig) { r.isMinIO = true }
	refused := func(r *aclRig) {
		r.unsigned.status = http.StatusForbidden
		r.source.status = http.StatusOK
	}
	listed := func(r *aclRig) {
		r.anonymous = newRemote(clientOf(t, &documents{texts: map[string]string{"versions": "<ListVersionsResult/>"}}), "photos")
	}
	listable := func(condition string) func(*aclRig) {
		text := `{"Version":"2012-10-17","Statement":[{` + condition +
			`"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::photos"}]}`
		return func(r *aclRig) { r.settings.policy = parseExportedPolicy(text, "photos") }
	}
	const overTLS = `"Condition":{"Bool":{"aws:SecureTransport":"true"}},`

	for name, c := range map[string]struct {
		changes aclChanges
		want    bool
	}{
		"a read succeeds":            {aclChanges{public}, true},
		"a read is refused":          {aclChanges{public, refused}, false},
		"the key was deleted":        {aclChanges{public, refused, func(r *aclRig) { r.source.status = http.StatusNotFound }}, true},
		"a signed read fails too":    {aclChanges{public, refused, func(r *aclRig) { r.source.status = http.StatusForbidden }}, false},
		"from ringbin":               {aclChanges{public, refused, func(r *aclRig) { r.settings.isRingbin = true }}, true},
		"from an export":             {aclChanges{public, refused, func(r *aclRig) { r.server = nil }}, true},
		"nothing is public":          {aclChanges{refused}, true},
		"a conditional read":         {aclChanges{conditional, refused}, false},
		"that read at MinIO":         {aclChanges{conditional, refused, minIO}, true},
		"a listing succeeds":         {aclChanges{listable(""), listed}, true},
		"only the listing succeeds":  {aclChanges{listable(""), public, refused, listed}, false},
		"a listing is refused":       {aclChanges{listable(""), refused, minIO}, false},
		"a conditional listing":      {aclChanges{listable(overTLS), refused}, false},
		"that listing at MinIO":      {aclChanges{listable(overTLS), refused, minIO}, true},
		"that listing beside a read": {aclChanges{listable(overTLS), public}, true},
	} {
		if err := c.changes.newRig(t).checkPolicyIsInEffect(t.Context()); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhichSettingsAnImportClaims(t *testing.T) {
	t.Parallel()
	const unfinished = "<Tagging><TagSet><Tag><Key>" + unfinishedKey + "</Key><Value>1</Value></Tag></TagSet></Tagging>"
	for name, c := range map[string]struct {
		setting, tags       string
		recorded            string // the source's text in an earlier run
		hasObjects, resumes bool
		frozen, claimed     bool
	}{
		"an interim setting":         {setting: "versioning", claimed: true},
		"the bucket has objects":     {setting: "versioning", hasObjects: true, frozen: true},
		"from an unfinished import":  {setting: "versioning", hasObjects: true, tags: unfinished, claimed: true},
		"set since the last run":     {setting: "versioning", hasObjects: true, resumes: true},
		"interim since the last run": {setting: "versioning", resumes: true, recorded: "2", claimed: true},
		"the owner's setting":        {setting: "cors"},
		"like the interim policy":    {setting: "policy"},
		"from this export":           {setting: "cors", resumes: true, recorded: "1", claimed: true},
		"from another export":        {setting: "cors", resumes: true, recorded: "2"},
	} {
		b := newImportRig(t).bucketImport
		b.has = map[string]string{c.setting: "1", "tagging": c.tags}
		b.settings = sourceSettings{want: b.has, interimPolicy: "1"}
		if c.resumes {
			b.record.Source = "export"
		}
		if c.recorded != "" {
			b.record.Settings[c.setting] = importedSetting{Source: settingDigest(c.recorded), Stored: settingDigest("1")}
		}

		b.claimSettings(c.hasObjects)
		if b.frozen != c.frozen || b.isImported(c.setting) != c.claimed {
			t.Errorf("%s: frozen %t, claimed %t", name, b.frozen, b.isImported(c.setting))
		}
	}
}
