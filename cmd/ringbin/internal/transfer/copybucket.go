package transfer

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// publicKeysMax is how many objects are tried to find out whether the source's policy is in effect.
const publicKeysMax = 3

// bucketImport is the import of one bucket from another server.
type bucketImport struct {
	*serverImport

	name string
	// identity tells the source's bucket from others of the same name: its creation date, or else the source's URL.
	identity            string
	from, anonymous, to *remote
	settings            sourceSettings
	isAmazon            bool
	readsACLs           atomic.Bool

	exists   bool              // in ringbin, when the run began
	had, has map[string]string // its settings there, then and now
	record   importRecord

	listing  *sortedListing
	comparer comparer
	plan     plan
	// comparesAll is true if the tags, locks and ACLs of versions that were copied before must be compared.
	comparesAll bool
	incomplete  atomic.Bool            // an object was left out
	outdated    atomic.Pointer[string] // a key of which ringbin has a state that the source no longer has

	mu      sync.Mutex // protects the fields below
	uploads map[uploadID][]upload
	notes   map[string]*note
}

// plan is what a comparison of a bucket's listings has found.
type plan struct {
	BucketPlan

	growth   Load // for the quota
	imported int  // versions in ringbin that an import has written
	matched  int  // those of them that the source still has
	keptSize int64

	direct     int // keys that clients have written in ringbin, and that are not copies of the source's
	directKey  string
	sample     version  // any version at the source that has content
	publicKeys []string // current objects that the policy makes public
	overdueKey string   // a key with a version whose expiry is long past
}

// note counts the versions that lose the same thing.
type note struct {
	count   int
	example string
}

func (b *bucketImport) note(key string, losses ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, loss := range losses {
		n := cmp.Or(b.notes[loss], &note{example: key})
		n.count++
		b.notes[loss] = n
	}
}

// reportExpired reports the versions that only the source still has because of lifecycle rules. A locked one is an error:
// the source keeps it, and ringbin had not learned of the lock.
func (b *bucketImport) reportExpired(ctx context.Context, c change) error {
	for _, v := range c.expired {
		var d description
		var err error
		if b.isLocked() && !v.Marker {
			d, err = b.head(ctx, b.from, v)
		}
		if d.isLocked() {
			err = skipItemError("it is locked at the source, but has expired in ringbin. To import it again, delete the key with all its versions in ringbin")
		}
		if err == nil || httpStatusOf(err) == http.StatusNotFound {
			b.note(v.Key, "not copied, because the lifecycle rules have already expired them in ringbin")
		} else if err := b.recordVersion(v, false, err); err != nil {
			return err
		}
	}
	return nil
}

func (b *bucketImport) isLocked() bool { return b.settings.want["object-lock"] != "" }

// recordVersion counts a version in the report, as [run.recordOutcome] does.
func (b *bucketImport) recordVersion(v version, copied bool, err error) error {
	e := entry{Bucket: b.name}
	e.Kind, e.ID = kindObject, v.Key
	if b.from.versioned {
		e.OldVersion = v.ID
	}
	if err != nil {
		b.incomplete.Store(true)
	}
	if err == nil && copied && !b.writes() { // the plan has counted it
		return nil
	}
	return b.recordOutcome(e, copied, err)
}

// inspect reads both sides, and plans the import. It changes nothing.
func (b *bucketImport) inspect(ctx context.Context, source listedBucket, own ownBucket) error {
	if !meta.IsBucketName(b.name) {
		return skipItemError("ringbin's bucket names have 3 to 63 lowercase letters, digits, dots and hyphens: copy its objects to a bucket with such a name")
	}
	b.identity, b.exists = b.From.Client.URL(), own.Name != ""
	if !source.CreationDate.IsZero() {
		b.identity = formatMillis(source.CreationDate.UnixMilli())
	}
	from, _, h, err := b.connect(ctx, b.name, "?max-keys=1")
	if err != nil {
		return err
	}
	b.from, b.anonymous = from, b.sourceBucket(b.name, "")
	from.seaweedFS, b.isAmazon = strings.HasPrefix(h.Get("Server"), "SeaweedFS"), h.Get("Server") == "AmazonS3"
	if err := b.readSourceSettings(ctx); err != nil {
		return err
	}
	b.from.versioned = b.settings.want["versioning"] != ""
	b.readsACLs.Store(b.settings.hasACLs)
	if err := b.inspectRingbin(ctx); err != nil {
		return err
	}
	if err := b.checkIsNotItself(ctx, source, own); err != nil {
		return err
	}
	if err := b.list(ctx); err != nil {
		return err
	}
	var rules []meta.ExpiryRule
	if b.isUnchangedAtSource("lifecycle", b.settings.want["lifecycle"]) && b.isImported("lifecycle") {
		rules = b.settings.rules
	}
	if err = b.makePlan(ctx, rules); err == nil && rules != nil && b.plan.overdueKey != "" { // prepare will withdraw them
		err = b.makePlan(ctx, nil)
	}
	if err != nil {
		return err
	}
	// Which objects need an ACL of their own depends on the bucket's, and on whether a policy restricts them.
	aclsChanged := !b.isUnchangedAtSource("acl", b.settings.want["acl"]) || b.record.Restricted != b.settings.restricted || b.record.ACLsPending
	b.comparesAll = b.CompareProperties || aclsChanged && b.settings.hasACLs && b.plan.imported > 0
	// An empty data directory makes a server look as if everything had been deleted.
	if b.record.Source != "" && b.record.Source != b.identity && b.plan.imported > 0 && b.plan.matched == 0 {
		return skipItemError("it is not the bucket that was imported before: it has another creation date or URL, and none of the imported objects. " +
			"Check --from and the source's data. To start again, delete the bucket in ringbin")
	}
	if b.plan.sample.Key == "" {
		return nil
	}
	if b.from.seaweedFS && b.settings.grants == nil { // it does not show a public bucket ACL
		if _, err := b.anonymous.listPage(ctx, url.Values{"max-keys": {"1"}}); err == nil {
			b.addRemark("bucket %s is public at the source without a policy, and private in ringbin. To publish it, give it a policy", b.name)
		}
	}
	return b.checkPermissions(ctx, b.plan.sample)
}

func (b *bucketImport) inspectRingbin(ctx context.Context) error {
	if !b.exists {
		_, _, err := b.to.call(ctx, client.Request{Method: http.MethodHead, Path: b.to.path()})
		switch httpStatusOf(err) {
		case http.StatusNotFound:
			return nil
		case 0, http.StatusForbidden:
			if err == nil || isItemError(err) {
				return skipItemError("another account has a bucket with this name in ringbin: run the import with that account's key")
			}
		}
		return err
	}
	if err := b.readRingbinSettings(ctx); err != nil {
		return err
	}
	if err := b.findUploads(ctx); err != nil || b.Verify {
		return err
	}
	return b.checkOwnSettings()
}

// checkIsNotItself refuses a source that is this very bucket, as it is once the old server's name points to ringbin.
func (b *bucketImport) checkIsNotItself(ctx context.Context, source listedBucket, own ownBucket) error {
	if !b.exists || !b.settings.isRingbin || source.CreationDate.Unix() != own.Created.Unix() {
		return nil
	}
	owners := map[string]bool{}
	for _, side := range []*remote{b.from, b.to} {
		text, _, err := side.call(ctx, client.Request{Path: side.path() + "?acl"})
		if err != nil {
			return err
		}
		owners[parseXML(string(text)).find("ID")] = true
	}
	if len(owners) == 1 {
		return skipItemError("the source is this very bucket: give the old server's URL with --from")
	}
	return nil
}

// list sorts the listings of both sides into the spool.
func (b *bucketImport) list(ctx context.Context) error {
	b.progress.begin("listing "+b.name, 0, 0)
	b.listing = &sortedListing{spool: b.spool}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return b.from.listAll(ctx, func(v version) error {
			b.progress.versions.Add(1)
			return b.listing.add(v, false)
		})
	})
	if b.exists {
		group.Go(func() error { return b.to.listAll(ctx, func(v version) error { return b.listing.add(v, true) }) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return b.listing.flush()
}

func (b *bucketImport) sortHistory(h history) history {
	if len(h.source) > historyMax || len(h.ringbin) > historyMax {
		return h
	}
	h.source, h.ringbin = oldestFirst(h.source), oldestFirst(h.ringbin)
	if last := len(h.source) - 1; b.from.seaweedFS && !b.isLocked() && last > 0 {
		placeNullVersion(h.source[:last])
	}
	for i := range h.source {
		h.source[i].Latest = i == len(h.source)-1
	}
	return h
}

// histories returns the listed keys in order, each with its versions oldest first.
func (b *bucketImport) histories(ctx context.Context) iter.Seq2[history, error] {
	return func(yield func(history, error) bool) {
		for h, err := range b.listing.histories() {
			if err = cmp.Or(err, context.Cause(ctx)); !yield(b.sortHistory(h), err) || err != nil {
				return
			}
		}
	}
}

// makePlan compares the listings. `rules` are the lifecycle rules that are in effect on both sides.
func (b *bucketImport) makePlan(ctx context.Context, rules []meta.ExpiryRule) error {
	b.comparer = comparer{keepsNull: b.from.versioned || b.has["versioning"] == "", rules: rules, now: time.Now()}
	b.plan = plan{BucketPlan: BucketPlan{Bucket: b.name}}
	for h, err := range b.histories(ctx) {
		if err != nil {
			return err
		}
		c := b.comparer.compare(h)
		b.plan.addChange(h, c)
		b.sampleKey(h)
		if b.plan.overdueKey == "" && b.isOverdue(h.source) {
			b.plan.overdueKey = h.key
		}
		for _, v := range c.add {
			if err := b.creditUpload(ctx, v); err != nil {
				return err
			}
		}
	}
	return nil
}

// creditUpload subtracts the parts that a killed run has copied, which already count toward the quota.
func (b *bucketImport) creditUpload(ctx context.Context, v version) error {
	all := b.uploads[uploadID{v.Key, v.origin()}]
	if len(all) == 0 {
		return nil
	}
	u := all[0] // it is either continued or aborted before the version is copied
	err := b.readParts(ctx, &u)
	for _, p := range u.parts {
		b.plan.growth.Bytes, b.plan.growth.Items = b.plan.growth.Bytes-p.Size, b.plan.growth.Items-1
	}
	if isItemError(err) { // it has expired
		return nil
	}
	return err
}

func (p *plan) addChange(h history, c change) {
	grow := func(v version, sign int64) {
		p.growth.Items += sign * int64(max(1, partCount(v.ETag)))
		if v.Size > storage.InlineMax {
			p.growth.Bytes += sign * v.Size
		}
	}
	for _, v := range c.add {
		p.Versions, p.Bytes = p.Versions+1, p.Bytes+v.Size
		grow(v, 1)
	}
	if c.replaced != nil {
		grow(*c.replaced, -1)
	}
	for _, v := range c.deletions() {
		p.Deletions, p.DeletedBytes = p.Deletions+1, p.DeletedBytes+v.Size
	}
	p.Unchanged += len(c.kept)
	for _, kept := range c.kept {
		p.keptSize += kept.source.Size
		if !kept.ringbin.isDirect() {
			p.matched++
		}
	}
	if slices.ContainsFunc(h.ringbin, version.isDirect) && len(c.kept) == 0 {
		p.direct, p.directKey = p.direct+1, cmp.Or(p.directKey, h.key)
	} else if len(h.ringbin) > 0 && !h.ringbin[0].isDirect() {
		p.imported += len(h.ringbin)
	}
}

// sampleKey remembers the objects with which the source's permissions and settings are tested.
func (b *bucketImport) sampleKey(h history) {
	if len(h.source) == 0 || h.source[len(h.source)-1].Marker && b.plan.sample.Key != "" {
		return
	}
	if at := slices.IndexFunc(h.source, func(v version) bool { return !v.Marker }); at >= 0 && b.plan.sample.Key == "" {
		b.plan.sample = h.source[at]
	}
	current := h.source[len(h.source)-1]
	if current.Marker {
		return
	}
	// ringbin serves a folder's index.html to anonymous clients, not its own object.
	if len(b.plan.publicKeys) < publicKeysMax && !strings.HasSuffix(h.key, "/") && (meta.Bucket{Grants: b.settings.grants}).Allows("", meta.ActionGet, h.key) {
		b.plan.publicKeys = append(b.plan.publicKeys, h.key)
	}
}

// isOverdue reports whether the source has a version of a key that its lifecycle rules should have removed long ago.
func (b *bucketImport) isOverdue(all []version) bool {
	for i, v := range all {
		if i == len(all)-1 {
			return overdue(b.settings.rules, v, b.comparer.now) > overdueMax
		}
		if !v.Marker && !b.isLocked() && overdueOld(b.settings.rules, all, i, b.comparer.now, false) > overdueMax {
			return true
		}
	}
	return false
}

// execute carries out the plan, or in the other modes checks it.
func (b *bucketImport) execute(ctx context.Context) error {
	defer b.reportNotes()
	if b.Verify && !b.exists {
		return skipItemError("ringbin does not have it")
	}
	work := b.verifyKey
	if !b.Verify {
		work = b.importKey
		if err := b.prepare(ctx); err != nil {
			return err
		}
	}
	b.beginProgress()
	err := forEachOf(ctx, b.workers(serverWorkersMax), b.histories(ctx), func() func(context.Context, history) error { return work })
	if err != nil {
		return err
	}
	if err := b.finish(ctx); err != nil || !b.writes() {
		return err
	}
	for _, u := range slices.Concat(slices.Collect(maps.Values(b.uploads))...) {
		b.abort(ctx, u)
	}
	if !b.from.versioned {
		return nil
	}
	if err := b.writeVersionIDs(ctx); err != nil {
		return errors.New(err.Error()) // it ends the run, whatever its cause
	}
	return nil
}

func (b *bucketImport) beginProgress() {
	p := b.plan
	if b.comparesAll {
		p.Versions += p.Unchanged
	}
	switch {
	case b.Verify:
		b.progress.begin("verifying "+b.name, p.Unchanged, p.keptSize)
	case b.DryRun:
		b.progress.begin("checking "+b.name, p.Versions, 0)
	default:
		b.progress.begin("copying "+b.name, p.Versions, p.Bytes)
	}
}

func (b *bucketImport) reportNotes() {
	for _, loss := range slices.Sorted(maps.Keys(b.notes)) {
		n := b.notes[loss]
		b.addRemark("bucket %s: %s, such as %q: %s", b.name, english.Plural(n.count, "version", ""), n.example, loss)
	}
	if p := b.plan; p.direct > 0 {
		b.addRemark("bucket %s keeps %s that clients have written in ringbin, such as %q", b.name, english.Plural(p.direct, "key", ""), p.directKey)
	}
	if p := b.plan; p.Deletions > 0 && !b.Delete && !b.Verify {
		b.addRemark("bucket %s keeps %s that the source has deleted: --delete removes them", b.name, english.Plural(p.Deletions, "version", ""))
	}
}
