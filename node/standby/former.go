package standby

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// After a disaster, the old primary may have the only copy of its last writes, and after a rollback of the primary the
// standby may. Such a state is kept with all its blobs until the operator gives it up.

// drivesReleasedBy returns the value of Released once a state is given up. A former member's drives are protected for
// its cluster.
func (s *site) drivesReleasedBy(former datadir.StandbyState) map[string]string {
	released := map[string]string{}
	for _, d := range s.store.Drives() {
		released[d.ID] = "cluster " + former.Cluster
	}
	return released
}

// mayEndProtection reports whether a drive is protected only for a state that was given up, and is in use.
func mayEndProtection(r datadir.Standby, d storage.DriveStatus) bool {
	released := d.ProtectedFor != "" && d.ProtectedFor == r.Released[d.ID]
	inUse := d.State.InService() && slices.Contains(r.Link.Drives, d.Path)
	return released && inUse
}

func (s *site) endProtections() {
	r := s.record()
	for _, d := range s.store.Drives() {
		if !mayEndProtection(r, d) {
			continue
		}
		if err := s.store.EndProtection(d.Path); err != nil {
			s.Logger.Warn("a drive is still protected", "drive", d.Path, "err", err)
		}
	}
}

// Former describes the state that a standby keeps beside the primary's.
type Former struct {
	Cluster string    `json:"cluster_id"`
	Reaches time.Time `json:"reaches"`
	Members int       `json:"members"` // any other of them may have later writes
	// Items counts the items and parts whose content the primary's state does not have: it has never got them, or has
	// deleted them since. Other changes, and content that fits into its CID, are not counted.
	Items   int64              `json:"items"`
	Bytes   int64              `json:"bytes"`
	Listed  []meta.ContentUser `json:"listed"`            // the first of them
	Problem string             `json:"problem,omitempty"` // why they are unknown

	Payments []meta.Payment `json:"payments,omitempty"` // that the primary's state does not have
}

const listedMax = 1000

var errNoFormer = refusal("this standby keeps no former state. " +
	"After --reuse or --resync, wait until it has caught up; a planned switch leaves none")

var errOnlyFormerOpens = refusal("the current state cannot be opened, so the former one is the only usable state here: " +
	"to keep it instead, add --swap")

// Reclaim gives up the former state if `confirm` returns nil. The standby then erases the content that only that state has.
func Reclaim(ctx context.Context, o Options, confirm func(Former) error) error {
	return withStopped(ctx, o, func(ctx context.Context, s *site) error {
		known := s.record().Former
		if !known.Exists() {
			return errNoFormer
		}

		f := Former{Cluster: known.Cluster, Reaches: toTime(known.Reaches), Listed: []meta.ContentUser{}}
		if err := s.inspectFormer(ctx, &f); err != nil { // a damaged state must not stay for ever
			f.Problem = describe(err)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		if err := confirm(f); err != nil {
			return err
		}

		released := s.drivesReleasedBy(known)
		return s.saveAndTidy(func(r *datadir.Standby) {
			r.Former = datadir.StandbyState{}
			r.Released = released
		})
	})
}

// inspectFormer fills in what only the former state's database shows.
func (s *site) inspectFormer(ctx context.Context, f *Former) (err error) {
	st, err := s.openState(s.record().Former)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, st.close()) }()

	if s.damage != nil {
		return errOnlyFormerOpens
	}
	f.Members = len(st.fsm.Nodes())
	if s.current != nil {
		if f.Payments, err = st.fsm.PaymentsMissingFrom(s.current.fsm); err != nil {
			return err
		}
	}
	return f.compare(ctx, st, s.current)
}

// Swap exchanges the former state and the current one, and stops the standby. It undoes a mistaken Reuse or Resync: after
// [Reclaim], the former state can be promoted.
func Swap(ctx context.Context, o Options) error {
	return withStopped(ctx, o, func(_ context.Context, s *site) error {
		if !s.record().Former.Exists() {
			return errNoFormer
		}

		notice := stopNotice{
			summary: "stopped, because its states were swapped",
			advice:  `Run "ringbin standby reclaim", and then promote it or use --resync`,
		}
		return s.save(func(r *datadir.Standby) {
			r.State, r.Former = r.Former, r.State
			r.State.Incomplete = true
			r.Stopped = notice.encode()
		})
	})
}

func (f *Former) compare(ctx context.Context, former, current *state) error {
	cursor := ""
	for ctx.Err() == nil {
		uses, next, err := former.fsm.ContentUses(cursor, blobsPerPage, former.fsm.Times().Settled)
		for _, use := range uses {
			if current.mayNeed(use.CID) {
				continue
			}
			f.Items++
			f.Bytes += use.CID.Size()
			if len(f.Listed) < listedMax {
				f.Listed = slices.Compact(append(f.Listed, use.ContentUser))
			}
		}

		cursor = next
		if err != nil || next == "" {
			return err
		}
	}
	return nil
}

// WithFormer is [backup.WithPast] for the former state of the standby in o.Dir.
func WithFormer(ctx context.Context, o backup.PastOptions, use func(context.Context, *backup.Past) error) error {
	return withStopped(ctx, Options{DataDir: o.Dir, Logger: o.Logger}, func(ctx context.Context, s *site) error {
		p, err := s.prepareFormer(o)
		if err == nil {
			err = use(ctx, p)
		}
		return errors.Join(err, s.tidy())
	})
}

func (s *site) prepareFormer(o backup.PastOptions) (_ *backup.Past, err error) {
	known := s.record().Former
	name := fmt.Sprint("former@", known.Index)
	switch {
	case !known.Exists():
		return nil, errNoFormer
	case o.At != backup.Latest && o.At != name:
		return nil, storage.Invalid("standby.WithFormer", "", "at", "a standby keeps only one former state: omit this option")
	}

	original, err := s.openState(known)
	if err != nil {
		return nil, err
	}
	st, err := s.copyState(original)
	defer func() { err = errors.Join(err, original.close(), st.close()) }()
	if err != nil {
		return nil, err
	}

	index, hash, _ := st.fsm.StateHash() // never fails
	at := toTime(known.Reaches)
	p := &backup.Past{
		Point: backup.Point{
			Name:           name,
			Time:           at,
			Index:          index,
			StateHash:      hex.EncodeToString(hash[:]),
			ProtectedUntil: at,
		},
		DataDir:  s.statePath(newFolder()),
		Bucket:   o.Bucket,
		OpenBlob: s.openRange,
	}
	p.Account, err = o.FindAccount(st.fsm, at)
	if err != nil {
		return nil, err
	}

	hasNewerState := s.current != nil && s.current.Reaches >= known.Reaches // after --resync, it can be older
	if hasNewerState {
		p.Corrections, err = st.fsm.KeepProtections(s.current.fsm)
		if err != nil {
			return nil, err
		}
		p.ProtectedUntil = toTime(s.current.Reaches)
	}

	disabled, err := st.fsm.DisableLifecycleRules()
	if err != nil {
		return nil, err
	}
	p.Corrections = append(p.Corrections, disabled...)

	if p.Account == meta.AnonymousOwner {
		withheld, err := s.adoptLostPastes(st)
		if err != nil {
			return nil, err
		}
		p.Corrections = append(p.Corrections, withheld...)
	}

	return p, p.WriteDataDir(st.fsm, known.Cluster, s.Logger)
}

// adoptLostPastes leaves out the anonymous pastes that the primary has, which on a public server are nearly all.
func (s *site) adoptLostPastes(former *state) ([]meta.Correction, error) {
	if s.current == nil {
		return former.fsm.AdoptAnonymousPastes(nil)
	}
	return former.fsm.AdoptAnonymousPastes(s.current.fsm)
}

func (s *site) openRange(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	r, err := s.store.Open(ctx, cid, offset, length)
	if err != nil {
		const text = "This machine has no whole copy of its content, but the other nodes of the old cluster may have one"
		return nil, &storage.Error{Op: "standby.openRange", Kind: storage.KindConflict, Code: errcode.Conflict, Text: text, Err: err}
	}
	return r, nil
}
