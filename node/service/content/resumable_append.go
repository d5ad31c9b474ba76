package content

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Chunk is a request that continues a resumable upload.
type Chunk struct {
	Upload string
	Offset int64
	Size   int64 // of Body; -1: unknown
	Body   io.Reader
}

// Append stores the bytes of a chunk, also if its body breaks off, and returns the upload. If they are the last ones, it
// stores the content under its CID and charges for it. ctx should therefore outlive the client's connection.
//
// The error is KindConflict (conflict) if the upload has another offset. An upload that can never be finished is ended.
func (r Resumables) Append(ctx context.Context, c accounts.Caller, chunk Chunk) (meta.Upload, error) {
	if err := r.admit("content.Append", c); err != nil {
		return meta.Upload{}, err
	}
	u, err := r.readLatest(ctx, c, chunk.Upload)
	switch {
	case err != nil:
		return u, err
	case chunk.Offset != u.Resumable.Offset:
		return u, offsetError(u)
	case chunk.Size > u.Resumable.Terms.Length-chunk.Offset:
		return u, chunkTooLongError(u.Resumable)
	case u.Resumable.IsFinished():
		return u, nil
	}

	a := &appender{s: r.s, caller: c, upload: u, terms: u.Resumable.Terms, offset: chunk.Offset}
	err = r.checkTerms(ctx, c, u.Resumable)
	if err == nil {
		err = a.run(ctx, chunk)
	}
	if err != nil {
		return r.resolveFailure(ctx, a, err)
	}

	if u, err = r.readApplied(c, u.ID); err == nil && !u.Resumable.IsFinished() {
		u.Resumable.Offset = a.offset // a later request may have added more
	}
	return u, err
}

// resolveFailure returns the result of a request that has failed with `cause`, or has lost a race with another.
func (r Resumables) resolveFailure(ctx context.Context, a *appender, cause error) (meta.Upload, error) {
	if errors.Is(cause, errPieceLost) { // another node may have finished the upload, which erases its pieces
		if err := r.s.state.CatchUp(ctx); err != nil {
			return meta.Upload{}, err
		}
	}

	u, found, err := r.read(a.caller, a.upload.ID)
	switch {
	case err != nil:
		return u, cause
	case !found:
		return u, noSuchUploadError()
	case u.Resumable.IsFinished() && a.hasLastByte:
		return u, nil
	case storage.CodeOf(cause) == errcode.UploadChanged:
		return u, offsetError(u)
	case storage.CodeOf(cause) == errcode.NotEnoughReplicas: // one owner may be down, and another full
		return u, cmp.Or(r.s.forecastSpace(ctx, a.terms, u.Resumable.Offset).check(), cause)
	case isHopeless(cause):
		_ = r.s.state.RunCommandFor(ctx, a.caller, meta.AbortResumable{Upload: u.ID}) // otherwise it expires
	case u.Resumable.Receiving && u.Resumable.Offset == a.offset && storage.KindOf(cause) != storage.KindUnavailable:
		_ = a.setReceiving(ctx, false) // it only saves the next request a wait
	}
	return u, cause
}

// isHopeless reports whether an error rules out that an upload is ever finished. A deposit or a deletion can cure the others.
func isHopeless(err error) bool {
	switch storage.CodeOf(err) {
	case errcode.HashMismatch, errcode.MaxCostExceeded, errcode.ContentBlocked:
		return true
	}
	return errors.Is(err, errPieceLost)
}

func offsetError(u meta.Upload) error {
	return &storage.Error{
		Op: "content.offsetError", Kind: storage.KindConflict, Code: errcode.Conflict, Details: map[string]any{"offset": u.Resumable.Offset},
		Text: fmt.Sprintf("The upload is at offset %d: continue from there", u.Resumable.Offset),
	}
}

func chunkTooLongError(before *meta.Resumable) error {
	return &storage.Error{
		Op: "content.chunkTooLongError", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
		Details: map[string]any{"max_bytes": before.Terms.Length - before.Offset},
		Text:    "The body reaches beyond the upload's length: send only the bytes from Upload-Offset on",
	}
}

// appender stores one chunk. It receives each piece while the owners store the one before.
type appender struct {
	s      *Service
	caller accounts.Caller
	upload meta.Upload // as it was before the chunk
	terms  meta.ResumableTerms

	offset      int64 // that the cluster has committed for this chunk
	hasLastByte bool
	early       *earlyCopy // nil: the content is read back from its pieces
}

func (a *appender) run(ctx context.Context, chunk Chunk) error {
	if err := a.checkPrice(ctx); err != nil {
		return err
	}
	release, err := a.s.acquireUploadSlot(ctx, a.terms.Length)
	if err != nil {
		return err
	}
	defer release()
	if err := a.setReceiving(ctx, true); err != nil {
		return err
	}

	body := &arrivingBody{r: chunk.Body}
	if a.terms.CID != nil && chunk.Size == a.terms.Length && a.s.forecastSpace(ctx, a.terms, 0).allowsEarlyCopy() {
		a.early = startEarlyCopy(ctx, a.newIncoming(*a.terms.CID))
		defer a.early.close()
		body.r = io.TeeReader(body.r, a.early)
	}

	tail, err := a.storePieces(ctx, body)
	if err != nil || tail == nil {
		return err
	}
	defer tail.Close()
	a.hasLastByte = true
	return a.finish(ctx, tail)
}

// checkPrice saves the client the rest of an upload whose price has risen above its limit.
func (a *appender) checkPrice(ctx context.Context) error {
	limit := a.upload.Resumable.CostLimit()
	if a.terms.CID == nil {
		return meta.CheckCostLimit(a.s.Quote(a.terms.Length, a.terms.Days), limit)
	}
	return a.newIncoming(*a.terms.CID).checkCost(ctx, *a.terms.CID, a.terms.Days, nil)
}

// newIncoming returns the ordinary upload with which a resumable one ends.
func (a *appender) newIncoming(cid storage.CID) *Incoming {
	u := Upload{CID: &cid, Days: a.terms.Days, CostMax: a.upload.Resumable.CostLimit(), Filename: a.terms.Filename}
	return &Incoming{s: a.s, caller: a.caller, u: u, resumable: a.upload.ID}
}

func (a *appender) setReceiving(ctx context.Context, is bool) error {
	return a.s.state.RunCommandFor(ctx, a.caller, meta.AppendPiece{Upload: a.upload.ID, Offset: a.offset, Receiving: is})
}

// storePieces stores a body up to the piece with the upload's last byte, which it returns. If the body ends before that
// byte, it stores all of it and returns nil.
func (a *appender) storePieces(ctx context.Context, body *arrivingBody) (tail *piece, err error) {
	var storing errgroup.Group
	for from := a.offset; ; {
		wanted := min(pieceBytes(a.terms.Length), a.terms.Length-from)
		p, err := a.receivePiece(ctx, body, from, wanted)
		if err != nil {
			return nil, errors.Join(storing.Wait(), err)
		}
		isTail, isFull := p.end == a.terms.Length, p.end == from+wanted
		if isTail {
			err = a.endBody(body)
		}
		if err = errors.Join(storing.Wait(), err); err != nil {
			p.Close()
			return nil, err
		}

		if isTail {
			return p, nil
		}
		if !isFull {
			if err := a.storePiece(ctx, p, false); err != nil {
				return nil, err
			}
			return nil, body.brokenError()
		}
		storing.Go(func() error { return a.storePiece(ctx, p, true) })
		from = p.end
	}
}

// endBody checks that nothing follows the upload's last byte.
func (a *appender) endBody(body *arrivingBody) error {
	if extra, _ := io.CopyN(io.Discard, body, 1); extra > 0 {
		return chunkTooLongError(a.upload.Resumable)
	}
	if err := body.brokenError(); err != nil {
		return err
	}
	if a.early != nil {
		a.early.endBody()
	}
	return nil
}

// receivePiece spools up to `wanted` bytes of a body, which begin at the offset `from`.
func (a *appender) receivePiece(ctx context.Context, body io.Reader, from, wanted int64) (*piece, error) {
	p := &piece{start: from, from: from}
	content := io.LimitReader(body, wanted)

	short, err := a.findPieceToExtend(from)
	if err != nil {
		return nil, err
	}
	if short != nil {
		before := a.s.readPieces(ctx, []meta.Part{*short})
		defer before.close()
		p.start -= meta.PieceBytes(short.CID)
		content = io.MultiReader(before, content)
	}

	size := meta.PieceHeaderBytes + from - p.start + wanted
	blob := io.MultiReader(bytes.NewReader(newPieceHeader()), content)
	if p.Received, err = a.s.Receive(ctx, blob, size, size, 0); err != nil {
		return nil, err
	}
	p.end = p.start + meta.PieceBytes(p.CID)
	return p, nil
}

// findPieceToExtend returns the stored piece that ends at an offset, if it is too short to remain by itself.
func (a *appender) findPieceToExtend(offset int64) (short *meta.Part, err error) {
	before := a.upload.Resumable
	if offset != before.Offset || before.Pieces == 0 {
		return nil, nil
	}
	last, err := a.listPieces(offset, before.Pieces-1)
	if err != nil || meta.PieceBytes(last[0].CID) >= pieceBytesMin(a.terms.Length) {
		return nil, err
	}
	return &last[0], nil
}

// listPieces returns the pieces after the first `skip`, provided that the upload is unfinished and at this offset.
func (a *appender) listPieces(offset, skip int64) ([]meta.Part, error) {
	got, err := a.s.state.Applied.Upload(a.upload.ID, skip, meta.PartsMax)
	if err != nil {
		return nil, err
	}
	now := got.Upload.Resumable
	if !got.Found || now.IsFinished() || now.Offset != offset || int64(len(got.Parts)) != now.Pieces-skip {
		return nil, &storage.Error{Op: "content.listPieces", Kind: storage.KindConflict, Code: errcode.UploadChanged}
	}
	return got.Parts, nil
}

// storePiece sends a piece to its owners, commits it and closes it. `more` announces a further piece of the same request.
func (a *appender) storePiece(ctx context.Context, p *piece, more bool) error {
	defer p.Close()
	if p.end == p.from {
		return a.setReceiving(ctx, more)
	}

	claim := meta.Claim{Account: a.upload.Account, Size: p.end - p.from, Free: !a.upload.Resumable.Paid}
	if err := a.s.checkQuota(ctx, claim); err != nil {
		return err
	}
	stored, err := a.s.sendToOwners(ctx, p.Received)
	if err != nil {
		return err
	}
	_, _, err = proposeForStoredContent[any](ctx, a.s, a.caller, stored, nil, func(r []storage.Receipt) meta.Command {
		return meta.AppendPiece{Upload: a.upload.ID, Offset: p.from, CID: &stored.CID, Receipts: r, Extends: p.extends(), Receiving: more}
	})
	if err == nil {
		a.offset = p.end
	}
	return err
}

// finish stores the whole content and commits it. A client whose connection breaks during this step sends the tail
// again, and then waits for the step that is still running on this node instead of starting another.
func (a *appender) finish(ctx context.Context, tail *piece) error {
	_, err, _ := a.s.finishing.Do(a.upload.ID, func() (any, error) {
		in, err := a.storeWhole(ctx, tail)
		if err != nil {
			return nil, err
		}
		defer in.Close()
		_, _, err = in.Commit(ctx, a.terms.Days, a.terms.ContentType)
		return nil, err
	})
	return err
}

// storeWhole sends the content to the owners of its CID, which it verifies or computes. The caller closes the result.
func (a *appender) storeWhole(ctx context.Context, tail *piece) (*Incoming, error) {
	if a.early != nil {
		in, err := a.early.wait()
		if err == nil || isHopeless(err) {
			return in, err
		}
	}

	pieces, err := a.listPieces(tail.from, 0)
	if err != nil {
		return nil, err
	}
	if tail.extends() {
		pieces = pieces[:len(pieces)-1]
	}

	cid, err := a.identify(ctx, pieces, tail)
	if err != nil {
		return nil, err
	}
	in := a.newIncoming(cid)
	return in, a.s.readWhole(ctx, pieces, tail, func(content io.Reader) error { return in.Read(ctx, content) })
}

// identify returns the announced CID, or else hashes the content.
func (a *appender) identify(ctx context.Context, pieces []meta.Part, tail *piece) (storage.CID, error) {
	if a.terms.CID != nil {
		return *a.terms.CID, nil
	}
	h := storage.NewHasher()
	err := a.s.readWhole(ctx, pieces, tail, func(content io.Reader) error {
		_, err := io.Copy(h, content)
		return err
	})
	if err != nil {
		return storage.CID{}, err
	}
	return h.CID()
}

// arrivingBody reports the end of a body instead of its failure, so that the bytes before the failure are kept.
type arrivingBody struct {
	r   io.Reader
	err error // that has ended r
}

// Read implements io.Reader.
func (b *arrivingBody) Read(p []byte) (n int, err error) {
	if b.err == nil {
		n, b.err = b.r.Read(p)
	}
	if b.err != nil {
		return n, io.EOF
	}
	return n, nil
}

// brokenError returns nil if the body has ended regularly.
func (b *arrivingBody) brokenError() error {
	if errors.Is(b.err, io.EOF) {
		return nil
	}
	return bodyError(&headReader{err: b.err}, nil)
}

// earlyCopy streams content to its owners while it arrives, so that an upload without a break takes little longer than a
// single request. It is possible if one chunk has all bytes, and their CID is known.
type earlyCopy struct {
	in      *Incoming
	body    *io.PipeWriter
	sending errgroup.Group
}

var errCopyStopped = errors.New("the early copy has stopped")

func startEarlyCopy(ctx context.Context, in *Incoming) *earlyCopy {
	r, w := io.Pipe()
	e := &earlyCopy{in: in, body: w}
	e.sending.Go(func() error {
		err := in.Read(ctx, r)
		_ = r.CloseWithError(cmp.Or(err, errCopyStopped)) // never fails
		return err
	})
	return e
}

// Write implements io.Writer. The pieces can replace a failed copy, so it fails only if the owners lack the space for the
// content. Further pieces would then only fill their disks.
func (e *earlyCopy) Write(p []byte) (int, error) {
	if _, err := e.body.Write(p); storage.KindOf(err) == storage.KindFull {
		return len(p), err
	}
	return len(p), nil
}

func (e *earlyCopy) endBody() {
	_ = e.body.Close() // never fails
}

func (e *earlyCopy) wait() (*Incoming, error) { return e.in, e.sending.Wait() }

func (e *earlyCopy) close() {
	e.body.CloseWithError(errCopyStopped)
	_ = e.sending.Wait() // the request has its result already
	e.in.Close()
}
