package standby

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"time"
	"unicode"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

const (
	pollEvery       = time.Second
	retryPauseMax   = 15 * time.Second
	reportEvery     = 10 * time.Second
	driveCheckEvery = 10 * time.Second
	nameMax         = 100
)

// FollowOptions are the options of [Follow].
type FollowOptions struct {
	Options
	datadir.Link

	Source Source
	Reuse  bool // the directory is that of a member of the cluster which the primary has replaced
	Resync bool // replace the state by the primary's, and keep the old one until [Reclaim]

	FreeFloorBytes int64 // as for a node
	// These intervals are a node's if they are 0.
	ScrubEvery, CollectEvery, AuditEvery time.Duration
	// OnStart gets a function for the standby's status, which stays valid until Follow returns.
	OnStart func(status func() Status)
}

// Check returns an error if the name or the drives are invalid.
func (o FollowOptions) Check() error {
	const op = "standby.Follow"
	if o.Name == "" || len(o.Name) > nameMax || strings.ContainsFunc(o.Name, isUnusualInName) {
		return storage.Invalid(op, "", "name", "1 to 100 letters, digits, dots, hyphens and underscores")
	}
	if why := datadir.InvalidDrivePathsReason(o.DataDir, o.Drives); why != "" {
		return storage.Invalid(op, "", "drive", why)
	}

	for _, path := range o.Drives {
		if isAmongStates(o.DataDir, path) {
			return storage.Invalid(op, "", "drive", path+" is in the folder of the standby's metadata: give a separate directory")
		}
	}
	return nil
}

// isAmongStates reports whether a path is in the folder from which a standby removes all but its states.
func isAmongStates(dataDir, path string) bool {
	states, statesErr := filepath.Abs(filepath.Join(dataDir, datadir.States))
	absolute, pathErr := filepath.Abs(path)
	if statesErr != nil || pathErr != nil {
		return false // without a working directory, a relative path cannot be opened either
	}
	return absolute == states || strings.HasPrefix(absolute, states+string(filepath.Separator))
}

// Follow keeps a data directory and its drives current until ctx ends, and then returns nil. A primary that is
// unreachable, a full disk and a stop show in the status, and do not end it.
//
// A node or a standby whose state records a planned switch to the primary needs neither Reuse nor Resync.
func Follow(ctx context.Context, o FollowOptions) error {
	if err := o.Check(); err != nil {
		return err
	}

	err := withSite(ctx, o.Options, func(ctx context.Context, s *site) error {
		if err := s.prepare(ctx, o); err != nil {
			return err
		}
		if err := s.open(ctx, o.FreeFloorBytes); err != nil {
			return err
		}

		if s.damage != nil && !s.record().Resync {
			return s.damage
		}
		if why := s.describeBadDrive(); why != "" && s.current == nil {
			return refusal("%s", why)
		}

		f := newFollower(s, o.Source, &o)
		err := f.run(ctx, o.OnStart)
		return errors.Join(err, f.close())
	})

	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
		return nil
	}
	return err
}

func isUnusualInName(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(".-_", r)
}

// prepare records the options in node.json. An existing standby starts without its primary; all else first asks that.
func (s *site) prepare(ctx context.Context, o FollowOptions) error {
	id := s.dir.Identity()
	r := id.Standby
	isStandby := id.Format == datadir.FormatStandby
	isNew := id.Format == 0

	switch {
	case isStandby && !o.Resync:
		return s.save(func(r *datadir.Standby) { r.Link = o.Link })
	case isNew && (o.Reuse || o.Resync):
		return refusal("%s has no data: check --data-dir and that its disk is mounted, "+
			"or omit --reuse and --resync for a new standby", s.DataDir)
	case !isStandby && !isNew:
		return s.convertMember(ctx, o)
	case r.Former.Exists():
		return refusal("%s", describeFormer(r))
	}

	b, err := o.Source.Log(ctx, feed.Position{})
	if isTokenRefused(err) && r.State.Exists() {
		return &storage.Error{Op: "standby.Follow", Kind: storage.KindUnauthenticated, Text: describeFailure(r, err)}
	}
	if err != nil {
		return err
	}
	if err := checkCluster(r.State.Cluster, b, true); err != nil {
		return refusal("%s", err)
	}
	return s.becomeStandby(o.Link, r.State)
}

// becomeStandby records that the directory is to get a new copy of the primary. It keeps its own state, if any, meanwhile.
func (s *site) becomeStandby(link datadir.Link, own datadir.StandbyState) error {
	return s.dir.UpdateIdentity(func(id *datadir.Identity) {
		if id.Format != datadir.FormatStandby {
			node := datadir.NewNodeID()
			*id = datadir.Identity{
				Format:      datadir.FormatStandby,
				Node:        node,
				Incarnation: 1,
				Cluster:     cluster.DeriveID([]storage.NodeID{node}),
			}
		}
		id.Standby = datadir.Standby{Link: link, State: own, Resync: own.Exists()}
	})
}

// newFollower returns a follower that erases and repairs nothing if `o` is nil.
func newFollower(s *site, source Source, o *FollowOptions) *follower {
	s.phase = newPhaseMachine(s.record(), s.fail)
	return &follower{site: s, source: source, view: &view{started: time.Now()}, upkeep: newUpkeep(s, o)}
}

func (f *follower) close() error {
	f.upkeep.stop()
	f.upkeep.replicas.Close()
	return errors.Join(f.upkeep.saveSuspicion(), f.next.close())
}

func (f *follower) run(ctx context.Context, onStart func(func() Status)) error {
	if err := f.tidy(); err != nil {
		return err
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { periodic.Repeat(ctx, driveCheckEvery, nil, f.attachDrives) })
	wg.Go(func() { f.runReports(ctx) })
	f.upkeep.start(ctx)
	onStart(f.status)

	return f.runRounds(ctx)
}

func (f *follower) runRounds(ctx context.Context) error {
	backoff := pollEvery
	for {
		began := time.Now()
		caughtUp, err := f.step(ctx)
		if caughtUp || storage.KindOf(err) == storage.KindFull {
			f.prunePartials()
		}

		var pause time.Duration
		if err != nil {
			pause = backoff
			backoff = min(2*backoff, retryPauseMax)
		} else {
			backoff = pollEvery
		}
		if caughtUp {
			pause = pollEvery - time.Since(began)
		}

		if ctx.Err() == nil {
			f.recordOutcome(ctx, err)
		}
		if err := periodic.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}
