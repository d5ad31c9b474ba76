package requestlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/apilog"
)

// logFixture is a log of requests on a file system that can fail. It needs no node.
type logFixture struct {
	*requestLog
	fs     vfs.FS
	broken atomic.Bool // files of the log can't be synced
	closed atomic.Bool // directories can't be opened
	full   atomic.Bool // the volume has no room for the log
	stop   func()      // stops writing and returns when the queue is written
}

func newLogFixture(t *testing.T) *logFixture {
	t.Helper()
	r := &logFixture{stop: func() {}}
	r.fs = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if r.broken.Load() && strings.HasSuffix(op.Path, ".log") && slices.Contains(syncKinds, op.Kind) || r.closed.Load() && op.Kind == errorfs.OpOpenDir {
			return syscall.EIO
		}
		return nil
	}))
	return r
}

var syncKinds = []errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo}

func (r *logFixture) open() {
	r.requestLog = openLog(r.fs, "data/logs", "n1", apilog.Options{Logger: slog.New(slog.DiscardHandler)}, func() int64 { return time.Now().UnixMilli() }, func() error {
		if r.full.Load() {
			return &storage.Error{Op: "test", Kind: storage.KindFull}
		}
		return nil
	})
}

func (r *logFixture) start() {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx) })
	r.stop = func() {
		cancel()
		wg.Wait()
	}
}

func (r *logFixture) log(from, n int) {
	for i := range n {
		r.add(apilog.Entry{API: accounts.APIPasteWizard, Endpoint: fmt.Sprint(from + i), Status: 200})
	}
}

// has checks that the log contains exactly n entries, numbered from from on, in
// order.
func (r *logFixture) has(t *testing.T, from, n int) {
	t.Helper()
	q := apilog.Query{Limit: apilog.LimitMax}
	var got []string
	for {
		found, err := r.query(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range found.Entries {
			got = append(got, e.Endpoint)
		}
		if q.Before = found.SearchedTo; q.Before.IsZero() {
			break
		}
	}
	slices.Reverse(got)
	if len(got) != n {
		t.Errorf("%d entries, want %d", len(got), n)
	}
	for i, e := range got {
		if e != fmt.Sprint(from+i) {
			t.Fatalf("entry %d is %s, want %d", i, e, from+i)
		}
	}
}

// TestRequestLogLeavesFreeSpace checks that requests are not logged while the volume's
// free space is at its floor, that the health check reports this, and that logging
// then continues.
func TestRequestLogLeavesFreeSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		defer func() { r.Close() }()
		r.start()
		r.full.Store(true)
		r.log(0, 3)
		time.Sleep(time.Second)
		r.has(t, 0, 0)
		if n := r.dropped.Load(); n != 3 || !r.Failing() {
			t.Errorf("%d dropped, failing: %v", n, r.Failing())
		}
		r.full.Store(false)
		r.log(3, 2)
		time.Sleep(2 * logDroppedWithin)
		r.has(t, 3, 2)
		if r.Failing() {
			t.Error("failing, though there is room")
		}
		r.stop()
	})
}

// TestRequestLogStored checks that an entry is on disk within a second, and that the
// whole queue is written when the node stops.
func TestRequestLogStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		defer func() { r.Close() }()
		r.start()
		r.log(0, 3)
		time.Sleep(100 * time.Millisecond)
		r.log(3, 2)
		time.Sleep(900 * time.Millisecond)
		r.has(t, 0, 5)
		r.log(5, 4*apilog.AppendMax+7)
		r.stop()
		r.has(t, 0, 5+4*apilog.AppendMax+7)
		if r.Failing() || r.dropped.Load() != 0 || r.stored.Load() != int64(12+4*apilog.AppendMax) {
			t.Errorf("failing %t, stored %d, dropped %d", r.Failing(), r.stored.Load(), r.dropped.Load())
		}
		r.Close()
		if _, err := r.query(t.Context(), apilog.Query{Limit: 1}); err == nil {
			t.Error("a closed log is browsed")
		}
		r.open()
		r.has(t, 0, 12+4*apilog.AppendMax)
	})
}

// TestRequestLogFull checks that entries beyond a full queue are dropped and
// counted, and that the health check reports this for a minute.
func TestRequestLogFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		defer func() { r.Close() }()
		r.log(0, logQueueMax+5) // the queue is not read yet, and adding does not wait
		if !r.Failing() || r.dropped.Load() != 5 {
			t.Errorf("failing %t, dropped %d", r.Failing(), r.dropped.Load())
		}
		r.start()
		time.Sleep(logDroppedWithin)
		if r.Failing() {
			t.Error("still failing after a minute")
		}
		r.stop()
		r.has(t, 0, logQueueMax)
	})
}

// TestRequestLogDiskFails checks that a failing disk costs only entries, and that
// logging continues when the disk works again.
func TestRequestLogDiskFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		defer func() { r.Close() }()
		r.start()
		r.log(0, 10)
		time.Sleep(time.Second)
		r.broken.Store(true)
		for i := range 30 {
			r.log(1000+i, 1)
			time.Sleep(time.Second)
		}
		if !r.Failing() || r.dropped.Load() != 30 {
			t.Errorf("failing %t, dropped %d of 30", r.Failing(), r.dropped.Load())
		}
		r.broken.Store(false)
		time.Sleep(logOpenEvery)
		r.log(10, 10)
		time.Sleep(logDroppedWithin)
		if r.Failing() || r.dropped.Load() != 30 {
			t.Errorf("well again: failing %t, dropped %d", r.Failing(), r.dropped.Load())
		}
		r.stop()
		found, err := r.query(t.Context(), apilog.Query{Limit: apilog.LimitMax})
		lost := func(e apilog.Entry) bool { return len(e.Endpoint) == 4 } // they may or may not be on disk
		kept := slices.DeleteFunc(found.Entries, lost)
		if err != nil || len(kept) != 20 || kept[0].Endpoint != "19" || kept[19].Endpoint != "0" {
			t.Errorf("%v %v", kept, err)
		}
	})
}

// TestRequestLogOpensLater checks that a log that can't be opened does not hold up
// requests, and that it is opened when that is possible.
func TestRequestLogOpensLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.closed.Store(true)
		r.open()
		defer func() { r.Close() }()
		r.start()
		r.log(0, 3)
		time.Sleep(time.Second)
		if _, err := r.query(t.Context(), apilog.Query{Limit: 1}); err == nil || !r.Failing() || r.dropped.Load() != 3 {
			t.Errorf("failing %t, dropped %d, %v", r.Failing(), r.dropped.Load(), err)
		}
		r.closed.Store(false)
		time.Sleep(logOpenEvery)
		r.log(3, 3)
		r.stop()
		r.has(t, 3, 3)
	})
}

// TestCorruptRequestLog checks that the health check reports a damaged log that was
// moved aside until somebody removes it.
func TestCorruptRequestLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		r.Close()
		names, err := r.fs.List("data/logs")
		for _, name := range names {
			if strings.HasPrefix(name, "marker.manifest") {
				err = errors.Join(err, r.fs.Remove(r.fs.PathJoin("data/logs", name)))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		r.open()
		defer func() { r.Close() }()
		if !r.Failing() {
			t.Error("nobody is told")
		}
		r.start()
		r.log(0, 3)
		r.stop()
		r.has(t, 0, 3)
		if err := r.fs.RemoveAll("data/logs.bad-1"); err != nil {
			t.Fatal(err)
		}
		if r.Failing() {
			t.Error("still failing")
		}
	})
}

// TestRequestLogRetention checks that old entries are deleted at the start, and
// later within an hour.
func TestRequestLogRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLogFixture(t)
		r.open()
		defer func() { r.Close() }()
		r.start()
		const kept = 3 * time.Hour
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		r.log(0, 5)
		time.Sleep(kept / 2)
		r.log(5, 5)
		time.Sleep(kept/2 + time.Minute)
		wg.Go(func() { r.runRetention(ctx, func() (int64, int64) { return time.Now().Add(-kept).UnixMilli(), 0 }) })
		synctest.Wait()
		r.has(t, 5, 5)
		r.log(10, 5)
		time.Sleep(kept/2 + time.Hour)
		r.has(t, 10, 5)
		cancel()
		wg.Wait()
		r.stop()
	})
}

// TestLogRequest checks which fields of a request are logged, and the form of
// addresses.
func TestLogRequest(t *testing.T) {
	t.Parallel()
	s := &Service{requestLog: &requestLog{ids: apilog.NewIDs("n1"), now: func() int64 { return 1_800_000_000_000 }, queue: make(chan apilog.Entry, 1)}}
	for _, c := range []struct {
		addr, addrWant         string
		endpoint, endpointWant string
	}{
		{"203.0.113.9", "203.0.113.9", "paste.php", "paste.php"},
		{"::ffff:203.0.113.9", "203.0.113.9", "a\xff\xfeb", "ab"},
		{"fe80::1%eth0", "fe80::1", strings.Repeat("é", 70), strings.Repeat("é", 50)},
		{"", "", strings.Repeat("é", 50)[1:], strings.Repeat("é", 49)},
	} {
		e := Entry{API: accounts.APIPasteWizard, Caller: accounts.Caller{Account: "acc", Key: "key", Token: 7}, Endpoint: c.endpoint, Status: 404}
		if c.addr != "" {
			e.Addr = netip.MustParseAddr(c.addr)
		}
		s.Add(e)
		got := <-s.queue
		want := apilog.Entry{ID: got.ID, API: "pastewizard", Token: 7, Key: "key", Account: "acc", Endpoint: c.endpointWant, Status: 404, Addr: c.addrWant}
		if got != want || got.Time() != 1_800_000_000_000 {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

// TestUsageOfOneDay checks that the requests on the bins of one account can't fill the log, and that
// other accounts and the next day are not affected.
func TestUsageOfOneDay(t *testing.T) {
	t.Parallel()
	c := &usageCounts{}
	for range usageDayMax {
		if !c.allowEntry("a", 7) {
			t.Fatal("refused too early")
		}
	}
	got := []bool{c.allowEntry("a", 7), c.allowEntry("b", 7), c.allowEntry("a", 8), c.allowEntry("a", 8)}
	if want := []bool{false, true, true, true}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
