package transfer

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// bucketImport is the import of one bucket.
type bucketImport struct {
	*importRun

	name string
	// identity tells the source's bucket from others of the same name: its creation date, or else the source's URL.
	identity  string
	from      bucketSource
	to        *remote
	settings  sourceSettings
	accounts  []string // those that its policy may name
	accepted  bucketLosses
	readsACLs atomic.Bool

	// The fields below are set if the source is a server.

	url               string
	server, anonymous *remote
	isAmazon, isMinIO bool

	exists        bool              // in ringbin, when the run began
	had, has      map[string]string // its settings there, then and now
	record        importRecord
	recordChanged bool // and prepare must save it
	frozen        bool // no setting may change; see claimSettings
	lifted        bool // it has the interim policy only because its own hinders the import
	prepared      bool // it is ready for its objects
	blocksACLs    bool // it then refuses public ACLs
	replaces      bool // see undo.go

	listing  *sortedListing
	comparer comparer
	plan     plan
	// comparesAll is true if the tags, locks and ACLs of versions that were copied before must be compared.
	comparesAll bool
	incomplete  atomic.Bool            // an object was left out
	outdated    atomic.Pointer[string] // a key of which ringbin has a state that the source no longer has

	mu         sync.Mutex // protects the fields below
	uploads    map[uploadID][]upload
	notes      map[string]*note
	otherETags map[version][2]string
}

// plan is what a comparison of a bucket's listings has found.
type plan struct {
	BucketPlan

	growth   Load // for the quota
	imported int  // versions in ringbin that an import has written
	matched  int  // those of them that the source still has
	keptSize int64
	changes  bool // versions must be added or revived

	direct         int // keys that clients have written in ringbin, and that are not copies of the source's
	directKey      string
	sample         version  // any version at the source that has content
	publicKeys     []string // current objects that the policy makes public
	conditionalKey string   // one that it makes public only for some clients
	private        version  // one that it does not make public
	overdueKey     string   // a key with a version whose expiry is long past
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

func (b *bucketImport) isVersioned() bool { return b.settings.want["versioning"] != "" }

// entryOf returns a version as reports name it.
func (b *bucketImport) entryOf(v version) entry {
	e := entry{Bucket: b.name}
	e.Kind, e.ID = kindObject, v.Key
	if b.isVersioned() {
		e.OldVersion = v.ID
	}
	return e
}

// recordVersion counts a version in the report, as [run.recordOutcome] does.
func (b *bucketImport) recordVersion(v version, copied bool, err error) error {
	switch {
	case err == nil && !b.writes() && (copied || b.appends): // the plan has counted it
		return nil
	case err == nil:
	case b.accepts(v, err):
		b.acceptLoss(LeftOut{kindObject, b.entryOf(v).label(), err.Error()})
		return nil
	default:
		b.incomplete.Store(true)
	}
	return b.recordOutcome(b.entryOf(v), copied, err)
}

// inspect reads both sides, and plans the import. It changes nothing.
func (b *bucketImport) inspect(ctx context.Context) error {
	if !meta.IsBucketName(b.name) {
		return skipItemError("ringbin's bucket names have 3 to 63 lowercase letters, digits, dots and hyphens: copy its objects to a bucket with such a name")
	}
	if err := b.readSourceSettings(ctx); err != nil {
		return err
	}
	if b.server != nil {
		b.server.versioned = b.isVersioned()
	}
	b.readsACLs.Store(b.settings.hasACLs || b.appends) // objects can be appended to a public bucket
	if err := b.inspectRingbin(ctx); err != nil {
		return err
	}
	hasObjects, err := b.list(ctx)
	if err != nil {
		return err
	}
	if b.appends {
		b.claimSettings(hasObjects)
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
	isLastRun := b.Delete // what it misses stays public or unlocked after the switch
	b.comparesAll = b.CompareProperties || isLastRun || aclsChanged && b.settings.hasACLs && b.plan.imported > 0
	return nil
}

func (b *bucketImport) inspectRingbin(ctx context.Context) error {
	if !b.exists {
		_, _, err := b.to.call(ctx, client.Request{Method: http.MethodHead, Path: b.to.path()})
		switch httpStatusOf(err) {
		case http.StatusNotFound:
			if b.bucketCount++; b.bucketCount > meta.BucketsMax && !b.Verify {
				return skipItemError("an account can have at most %d buckets: import it into another account", meta.BucketsMax)
			}
			return nil
		case 0, http.StatusForbidden:
			if err == nil || isItemError(err) {
				return skipItemError("another account has a bucket with this name in ringbin: run the import with that account's key")
			}
		}
		return err
	}
	if err := b.readRingbinSettings(ctx); err != nil || b.appends {
		return err
	}
	if err := b.findUploads(ctx); err != nil || b.Verify {
		return err
	}
	return b.checkOwnSettings()
}

// list sorts the listings of both sides into the spool, and reports whether ringbin has any version.
func (b *bucketImport) list(ctx context.Context) (hasObjects bool, err error) {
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
		group.Go(func() error {
			return b.to.listAll(ctx, func(v version) error {
				hasObjects = true
				return b.listing.add(v, true)
			})
		})
	}
	if err := group.Wait(); err != nil {
		return false, err
	}
	return hasObjects, b.listing.flush()
}

func (b *bucketImport) sortHistory(ctx context.Context, h history) history {
	if len(h.source) > historyMax || len(h.ringbin) > historyMax {
		return h
	}
	h.source, h.ringbin = oldestFirst(h.source), oldestFirst(h.ringbin)
	if last := len(h.source) - 1; b.server != nil && b.server.seaweedFS && !b.isLocked() && last > 0 {
		placeNullVersion(h.source[:last])
	}
	for i := range h.source {
		h.source[i].Latest = i == len(h.source)-1
	}
	b.addOtherETags(ctx, h)
	return h
}

// histories returns the listed keys in order, each with its versions oldest first.
func (b *bucketImport) histories(ctx context.Context) iter.Seq2[history, error] {
	return func(yield func(history, error) bool) {
		for h, err := range b.listing.histories() {
			if err == nil {
				err = context.Cause(ctx)
			}
			more := yield(b.sortHistory(ctx, h), err)
			if !more || err != nil {
				return
			}
		}
	}
}

// makePlan compares the listings. `rules` are the lifecycle rules that are in effect on both sides.
func (b *bucketImport) makePlan(ctx context.Context, rules []meta.ExpiryRule) error {
	b.comparer = comparer{keepsNull: b.isVersioned() || b.has["versioning"] == "", rules: rules, now: time.Now()}
	b.comparer.byContent, b.comparer.onlyCurrent, b.comparer.foreign, b.comparer.accepted = b.appends, !b.keepsVersions(), b.frozen, b.accepted
	b.plan = plan{BucketPlan: BucketPlan{Bucket: b.name}}
	for h, err := range b.histories(ctx) {
		if err != nil {
			return err
		}
		c := b.comparer.compare(h)
		b.plan.addChange(c)
		writtenByClient := !b.appends && slices.ContainsFunc(h.ringbin, version.isDirect) && len(c.kept) == 0
		if c.foreign || writtenByClient {
			b.plan.direct, b.plan.directKey = b.plan.direct+1, cmp.Or(b.plan.directKey, h.key)
		} else if !b.appends && len(h.ringbin) > 0 && !h.ringbin[0].isDirect() {
			b.plan.imported += len(h.ringbin)
		}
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

func (p *plan) addChange(c change) {
	grow := func(v version, sign int64) {
		p.growth.Items += sign * max(1, v.Items, int64(partCount(v.ETag)))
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
	p.changes = p.changes || len(c.add) > 0 || c.unexpire != nil
	p.Unchanged += len(c.kept)
	for _, kept := range c.kept {
		p.keptSize += kept.source.Size
		if !kept.ringbin.isDirect() {
			p.matched++
		}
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
	b.prepared, b.blocksACLs = true, refusesPublicACLs(b.has)
	b.beginProgress()
	err := forEachOf(ctx, b.workers(serverWorkersMax), b.histories(ctx), func() func(context.Context, history) error { return work })
	if err != nil {
		return err
	}
	if b.writes() {
		for _, u := range slices.Concat(slices.Collect(maps.Values(b.uploads))...) {
			b.abort(ctx, u)
		}
	}
	if err := b.finish(ctx); err != nil || b.versionIDs == nil || !b.isVersioned() {
		return err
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
	if p := b.plan; p.direct > 0 && !b.appends {
		b.addRemark("bucket %s keeps %s that clients have written in ringbin, such as %q", b.name, english.Plural(p.direct, "key", ""), p.directKey)
	}
	if p := b.plan; p.Deletions > 0 && !b.Delete && !b.Verify {
		b.addRemark("bucket %s keeps %s that the source has deleted: --delete removes them", b.name, english.Plural(p.Deletions, "version", ""))
	}
}
