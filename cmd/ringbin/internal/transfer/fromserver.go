package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage/meta"
)

// Limits of an import from another server.
const (
	serverWorkersMax = 32      // keys under way at a time; small writes share the cluster's syncs
	streamsMax       = 8       // downloads above bufferedMax at a time
	streamRateMin    = 1 << 20 // bytes a second that the bandwidth limit must allow for each further stream
	bandwidthBurst   = 32 << 10
	leftOutMax       = 10_000 // entries in Report.LeftOut

	interactiveProgressEvery = 3 * time.Second

	// BandwidthMin is the lowest bandwidth limit, in bytes a second. A node drops uploads that are much slower.
	BandwidthMin = 64 << 10
)

// ErrSuperseded means that the temporary key of an import was revoked while it ran, and that the account's key still works.
var ErrSuperseded = exitcode.Attach(exitcode.Denied,
	errors.New("this run's temporary key was revoked. If the same command was started again, that run continues the import; otherwise run it again to resume"))

// ServerOptions are the options of an import from another S3 server.
type ServerOptions struct {
	ImportOptions // Dir gets the files of version ids; OperatorToken preserves timestamps

	From    Source
	Buckets []string      // nil: all
	Backup  *BackupSource // nil unless From serves a backup; there is one bucket then

	Verify            bool // only compare both sides
	CompareProperties bool // also update the tags, locks and ACLs of versions that were copied before
	IgnoreETags       bool // they are not digests
	Bandwidth         int64

	// Delete also applies the source's deletions, if ConfirmDeletions returns nil for the plan.
	Delete           bool
	ConfirmDeletions func([]BucketPlan) error
	// Notify shows a line to the user while the import runs.
	Notify func(line string)
	// Interactive shows the progress more often.
	Interactive bool
}

// BucketPlan is what an import from another server has found to do in a bucket. Each delete marker counts as a version.
type BucketPlan struct {
	Bucket       string `json:"bucket"`
	Versions     int    `json:"versions"` // to copy
	Bytes        int64  `json:"bytes"`
	Unchanged    int    `json:"unchanged"`
	Deletions    int    `json:"deletions"` // versions that the source has deleted
	DeletedBytes int64  `json:"deleted_bytes"`
}

// importRun holds the state of one import of buckets, from any source.
type importRun struct {
	*run
	ServerOptions

	appends     bool   // see appending.go
	account     string // that gets the buckets
	bucketCount int    // of that account, with those that are planned
	region      string // of the source
	cluster     s3api.ImportLimits
	spool       *spool
	versionIDs  *directory
	streams     *semaphore.Weighted
	bandwidth   *rate.Limiter // nil: no limit
	progress    progress
}

func newImportRun(r *run, o ServerOptions) *importRun {
	return &importRun{run: r, ServerOptions: o, region: defaultRegion, streams: semaphore.NewWeighted(streamsMax)}
}

func (im *importRun) writes() bool    { return !im.DryRun && !im.Verify }
func (im *importRun) backdates() bool { return im.OperatorToken != "" && !im.appends }

// ImportFromServer copies buckets from another S3 server to the client's account. It copies only what has changed since an
// earlier run, and never replaces what a client has written in ringbin. It stores nothing if a quota is too small. The
// report is valid even if it returns an error.
func ImportFromServer(ctx context.Context, o ServerOptions) (Report, error) {
	o.Progress = nil // its own lines show more
	im := newImportRun(newRun(o.Options), o)
	im.overflow = func(label string, l LeftOut) { o.Notify(fmt.Sprintf("%s: %s %s: %s", label, l.Kind, l.ID, l.Reason)) }
	if o.Bandwidth > 0 {
		im.bandwidth, im.streams = rate.NewLimiter(rate.Limit(o.Bandwidth), bandwidthBurst), semaphore.NewWeighted(min(streamsMax, 1+o.Bandwidth/streamRateMin))
	}
	interval := progressEvery
	if o.Interactive {
		interval = interactiveProgressEvery
	}
	stop := im.progress.show(interval, o.Notify)
	err := im.importAll(ctx)
	stop()
	return im.finalReport(), err
}

func (im *importRun) importAll(ctx context.Context) (err error) {
	c := im.rateLimitedClient(im.Client, nil)
	limits, err := ReadLimits(ctx, c)
	if err != nil {
		return err
	}
	im.account = limits.Account
	sources, err := im.selectBuckets(ctx)
	if err != nil {
		return err
	}
	if len(sources) == 0 {
		return exitcode.Attach(exitcode.NotFound, errors.New("the source lists no buckets for this key: check --from-access-key, or name the buckets as operands"))
	}
	if im.spool, err = openSpool(); err != nil {
		return err
	}
	defer im.spool.close()
	return im.withS3Key(ctx, c, im.temporaryKey(limits.Account), func(s3 *client.Client) error {
		err := im.importBuckets(ctx, c, withGatewayRetries(s3), sources)
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusUnauthorized && e.FromS3() && e.Node != im.From.Client.URL() {
			return explainRejectedKey(ctx, c, err)
		}
		return err
	})
}

// explainRejectedKey finds out why ringbin has rejected the temporary key, which S3's response does not say.
func explainRejectedKey(ctx context.Context, c *client.Client, rejection error) error {
	switch _, err := ReadLimits(ctx, c); {
	case err == nil:
		return ErrSuperseded
	case httpStatusOf(err) == http.StatusUnauthorized:
		return fmt.Errorf("the account was disabled or deleted during the import, or its keys were revoked: %w. Ask the operator to restore your access", err)
	}
	return rejection
}

// temporaryKey describes the key for this run. Its name identifies the buckets, so that it replaces the key of a killed run.
func (im *importRun) temporaryKey(account string) s3Key {
	source := im.From.Client.URL()
	if im.Backup != nil {
		source = backupURL(im.Backup.As)
	}
	sum := sha256.Sum256(fmt.Append(nil, source, slices.Sorted(slices.Values(im.Buckets)), im.DryRun, im.Verify))
	k := s3Key{name: fmt.Sprintf("Bucket import %x", sum[:4]), exclusive: true, scopes: []string{meta.S3Read}}
	if im.writes() {
		k.scopes = append(k.scopes, meta.S3Write, meta.S3Bypass) // the source may have shortened a lock or lifted a hold
	}
	if im.writes() && im.backdates() {
		k.scopes, k.account, k.operatorToken = append(k.scopes, meta.S3Backdate), account, im.OperatorToken
	}
	return k
}

// ownBucket is a bucket of the account.
type ownBucket struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	Quota   int64     `json:"quota_bytes"`
	Used    int64     `json:"used_bytes"`
	Shared  bool      `json:"shared"`
}

func listOwnBuckets(ctx context.Context, c *client.Client) ([]ownBucket, error) {
	response, err := getJSON[struct{ Buckets []ownBucket }](ctx, c, "/api/buckets?details=true")
	return response.Buckets, err
}

// inspectCluster reads the cluster's limits, and returns the account's buckets.
func (im *importRun) inspectCluster(ctx context.Context, c, s3 *client.Client) (own []ownBucket, err error) {
	if im.cluster, err = readTargetLimits(ctx, s3); err != nil {
		return nil, err
	}
	own, err = listOwnBuckets(ctx, c)
	im.bucketCount = len(own)
	return own, err
}

func (im *importRun) importBuckets(ctx context.Context, c, s3 *client.Client, sources []listedBucket) (err error) {
	own, err := im.inspectCluster(ctx, c, s3)
	if err != nil {
		return err
	}
	var buckets []*bucketImport
	for _, source := range sources {
		name, inspect := source.Name, (*bucketImport).inspectServer
		if im.Backup != nil {
			name, inspect = im.Backup.As, (*bucketImport).inspectBackup
		}
		b := im.newBucketImport(s3, name)
		if err := inspect(b, ctx, source, findOwnBucket(own, b.name)); err == nil {
			buckets, im.report.Plan = append(buckets, b), append(im.report.Plan, b.plan.BucketPlan)
		} else if err := im.recordBucketError(b.name, err); err != nil {
			return err
		}
	}
	if err := im.reportVanishedBuckets(ctx, s3, sources, own); err != nil {
		return err
	}
	refused := im.checkRoom(ctx, c, buckets, own)
	if refused != nil && !im.DryRun {
		return refused
	}
	if err := im.prepareRun(buckets); err != nil {
		return err
	}
	if im.versionIDs != nil {
		defer im.closeVersionIDs()
	}
	for _, b := range buckets {
		if err := im.recordBucketError(b.name, b.executeAndRestrict(ctx)); err != nil {
			return err
		}
	}
	return refused
}

func (im *importRun) newBucketImport(s3 *client.Client, name string) *bucketImport {
	return &bucketImport{
		importRun: im, name: name, to: newRemote(s3, name), has: map[string]string{},
		record: importRecord{Settings: map[string]importedSetting{}}, uploads: map[uploadID][]upload{}, notes: map[string]*note{},
		accepted: bucketLosses{im.Accepted, name}, otherETags: map[version][2]string{},
	}
}

// reportVanishedBuckets names the buckets that were imported from this source, which no longer lists them. It deletes
// none, because a server that has lost its disk looks the same.
func (im *importRun) reportVanishedBuckets(ctx context.Context, s3 *client.Client, sources []listedBucket, own []ownBucket) error {
	const kept = "the source no longer lists it, and ringbin keeps it with its objects and public access. An import deletes no bucket, so do that yourself"
	for _, o := range own {
		if im.Buckets != nil || slices.ContainsFunc(sources, func(s listedBucket) bool { return s.Name == o.Name }) {
			continue
		}
		b := im.newBucketImport(s3, o.Name)
		switch err := b.readRecord(ctx); {
		case err != nil && !isItemError(err):
			return err
		case b.record.URL != im.From.Client.URL():
		case im.Delete || im.Verify:
			_ = im.recordBucketError(o.Name, skipItemError(kept)) // it returns nil for an item's error
		default:
			im.addRemark("bucket %s: %s", o.Name, kept)
		}
	}
	return nil
}

func findOwnBucket(all []ownBucket, name string) ownBucket {
	if at := slices.IndexFunc(all, func(b ownBucket) bool { return b.Name == name }); at >= 0 {
		return all[at]
	}
	return ownBucket{}
}

// recordBucketError reports a whole bucket as left out, or returns err if it ends the run. err may be nil.
func (im *importRun) recordBucketError(name string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code() == "AccessDenied" && im.isFromSource(err) {
		err = fmt.Errorf("%w. Use a key that can list the bucket, and read its objects and all of its configuration", err)
	}
	var e entry
	e.Kind, e.ID = kindBucket, name
	return im.recordOutcome(e, false, err)
}

// prepareRun does what must precede the first write: it asks for the confirmation of deletions, and opens the directory
// for version ids.
func (im *importRun) prepareRun(buckets []*bucketImport) (err error) {
	for _, b := range buckets {
		if !im.Verify && !im.backdates() && b.plan.Versions > 0 && parsedSetting(b.settings.want, "object-lock").Lock.Mode != meta.LockNone {
			im.addRemark("%s has a default retention: without the admin token, ringbin may refuse its versions that are not locked", b.name)
		}
	}
	if !im.Verify && !im.backdates() && slices.ContainsFunc(buckets, func(b *bucketImport) bool { return b.plan.Versions > 0 }) {
		const warning = "without the admin token, copies get a new Last-Modified, so sync tools may copy them again and lifecycle rules start counting again"
		if im.addRemark(warning); im.writes() {
			im.Notify(warning)
		}
	}
	if !im.writes() {
		return nil
	}
	if im.Delete && slices.ContainsFunc(im.report.Plan, func(p BucketPlan) bool { return p.Deletions > 0 }) {
		im.progress.begin("", 0, 0)
		if err := im.ConfirmDeletions(im.report.Plan); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(buckets, func(b *bucketImport) bool { return b.isVersioned() }) {
		im.versionIDs, err = openVersionIDs(im.Dir)
	}
	return exitcode.Attach(exitcode.Usage, err)
}

func (im *importRun) closeVersionIDs() {
	_ = im.versionIDs.root.Remove(partFolder) // unless another import is writing a file
	im.versionIDs.close()
}

// checkRoom returns an error if the import would exceed a quota. It only warns about the nodes' disks, because
// deduplication and compression can make the objects fit.
func (im *importRun) checkRoom(ctx context.Context, c *client.Client, buckets []*bucketImport, own []ownBucket) error {
	if im.Verify {
		return nil
	}
	var total Load
	var full []error
	for _, b := range buckets {
		growth := Load{max(0, b.plan.growth.Bytes), max(0, b.plan.growth.Items)}
		total = Load{total.Bytes + growth.Bytes, total.Items + growth.Items}
		if o := findOwnBucket(own, b.name); o.Quota > 0 && growth.Bytes > 0 && o.Used+growth.Bytes > o.Quota {
			full = append(full, exitcode.Attach(exitcode.Refused, fmt.Errorf(`the quota of bucket %s has %s left, but the import needs %s. Raise it with "ringbin bucket quota %[1]s --set %[4]dGiB"`,
				b.name, formatBytes(max(0, o.Quota-o.Used)), formatBytes(growth.Bytes), (o.Used+growth.Bytes)>>30+1)))
		}
	}
	limits, err := ReadLimits(ctx, c) // the listings may have taken hours
	if err != nil {
		return err
	}
	if err := limits.Check(total, Load{}); err != nil {
		return err
	}
	if len(full) > 0 {
		return full[0]
	}
	fits := fmt.Sprintf("the account grows by %s with %s, which the quotas allow", english.Plural(int(total.Items), "item", ""), formatBytes(total.Bytes))
	switch free, known := im.readFreeSpace(ctx, c); {
	case known && free < total.Bytes:
		warning := fmt.Sprintf("the nodes have only %s of free space, and the import needs up to %s: add drives or nodes", formatBytes(free), formatBytes(total.Bytes))
		if im.DryRun {
			return exitcode.Attach(exitcode.Refused, errors.New(warning))
		}
		im.Notify(warning)
	case known && im.DryRun:
		im.addRemark("%s. The nodes have %s of free space", fits, formatBytes(free))
	case im.DryRun:
		im.addRemark("%s. With the admin token, this also checks the nodes' free space", fits)
	}
	return nil
}

func (im *importRun) readFreeSpace(ctx context.Context, c *client.Client) (free int64, known bool) {
	if im.OperatorToken == "" {
		return 0, false
	}
	operator := c.Clone()
	operator.Key = im.OperatorToken
	status, err := getJSON[struct {
		Capacity *struct {
			Free int64 `json:"free_bytes"`
		}
	}](ctx, operator, "/api/admin/cluster")
	if err != nil || status.Capacity == nil {
		return 0, false
	}
	return status.Capacity.Free, true
}

func formatBytes(n int64) string { return humanize.IBytes(uint64(n)) }

// progress counts the work of the current phase, such as the copying of one bucket.
type progress struct {
	versions, bytes atomic.Int64

	mu            sync.Mutex // protects the fields below
	phase         string     // "": nothing is shown
	began         time.Time
	totalVersions int // 0: unknown
	totalBytes    int64
}

func (p *progress) begin(phase string, versions int, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.phase, p.began, p.totalVersions, p.totalBytes = phase, time.Now(), versions, bytes
	p.versions.Store(0)
	p.bytes.Store(0)
}

func (p *progress) line() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase == "" {
		return ""
	}
	parts := []string{humanize.Comma(p.versions.Load()) + " versions"}
	if p.totalVersions > 0 {
		parts[0] = fmt.Sprintf("%s of %s versions", humanize.Comma(min(p.versions.Load(), int64(p.totalVersions))), humanize.Comma(int64(p.totalVersions)))
	}
	if done := p.bytes.Load(); p.totalBytes > 0 {
		perSecond := int64(float64(done) / max(time.Since(p.began).Seconds(), 1))
		parts = append(parts, formatBytes(min(done, p.totalBytes))+" of "+formatBytes(p.totalBytes), formatBytes(perSecond)+"/s")
	}
	return p.phase + ": " + strings.Join(parts, ", ")
}

// show calls notify with the progress at intervals, until the function that it returns is called.
func (p *progress) show(interval time.Duration, notify func(string)) (stop func()) {
	var shown sync.WaitGroup
	done, ticker := make(chan struct{}), time.NewTicker(interval)
	shown.Go(func() {
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				if line := p.line(); line != "" {
					notify(line)
				}
			}
		}
	})
	return func() {
		close(done)
		shown.Wait()
	}
}
