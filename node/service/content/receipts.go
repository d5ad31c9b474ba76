package content

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/timing"
)

// renewReceipts returns fresh receipts for the content: confirmations from the responsible nodes that they store it.
// If too few of these nodes have it, because copies were erased or the hash ring has changed, renewReceipts
// sends the bytes again, as replicas.
func (s *Service) renewReceipts(ctx context.Context, c *storedContent) ([]storage.Receipt, error) {
	if c.keepsShards {
		receipts, err := s.collectShardReceipts(ctx, c.CID)
		if err != nil || receipts != nil {
			return receipts, err
		}
	}

	receipts := s.CollectReceipts(ctx, c.CID)
	if s.hasWriteQuorum(c.CID, receipts) {
		return receipts, nil
	}

	body, err := c.again(ctx)
	if err != nil {
		return nil, &storage.Error{Op: "content.renewReceipts", Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas, Err: err}
	}
	receipts, err = s.replicas.Put(ctx, c.CID, body)
	return receipts, errors.Join(err, body.Close())
}

// collectShardReceipts returns the receipts with which coded content gets a reference and stays coded. It returns nil
// if the content is not coded, or if too few of its shards are confirmed.
func (s *Service) collectShardReceipts(ctx context.Context, cid storage.CID) ([]storage.Receipt, error) {
	if cid.Size() < storage.CodedMin || s.state.Applied.Level() < meta.Level8 {
		return nil, nil
	}
	form, err := s.state.Applied.Form(cid)
	if err != nil || !form.Scheme.IsCoded() {
		return nil, err
	}

	receipts := s.collectFormReceipts(ctx, form)
	if !s.isConfirmed(form, receipts) {
		return nil, nil
	}
	return meta.ShardReceipts(cid, receipts), nil
}

// CollectReceipts asks each node that should store a blob whether it has a copy, and returns the confirmations.
func (s *Service) CollectReceipts(ctx context.Context, cid storage.CID) []storage.Receipt {
	return s.collectFormReceipts(ctx, storage.Form{Content: cid})
}

// spareReceiptWait is the least time for which the owners that a commit does not need may still confirm their copies.
const spareReceiptWait = 100 * time.Millisecond

// collectFormReceipts collects the receipts that a commit needs for a form.
func (s *Service) collectFormReceipts(ctx context.Context, form storage.Form) []storage.Receipt {
	return s.collectReceiptsUntil(ctx, form, func(receipts []storage.Receipt) bool { return s.isConfirmed(form, receipts) })
}

// collectReceiptsUntil asks the owners of each blob of a form, in both the current and the next hash ring. Once it has
// enough receipts, it waits for the others only for as long again, so that a slow owner delays no commit.
func (s *Service) collectReceiptsUntil(ctx context.Context, form storage.Form, areEnough func([]storage.Receipt) bool) (receipts []storage.Receipt) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	copies := s.copiesOf(form)
	replies := make(chan receiptReply, len(copies))
	for _, c := range copies {
		asking.Go(func() {
			r, held, err := s.confirmAt(ctx, c.Node, c.CID)
			replies <- receiptReply{asked: c, receipt: r, held: err == nil && held}
		})
	}

	began, waits := time.Now(), timing.From(ctx)
	var enough <-chan time.Time
	for pending := slices.Clone(copies); len(pending) > 0; {
		waiting := time.Now()
		select {
		case r := <-replies:
			waits.RecordReplica(r.asked.Node, waiting)
			pending = slices.DeleteFunc(pending, func(c storage.Witness) bool { return c == r.asked })
			if r.held {
				receipts = append(receipts, r.receipt)
			}
		case <-enough:
			waits.RecordReplica(pending[0].Node, waiting)
			return receipts
		}
		if enough == nil && areEnough(receipts) {
			enough = time.After(max(time.Since(began), spareReceiptWait))
		}
	}
	return receipts
}

// receiptReply is an owner's reply to the question whether it has a blob.
type receiptReply struct {
	asked   storage.Witness
	receipt storage.Receipt // valid only if held
	held    bool
}

// copiesOf returns each blob of a form on each of its owners in both rings.
func (s *Service) copiesOf(form storage.Form) (copies []storage.Witness) {
	cur, next := s.state.Applied.Ring()
	for _, ring := range []*storage.Ring{cur, next} {
		if ring == nil {
			continue
		}
		for _, name := range form.Blobs() {
			for _, o := range ring.OwnersOf(name) {
				if c := (storage.Witness{Node: o.ID, CID: name}); !slices.Contains(copies, c) {
					copies = append(copies, c)
				}
			}
		}
	}
	return copies
}

// ProtectFromCollection keeps uploaded content from being garbage-collected before a metadata record refers to it.
// Until stop is called, it periodically asks the nodes that store the content to confirm their copies. This is needed
// when a client is slow to send the form fields that follow the content.
func (s *Service) ProtectFromCollection(ctx context.Context, cid storage.CID) (stop func()) {
	if cid.Inline() {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		every := func() time.Duration {
			return time.Duration(s.state.Settings().UnclaimedMillis()) * time.Millisecond / 4
		}
		for periodic.SleepWatching(ctx, every, s.state.Applied.Watch, nil) == nil {
			s.CollectReceipts(ctx, cid)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// hasWriteQuorum reports whether the receipts show that a write quorum of nodes stores replicas of the content.
func (s *Service) hasWriteQuorum(cid storage.CID, receipts []storage.Receipt) bool {
	return s.isConfirmed(storage.Form{Content: cid}, receipts)
}

// isConfirmed reports whether the receipts are enough for a commit. While content is being rebalanced, they must be so
// in both the current and the next hash ring.
func (s *Service) isConfirmed(form storage.Form, receipts []storage.Receipt) bool {
	hasConfirmed := func(o storage.RingNode, name storage.CID) bool {
		return slices.ContainsFunc(receipts, func(r storage.Receipt) bool {
			return r.Node == o.ID && r.Incarnation == o.Incarnation && r.CID == name
		})
	}

	cur, next := s.state.Applied.Ring()
	if cur == nil || !cur.HasEnoughOf(form, hasConfirmed) {
		return false
	}
	return next == nil || next.HasEnoughOf(form, hasConfirmed)
}
