package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// An undo from a backup compares the current objects of a bucket at three moments: before a mistake, after it, and now.
// It copies as an import does, but over the existing names, and changes none of the bucket's settings.

// UndoOptions are the options of [UndoFromBackup].
type UndoOptions struct {
	Options

	Bucket string
	Path   string // a file or a folder; empty: the whole bucket

	// Before and After serve past moments. Without After, the mistake is that objects are missing, and all that exist
	// are newer work.
	Before Source
	After  *Source
	Past   PastBucket // as of Before

	ReplaceNewer bool
	// Confirm decides whether the plan is carried out.
	Confirm func(plan undo.Step) (bool, error)
	// Restored is called for each object, concurrently.
	Restored func(bytes int64)
	// Differs is called for each property that a restored object has lost, after all have been copied.
	Differs func(name, how string)
}

// UndoFromBackup writes objects from a backup into their existing bucket. It returns the plan unless that was confirmed,
// and else what it has done, also with an error. Repeating it resumes it.
func UndoFromBackup(ctx context.Context, o UndoOptions) (result undo.Step, err error) {
	r := newRun(o.Options)
	c := r.rateLimitedClient(o.Client, nil)
	err = r.withS3Client(ctx, c, []string{meta.S3Read, meta.S3Write}, func(s3 *client.Client) error {
		u, err := newBucketUndo(ctx, r, o, withGatewayRetries(s3))
		if err != nil {
			return err
		}
		work, plan, err := u.makePlan(ctx)
		if err != nil {
			return err
		}

		result = plan
		if confirmed, err := o.Confirm(plan); err != nil || !confirmed {
			return err
		}
		result, err = u.restoreAll(ctx, work, plan)
		return err
	})
	return result, err
}

// bucketUndo is one run of [UndoFromBackup].
type bucketUndo struct {
	o      UndoOptions
	copier *bucketImport
	after  *remote // nil without UndoOptions.After

	pastPolicy, livePolicy meta.Bucket // each has only the policy
}

func newBucketUndo(ctx context.Context, r *run, o UndoOptions, s3 *client.Client) (*bucketUndo, error) {
	b := newImportRun(r, ServerOptions{From: o.Before}).newBucketImport(s3, o.Bucket)
	b.appends, b.replaces = true, true
	b.to = b.to.withoutVersions()
	b.server = b.sourceBucket(o.Bucket, defaultRegion)
	b.from = unlockedPast{pastBucket: pastBucket{b.server}}
	b.settings.isRingbin = true

	u := &bucketUndo{o: o, copier: b}
	if o.After != nil {
		u.after = newImportRun(r, ServerOptions{From: *o.After}).sourceBucket(o.Bucket, defaultRegion)
		u.after.prefix = o.Path
	}
	b.to.prefix, b.server.prefix = o.Path, o.Path

	acl, _, err := readBucketSetting(ctx, s3, o.Bucket, "acl")
	if err != nil {
		return nil, fmt.Errorf("bucket %s: %w", o.Bucket, err)
	}
	if acl == publicRead { // then an object that was not public needs an ACL of its own
		b.has["acl"], b.settings.want = acl, map[string]string{"acl": acl}
		b.settings.hasACLs = true
		b.readsACLs.Store(true)
		b.from = unlockedPast{pastBucket: pastBucket{b.server}, undo: u}
	}

	policy, err := b.readLivePolicy(ctx, o.Bucket, true)
	if err != nil {
		return nil, err
	}
	u.livePolicy = parseExportedPolicy(string(policy), o.Bucket)
	u.pastPolicy = parseExportedPolicy(string(o.Past.Policy), o.Bucket)

	if b.cluster, err = readTargetLimits(ctx, s3); err != nil {
		return nil, err
	}
	return u, u.checkDeniesStay(ctx, s3)
}

// RequireBucket returns an error unless the client's account has a bucket. Call it first, because loading a backup takes long.
func RequireBucket(ctx context.Context, c *client.Client, name string) error {
	own, err := listOwnBuckets(ctx, c)
	if err != nil || findOwnBucket(own, name).Name != "" {
		return err
	}
	const form = `your account has no bucket %s: log in as its owner, or get a deleted bucket back with "ringbin bucket import %[1]s --at TIME"`
	return exitcode.Attach(exitcode.NotFound, fmt.Errorf(form, name))
}

// unlockedPast shows objects without their locks, which belonged to the old versions, and with their ACLs.
type unlockedPast struct {
	pastBucket

	undo *bucketUndo // if it is set, an object is public only if its name still may be
}

func (p unlockedPast) stat(ctx context.Context, v version) (http.Header, error) {
	h, err := p.pastBucket.stat(ctx, v)
	removeLock(h)
	return h, err
}

func (p unlockedPast) read(ctx context.Context, v version, s span) (extent, error) {
	e, err := p.pastBucket.read(ctx, v, s)
	removeLock(e.header)
	return e, err
}

func (p unlockedPast) readACL(ctx context.Context, v version) (accessList, error) {
	acl, err := p.remote.readACL(ctx, v)
	if err != nil || !acl.public || p.undo == nil {
		return acl, err
	}

	acl.public, err = p.undo.isStillPublic(ctx, v.Key)
	return acl, err
}

func removeLock(h http.Header) {
	for _, name := range []string{lockMode, lockUntil, lockHold} {
		h.Del(name)
	}
}

// restoration is an object that has changed. A version without a key stands for a name that has no object.
type restoration struct {
	old, after, now version

	isPublic     bool     // after its restoration
	wasPublic    bool     // and is not after its restoration
	staysPrivate bool     // the same in a public bucket, because of what became of its name
	losses       []string // of the copy
}

func (v version) exists() bool { return v.Key != "" }

func (v version) isSameWrite(o version) bool {
	return v.Key == o.Key && v.ETag == o.ETag && v.Modified == o.Modified
}

func (r restoration) tally() undo.Tally {
	t := undo.Tally{Restored: 1, Bytes: r.old.Size}
	if r.now.exists() {
		t.Replaced = 1
	}
	if r.wasPublic {
		t.WerePublic = 1
	}
	if r.staysPrivate {
		t.StayPrivate = 1
	}
	if r.isPublic {
		t.Public = 1
	}
	if r.item().NoLongerPublic {
		t.NoLongerPublic = 1
	}
	return t
}

func (r restoration) item() undo.Item {
	return undo.Item{
		Name: r.old.Key, Size: r.old.Size, Records: 1, Replaces: r.now.exists(),
		Public: r.isPublic, NoLongerPublic: !r.isPublic && (r.wasPublic || r.staysPrivate),
	}
}

// Outcomes of a name other than its restoration.
var (
	errAsBefore  = errors.New("it is as before")
	errNewerWork = skipItemError("%s", undo.Explain(meta.Newer))
)

// undoTally adds up the outcomes of concurrent work.
type undoTally struct {
	mu       sync.Mutex // protects the fields below
	step     undo.Step
	restored []restoration
}

// add counts a name. It returns err if that ends the run.
func (t *undoTally) add(r restoration, err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil && len(t.restored) == entriesMax:
		return fmt.Errorf("more than %d objects have changed: undo one folder at a time", entriesMax)
	case err == nil:
		t.step.Add(r.tally())
		t.step.Items = append(t.step.Items, r.item())
		t.restored = append(t.restored, r)
		if r.now.exists() {
			t.step.ReplacedNames.Add(r.old.Key)
		}
	case errors.Is(err, errAsBefore):
		t.step.Unchanged++
	case errors.Is(err, errNewerWork), errors.Is(err, errChangedInRingbin):
		t.step.Skipped = append(t.step.Skipped, undo.Skipped{Name: r.old.Key, Reason: string(meta.Newer), Text: errNewerWork.Error()})
	case isItemError(err):
		t.step.Skipped = append(t.step.Skipped, undo.Skipped{Name: r.old.Key, Reason: "not_copied", Text: err.Error()})
	default:
		return fmt.Errorf("%s: %w", r.old.Key, err)
	}
	return nil
}

// total may be called once all work has ended.
func (t *undoTally) total() undo.Step {
	slices.SortFunc(t.step.Skipped, func(a, b undo.Skipped) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(t.step.Items, func(a, b undo.Item) int { return cmp.Compare(a.Name, b.Name) })
	return t.step
}

func (u *bucketUndo) makePlan(ctx context.Context) ([]restoration, undo.Step, error) {
	var plan undoTally
	judge := func(ctx context.Context, r restoration) error {
		err := u.judge(ctx, &r)
		return plan.add(r, err)
	}
	err := forEachOf(ctx, serverWorkersMax, u.changed(ctx), func() func(context.Context, restoration) error { return judge })
	return plan.restored, plan.total(), err
}

// judge returns nil if the undo must restore an object.
func (u *bucketUndo) judge(ctx context.Context, r *restoration) error {
	b := u.copier
	old, err := b.head(ctx, b.from, r.old)
	if err != nil {
		return err
	}

	if r.now.ETag == r.old.ETag {
		now, err := b.head(ctx, b.to, r.now)
		if err != nil {
			return err
		}
		maps.DeleteFunc(now.headers, func(name, _ string) bool { return strings.HasPrefix(name, "X-Amz-Object-Lock-") })
		if len(differingHeaders(old, now, r.old)) == 0 {
			return errAsBefore
		}
	}

	// A name that the mistake left with an object, and that has none now, was deleted later.
	if !r.now.isSameWrite(r.after) && !u.o.ReplaceNewer {
		return errNewerWork
	}
	if old.encrypted && !b.cluster.Encryption.IsOn() {
		return skipItemError("it was encrypted, and %s", encryptionOff)
	}

	if err := u.checkNotPublished(ctx, r.old); err != nil {
		return err
	}

	staysPublic := b.readsACLs.Load() && old.headers[aclHeader] != "private"
	r.isPublic = staysPublic || u.livePolicy.PolicyPublishesMore(&meta.Bucket{}, r.old.Key)
	if staysPublic {
		return nil
	}
	acl, err := b.server.readACL(ctx, r.old)
	if b.readsACLs.Load() {
		r.staysPrivate = acl.public
	} else {
		r.wasPublic = acl.public
	}
	return err
}

// checkNotPublished skips an object that was not public, and that today's policy would publish whatever its ACL.
func (u *bucketUndo) checkNotPublished(ctx context.Context, old version) error {
	if !u.livePolicy.PolicyPublishesMore(&u.pastPolicy, old.Key) {
		return nil
	}
	acl, err := u.copier.server.readACL(ctx, old)
	if err != nil || acl.public {
		return err
	}
	return skipItemError("%s", undo.Explain(meta.WouldPublish))
}

// changed yields the selected objects that the mistake has deleted or overwritten.
func (u *bucketUndo) changed(ctx context.Context) iter.Seq2[restoration, error] {
	return func(yield func(restoration, error) bool) {
		now, after := &sortedCursor{from: u.copier.to}, &sortedCursor{from: u.after}
		err := u.copier.server.listAll(ctx, func(old version) (err error) {
			if !u.selects(old.Key) {
				return nil
			}

			r := restoration{old: old}
			if r.now, err = now.find(ctx, old.Key); err != nil {
				return err
			}
			if r.after, err = after.find(ctx, old.Key); err != nil {
				return err
			}

			isIntact := r.now.isSameWrite(old) || r.after.isSameWrite(old)
			if !isIntact && !yield(r, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(restoration{}, err)
		}
	}
}

var errStopped = errors.New("no more objects are wanted")

func (u *bucketUndo) selects(key string) bool {
	path := u.o.Path
	isFolder := path == "" || strings.HasSuffix(path, "/")
	return isFolder || key == path || strings.HasPrefix(key, path+"/")
}

// sortedCursor reads the listing of one of ringbin's buckets page by page, for keys that are sought in ascending order.
type sortedCursor struct {
	from  *remote // nil: there are no objects
	page  listingPage
	begun bool
}

// find returns the zero version if there is no such object.
func (c *sortedCursor) find(ctx context.Context, key string) (version, error) {
	for c.from != nil {
		at, found := slices.BinarySearchFunc(c.page.versions, key, func(v version, key string) int { return cmp.Compare(v.Key, key) })
		if found {
			return c.page.versions[at], nil
		}
		if at < len(c.page.versions) || c.begun && c.page.next == nil {
			break
		}

		page, err := c.from.listPage(ctx, url.Values{"prefix": {c.from.prefix}}, c.page.next)
		if e, ok := errors.AsType[*client.Error](err); ok && e.Code() == "NoSuchBucket" && c.from.isSource { // the mistake has deleted it
			err = nil
		}
		if err != nil {
			return version{}, err
		}
		c.page, c.begun = page, true
	}
	return version{}, nil
}

// undoLosses are the losses of a copy that can occur between two states of one bucket, and that the plan does not count.
var undoLosses = map[string]string{lossETag: "with another ETag", lossChecksum: "without its checksum"}

func (u *bucketUndo) restoreAll(ctx context.Context, work []restoration, plan undo.Step) (undo.Step, error) {
	done := undoTally{step: undo.Step{Tally: undo.Tally{Unchanged: plan.Unchanged}, Skipped: slices.Clone(plan.Skipped)}}
	restore := func(ctx context.Context, r restoration) error {
		err := retryItem(func() (err error) {
			r.losses, err = u.copier.copyVersion(ctx, r.old, r.now.ETag)
			return err
		})
		u.o.Restored(r.old.Size)
		return done.add(r, err)
	}
	err := forEachOf(ctx, serverWorkersMax, withoutErrors(work), func() func(context.Context, restoration) error { return restore })

	for _, r := range done.restored {
		for _, loss := range r.losses {
			if text, matters := undoLosses[loss]; matters {
				u.o.Differs(r.old.Key, text)
			}
		}
	}
	return done.total(), err
}

// replaceHeaders returns the headers for a write that replaces only the object with an ETag, or none.
func replaceHeaders(v version, etag string) map[string]string {
	h := appendHeaders(v, etag)
	if etag != "" {
		h["If-Match"] = `"` + etag + `"`
	}
	return h
}
