package workload

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster/client"
)

// steadyPause is the time between two operations of a client in a steady load. It leaves a
// small machine enough time for the background work.
const steadyPause = 200 * time.Millisecond

// Steady is a load on all five APIs under which the live data stays the same size: everything that the
// clients create is overwritten, deleted or expires, except for a few permanent items.
//
// The cluster's date may skip days, but only while the clients are paused.
type Steady struct {
	*Clients

	owners []*owner
}

// StartSteady starts a steady load. The function `now` returns the cluster's date. All clients share one
// address, so the caller must turn off the rate limits.
func StartSteady(tb testing.TB, nodes Nodes, factory *client.Factory, now func() time.Time, seed uint64) *Steady {
	tb.Helper()
	s := &Steady{Clients: newClients(tb, nodes, factory, profile{
		seed: seed, now: now, turnPause: steadyPause, skipsDown: true, opsPerAccount: math.MaxInt, uploadedBytesMax: math.MaxInt64,
		burnExpiry: "1w",                                // if the response to its creation is lost, no client burns a paste
		price:      func(int64, int) int64 { return 1 }, // the minimum charge, because the uploads are small
		applied:    func(int) uint64 { return 0 },
	})}
	defer s.Pause()() // each owner must know its client before its first turn
	for _, kind := range itemKinds {
		o := &owner{kind: kind}
		o.worker = s.startClient(func(*worker) error { return o.createReadAndRetire() })
		s.owners = append(s.owners, o)
	}
	for _, turn := range []func(*worker) error{(*worker).randomPaidOperation, (*worker).uploadOrDeleteFixedContent, (*worker).raceBurnPaste, (*worker).randomS3Operation, (*worker).performRandomRead} {
		s.startClient(turn)
	}
	return s
}

// ExpiredCounts returns, by kind, how many items the clients have seen disappear at the end of their lifetime.
func (s *Steady) ExpiredCounts() map[string]int {
	expired := map[string]int{}
	for _, o := range s.owners {
		expired[o.kind.name] = int(o.expired.Load())
	}
	return expired
}

// RetireExpired deletes or checks the items whose lifetime is over, as running clients do. It returns the number
// of items that are left and not permanent. The clients must have stopped.
func (s *Steady) RetireExpired() (left int, err error) {
	for _, o := range s.owners {
		err = errors.Join(err, o.verifyOldestExpired(len(o.items)))
		left += len(o.items)
	}
	return left, err
}

// MaxPermanentContents returns an upper bound for the number of contents that outlive a stopped load.
func (s *Steady) MaxPermanentContents() int {
	const contentsEach = 2 // a bin has two versions, and an object up to two parts
	n := registersPerAccount + contentsEach*permanentItems*len(s.owners)
	for _, b := range s.Buckets() {
		n += contentsEach * len(b.Objects)
	}
	return n
}

// Inventory lists content that a cluster has acknowledged and must serve until its date skips again.
type Inventory struct {
	items   []item
	uploads []storage.CID
}

// Inventory returns the live content of all APIs. The clients must be paused or stopped.
func (s *Steady) Inventory() Inventory {
	s.tb.Helper()
	inv := Inventory{uploads: NewAuditor(s.Clients).DurableCIDs()}
	// The client `register` may delete its uploads at any time.
	for _, a := range s.accounts {
		for _, content := range a.registers {
			cid := storage.SumCID(content)
			inv.uploads = slices.DeleteFunc(inv.uploads, func(c storage.CID) bool { return c == cid })
		}
	}
	for _, o := range s.owners {
		inv.items = append(inv.items, o.permanent...)
		for _, it := range o.items {
			if s.outlivesOperation(it.expires) {
				inv.items = append(inv.items, it)
			}
		}
	}
	return inv
}

// Uploads returns the CIDs of the entries that were uploaded through the HashBin API.
func (inv Inventory) Uploads() []storage.CID { return inv.uploads }

// Len returns the number of entries.
func (inv Inventory) Len() int { return len(inv.items) + len(inv.uploads) }

// Check reads every entry through node i, which may belong to a restored copy of the cluster.
func (inv Inventory) Check(f *client.Factory, i int) error {
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	for _, cid := range inv.uploads {
		g.Go(func() error {
			return retryUntilSuccess(func() error { _, err := f.Client(i, "").Get(cid); return err })
		})
	}
	for _, it := range inv.items {
		g.Go(func() error {
			return retryUntilResponse(func() error {
				a, err := it.get(f.Client(i, it.key))
				if err != nil || !isFinalResponse(a) {
					return errors.Join(ErrNoResponse, err, it.checkLive(a))
				}
				return it.checkLive(a)
			})
		})
	}
	return g.Wait()
}
