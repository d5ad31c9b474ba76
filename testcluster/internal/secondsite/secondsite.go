// Package secondsite runs a standby on a machine in memory, cuts its power, and checks what a promotion would get.
// Its tests are the simulations of the standby.
package secondsite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/api/client"
	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/standby"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/wait"
)

// DataDir is the path of the standby's data directory.
const DataDir = "/data"

// VolumeBytes is the size of each volume.
const VolumeBytes = 1 << 40

// Primary is a cluster to follow.
type Primary interface {
	Len() int
	Addr(i int) string
	Transport() http.RoundTripper
	AdminToken() string
}

// Site is a standby's machine. One goroutine at a time may call its methods.
type Site struct {
	Options standby.FollowOptions // of the next start
	Disk    simdisk.Memory
	Mounts  *simdisk.Mounts
	// BeforeFetch, if it is set at a start, runs before each request for small blobs.
	BeforeFetch func()

	tb       testing.TB
	primary  Primary
	status   func() standby.Status
	stop     func() error
	reported atomic.Uint64 // the last index that the standby has called durable

	mu     sync.Mutex // protects the fields below
	rng    *rand.Rand
	hashes map[uint64][]byte // that the primary has sent, by index
	images []*Site           // nil unless the syncs are recorded
}

// New returns a machine with so many drives. The standby is not running yet.
func New(tb testing.TB, primary Primary, seed uint64, drives int) *Site {
	tb.Helper()
	s := &Site{
		Disk: simdisk.NewMemory(), Mounts: simdisk.NewMounts("/drives"), tb: tb, primary: primary, rng: rand.New(rand.NewPCG(seed, 7)),
		Options: standby.FollowOptions{Link: datadir.Link{Name: "b"}, CollectEvery: time.Second}, hashes: map[uint64][]byte{},
	}
	for i := range drives {
		d := simdisk.NewDrive(VolumeBytes)
		_, err := drive.Add(d.Contents(), "/", drive.AddOptions{})
		if _, mountErr := s.Mounts.Add(d); err != nil || mountErr != nil {
			tb.Fatal(err, mountErr)
		}
		s.Options.Drives = append(s.Options.Drives, s.Mounts.Path(i))
	}
	tb.Cleanup(s.Stop)
	return s
}

// SetFull makes the disk report that it is full, or empty.
func (s *Site) SetFull(full bool) {
	usage := vfs.DiskUsage{TotalBytes: VolumeBytes, AvailBytes: VolumeBytes}
	if full {
		usage.AvailBytes, usage.UsedBytes = 0, VolumeBytes
	}
	s.Disk.TestingSetDiskUsage(usage)
}

// Machine returns the options with which a command runs on this machine.
func (s *Site) Machine() standby.Options {
	disk := errorfs.Wrap(s.Disk, errorfs.InjectorFunc(s.recordImage))
	return standby.Options{DataDir: DataDir, FS: s.Mounts.FS(disk), RaftLog: cluster.LogPebble, Logger: s.Options.Logger}
}

// Source returns a new connection to the primary.
func (s *Site) Source() standby.Source {
	var urls []string
	for i := range s.primary.Len() {
		urls = append(urls, "http://"+s.primary.Addr(i))
	}
	c, err := client.New(urls, s.primary.AdminToken(), 20*time.Second)
	if err != nil {
		s.tb.Fatal(err)
	}
	c = c.Through(func(http.RoundTripper) http.RoundTripper { return s.primary.Transport() })
	source, _ := client.NewSource(func() (*client.Client, error) { return c.Clone(), nil })
	return watchedSource{source, s, s.BeforeFetch}
}

type watchedSource struct {
	*client.Source

	site        *Site
	beforeFetch func()
}

// Log implements standby.Source.
func (w watchedSource) Log(ctx context.Context, after feed.Position) (feed.Batch, error) {
	b, err := w.Source.Log(ctx, after)
	if n := len(b.Entries); err == nil && n > 0 {
		w.site.mu.Lock()
		defer w.site.mu.Unlock()
		if at := b.Entries[n-1].Index; w.site.hashes[at] == nil { // a rewound primary repeats indexes
			w.site.hashes[at] = b.StateHash
		}
	}
	return b, err
}

// Bundle implements standby.Source.
func (w watchedSource) Bundle(ctx context.Context, cids []storage.CID) (feed.Bundle, error) {
	if w.beforeFetch != nil {
		w.beforeFetch()
	}
	return w.Source.Bundle(ctx, cids)
}

// Start runs the standby, or returns why it refuses. Reuse and Resync apply only once.
func (s *Site) Start() error {
	s.Stop()
	o, started, ended := s.Options, make(chan func() standby.Status, 1), make(chan error, 1)
	if s.Options.Reuse, s.Options.Resync = false, false; o.Resync {
		s.ForgetHistory()
	}
	if o.Source == nil {
		o.Source = s.Source()
	}
	s.SetFull(false)
	o.Options, o.OnStart = s.Machine(), func(status func() standby.Status) { started <- status }
	ctx, cancel := context.WithCancel(context.Background())
	go func() { ended <- standby.Follow(ctx, o) }()
	select {
	case s.status = <-started:
		s.stop = func() error { cancel(); return <-ended }
		return nil
	case err := <-ended:
		cancel()
		return err
	}
}

// ForgetHistory prepares the checks of a stopped standby for a primary that repeats indexes.
func (s *Site) ForgetHistory() {
	s.reported.Store(0)
	clear(s.hashes)
}

// Stop stops the standby if it is running.
func (s *Site) Stop() {
	if s.stop == nil {
		return
	}
	if err := s.stop(); err != nil {
		s.tb.Errorf("the standby has failed: %v", err)
	}
	s.stop = nil
	s.Mounts.EndProcess()
}

// Status returns the status of the running standby.
func (s *Site) Status() standby.Status {
	status := s.status()
	if status.Ready {
		s.reported.Store(status.Index)
	}
	return status
}

// Await waits until the standby's status meets a condition.
func (s *Site) Await(what string, holds func(standby.Status) bool) {
	s.tb.Helper()
	wait.Until(s.tb, 5*time.Minute, what, func() string {
		if status := s.Status(); !holds(status) {
			return fmt.Sprintf("%+v", status)
		}
		return ""
	})
}

// CaughtUp returns the condition that the standby has all writes from before the call.
func CaughtUp() func(standby.Status) bool {
	began := time.Now()
	return func(s standby.Status) bool {
		return s.Ready && s.Reaches.After(began) && s.LagSeconds < time.Since(began).Seconds()
	}
}

// PowerLoss cuts the power of the running standby, and checks that it could be promoted. It stays off.
func (s *Site) PowerLoss() {
	s.Status()
	var after simdisk.Memory
	rng := rand.New(rand.NewPCG(s.rng.Uint64(), 0))
	s.Mounts.LosePower(rng.IntN(101), rng, func() { after = s.Disk.AfterPowerLoss(rng.IntN(101), rng) })
	_ = s.stop() // it may fail, because its drives are gone
	s.Disk, s.stop = after, nil
	s.Check()
}

// Check promotes a copy of the stopped standby, and returns the number of blobs that it is known to lack.
func (s *Site) Check() (lost int64) {
	lost, err := s.copyAfterPowerLoss(100).promoteAndVerify()
	if err != nil {
		s.tb.Errorf("the standby is not promotable: %v", err)
	}
	return lost
}

func (s *Site) copyAfterPowerLoss(percent int) *Site {
	c := &Site{Disk: s.Disk.AfterPowerLoss(percent, s.rng), Mounts: simdisk.NewMounts(s.Mounts.Root()), hashes: s.hashes}
	for _, d := range s.Mounts.Drives() {
		_, _ = c.Mounts.Add(d.Clone()) // it is in memory
	}
	c.reported.Store(s.reported.Load())
	return c
}

// CutAtEachSync calls `during` and stops the standby. It then checks what a power loss before each sync would have left,
// which must include the blobs `kept`. The machine must have no drives.
func (s *Site) CutAtEachSync(during func(), kept ...storage.CID) {
	s.tb.Helper()
	s.mu.Lock()
	s.images = []*Site{}
	s.mu.Unlock()
	during()
	s.Stop()
	images := s.images
	s.images = nil
	for i, image := range images {
		if kept != nil && !s.hasAll(image.Disk, kept) {
			s.tb.Fatalf("the last writes are erased at cut %d of %d", i, len(images))
		}
		if lost, err := image.promoteAndVerify(); err != nil || lost > 0 {
			s.tb.Fatalf("the standby is not promotable after cut %d of %d: %d blobs lost, %v", i, len(images), lost, err)
		}
	}
	s.tb.Logf("%d power cuts", len(images))
}

// Has reports whether the stopped machine has an intact copy of a blob.
func (s *Site) Has(cid storage.CID) bool { return s.hasAll(s.Machine().FS, []storage.CID{cid}) }

func (s *Site) hasAll(fs vfs.FS, cids []storage.CID) bool {
	absent, err := countAbsent(fs, cids)
	if err != nil {
		s.tb.Error(err)
	}
	return absent == 0
}

func (s *Site) recordImage(op errorfs.Op) error {
	if slices.Contains([]errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData}, op.Kind) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.images != nil {
			s.images = append(s.images, s.copyAfterPowerLoss(50*s.rng.IntN(3)))
		}
	}
	return nil
}

// readIdentity reads the node.json of a stopped machine.
func readIdentity(fs vfs.FS) (datadir.Identity, error) {
	d, err := datadir.OpenForStandby(fs, DataDir)
	if err != nil {
		return datadir.Identity{}, err
	}
	return d.Identity(), d.Close()
}

// promoteAndVerify does what an operator would after a disaster, and then reads all content.
func (s *Site) promoteAndVerify() (lost int64, err error) {
	ctx, o := context.Background(), s.Machine()
	id, err := readIdentity(o.FS)
	switch r := id.Standby; {
	case err != nil:
		return 0, err
	case id.Format == datadir.FormatLeveled, id.Format == datadir.FormatJournal: // it is promoted already, or not converted yet
		return 0, verifyContent(o.FS, 0)
	case !r.State.Exists() && s.reported.Load() == 0:
		return 0, nil
	case r.Former.Exists():
		err = standby.Reclaim(ctx, o, func(standby.Former) error { return nil })
	case !r.Resync:
		err = s.checkHash(o.FS, r.State)
	}
	if err != nil {
		return 0, err
	}

	p, err := standby.Promote(ctx, standby.PromoteOptions{Options: o, Force: true, AllowLost: true, AllowLostSecret: true})
	if err != nil {
		return p.Lost, err
	}
	if p.Index < s.reported.Load() {
		return p.Lost, fmt.Errorf("it has reported index %d, and has only %d", s.reported.Load(), p.Index)
	}
	return p.Lost, verifyContent(o.FS, p.Lost)
}

func (s *Site) checkHash(fs vfs.FS, st datadir.StandbyState) error {
	fsm, err := meta.Open(DataDir+"/"+datadir.States+"/"+st.Folder, meta.Options{FS: fs, ReadOnly: true})
	if err != nil {
		return err
	}
	if index, hash, _ := fsm.StateHash(); s.hashes[index] != nil && !slices.Equal(s.hashes[index], hash[:]) {
		err = fmt.Errorf("the primary never had its state at index %d", index)
	}
	return errors.Join(err, fsm.Close())
}

// verifyContent audits a state, and checks that no more of its blobs are unreadable than are known to be.
func verifyContent(fs vfs.FS, lost int64) error {
	fsm, err := meta.Open(DataDir+"/"+datadir.Meta, meta.Options{FS: fs, ReadOnly: true})
	if err != nil {
		return err
	}
	_, auditErr := fsm.Audit(context.Background())
	blobs, err := fsm.Blobs(nil, 1<<30, fsm.Times().Settled)
	if err = errors.Join(err, auditErr, fsm.Close()); err != nil {
		return err
	}
	cids := make([]storage.CID, len(blobs))
	for i, b := range blobs {
		cids[i] = b.CID
	}
	absent, err := countAbsent(fs, cids)
	if err == nil && absent > lost {
		err = fmt.Errorf("%d of its %d blobs are unreadable", absent, len(cids))
	}
	return err
}

// countAbsent returns of how many blobs a stopped machine has no intact copy.
func countAbsent(fs vfs.FS, cids []storage.CID) (absent int64, err error) {
	store, err := blob.Open(DataDir+"/"+datadir.Blobs, blob.Options{FS: fs, ReadOnly: true, DataDir: DataDir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return 0, err
	}
	for _, cid := range cids {
		if intact, _ := store.Verify(context.Background(), cid); !intact {
			absent++
		}
	}
	return absent, store.Close()
}
