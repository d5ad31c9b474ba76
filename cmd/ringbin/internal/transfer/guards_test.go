package transfer

import (
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhichSettingsMayBeApplied(t *testing.T) {
	t.Parallel()
	const block = "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"
	same := func(*bucketImport) {}
	frozen := func(b *bucketImport) { b.frozen = true }
	direct := func(b *bucketImport) { b.plan.direct = 1 }
	outdated := func(b *bucketImport) { b.outdated.Store(new("k")) }
	for name, c := range map[string]struct {
		setting string
		change  func(*bucketImport)
		want    bool
	}{
		"rules":                        {"lifecycle", same, true},
		"rules for earlier objects":    {"lifecycle", frozen, false},
		"rules for clients' objects":   {"lifecycle", direct, false},
		"rules that are not enforced":  {"lifecycle", func(b *bucketImport) { b.plan.overdueKey = "k" }, false},
		"rules before all objects":     {"lifecycle", func(b *bucketImport) { b.incomplete.Store(true) }, false},
		"rules for an outdated key":    {"lifecycle", outdated, true},
		"an ACL":                       {"acl", same, true},
		"an ACL for clients' objects":  {"acl", direct, false},
		"an ACL for an outdated key":   {"acl", outdated, false},
		"an ACL that is blocked":       {"acl", func(b *bucketImport) { b.has["publicAccessBlock"] = block }, false},
		"a policy":                     {"policy", same, true},
		"a policy for clients' ones":   {"policy", direct, false},
		"a block for clients' ones":    {"publicAccessBlock", direct, false},
		"ownership for clients' ones":  {"ownershipControls", direct, false},
		"tags before all objects":      {"tagging", func(b *bucketImport) { b.incomplete.Store(true) }, true},
		"tags beside unenforced rules": {"tagging", func(b *bucketImport) { b.plan.overdueKey = "k" }, true},
		"a lifted policy is no excuse": {"acl", func(b *bucketImport) { direct(b); b.lifted = true }, false},
		"tags for clients' objects":    {"tagging", direct, true},
	} {
		b := newImportRig(t).bucketImport
		b.server = nil
		c.change(b)
		if err := b.checkMayApply(t.Context(), c.setting, "text"); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
		if err := b.mergeSetting(t.Context(), c.setting, "text"); !c.want && err == nil {
			t.Errorf("%s: it was applied", name)
		}
	}
}

func TestWhichPoliciesMayBeApplied(t *testing.T) {
	t.Parallel()
	const (
		block   = "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>"
		reads   = `"Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"`
		allow   = `{"Effect":"Allow",` + reads + `}`
		allowIf = `{"Effect":"Allow","Condition":{"Bool":{"aws:SecureTransport":"true"}},` + reads + `}`
		denyIf  = `{"Effect":"Deny","Condition":{"Bool":{"aws:SecureTransport":"false"}},` + reads + `}`
	)
	for name, c := range map[string]struct {
		statements, block string
		outdated, want    bool
	}{
		"public":                {allow, "", false, true},
		"blocked":               {allow, block, false, false},
		"an outdated key":       {allow, "", true, false},
		"that with a condition": {allowIf, "", true, false},
		"that beside a Deny":    {allow + "," + denyIf, "", true, false},
		"it only denies":        {denyIf, block, true, true},
	} {
		b := newImportRig(t).bucketImport
		b.server = nil
		b.has["publicAccessBlock"] = c.block
		if c.outdated {
			b.outdated.Store(new("k"))
		}
		text := `{"Version":"2012-10-17","Statement":[` + c.statements + `]}`
		b.settings.policy = parseExportedPolicy(text, "photos")

		if err := b.checkMayApply(t.Context(), "policy", text); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOwnSettingsStopAnImport(t *testing.T) {
	t.Parallel()
	recorded := func(was importedSetting, accepted ...string) func(*bucketImport) {
		return func(b *bucketImport) {
			b.record.Source = "source"
			b.record.Settings["acl"] = was
			b.accepted.Settings = accepted
		}
	}
	public := settingDigest(publicRead)
	for name, c := range map[string]struct {
		change  func(*bucketImport)
		refused bool
	}{
		"the owner's":              {func(*bucketImport) {}, true},
		"none":                     {func(b *bucketImport) { clear(b.has) }, false},
		"the same as the source's": {func(b *bucketImport) { b.settings.want = b.has }, false},
		"imported":                 {recorded(importedSetting{Source: public, Stored: public}), false},
		"set after an import":      {recorded(importedSetting{}), false},
		"changed on both sides":    {recorded(importedSetting{Source: "other"}, "*/acl"), true},
		"interrupted":              {recorded(importedSetting{Stored: public, Pending: true}), true},
		"interrupted and accepted": {recorded(importedSetting{Pending: true}, "*/acl"), false},
	} {
		b := newImportRig(t).bucketImport
		b.has["acl"] = publicRead
		c.change(b)
		if err := b.checkOwnSettings(); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIsAnotherSource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recorded          string
		imported, matched int
		want              bool
	}{
		"an empty replacement": {"old", 1, 0, true},
		"the first import":     {"", 1, 0, false},
		"the same bucket":      {"new", 1, 0, false},
		"nothing to lose":      {"old", 0, 0, false},
		"it has an object":     {"old", 1, 1, false},
	} {
		b := &bucketImport{identity: "new", record: importRecord{Source: c.recorded}, plan: plan{imported: c.imported, matched: c.matched}}
		if got := b.isAnotherSource(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestRulesThatTheSourceDoesNotEnforce(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		versions string
		rule     meta.ExpiryRule
		late     time.Duration
		lock     string
		want     bool
	}{
		"a current version":  {"1", meta.ExpiryRule{Days: 1}, overdueMax + 2*day, "", true},
		"one that is recent": {"1", meta.ExpiryRule{Days: 1}, overdueMax - day, "", false},
		"an old version":     {"1 2", meta.ExpiryRule{OldDays: 1}, overdueMax + 1, "", true},
		"at the limit":       {"1 2", meta.ExpiryRule{OldDays: 1}, overdueMax, "", false},
		"an old marker":      {"1x 2", meta.ExpiryRule{OldDays: 1}, overdueMax + 1, "", false},
		"perhaps locked":     {"1 2", meta.ExpiryRule{OldDays: 1}, overdueMax + 1, "enabled", false},
	} {
		b := &bucketImport{comparer: comparer{now: time.UnixMilli(1).Add(day + c.late)}}
		b.settings.rules = []meta.ExpiryRule{c.rule}
		b.settings.want = map[string]string{"object-lock": c.lock}
		if got := b.isOverdue(parseVersions(c.versions, false)); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestAnExportReplacesNothing(t *testing.T) {
	t.Parallel()
	lossy := bucketLosses{Losses: Losses{Versions: true}}
	for name, c := range map[string]struct {
		source, ringbin string
		p               comparer
		want            string
	}{
		"a later version":    {"1:a 2:b", "+1:a", comparer{}, "add 2:b"},
		"other content":      {"1:a 2:b", "+1:c", comparer{}, "gap 1:a, gap 2:b"},
		"without versioning": {"1:a 2:b", "+1:a", comparer{onlyCurrent: true}, "gap 1:a, gap 2:b"},
		"only in ringbin":    {"", "1:a", comparer{}, ""},
		"after a loss":       {"1:a 2:b 3:c", "+2:b", comparer{accepted: lossy}, "add 3:c, gap 1:a"},
		"perhaps a client's": {"1:a 2:b 3:c", "+2:b", comparer{accepted: lossy, foreign: true}, "gap 1:a, gap 3:c"},
	} {
		c.p.byContent = true
		if got := c.p.compare(historyOf(c.source, c.ringbin)).String(); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestMonthsThatAnImportPaysFor(t *testing.T) {
	t.Parallel()
	const day, month = 24 * time.Hour, monthDays * 24 * time.Hour
	for name, c := range map[string]struct {
		left, held time.Duration
		want       int
	}{
		"whole months":        {2 * month, 0, 2},
		"a little more":       {2*month + 1, 0, 3},
		"expired":             {-2 * month, 0, 1},
		"beyond the limit":    {(monthsMax + 1) * month, 0, monthsMax},
		"held almost as long": {2 * month, 2*month - day + 1, 1},
		"held a day less":     {2 * month, 2*month - day, 2},
	} {
		im := &importer{began: time.Now(), held: map[storage.CID]entry{}}
		var e, held entry
		e.Expires = im.began.Add(c.left)
		held.Expires = im.began.Add(c.held)
		if c.held > 0 {
			im.held[e.CID] = held
		}
		if got := im.retentionMonths(e); got != c.want {
			t.Errorf("%s: %d", name, got)
		}
	}
}

func TestWhenAnExportDropsAnEntry(t *testing.T) {
	t.Parallel()
	var e entry
	e.Kind = kindBucket
	e.ID = "photos"
	for name, c := range map[string]struct{ prune, partial, visited, kept bool }{
		"gone from the account": {prune: true},
		"still there":           {prune: true, visited: true, kept: true},
		"only some were asked":  {kept: true},
		"only some were listed": {prune: true, partial: true, kept: true},
	} {
		r := newRun(Options{Dir: t.TempDir()})
		r.partial = c.partial
		_, err := r.exportIntoDir(header{}, c.prune, func() error {
			r.dir.entries[e.identity()] = e // as from an earlier pass
			if c.visited {
				return r.dir.addEntry(e)
			}
			return nil
		})
		if _, kept := r.dir.previousEntry(e); err != nil || kept != c.kept {
			t.Errorf("%s: kept: %t; %v", name, kept, err)
		}
	}
}

// documents is a server that responds with the text for a parameter of the query, and has no other setting.
type documents struct {
	texts   map[string]string
	deleted []string
}

func (d *documents) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method == http.MethodDelete {
		d.deleted = append(d.deleted, path.Base(r.URL.Path))
		return w.Result(), nil
	}

	for parameter, text := range d.texts {
		if r.URL.Query().Has(parameter) {
			_, _ = w.WriteString(text)
			return w.Result(), nil
		}
	}
	w.WriteHeader(http.StatusNotFound)
	_, _ = w.WriteString(`{"error":"unset","code":"NoSuchConfiguration"}`)
	return w.Result(), nil
}

func TestEmptyReplacementOfTheSourceIsRefused(t *testing.T) {
	t.Parallel()
	source := &documents{texts: map[string]string{"max-keys": "<ListBucketResult/>", "encoding-type": "<ListBucketResult/>"}}
	ringbin := &documents{texts: map[string]string{
		"uploads":  "<ListMultipartUploadsResult/>",
		"versions": "<ListVersionsResult><Version><Key>k</Key><Origin>1</Origin></Version></ListVersionsResult>",
	}}
	im := newImportRun(newRun(Options{}), ServerOptions{From: Source{Client: clientOf(t, source)}})
	var err error
	if im.spool, err = openSpool(); err != nil {
		t.Fatal(err)
	}
	defer im.spool.close()
	b := im.newBucketImport(clientOf(t, ringbin), "photos")
	b.record.Source = "old"

	err = b.inspectServer(t.Context(), listedBucket{}, ownBucket{Name: "photos"})
	if err == nil || !strings.Contains(err.Error(), "not the bucket that was imported before") {
		t.Error(err)
	}
}

func TestOnlyLeftoversOfImportsAreRemoved(t *testing.T) {
	t.Parallel()
	ringbin := &documents{texts: map[string]string{
		"limit":   `{"credentials":[{"id":"own","name":"Import"},{"id":"other","name":"Import 2"}]}`,
		"uploads": "<R><Upload><Key>own</Key><Origin>1</Origin></Upload><Upload><Key>other</Key></Upload></R>",
	}}
	c := clientOf(t, ringbin)
	if err := revokeKeysNamed(t.Context(), c, "Import"); err != nil || !slices.Equal(ringbin.deleted, []string{"own"}) {
		t.Errorf("revoked %q: %v", ringbin.deleted, err)
	}

	b := newImportRun(newRun(Options{}), ServerOptions{}).newBucketImport(c, "photos")
	if err := b.findUploads(t.Context()); err != nil || len(b.uploads) != 1 || b.uploads[uploadID{"own", "1"}] == nil {
		t.Errorf("these uploads would be aborted: %v, %v", b.uploads, err)
	}
}
