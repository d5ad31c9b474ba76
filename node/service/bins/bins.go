// Package bins manages the bins of JSONBin with their versions, collections and
// schema docs.
package bins

import (
	"context"
	"slices"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// BinBase is the version number of a bin's own JSON document. Versioned updates add versions from 1 on,
// and [meta.Latest] selects the newest.
const BinBase int64 = 0

// NewBin describes a bin to be made.
type NewBin struct {
	Record     []byte // compact JSON
	Private    bool
	Name       string      // "": none
	Collection string      // "": uncategorized
	Schema     *SchemaUsed // nil: the collection has no schema doc
}

// SchemaUsed identifies the JSON schema (schema doc) and revision that a record was validated with.
// If the collection's schema changes before the bin is stored, the write fails with KindConflict
// (schema_changed). The record must then be validated again.
type SchemaUsed struct {
	Doc      string
	Revision uint64
}

// idAndRevision returns the fields of u, or zero values if u is nil.
func (u *SchemaUsed) idAndRevision() (doc string, revision uint64) {
	if u == nil {
		return "", 0
	}
	return u.Doc, u.Revision
}

// IfMatch is a parsed If-Match header: a change applies only if the bin's revision is in the list. A nil
// *IfMatch sets no condition. An empty list never matches, unless Any is set.
type IfMatch struct {
	Any       bool // the client sent *
	Revisions []uint64
	Except    []uint64 // from If-None-Match: these never match, even if Any is set

	UnmodifiedSince time.Time // zero: any time
}

// preconditionFor is [IfMatch.toPrecondition] for the bin as it is now. A time allows only its current revision, and
// only if the bin is known not to have changed since.
func (m *IfMatch) preconditionFor(b meta.Bin) *meta.Match {
	if m == nil || m.UnmodifiedSince.IsZero() {
		return m.toPrecondition(b.Revision)
	}
	exact := IfMatch{Except: m.Except}
	if (b.Revision == 1 || b.Modified != 0) && max(b.Created, b.Modified)/1000 <= m.UnmodifiedSince.Unix() {
		exact.Revisions = []uint64{b.Revision}
	}
	return exact.toPrecondition(b.Revision)
}

// toPrecondition converts m to the precondition of a Raft command, which can list at most meta.MatchMax revisions.
// A bin's revision only counts up from `current`. So toPrecondition drops lower revisions, which can never match,
// and keeps the lowest of the rest.
func (m *IfMatch) toPrecondition(current uint64) *meta.Match {
	if m == nil {
		return nil
	}
	anyRevision, possible := m.Any, slices.Clone(m.Revisions)
	if anyRevision && slices.ContainsFunc(m.Except, func(r uint64) bool { return r >= current }) {
		anyRevision = false // a command cannot exclude revisions, so it lists the next ones that are allowed
		for i := range uint64(meta.MatchMax) {
			possible = append(possible, current+i)
		}
	}
	except := slices.Sorted(slices.Values(m.Except))
	possible = slices.DeleteFunc(possible, func(r uint64) bool {
		_, excluded := slices.BinarySearch(except, r)
		return r < current || excluded
	})
	slices.Sort(possible)
	possible = slices.Compact(possible)
	return &meta.Match{Any: anyRevision, Revisions: possible[:min(len(possible), meta.MatchMax)]}
}

// BinUpdate is a request to store a new JSON document (Record) in a bin.
type BinUpdate struct {
	Record     []byte      // compact JSON
	Versioning *bool       // whether the client wants a new version for the record; nil: the client did not choose
	Schema     *SchemaUsed // nil: the bin's collection has no schema doc
	IfMatch    *IfMatch
}

// BinVersion is one version of a bin, together with the bin's metadata from the same moment.
type BinVersion struct {
	Bin     meta.Bin
	Version int64 // its number; 0: the base
	Found   bool  // whether the bin has this version
	Hidden  bool  // only its owner may see it, because it was reported

	cid     storage.CID
	blocked bool
}

// Size returns the length of the record in bytes.
func (v BinVersion) Size() int64 { return v.cid.Size() }

// IsTakenDown reports whether the operator has taken the record down.
func (v BinVersion) IsTakenDown() bool { return v.blocked }

// CreateBin stores a record and makes a bin for it in the caller's account. It returns
// KindForbidden (not_authorized) if the caller lacks the right to create bins. Other
// error codes are collection_not_found and schema_changed.
func (s *Service) CreateBin(ctx context.Context, c accounts.Caller, b NewBin) (meta.Bin, error) {
	const op = "bins.CreateBin"
	if !c.CanBins(meta.ScopeCreate) {
		return meta.Bin{}, accounts.NotAuthorizedError(op)
	}
	cmd := meta.CreateBin{Account: c.Account, Name: b.Name, Private: b.Private, Collection: b.Collection}
	cmd.SchemaDoc, cmd.SchemaRevision = b.Schema.idAndRevision()
	return ids.CreateWithRandomBits(func(random meta.RandomID) (meta.Bin, error) {
		return content.CommitRecord[meta.Bin](ctx, s.content, c, content.Claim{Account: c.Account}, b.Record, func(cid storage.CID, r []storage.Receipt) meta.Command {
			cmd.Random, cmd.CID, cmd.Receipts = random, cid, r
			return cmd
		})
	})
}

// Bin returns an up-to-date bin of any account. It does not check whether the client may read
// a private bin: use OwnsBin and CanBins of [accounts.Caller] for that. Bin returns
// KindNotFound (bin_not_found) if there is no such bin, or if it is an extra-large (XL) bin.
func (s *Service) Bin(ctx context.Context, id string) (meta.Bin, error) {
	return state.LookUpLatest(ctx, s.state, binNotFoundError("bins.Bin"), func() (meta.Bin, bool, error) {
		b, found, err := s.state.Applied.Bin(id)
		return b, found && !b.XL, err
	})
}

// BinVersion returns one version of a bin (BinBase, meta.Latest or a number) and the bin itself,
// both up to date and from the same moment. It returns KindNotFound (bin_not_found) if there
// is no such bin, or if it is an extra-large (XL) bin. If only the version is missing, there
// is no error and Found is false.
func (s *Service) BinVersion(ctx context.Context, id string, version int64) (BinVersion, error) {
	return s.binVersion(ctx, id, version, false, binNotFoundError("bins.BinVersion"))
}

// binVersion looks up one version of a bin. If xl is true it finds only extra-large (XL) bins, and otherwise
// only ordinary ones. If it finds no such bin, it returns the error `missing`.
func (s *Service) binVersion(ctx context.Context, id string, version int64, xl bool, missing error) (BinVersion, error) {
	return state.LookUpLatest(ctx, s.state, missing, func() (BinVersion, bool, error) {
		v, found, err := s.state.Applied.BinVersion(id, version)
		if err != nil {
			return BinVersion{}, false, err
		}
		hidden, err := s.state.Applied.IsHidden(v.Item())
		return BinVersion{Bin: v.Bin, Version: v.Version, Found: found, Hidden: hidden, cid: v.CID, blocked: v.Blocked}, v.Bin.ID != "" && v.Bin.XL == xl, err
	})
}

// BinRecord returns the stored bytes of a record. It returns KindNotFound
// (version_not_found) if the bin does not have the version. It returns KindForbidden
// (content_blocked) if the record was taken down. It returns KindUnavailable if no copy
// can be read.
func (s *Service) BinRecord(ctx context.Context, v BinVersion) ([]byte, error) {
	if err := v.checkReadable("bins.BinRecord"); err != nil {
		return nil, err
	}
	return s.content.ReadAll(ctx, v.cid)
}

// checkReadable returns an error if the version does not exist or was taken down, and nil otherwise.
func (v BinVersion) checkReadable(op string) error {
	switch {
	case v.blocked:
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.ContentBlocked}
	case !v.Found:
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.VersionNotFound}
	}
	return nil
}

// UpdateBin stores a new record for a bin. Callers without the right to update the bin,
// even anonymous ones, may update it while the bin is public and the cluster setting
// PublicUpdate is on. Error codes: bin_not_found, key_needed (KindUnauthenticated),
// not_authorized (KindForbidden), schema_changed, versioning_off, revision_mismatch
// (Details revision, an int64). A refused update stores nothing, unless a concurrent
// change through another node causes the refusal.
func (s *Service) UpdateBin(ctx context.Context, c accounts.Caller, id string, u BinUpdate) (meta.BinUpdate, error) {
	b, err := s.findBinToChange(ctx, "bins.UpdateBin", id)
	if err != nil {
		return meta.BinUpdate{}, err
	}

	mayWrite := hasRight(c, b, meta.ScopeUpdate) || s.allowsPublicUpdate(b)
	if m := u.IfMatch.preconditionFor(b); mayWrite && m != nil && !m.Any {
		waiting, cancel := context.WithTimeout(ctx, turnWaitMax)
		defer cancel()
		defer s.awaitLocalTurn(waiting, id)()
	}
	return s.update(ctx, c, b, u)
}

// update is [Service.UpdateBin] for a bin that was looked up, and takes no turn.
func (s *Service) update(ctx context.Context, c accounts.Caller, b meta.Bin, u BinUpdate) (_ meta.BinUpdate, err error) {
	if !hasRight(c, b, meta.ScopeUpdate) {
		if !s.allowsPublicUpdate(b) {
			return meta.BinUpdate{}, accounts.MissingRightError("bins.update", c)
		}
		c = accounts.Caller{} // a caller without the right is treated as anonymous
	}
	cmd := meta.UpdateBin{
		ID: b.ID, CID: storage.SumCID(u.Record), Versioning: u.Versioning, Master: c.Master, Keyless: c == accounts.Caller{},
		IfMatch: u.IfMatch.preconditionFor(b),
	}
	cmd.SchemaDoc, cmd.SchemaRevision = u.Schema.idAndRevision()

	claim := quotaClaimForUpdate(c, b)
	if claim.Replaces, err = s.checkUpdate(ctx, cmd); err != nil {
		return meta.BinUpdate{}, err
	}
	return content.CommitRecord[meta.BinUpdate](ctx, s.content, c, claim, u.Record, func(cid storage.CID, r []storage.Receipt) meta.Command {
		cmd.CID, cmd.Receipts = cid, r
		return cmd
	})
}

// hasRight reports whether the caller's account owns a bin, and its key has a right.
func hasRight(c accounts.Caller, b meta.Bin, right string) bool {
	return c.OwnsBin(b) && c.CanBins(right)
}

// allowsPublicUpdate reports whether any client may update a bin.
func (s *Service) allowsPublicUpdate(b meta.Bin) bool {
	return !b.Private && s.state.Settings().JSONBin.PublicUpdate
}

// quotaClaimForUpdate says whose quota and daily allowance an update of the bin b uses.
func quotaClaimForUpdate(c accounts.Caller, b meta.Bin) content.Claim {
	return content.Claim{Account: b.Account, Anonymous: c.Account == ""}
}

// checkUpdate refuses an update before its record is stored, if Apply would refuse it. It returns the content that the
// update releases, or nil.
func (s *Service) checkUpdate(ctx context.Context, cmd meta.UpdateBin) (replaces *storage.CID, err error) {
	if replaces, err = s.state.Applied.CheckBinUpdate(cmd); err == nil {
		return replaces, nil
	}
	// The client may know of a change that this node has not applied yet.
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.state.Applied.CheckBinUpdate(cmd)
}

// DeleteBin deletes a bin of the caller's account with all its versions, and returns
// the bin as it was. Error codes: bin_not_found, not_authorized (also for another
// account's bin), revision_mismatch.
func (s *Service) DeleteBin(ctx context.Context, c accounts.Caller, id string, m *IfMatch) (meta.Bin, error) {
	const op = "bins.DeleteBin"
	b, err := s.findBinToChange(ctx, op, id)
	if err != nil {
		return meta.Bin{}, err
	}
	if !hasRight(c, b, meta.ScopeDelete) {
		return meta.Bin{}, accounts.NotAuthorizedError(op)
	}
	return accounts.SubmitWithKey[meta.Bin](ctx, s.state, c, meta.DeleteBin{ID: id, IfMatch: m.preconditionFor(b)})
}

// SetBinPrivacy makes a bin of the caller's account private or public. Error codes:
// bin_not_found (also for another account's bin), revision_mismatch.
func (s *Service) SetBinPrivacy(ctx context.Context, c accounts.Caller, id string, private bool, m *IfMatch) (meta.Bin, error) {
	b, err := s.findOwnBin(ctx, "bins.SetBinPrivacy", c, id)
	if err != nil {
		return meta.Bin{}, err
	}
	return accounts.SubmitWithKey[meta.Bin](ctx, s.state, c, meta.SetBinPrivacy{ID: id, Private: private, IfMatch: m.preconditionFor(b)})
}

// RenameBin changes the name of a bin of the caller's account. It returns the same
// error codes as SetBinPrivacy.
func (s *Service) RenameBin(ctx context.Context, c accounts.Caller, id, name string, m *IfMatch) (meta.Bin, error) {
	b, err := s.findOwnBin(ctx, "bins.RenameBin", c, id)
	if err != nil {
		return meta.Bin{}, err
	}
	return accounts.SubmitWithKey[meta.Bin](ctx, s.state, c, meta.RenameBin{ID: id, Name: name, IfMatch: m.preconditionFor(b)})
}

// ClearVersions removes all versions of a bin of the caller's account in one step. If preserveLatest is
// set, the newest version's record first replaces the bin's base record (version 0). If the bin has no
// versions, nothing changes. It returns the same error codes as SetBinPrivacy.
func (s *Service) ClearVersions(ctx context.Context, c accounts.Caller, id string, preserveLatest bool, m *IfMatch) (meta.Cleared, error) {
	b, err := s.findOwnBin(ctx, "bins.ClearVersions", c, id)
	if err != nil {
		return meta.Cleared{}, err
	}
	return accounts.SubmitWithKey[meta.Cleared](ctx, s.state, c, meta.ClearVersions{ID: id, PreserveLatest: preserveLatest, IfMatch: m.preconditionFor(b)})
}

// findBinToChange finds a bin that is about to be changed. It may return outdated data, since
// the conditions of the change are checked again when the change is applied.
func (s *Service) findBinToChange(ctx context.Context, op, id string) (meta.Bin, error) {
	b, found, err := state.LookUp(ctx, s.state, func() (meta.Bin, bool, error) {
		b, found, err := s.state.Applied.Bin(id)
		return b, found && !b.XL, err
	})
	if err == nil && !found {
		err = binNotFoundError(op)
	}
	return b, err
}

// findOwnBin finds a bin that the caller's master key may change. Bins of other accounts
// are reported as bin_not_found.
func (s *Service) findOwnBin(ctx context.Context, op string, c accounts.Caller, id string) (meta.Bin, error) {
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return meta.Bin{}, err
	}
	b, err := s.findBinToChange(ctx, op, id)
	if err == nil && !c.OwnsBin(b) {
		err = binNotFoundError(op)
	}
	return b, err
}

func binNotFoundError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.BinNotFound}
}

// Service manages bins, collections and schema docs.
type Service struct {
	state   *state.State
	content *content.Service
	cluster Cluster

	localTurns   turns // of this node's requests
	clusterTurns turns // of all nodes' patches, while this node leads
}

// New returns a Service.
func New(st *state.State, c *content.Service, cluster Cluster) *Service {
	return &Service{state: st, content: c, cluster: cluster}
}
