// Package bench measures a cluster under load. In the same run it measures the limits of this
// machine. [Run] does both. The package contains a load generator, can start nodes itself, and
// reads resource usage from the nodes' metrics.
package bench

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/storage/quantity"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// Names of the workloads. The workloads "balance" and "memory" ignore Options.Sizes.
const (
	workPut     = "put"
	workGet     = "get"
	workMixed   = "mixed"
	workReread  = "reread"  // each operation is one put, followed by ten gets of the same content
	workS3      = "s3"      // S3 puts and gets; needs Options.Self or Options.S3
	workBalance = "balance" // linearizable reads through a follower
	workMemory  = "memory"  // memory use of idle nodes, and of nodes that receive large uploads
)

// Kinds of requests for [Generator.Measure], as in [Row.Kind].
const (
	HashBinUpload   = workPut
	HashBinDownload = workGet
	S3Upload        = workS3 + " " + workPut
	S3Download      = workS3 + " " + workGet
)

// WorkloadNames returns the names that Options.Workloads may have.
func WorkloadNames() []string {
	return []string{workPut, workGet, workMixed, workReread, workS3, workBalance, workMemory}
}

// Options are the options of the command "ringbin bench". Start from [DefaultOptions].
type Options struct {
	// Program is the path of ringbin. Run also starts it as the bare HTTP server that the nodes are
	// compared with.
	Program string
	// Progress, if not nil, receives one line of text as each workload starts.
	Progress io.Writer

	// URLs, AdminURLs and Key give access to a cluster that is already running. AdminURLs has the same order
	// as URLs, or is empty. Without AdminURLs, the report lacks all values that come from the nodes' metrics.
	URLs, AdminURLs []string
	Key             string
	// Self makes Run start its own cluster on spare ports and measure that instead of a running
	// one. Nodes is the size of that cluster, and NodeArgs are additional flags for its nodes.
	Self     bool
	Nodes    int
	NodeArgs []string
	// Drives, if not nil, has a prepared drive for each node that StartCluster starts.
	Drives []string
	// Link, if not nil, carries the RPCs between those nodes.
	Link *Link
	// S3, if it has URLs, is measured instead of a ringbin cluster.
	S3 S3
	// Roots are the certificates to trust at URLs and S3.URLs; nil: those of the system.
	Roots *x509.CertPool

	Workloads   []string
	Sizes       []string      // of content, such as 64KiB; 65 bytes to 1 GiB
	Duration    time.Duration // how long each workload runs for each size
	Rate        float64       // requests a second; 0: a closed loop, each request follows a response
	Concurrency int           // concurrent requests; 0: a default that falls as the size grows
	Reads       int           // percentage of gets in the mixed workload
	Keys        string        // which content is read: uniform or zipf
	// IdempotencyKeys adds an Idempotency-Key to each put.
	IdempotencyKeys bool

	Dir     string // directory for the fsync measurement and, if Self is true, the nodes' data
	Profile string // directory for profiles of each node in each workload; "": none
}

// DefaultOptions returns the default options. They suit a running cluster as well as one that Run
// starts.
func DefaultOptions() Options {
	return Options{
		Nodes:           goalNodes,
		Workloads:       []string{workPut, workGet, workS3, workBalance, workMemory},
		Sizes:           []string{"1KiB", "64KiB", "1MiB", "16MiB"},
		Duration:        5 * time.Second,
		Reads:           90,
		Keys:            keysUniform,
		IdempotencyKeys: true,
		Dir:             os.TempDir(),
	}
}

// Run runs the benchmark. It checks the options before it starts anything. After an error, the
// report has the rows that were completed. It is nil if no row was completed.
func Run(ctx context.Context, o Options) (*Report, error) {
	sizes, err := parseSizes(o.Sizes)
	if err == nil {
		err = o.check()
	}
	if err != nil {
		return nil, exitcode.Attach(exitcode.Usage, err)
	}

	if o.Profile != "" {
		if err := os.MkdirAll(o.Profile, 0o700); err != nil {
			return nil, err
		}
	}

	b := NewGenerator(&o)
	b.sizes = sizes
	defer b.Close()

	if b.report.Machine, err = MeasureMachine(o.Dir); err != nil {
		return nil, err
	}
	if b.report.Floors, err = b.measureBaseline(ctx); err != nil {
		return nil, err
	}

	switch {
	case o.Self:
		err = WithServers(o.Dir, func(s *Servers) error { return b.measureOwnCluster(ctx, s) })
	case len(o.S3.URLs) > 0:
		o.URLs = o.S3.URLs
		err = b.measureEndpoint(ctx)
	default:
		err = b.runClusterWorkloads(ctx)
	}
	if err != nil && len(b.report.Rows) == 0 {
		return nil, err
	}

	b.report.Nodes = len(o.URLs)
	isRingbin := o.Self || len(o.S3.URLs) == 0
	if o.Nodes == goalNodes && isRingbin {
		b.report.Goals = evaluateGoals(&b.report)
	}
	return &b.report, err
}

// measureOwnCluster starts a cluster and runs the workloads against it.
func (b *Generator) measureOwnCluster(ctx context.Context, s *Servers) error {
	if err := StartCluster(ctx, s, b.o); err != nil {
		return err
	}
	if err := b.o.S3.CreateBucket(ctx); err != nil {
		return err
	}
	return b.runClusterWorkloads(ctx)
}

func (o *Options) check() error {
	for _, w := range o.Workloads {
		if !slices.Contains(WorkloadNames(), w) {
			return fmt.Errorf("workloads: %q is not one of %s", w, strings.Join(WorkloadNames(), ", "))
		}
	}

	puts := slices.Contains(o.Workloads, workPut)
	downloads := slices.Contains(o.Workloads, workGet) || slices.Contains(o.Workloads, workMixed)
	switch {
	case o.Keys != keysUniform && o.Keys != keysZipf:
		return fmt.Errorf("keys: %q is neither uniform nor zipf", o.Keys)
	case o.Reads < 0 || o.Reads > 100:
		return fmt.Errorf("reads: %d is not a percentage from 0 to 100", o.Reads)
	case o.Concurrency < 0 || o.Concurrency > concurrencyMax:
		return fmt.Errorf("concurrency: %d is not between 0 and %d", o.Concurrency, concurrencyMax)
	case o.Rate < 0 || o.Rate > rateMax:
		return fmt.Errorf("rate: %g is not between 0 and %g", o.Rate, float64(rateMax))
	case o.Nodes < 1 || o.Nodes > NodesMax:
		return fmt.Errorf("nodes: %d is not between 1 and %d", o.Nodes, NodesMax)
	case o.Nodes != goalNodes && !o.Self:
		return errors.New("nodes: requires --self")
	case o.Duration <= 0:
		return errors.New("duration: must be greater than 0")
	case !puts && downloads:
		return errors.New("workloads: get and mixed download what put uploads, so add put")
	}
	return o.checkTarget()
}

// checkTarget checks the options that say what is measured.
func (o *Options) checkTarget() error {
	endpoint := len(o.S3.URLs) > 0
	switch {
	case endpoint && o.Self:
		return errors.New("s3-url: cannot be combined with --self")
	case endpoint && slices.ContainsFunc(o.Workloads, func(w string) bool { return w != workS3 }):
		return errors.New("workloads: only s3 works with --s3-url")
	case !endpoint && o.S3.Bucket != "":
		return errors.New("s3-bucket: requires --s3-url")
	case o.Self:
		return nil
	case !endpoint && o.Key == "":
		return errors.New("key: required for an existing cluster; use --self to start a temporary one")
	case !endpoint && len(o.AdminURLs) > 0 && len(o.AdminURLs) != len(o.URLs):
		return errors.New("admin-url: expected one for each --url")
	case o.Profile != "" && len(o.AdminURLs) == 0:
		return errors.New("profile: admin-url is required")
	case endpoint:
		return o.S3.check()
	}
	return nil
}

// Generator sends the requests of one benchmark run, and remembers what it has uploaded.
type Generator struct {
	o      *Options
	sizes  []int64
	client *loadClient
	nodes  *nodes
	prefix string // of the keys of its S3 objects; it is random, so no other object has it
	// blobs and objects are the uploads through HashBin and S3, by size.
	blobs, objects map[int64]*content
	report         Report
}

// NewGenerator returns a load generator for the servers in o. The caller must close it.
func NewGenerator(o *Options) *Generator {
	if o.Progress == nil {
		o.Progress = io.Discard
	}
	o.S3.roots = o.Roots

	return &Generator{
		o:       o,
		client:  newLoadClient(o.Roots),
		nodes:   &nodes{},
		prefix:  randomName() + "/",
		blobs:   map[int64]*content{},
		objects: map[int64]*content{},
	}
}

// Close closes the generator's connections.
func (b *Generator) Close() { b.client.CloseIdleConnections() }

// runClusterWorkloads runs all selected workloads against the cluster and adds their results to the report.
func (b *Generator) runClusterWorkloads(ctx context.Context) error {
	b.nodes = &nodes{urls: b.o.AdminURLs}
	wanted := func(w string) bool { return slices.Contains(b.o.Workloads, w) }

	if wanted(workMemory) && b.nodes.hasMetrics() {
		var err error
		if b.report.IdleBytes, b.report.IdleCPUs, err = b.nodes.measureIdle(ctx); err != nil {
			return err
		}
	}

	for _, size := range b.sizes {
		if err := b.measureSize(ctx, size, wanted); err != nil {
			return err
		}
	}

	if wanted(workBalance) {
		if err := b.measureStrongReads(ctx); err != nil {
			return err
		}
	}
	if wanted(workMemory) && b.nodes.hasMetrics() {
		return b.measureLargeUploads(ctx)
	}
	return nil
}

// measureSize runs and measures the workloads for one content size.
func (b *Generator) measureSize(ctx context.Context, size int64, wanted func(string) bool) error {
	defer clear(b.blobs) // each has a template of this size
	defer clear(b.objects)

	for _, kind := range []string{workPut, workGet, workMixed, workReread, S3Upload, S3Download} {
		workload, _, _ := strings.Cut(kind, " ")
		lacksS3 := workload == workS3 && len(b.o.S3.URLs) == 0
		if !wanted(workload) || lacksS3 {
			continue
		}

		row, err := b.Measure(ctx, kind, size, b.concurrency(size))
		if err != nil {
			return err
		}
		b.report.Rows = append(b.report.Rows, row)
	}
	return nil
}

// Measure sends one kind of request for Options.Duration. Downloads must follow uploads of the same API and size.
func (b *Generator) Measure(ctx context.Context, kind string, size int64, clients int) (Row, error) {
	if b.blobs[size] == nil {
		t := newTemplate(size)
		b.blobs[size] = &content{size: size, o: b.o, client: b.client, template: t}
		b.objects[size] = &content{size: size, o: b.o, client: b.client, template: t, prefix: b.prefix}
	}

	blobs := b.blobs[size]
	objects := b.objects[size]
	blobs.freezeReadSet(b.o.Keys)
	objects.freezeReadSet(b.o.Keys)

	prepare := map[string]func(*loadWorker) (send, error){
		workPut:    blobs.uploadRequest,
		workGet:    blobs.downloadRequest,
		workMixed:  blobs.mixedRequest,
		workReread: blobs.uploadThenReadRequest,
		S3Upload:   objects.putObjectRequest,
		S3Download: objects.getObjectRequest,
	}[kind]
	l := load{concurrency: clients, duration: b.o.Duration, rate: b.o.Rate, prepare: prepare}
	return b.measureWorkload(ctx, kind, size, l)
}

func (b *Generator) concurrency(size int64) int {
	switch {
	case b.o.Concurrency > 0:
		return b.o.Concurrency
	case size <= kib:
		return 64
	case size <= 64*kib:
		return 16
	case size <= mib:
		return 8
	}
	return 4
}

// measureWorkload runs one workload and reads the metrics of the nodes before and after.
func (b *Generator) measureWorkload(ctx context.Context, kind string, size int64, l load) (Row, error) {
	_, _ = fmt.Fprintf(b.o.Progress, "%s %s, %d at once\n", kind, formatSize(size), l.concurrency)
	workload := strings.ReplaceAll(kind, " ", "-") + "-" + strings.ReplaceAll(formatSize(size), " ", "")
	stop := b.captureProfiles(ctx, workload)

	before, err := b.nodes.sampleMetrics(ctx)
	if err != nil {
		return Row{}, errors.Join(err, stop())
	}
	result, err := l.run(ctx)
	if err != nil {
		return Row{}, errors.Join(err, stop())
	}
	after, err := b.nodes.sampleMetrics(ctx)
	err = errors.Join(err, stop())
	if err != nil {
		return Row{}, err
	}

	switch {
	case result.ops == 0 && result.firstErr == nil:
		return Row{}, fmt.Errorf("duration: %s elapsed before the first %s of %s started; use a longer duration", l.duration, kind, formatSize(size))
	case result.ops == 0:
		return Row{}, fmt.Errorf("every %s of %s failed: %w", kind, formatSize(size), result.firstErr)
	}

	row := newRow(kind, size, l, result)
	row.setCPUUsage(before, after)

	settled, err := b.nodes.waitUntilQuiet(ctx)
	if err != nil {
		return Row{}, err
	}
	row.setBackgroundCost(before, after, settled)
	return row, nil
}

// measureStrongReads measures linearizable reads of a balance through a follower. Each read must see every
// change that was committed before it.
func (b *Generator) measureStrongReads(ctx context.Context) error {
	nonLeader, err := b.nodes.nonLeaderIndex(ctx)
	if err != nil {
		return err
	}

	op := b.client.balanceRequest(b.o.URLs[nonLeader], b.o.Key)
	l := load{concurrency: strongReaders, duration: b.o.Duration, rate: b.o.Rate, prepare: op}
	row, err := b.measureWorkload(ctx, workBalance, 0, l)
	if err != nil {
		return err
	}

	b.report.Rows = append(b.report.Rows, row)
	return nil
}

// measureLargeUploads measures the memory of the nodes while they receive large uploads.
func (b *Generator) measureLargeUploads(ctx context.Context) error {
	c := &content{size: largeUpload, o: b.o, client: b.client, template: newTemplate(largeUpload)}
	l := load{concurrency: largeUploads, duration: largeWithin, opsMax: largeUploads, prepare: c.uploadRequest}

	watch := b.nodes.watchMemory(ctx)
	row, err := b.measureWorkload(ctx, workMemory, largeUpload, l)
	maximum, watchErr := watch()
	if err = errors.Join(err, watchErr); err != nil {
		return err
	}

	b.report.Rows = append(b.report.Rows, row)
	b.report.BusyBytes = maximum
	return nil
}

// Parameters of the balance and memory workloads.
const (
	strongReaders = 64
	largeUploads  = 16
	largeUpload   = 64 * mib
	largeWithin   = 5 * time.Minute
)

func parseSizes(list []string) ([]int64, error) {
	var sizes []int64
	for _, s := range list {
		n, err := quantity.ParseSize(s)
		if err != nil {
			return nil, fmt.Errorf("sizes: %w", err)
		}
		if n <= storage.InlineMax || n > sizeMax {
			return nil, fmt.Errorf("sizes: %q is not between 65 bytes and 1GiB (smaller content is embedded in its CID, so nodes do not store it)", s)
		}
		sizes = append(sizes, n)
	}
	return sizes, nil
}

// sizeMax limits the content size, because the benchmark keeps one whole content in memory.
const sizeMax = 1 << 30

func formatSize(n int64) string {
	switch {
	case n == 0:
		return "-"
	case n >= mib && n%mib == 0:
		return fmt.Sprintf("%d MiB", n/mib)
	case n >= kib && n%kib == 0:
		return fmt.Sprintf("%d KiB", n/kib)
	}
	return fmt.Sprintf("%d B", n)
}
