package replica

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

const (
	slowRate   = 2 << 20 // bytes per second
	pacedBytes = 24 << 20
)

// pacedPeers gives each other node a disk and a link of some speed. As with sockets, a buffer lies between them.
type pacedPeers struct {
	*testCluster

	disks, links map[storage.NodeID]int64 // bytes per second; 0: unlimited
}

func (p pacedPeers) PutBlob(ctx context.Context, to storage.NodeID, cid storage.CID, body io.Reader) (storage.Receipt, error) {
	const segmentBytes, bufferBytes = 16 << 10, 4 << 20
	segments := make(chan []byte, bufferBytes/segmentBytes)
	var broken error
	go func() {
		defer close(segments)
		for broken == nil {
			b := make([]byte, segmentBytes)
			var n int
			n, broken = body.Read(b)
			select {
			case segments <- b[:n]:
			case <-ctx.Done():
				broken = ctx.Err()
			}
		}
	}()

	received := storage.NewPieces(func() ([]byte, error) {
		b, more := <-segments
		if !more {
			return nil, broken
		}
		time.Sleep(transferTime(len(b), p.links[to]))
		return b, nil
	})
	framed := storage.NewUnframer(cid, 0, cid.Size(), &idleReporter{ctx: ctx, framed: received})
	defer framed.Close()
	return p.nodes[to].owner.receiveVerified(ctx, cid, pacedReader{framed, p.disks[to]})
}

func (p pacedPeers) OpenBlob(ctx context.Context, from storage.NodeID, cid storage.CID, offset, length int64) (io.ReadCloser, error) {
	r, err := p.testCluster.OpenBlob(ctx, from, cid, offset, length)
	return struct {
		io.Reader
		io.Closer
	}{pacedReader{r, p.links[from]}, r}, err
}

func transferTime(size int, rate int64) time.Duration {
	if rate == 0 {
		return 0
	}
	return time.Duration(size) * time.Second / time.Duration(rate)
}

type pacedReader struct {
	io.Reader

	rate int64
}

func (r pacedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	time.Sleep(transferTime(n, r.rate))
	return n, err
}

type rates = map[storage.NodeID]int64

func TestPutJudgesOwnersAgainstEachOther(t *testing.T) {
	t.Parallel()
	b := content(1, pacedBytes)
	cid := storage.SumCID(b)
	for name, test := range map[string]struct {
		disks, links rates
		client       int64
		dropped      bool // n3
	}{
		"a slow disk":             {disks: rates{"n2": 100 << 20, "n3": slowRate}, dropped: true},
		"a slow link":             {links: rates{"n2": 100 << 20, "n3": slowRate}, dropped: true},
		"equally slow disks":      {disks: rates{"n2": slowRate * 11 / 10, "n3": slowRate}},
		"equally slow links":      {links: rates{"n2": slowRate * 11 / 10, "n3": slowRate}},
		"a slow client":           {disks: rates{"n3": slowRate}, client: slowRate},
		"slow disks and a client": {disks: rates{"n2": slowRate, "n3": slowRate}, client: 2 * slowRate},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				c.r.o.Peers = pacedPeers{c, test.disks, test.links}
				o := <-c.start(t.Context(), cid, pacedReader{bytes.NewReader(b), test.client})
				drops := c.r.DroppedOwners()
				if o.err != nil || (drops["n3"] > 0) != test.dropped || drops["n1"]+drops["n2"] > 0 {
					t.Errorf("dropped %v after %v: %v", drops, o.took, o.err)
				}
				if test.dropped && o.took > 2*time.Second {
					t.Errorf("the upload took %v", o.took)
				}
				time.Sleep(time.Minute)
			})
		})
	}
}

// An owner that continues after a pause has a full queue at first, which must not count as being slow.
func TestPutKeepsOwnerAfterOnePause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := content(1, pacedBytes)
		cid := storage.SumCID(b)
		c := newCluster(t, 3)
		gate := make(chan struct{})
		c.set("n3", fault{takes: 100 << 10, gate: gate})
		time.AfterFunc(lagMax-paceCheckEvery, func() { close(gate) })

		o := <-c.start(t.Context(), cid, pacedReader{bytes.NewReader(b), 100 << 20})
		if drops := c.r.DroppedOwners(); o.err != nil || len(drops) > 0 {
			t.Errorf("dropped %v after %v: %v", drops, o.took, o.err)
		}
		time.Sleep(time.Minute)
		c.mustHold(cid, "n1", "n2", "n3")
	})
}

func TestReadLeavesASlowNode(t *testing.T) {
	t.Parallel()
	b := content(1, 8<<20)
	for name, test := range map[string]struct {
		links      rates
		opens      int
		within     time.Duration
		nextWithin time.Duration
	}{
		"the first is slow":      {rates{"n2": slowRate}, 2, time.Second, time.Millisecond},
		"both are equally slow":  {rates{"n2": slowRate, "n3": slowRate}, 2, 4100 * time.Millisecond, 4100 * time.Millisecond},
		"the other is far worse": {rates{"n2": slowRate, "n3": slowRate / 4}, 3, 4500 * time.Millisecond, 4100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				c.r.o.Peers = pacedPeers{testCluster: c, links: test.links}
				cid := c.keep(b, "n2", "n3")
				for i, within := range []time.Duration{test.within, test.nextWithin} {
					began := time.Now()
					c.mustRead(b, cid, 0, -1)
					if took := time.Since(began); took > within || len(c.opens) != test.opens+i {
						t.Errorf("read %d took %v, after opening %v", i, took, c.opens)
					}
				}
			})
		})
	}
}

func TestCodedReadLeavesASlowNode(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{0, 1, 2, 3, 4, 5}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.r.o.Peers = pacedPeers{testCluster: c.testCluster, links: rates{"n2": storage.PieceBytes}}
		for _, within := range []time.Duration{1100 * time.Millisecond, 0} { // the whole shard takes 2 s
			began := time.Now()
			c.mustRead(func() {})
			if took := time.Since(began); took > within {
				t.Errorf("the read took %v", took)
			}
		}
	})
}
