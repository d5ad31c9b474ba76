package content

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

const (
	resumableIDSymbols = 24

	// A node still stores what it has received when a request breaks. A client that asked for the offset before that has
	// ended would send those bytes again, and then be refused.
	settleMax  = 3 * time.Second
	settlePoll = 20 * time.Millisecond
)

// Resumables manages the uploads that arrive in several requests, through any nodes; see [meta.Resumable].
type Resumables struct{ s *Service }

// Resumables returns the Resumables of a service.
func (s *Service) Resumables() Resumables { return Resumables{s} }

// admit makes the checks with which every request begins.
func (r Resumables) admit(op string, c accounts.Caller) error {
	if err := accounts.RequirePermission(op, c, accounts.Upload); err != nil {
		return err
	}
	if r.s.state.Applied.Level() < meta.Level8 {
		return &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: errcode.UpgradeUnfinished,
			Text: "Uploads cannot be resumed until all members of the cluster are upgraded: use POST /api/content",
		}
	}
	return nil
}

// mayManageUploads is false for a key that can only add content. Such a key reaches only the resumable uploads that it
// began, and only by their id or CID, because strangers may share it.
func mayManageUploads(c accounts.Caller) bool { return c.May(accounts.Spend) }

func mayResume(c accounts.Caller, u meta.Upload, now int64) bool {
	return u.IsResumableOf(c.Account, now) && (mayManageUploads(c) || u.By == c.Key)
}

// Begin checks the size, the price, the quota and the disk space for an upload, and records it. An empty one is finished
// immediately. A replay returns the upload as it was when it began.
func (r Resumables) Begin(ctx context.Context, c accounts.Caller, terms meta.ResumableTerms, key *state.Idempotency) (u meta.Upload, replayed bool, err error) {
	if err := r.admit("content.Resumables.Begin", c); err != nil {
		return u, false, err
	}
	encoded, err := table.Marshal(terms)
	if err != nil {
		return u, false, storage.E("content.Resumables.Begin", storage.KindInternal, err)
	}

	idem := key.Hashed(c, string(encoded))
	u, replayed, err = state.ReplayResult[meta.Upload](r.s.state, idem)
	if err == nil && !replayed {
		u, replayed, err = r.record(ctx, c, terms, idem)
	}
	if err != nil || terms.Length > 0 {
		return u, replayed, err
	}
	u, err = r.Append(ctx, c, Chunk{Upload: u.ID, Body: http.NoBody})
	return u, replayed, err
}

func (r Resumables) record(ctx context.Context, c accounts.Caller, terms meta.ResumableTerms, idem *meta.Idempotency) (u meta.Upload, replayed bool, err error) {
	if err := r.checkNew(ctx, c, terms); err != nil {
		return u, false, err
	}

	begin := meta.BeginResumable{ID: ids.Random(resumableIDSymbols), Terms: terms}
	u, replayed, err = state.SubmitIdempotent[meta.Upload](ctx, r.s.state, c, begin, idem)
	if storage.CodeOf(err) == errcode.TooManyUploads {
		return u, false, &storage.Error{
			Op: "content.Resumables.record", Kind: storage.KindFull, Code: errcode.InsufficientStorage, Details: map[string]any{"reason": errcode.TooManyUploads},
			Text: fmt.Sprintf("The account has %d unfinished uploads: finish or delete some", meta.UploadsMax),
		}
	}
	return u, replayed, ExplainQuotaError(err)
}

// checkNew predicts whether an upload with these terms can be finished.
func (r Resumables) checkNew(ctx context.Context, c accounts.Caller, terms meta.ResumableTerms) error {
	if terms.Filename != "" {
		if err := CheckFilename(terms.Filename); err != nil {
			return err
		}
	}
	if terms.CID != nil && terms.CID.Size() != terms.Length {
		return lengthMismatchError(terms.CID.Size(), terms.Length)
	}
	var announced storage.CID // if there is none, any name in use is refused
	if terms.CID != nil {
		announced = *terms.CID
	}
	if err := r.s.checkFilenameFree(ctx, c, terms.Filename, announced); err != nil {
		return err
	}
	if err := r.checkTerms(ctx, c, &meta.Resumable{Terms: terms}); err != nil {
		return err
	}
	return r.s.forecastSpace(ctx, terms, 0).check()
}

// checkTerms predicts whether the size limit, the balance and the quota allow the rest of an upload.
func (r Resumables) checkTerms(ctx context.Context, c accounts.Caller, u *meta.Resumable) error {
	s, terms := r.s, u.Terms
	if err := CheckSize("content.checkTerms", s.state.Settings().MaxUploadBytes, terms.Length); err != nil {
		return err
	}
	piecesBytes := u.Offset + u.Pieces*meta.PieceHeaderBytes // count already, and are released by the commit
	return s.checkAffordable(ctx, order{
		caller: c, size: terms.Length, days: terms.Days, pending: -piecesBytes,
		held: func(meta.Account) (held bool, err error) {
			if terms.CID != nil {
				_, held, err = s.state.Applied.Reference(c.Account, *terms.CID, s.state.Now())
			}
			return held, err
		},
	})
}

// read returns an upload from this node's metadata. A finished one is found only while the account has its content,
// because clients take it as proof of that.
func (r Resumables) read(c accounts.Caller, id string) (u meta.Upload, found bool, err error) {
	now := r.s.state.ClusterTime()
	got, err := r.s.state.Applied.Upload(id, 0, 0)
	if err != nil || !mayResume(c, got.Upload, now) {
		return u, false, err
	}
	u = got.Upload
	if !u.Resumable.IsFinished() {
		return u, true, nil
	}
	if c.UploadsOnly() { // a full-access key may have sent the last chunk
		u.Resumable.Result.BalanceCents, u.Resumable.Result.Former = 0, nil
	}
	_, found, err = r.s.state.Applied.Reference(c.Account, u.Resumable.Result.CID, now)
	return u, found, err
}

// readApplied is like read, but returns an error if there is no such upload.
func (r Resumables) readApplied(c accounts.Caller, id string) (meta.Upload, error) {
	u, found, err := r.read(c, id)
	if err == nil && !found {
		return meta.Upload{}, noSuchUploadError()
	}
	return u, err
}

// readLatest is like readApplied, but sees all that was committed before the call.
func (r Resumables) readLatest(ctx context.Context, c accounts.Caller, id string) (meta.Upload, error) {
	if err := r.s.state.CatchUp(ctx); err != nil {
		return meta.Upload{}, err
	}
	return r.readApplied(c, id)
}

func noSuchUploadError() *storage.Error {
	return &storage.Error{
		Op: "content.noSuchUploadError", Kind: storage.KindNotFound, Code: errcode.NotFound,
		Text: "No such upload in this account. It may have expired or failed: begin a new one",
	}
}

// Get returns an upload. It waits briefly for a request that is still adding pieces.
func (r Resumables) Get(ctx context.Context, c accounts.Caller, id string) (meta.Upload, error) {
	if err := r.admit("content.Resumables.Get", c); err != nil {
		return meta.Upload{}, err
	}
	first, err := r.readLatest(ctx, c, id)
	if err != nil || !first.Resumable.Receiving {
		return first, err
	}

	u, err := r.awaitSettled(ctx, c, first)
	isStuck := err == nil && u.Resumable.Receiving && u.Resumable.Offset == first.Resumable.Offset
	if isStuck {
		// The receiving node may have failed. Without this, a client whose timeout is shorter than the wait could never continue.
		_ = r.s.state.RunCommandFor(context.WithoutCancel(ctx), c, meta.AppendPiece{Upload: id, Offset: u.Resumable.Offset}) // it only clears a hint
	}
	return u, err
}

// awaitSettled returns an upload once no request adds pieces to it, after settleMax, or when ctx ends.
func (r Resumables) awaitSettled(ctx context.Context, c accounts.Caller, u meta.Upload) (_ meta.Upload, err error) {
	for began := time.Now(); err == nil && u.Resumable.Receiving && time.Since(began) < settleMax; {
		select {
		case <-time.After(settlePoll):
		case <-ctx.Done():
			return u, nil
		}
		u, err = r.readApplied(c, u.ID)
	}
	return u, err
}

// List returns a page of the caller's unfinished uploads. If cid is not nil, it lists only those that announced it.
func (r Resumables) List(ctx context.Context, c accounts.Caller, cid *storage.CID, limit int, cursor string) (state.Page[meta.Upload], error) {
	const op = "content.Resumables.List"
	if err := r.admit(op, c); err != nil {
		return state.Page[meta.Upload]{}, err
	}
	if cid == nil && !mayManageUploads(c) {
		return state.Page[meta.Upload]{}, storage.Invalid(op, errcode.InvalidParameter, "cid", "required with an upload-only key")
	}

	now := r.s.state.ClusterTime()
	isWanted := func(u meta.Upload) bool {
		announced := u.Resumable.Terms.CID
		return mayResume(c, u, now) && (cid == nil || announced != nil && *announced == *cid)
	}
	return state.ReadPage(ctx, r.s.state, limit, func(limit int) ([]meta.Upload, string, error) {
		return r.s.state.Applied.UnfinishedResumables(c.Account, cursor, limit, isWanted)
	})
}

// Abort ends an unfinished upload, and releases its pieces.
func (r Resumables) Abort(ctx context.Context, c accounts.Caller, id string) error {
	const op = "content.Resumables.Abort"
	if err := r.admit(op, c); err != nil {
		return err
	}
	if _, err := r.readLatest(ctx, c, id); err != nil {
		return err
	}

	err := r.s.state.RunCommandFor(ctx, c, meta.AbortResumable{Upload: id})
	if storage.CodeOf(err) == errcode.UploadChanged {
		return &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.Conflict,
			Text: "The upload is finished and paid for: to delete its content, use DELETE /api/content/CID",
		}
	}
	return err
}

// mentionUnfinishedUploads adds to the error of a full quota what unfinished uploads take of it, because the lists of
// content do not show them.
func (s *Service) mentionUnfinishedUploads(account string, refusal error) error {
	e, ok := errors.AsType[*storage.Error](refusal)
	if !ok || !storage.IsQuotaFull(e) {
		return refusal
	}
	var bytes int64
	_, _, err := s.state.Applied.UnfinishedResumables(account, "", 1, func(u meta.Upload) bool {
		bytes += u.Resumable.Offset
		return false
	})
	if err != nil || bytes == 0 {
		return refusal
	}
	explained := *e
	explained.Text += fmt.Sprintf(`. Unfinished uploads hold %d bytes until they expire: "ringbin rm --unfinished ." removes them, and GET /api/uploads lists them`, bytes)
	return &explained
}
