package operations

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"ringbin/node/backup"
	"ringbin/node/feed"
	"ringbin/node/internal/printable"
	"ringbin/node/internal/stores"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// ReadFeed returns the committed entries after a position. Unless it reaches a limit, the batch includes every write that
// was acknowledged before the call.
func (s *Service) ReadFeed(ctx context.Context, c accounts.Caller, after feed.Position) (feed.Batch, error) {
	const op = "operations.ReadFeed"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return feed.Batch{}, err
	}

	if s.isStoppingAlone() {
		return s.readFeedAlone(after)
	}

	now := s.clock.NowForExpiry()
	if err := s.reads.CatchUp(ctx); err != nil {
		return feed.Batch{}, err
	}
	return s.readAppliedFeed(after, now)
}

// readFeedAlone is ReadFeed without a quorum. Other nodes may have later entries, so it claims neither that the batch is
// complete nor that the follower's log cannot be continued.
func (s *Service) readFeedAlone(after feed.Position) (feed.Batch, error) {
	b, err := s.readAppliedFeed(after, 0)
	if err != nil {
		return feed.Batch{}, err
	}

	isAhead := after.Index > s.fsm.AppliedIndex()
	if b.Break != "" && !isAhead {
		const text = "the cluster has no leader, and the backup cannot continue its log without a new snapshot"
		return feed.Batch{}, &storage.Error{Op: "operations.ReadFeed", Kind: storage.KindUnavailable, Code: errcode.NoLeader, Text: text}
	}

	b.Break = ""
	b.StateHash = nil
	return b, nil
}

// readAppliedFeed returns the entries after a position that this node has applied.
func (s *Service) readAppliedFeed(after feed.Position, now int64) (feed.Batch, error) {
	const op = "operations.ReadFeed"
	raft, ok := s.view.Raft()
	if !ok {
		return feed.Batch{}, state.NoLeaderError(op, nil)
	}

	applied, hash, hashErr := s.fsm.StateHash()
	epoch, epochErr := s.fsm.Epoch()
	if err := errors.Join(hashErr, epochErr); err != nil {
		return feed.Batch{}, err
	}

	r := s.AppliedLog(raft)
	r.applied = applied // the index of the hash
	b := feed.Batch{
		Cluster:      s.view.ClusterID(),
		Epoch:        epoch.Number,
		StateHash:    hash[:],
		Now:          now,
		Former:       epoch.FormerClusters,
		Secrets:      s.trust.Fingerprints(),
		HandedTo:     s.fsm.Handover().Log,
		Promoted:     s.view.Dir.Identity().Promoted || isFromPromotion(epoch),
		HandedOverBy: epoch.HandedOverBy,
		EpochIndex:   epoch.Index,
	}

	var err error
	b.Break, err = r.findBreak(after)
	if err == nil && b.Break == "" {
		err = r.fill(&b, after.Index)
	}
	if storage.KindOf(err) == storage.KindGone {
		b.Break = feed.Gap
	}
	if b.Break == "" {
		return b, err
	}

	b.Reported = map[string]uint64{}
	for _, f := range s.view.Followers() {
		b.Reported[f.Last.Log] = f.Last.Index
		if !f.Last.Standby && f.Last.Reaches != 0 {
			b.Backups = append(b.Backups, f.Last.Name)
		}
	}

	b.Head, err = r.head()
	return b, err
}

// isFromPromotion lets every member of a promoted cluster say so, and not only the former standby.
func isFromPromotion(epoch meta.Epoch) bool {
	return len(epoch.HandedOverBy) > 0 || strings.HasPrefix(epoch.Reason, stores.PromotionReason)
}

// Limits of [Service.ReadBundle]. The follower asks singly for the blobs that it leaves out.
const (
	bundleReaders = 4
	bundleTimeMax = 10 * time.Second
)

// ReadBundle is [Service.StoredBlob] for many small blobs, which saves a distant follower a round trip for each.
func (s *Service) ReadBundle(ctx context.Context, c accounts.Caller, cids []storage.CID) (feed.Bundle, error) {
	const op = "operations.ReadBundle"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return nil, err
	}

	var size int64
	for _, cid := range cids {
		size += cid.Size()
	}
	if len(cids) > storage.BundleBlobsMax || size > storage.FetchBytesMax {
		return nil, storage.Invalid(op, errcode.InvalidParameter, "cids", fmt.Sprintf("at most %d, of %d bytes in total", storage.BundleBlobsMax, storage.FetchBytesMax))
	}

	ctx, cancel := context.WithTimeout(ctx, bundleTimeMax)
	defer cancel()

	bundle := make(feed.Bundle, len(cids))
	var readers sync.WaitGroup
	for first := range bundleReaders {
		readers.Go(func() {
			for i := first; i < len(cids) && ctx.Err() == nil; i += bundleReaders {
				bundle[i] = s.readSmallBlob(ctx, cids[i])
			}
		})
	}
	readers.Wait()
	return bundle, nil
}

// readSmallBlob returns a blob's bytes, or nil if it cannot be read.
func (s *Service) readSmallBlob(ctx context.Context, cid storage.CID) []byte {
	stored := s.content.Open(ctx, cid, "")
	data := make([]byte, cid.Size())
	_, readErr := io.ReadFull(stored, data)
	closeErr := stored.Close()
	if readErr != nil || closeErr != nil {
		return nil
	}
	return data
}

// ReportProgress records how far a follower is. The nodes keep their logs from there, and report its lag.
func (s *Service) ReportProgress(ctx context.Context, c accounts.Caller, p feed.Progress) error {
	const op = "operations.ReportProgress"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return err
	}

	if backup.MayHaveCredentials(p.Name) {
		return storage.Invalid(op, errcode.InvalidParameter, "name", "a path, or a URL without @, ? and #")
	}
	if p.Cluster != "" && p.Cluster != s.view.ClusterID() {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.Conflict, Text: "The report has reached another cluster than the one that is followed: check the URLs"}
	}

	p.Name = printable.Text(p.Name)
	p.Problem = printable.Text(p.Problem)
	p.Warning = printable.Text(p.Warning)
	if err := s.monitor.AcceptFollowerReport(p); err != nil {
		return err
	}

	if s.isStoppingAlone() && !p.Standby {
		s.rememberReport(p)
		return nil
	}

	err := s.state.RunCommand(ctx, meta.ReportFollower{Name: p.Name, Log: p.Log, Index: p.Index, Reaches: p.Reaches, Problem: p.Problem, Standby: p.Standby})
	if storage.KindOf(err) == storage.KindConflict {
		text := fmt.Sprintf(`The cluster already has %d followers: stop one, and remove it with "ringbin backup unfollow"`, meta.FollowersMax)
		return &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.Conflict, Text: text}
	}
	return err
}

// RemoveFollower makes the cluster forget a follower, or the job of a backup command. One that is still running returns
// with its next report.
func (s *Service) RemoveFollower(ctx context.Context, c accounts.Caller, name string) error {
	const op = "operations.RemoveFollower"
	if err := accounts.RequireOperator(op, c); err != nil {
		return err
	}
	if err := s.reads.CatchUp(ctx); err != nil {
		return err
	}

	if job, found := s.findBackupJob(name); found {
		return s.unfollowBackupJob(ctx, job)
	}

	err := s.state.RunCommand(ctx, meta.RemoveFollower{Name: name})
	if storage.KindOf(err) == storage.KindNotFound {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound, Text: `No follower and no recent backup has this name: "ringbin cluster status" lists them`}
	}
	return err
}

// FollowerStatus is the progress of a follower of the log: a continuous backup or a standby.
type FollowerStatus struct {
	Name       string     `json:"name"`
	Index      uint64     `json:"index"`
	Reaches    *time.Time `json:"reaches,omitempty"` // the last second that it can restore; nil before its first snapshot
	Reported   time.Time  `json:"reported"`
	LagSeconds int64      `json:"lag_seconds"`
	Standby    bool       `json:"standby,omitempty"`
}

func describeFollowers(followers []meta.Follower, now int64) (all []FollowerStatus) {
	for _, f := range followers {
		s := FollowerStatus{
			Name:       f.Last.Name,
			Index:      f.Last.Index,
			Reported:   time.Unix(f.Reported/1000, 0).UTC(),
			LagSeconds: f.Lag(now) / 1000,
			Standby:    f.Last.Standby,
		}
		if f.Last.Reaches != 0 {
			s.Reaches = new(time.Unix(f.Last.Reaches/1000, 0).UTC())
		}
		all = append(all, s)
	}
	return all
}
