package content

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of making room for one command. Concurrent writes of the account can take the room first.
const (
	makeRoomTries   = 100
	makeRoomTimeout = 20 * time.Second
	sweepsMax       = 20 // enough for the 10,000 parts of one object
	sweepRecords    = 500
)

// QuotaLog is a [state.Log] that handles the quota refusals of all commands. If an account has too much deleted
// content, it condemns the oldest early and proposes the command again. It explains any other quota refusal, and the
// refusal to add to a deleted account.
type QuotaLog struct {
	state.Log

	Applied *meta.FSM
	// Uses returns why the cluster still needs each of these deleted blobs.
	Uses func(context.Context, []storage.CID) ([]storage.BlobUse, error)

	making singleflight.Group // by account
}

// Propose implements [state.Log]. A command that needs quota must not come with a request id, because a repeated id
// gets the same refusal.
func (l *QuotaLog) Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	deadline := time.Now().Add(makeRoomTimeout)
	var failure error
	swept := false
	for try := 0; try < makeRoomTries && failure == nil; try++ {
		res, err := l.Log.Propose(ctx, h, c)
		if err != nil || res.Err == nil {
			return res, err
		}
		account, excess := res.Err.Details[meta.DetailExcessAccount].(string)
		if !excess && !swept && storage.IsQuotaFull(res.Err) && sweepDue(ctx, l.Log, l.Applied) {
			swept = true
			continue
		}
		if !excess {
			res.Err = explainDeletedAccount(explainQuota(res.Err))
			return res, nil
		}
		// Only the caller that does the work takes its failure, which may be due to that caller's context.
		_, _, _ = l.making.Do(account, func() (any, error) {
			ctx, cancel := context.WithDeadline(ctx, deadline)
			defer cancel()
			failure = l.makeRoom(ctx, account)
			return nil, failure
		})
	}
	return meta.Result{}, &storage.Error{
		Op: "content.Propose", Kind: storage.KindUnavailable, Code: errcode.Overloaded, Err: failure,
		Text: "The account's deleted content is still being erased: try again",
	}
}

// sweepDue removes what waits for the leader's next sweep, and reports whether there was anything. Until then, the parts
// of an overwritten multipart object and the versions of a deleted bin count as live content.
func sweepDue(ctx context.Context, log state.Log, applied *meta.FSM) bool {
	done := 0
	for ; done < sweepsMax && applied.IsSweepDue(applied.Times().Settled); done++ {
		if _, err := log.Propose(ctx, meta.Header{}, meta.Sweep{Limit: sweepRecords}); err != nil {
			break // the quota's refusal stands
		}
	}
	return done > 0
}

// makeRoom condemns an account's deleted content, oldest first, until the rest is within its quotas. It spares content
// that is in use, unless that content alone exceeds a quota. What a backup needs never does, because all of it was live
// at one time.
func (l *QuotaLog) makeRoom(ctx context.Context, account string) error {
	tally, err := l.Applied.NewDeletedTally(account)
	if err != nil {
		return err
	}
	spared := sparedBlobs{tally: tally}
	for at := new(meta.DeletedCursor); ctx.Err() == nil; {
		page, err := l.Applied.ExcessDeleted(account, at)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return l.condemn(ctx, account, spared.excess())
		}
		cids := make([]storage.CID, len(page))
		for i := range page {
			cids[i] = page[i].CID
		}
		uses, err := l.Uses(ctx, cids)
		if err == nil {
			err = l.condemn(ctx, account, spared.addUsed(page, uses))
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (l *QuotaLog) condemn(ctx context.Context, account string, cids []storage.CID) error {
	if len(cids) == 0 || ctx.Err() != nil { // a canceled Uses has not heard all members
		return context.Cause(ctx)
	}
	res, err := l.Log.Propose(ctx, meta.Header{}, meta.CondemnEarly{Account: account, CIDs: cids})
	if err == nil && res.Err != nil {
		return res.Err
	}
	return err
}

// sparedBlobs is the deleted content of an account that is still in use.
type sparedBlobs struct {
	tally  *meta.DeletedTally
	oldest [storage.BlobInBackup + 1][]meta.DeletedBlob // by use, up to a page each
}

// addUsed adds the blobs of a page that are in use, and returns the others.
func (s *sparedBlobs) addUsed(page []meta.DeletedBlob, uses []storage.BlobUse) (unused []storage.CID) {
	for i, b := range page {
		use := uses[i]
		if b.TakenDown { // an undo has no reference to restore, but the operator may need the evidence
			use = max(use, storage.BlobInRequest)
		}
		if use == storage.BlobUnused {
			unused = append(unused, b.CID)
			continue
		}
		s.tally.Add(b)
		if len(s.oldest[use]) < meta.DeletedPageMax {
			s.oldest[use] = append(s.oldest[use], b)
		}
	}
	return unused
}

// excess returns up to a page of the blobs that must go so that the others fit into the quotas.
func (s *sparedBlobs) excess() (cids []storage.CID) {
	for _, b := range slices.Concat(s.oldest[:]...) {
		if len(cids) < meta.DeletedPageMax && s.tally.RemoveIfExcess(b) {
			cids = append(cids, b.CID)
		}
	}
	return cids
}
