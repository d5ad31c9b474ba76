package bins

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of a [Patch], after which it fails with KindUnavailable (overloaded).
const (
	patchTimeMax = 15 * time.Second // clients wait about 20 s for a response
	patchTries   = 32               // each one stores a record
)

// ErrBaseChanged means that another write has changed the bin since [Patch.Base].
var ErrBaseChanged = errors.New("the bin has changed")

// Patch is an update whose record depends on the bin's newest one. After BeginPatch, call Base and Commit, and repeat
// both after ErrBaseChanged. Always call Close.
type Patch struct {
	s        *Service
	caller   accounts.Caller
	id       string
	ifMatch  *IfMatch
	deadline time.Time
	tries    int

	endLocalTurn, endClusterTurn func()
}

// BeginPatch waits until the earlier patches of a bin, through any node, are done. m is the client's condition.
func (s *Service) BeginPatch(ctx context.Context, c accounts.Caller, id string, m *IfMatch) *Patch {
	p := &Patch{s: s, caller: c, id: id, ifMatch: m, deadline: time.Now().Add(patchTimeMax)}
	ctx, cancel := context.WithDeadline(ctx, p.deadline)
	defer cancel()
	p.endLocalTurn = s.awaitLocalTurn(ctx, id)
	p.endClusterTurn = s.awaitClusterTurn(ctx, id)
	return p
}

// Close lets the next patch begin.
func (p *Patch) Close() {
	p.endClusterTurn()
	p.endLocalTurn()
}

// Base returns the version to change. It returns the errors of [Service.LatestForPatch], and revision_mismatch.
func (p *Patch) Base(ctx context.Context) (BinVersion, error) {
	const op = "bins.Base"
	p.tries++
	if p.tries > patchTries || time.Now().After(p.deadline) {
		return BinVersion{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.Overloaded}
	}

	v, err := p.s.LatestForPatch(ctx, p.caller, p.id)
	if err != nil {
		return BinVersion{}, err
	}
	if m := p.ifMatch.preconditionFor(v.Bin); m != nil && !m.Any && !slices.Contains(m.Revisions, v.Bin.Revision) {
		return BinVersion{}, &storage.Error{
			Op: op, Kind: storage.KindPrecondition, Code: errcode.RevisionMismatch, Details: map[string]any{"revision": int64(v.Bin.Revision)},
		}
	}
	return v, nil
}

// Commit is [Service.UpdateBin] for a record that was made from base. It ignores u.IfMatch.
func (p *Patch) Commit(ctx context.Context, base BinVersion, u BinUpdate) (meta.BinUpdate, error) {
	u.IfMatch = &IfMatch{Revisions: []uint64{base.Bin.Revision}}
	made, err := p.s.update(ctx, p.caller, base.Bin, u)
	if storage.CodeOf(err) == errcode.RevisionMismatch {
		return made, ErrBaseChanged
	}
	return made, err
}

// LatestForPatch returns a bin's newest version if the caller may read it. A patch needs that right, because even its
// errors describe the record. Error codes: bin_not_found, key_needed, not_authorized.
func (s *Service) LatestForPatch(ctx context.Context, c accounts.Caller, id string) (BinVersion, error) {
	const op = "bins.LatestForPatch"
	v, err := s.BinVersion(ctx, id, meta.Latest)
	switch {
	case err != nil, hasRight(c, v.Bin, meta.ScopeRead):
		return v, err
	case v.Hidden:
		return BinVersion{}, binNotFoundError(op)
	case v.Bin.Private:
		return BinVersion{}, accounts.MissingRightError(op, c)
	}
	return v, nil
}
