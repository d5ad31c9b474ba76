package content

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of an upload.
const (
	retentionDaysMin = 30
	retentionDaysMax = 36_500 // a retention is also a multiple of 30
	sniffBytes       = 512
	commitTries      = 3 // a commit is proposed again if the owners' confirmations of their copies became invalid
	// ownersLag is the pause before the last try. An owner that gets the Raft log in batches may need
	// that long to learn why its confirmation was refused.
	ownersLag = 250 * time.Millisecond
)

// Upload holds the parameters of an upload that are known before its body is read.
type Upload struct {
	CID           *storage.CID // nil: computed from the body
	ContentLength int64        // announced size in bytes; -1: none
	Days          int          // retention; 0: the client sends it after the body
	CostMax       *int64       // most cents that the upload may cost; nil: any
	Filename      string       // "": none
	Idem          *state.Idempotency
}

// Incoming is an upload in progress. After Begin the caller reads the body, commits the
// upload, and always closes it.
type Incoming struct {
	s      *Service
	caller accounts.Caller
	u      Upload
	close  []func()

	earlier *meta.UploadResult // result of an earlier request with the same Idempotency-Key, if any
	head    []byte             // first bytes of the body
	kept    *Received          // the spooled body if its CID was not known before; else nil
	stored  *storedContent

	formerType string // replaces the guess from head if the body is not sent
	resumable  string // id of the resumable upload that this one finishes, if any
}

// Begin starts an upload, and makes all checks that do not need its body. Their order is part
// of the API: length, size limit, earlier request with the same Idempotency-Key, balance and
// quota, free upload slot.
func (s *Service) Begin(ctx context.Context, c accounts.Caller, u Upload) (*Incoming, error) {
	if err := accounts.RequirePermission("content.Begin", c, accounts.Upload); err != nil {
		return nil, err
	}
	if u.Filename != "" {
		if err := CheckFilename(u.Filename); err != nil {
			return nil, err
		}
	}
	unlock, err := s.state.LockIdempotencyKey(c, u.Idem)
	if err != nil {
		return nil, err
	}
	in := &Incoming{s: s, caller: c, u: u, close: []func(){unlock}}
	if err := in.runPrechecks(ctx); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

func (in *Incoming) runPrechecks(ctx context.Context) error {
	if in.u.CID == nil {
		if err := in.checkDeclaredCost(ctx); err != nil {
			return err
		}
		return in.s.CheckLeader()
	}
	if err := in.checkDeclaredLength(ctx, *in.u.CID, in.u.ContentLength, in.u.Days); err != nil || in.earlier != nil {
		return err
	}
	return in.acquireSlot(ctx, in.u.CID.Size())
}

// acquireSlot takes one of the node's upload slots until Close.
func (in *Incoming) acquireSlot(ctx context.Context, size int64) error {
	release, err := in.s.acquireUploadSlot(ctx, size)
	if err != nil {
		return err
	}
	in.close = append(in.close, release)
	return nil
}

// checkDeclaredLength checks that the declared length matches the size in the CID and is within the size limit. It then
// looks for the result of an earlier request with the same Idempotency-Key. If there is none, it checks balance
// and quota. `days` is the retention period, or 0 if the client sends it after the body.
func (in *Incoming) checkDeclaredLength(ctx context.Context, cid storage.CID, length int64, days int) error {
	s, size := in.s, cid.Size()
	if length >= 0 && length != size {
		return lengthMismatchError(size, length)
	}
	if err := CheckSize("content.checkDeclaredLength", s.state.Settings().MaxUploadBytes, size); err != nil {
		return err
	}
	idem := in.u.Idem.Hashed(in.caller, uploadFingerprint(cid, days))
	if days == 0 {
		if replayed, err := s.hasIdempotentResult(idem); err != nil || replayed {
			return err // Commit checks that it is the same request
		}
	} else if r, found, err := state.ReplayResult[meta.UploadResult](s.state, idem); err != nil {
		return err
	} else if found {
		in.earlier = &r
		return nil
	}
	if err := s.checkFilenameFree(ctx, in.caller, in.u.Filename, cid); err != nil {
		return err
	}
	if err := s.checkRenewalCanMove(ctx, in.caller.Account, in.u.Filename, cid); err != nil {
		return err
	}
	if days != 0 {
		if err := in.checkCost(ctx, cid, days, idem); err != nil {
			return err
		}
	}
	pending, release := s.pending.add(in.caller.Account, size)
	in.close = append(in.close, release)
	return s.checkAffordable(ctx, order{
		caller: in.caller, size: size, days: max(days, retentionDaysMin), pending: pending,
		held: func(meta.Account) (bool, error) {
			_, held, err := s.state.Applied.Reference(in.caller.Account, cid, s.state.Now())
			return held, err
		},
	})
}

// hasIdempotentResult reports whether a result is already stored for this Idempotency-Key.
func (s *Service) hasIdempotentResult(idem *meta.Idempotency) (bool, error) {
	if idem == nil {
		return false, nil
	}
	_, _, found, err := s.state.Applied.IdempotentResult(idem.Scope, idem.Key)
	return found, err
}

// checkDeclaredCost checks balance and quota against the declared size, before the body and its CID are known. The
// body might be content that the account already has, which may cost less. So the check can fail only if the
// size exceeds the account's total stored bytes, which rules that out. A request with an Idempotency-Key
// skips the check, because it may be a retry, which costs nothing.
func (in *Incoming) checkDeclaredCost(ctx context.Context) error {
	size := in.u.ContentLength
	if err := CheckSize("content.checkDeclaredCost", in.s.state.Settings().MaxUploadBytes, size); err != nil {
		return err
	}
	if size <= storage.InlineMax || in.u.Idem != nil {
		return nil
	}
	return in.s.checkAffordable(ctx, order{
		caller: in.caller, size: size, days: max(in.u.Days, retentionDaysMin),
		held: func(a meta.Account) (bool, error) { return a.UsedBytes >= size, nil },
	})
}

// Earlier returns the result of an earlier request with the same Idempotency-Key, or
// nil. If there is one, the caller must not read or commit the upload.
func (in *Incoming) Earlier() *meta.UploadResult { return in.earlier }

// Read reads the body. If its CID is known, the bytes go straight to their owners.
// If not, this node keeps them until the body has ended.
func (in *Incoming) Read(ctx context.Context, body io.Reader) error {
	s := in.s
	if in.u.CID == nil {
		var err error
		if in.kept, err = s.Receive(ctx, body, s.state.Settings().MaxUploadBytes, in.u.ContentLength, sniffBytes); err != nil {
			return err
		}
		in.head, in.close = in.kept.Head, append(in.close, in.kept.Close)
		return nil
	}
	head := &headReader{r: body, max: sniffBytes}
	receipts, err := s.replicate(ctx, *in.u.CID, head)
	if err != nil {
		return bodyError(head, err)
	}
	in.head = head.head
	in.close = append(in.close, s.ProtectFromCollection(ctx, *in.u.CID))
	in.stored = &storedContent{CID: *in.u.CID, receipts: receipts, again: s.replicaSource(*in.u.CID)}
	return nil
}

// CID returns the identifier of the body, after Read has succeeded.
func (in *Incoming) CID() storage.CID {
	if in.kept != nil {
		return in.kept.CID
	}
	return in.stored.CID
}

// Commit records the upload in the metadata and charges the account, in one atomic step. If the
// client declared no useful content type, Commit guesses one from the first bytes; a guess never
// replaces the type of the account's existing upload. contentType is in lower case. The result
// `replayed` reports that an earlier request with the same Idempotency-Key did the work.
func (in *Incoming) Commit(ctx context.Context, days int, contentType string) (r meta.UploadResult, replayed bool, err error) {
	s := in.s
	if in.kept != nil {
		if err := in.checkDeclaredLength(ctx, in.kept.CID, -1, days); err != nil {
			return r, false, err
		}
		if in.earlier != nil {
			return *in.earlier, true, nil
		}
		if err := in.acquireSlot(ctx, in.kept.CID.Size()); err != nil {
			return r, false, err
		}
		if in.stored, err = s.sendToOwners(ctx, in.kept); err != nil {
			return r, false, err
		}
	}
	cid := in.stored.CID
	idem := in.u.Idem.Hashed(in.caller, uploadFingerprint(cid, days))
	cmd := meta.CommitUpload{
		Account: in.caller.Account, CID: cid, Days: days, ContentType: contentType, EntryID: ids.NewLedgerEntryID(s.state.Now()),
		Filename: in.u.Filename, Resumable: in.resumable,
	}
	// The price may have changed while the body was read.
	if s.appliesCostLimit() {
		cmd.CostMax = in.u.CostMax
	} else if err := in.checkCost(ctx, cid, days, idem); err != nil {
		return r, false, err
	}
	if isGenericType(contentType) {
		cmd.ContentType = cmp.Or(in.formerType, http.DetectContentType(in.head))
	} else {
		cmd.TypeDeclared = true
	}
	return proposeForStoredContent[meta.UploadResult](ctx, s, in.caller, in.stored, idem, func(r []storage.Receipt) meta.Command {
		cmd.Receipts = r
		return cmd
	})
}

// Close releases the upload's slot, its Idempotency-Key and its spool file.
func (in *Incoming) Close() {
	for _, release := range slices.Backward(in.close) {
		release()
	}
	in.close = nil
}

// Put calls Begin, Read and Commit in turn. It is for an upload whose CID, retention and content
// type are known before its body is read.
func (s *Service) Put(ctx context.Context, c accounts.Caller, u Upload, body io.Reader, contentType string) (r meta.UploadResult, replayed bool, err error) {
	in, err := s.Begin(ctx, c, u)
	if err != nil {
		return r, false, err
	}
	defer in.Close()
	if earlier := in.Earlier(); earlier != nil {
		return *earlier, true, nil
	}
	if err := in.Read(ctx, body); err != nil {
		return r, false, err
	}
	return in.Commit(ctx, u.Days, contentType)
}

// lengthMismatchError is the error for a body whose length differs from the length in its
// CID. Both are in bytes.
func lengthMismatchError(expected, actual int64) error {
	return &storage.Error{
		Op: "content.lengthMismatchError", Kind: storage.KindInvalid, Code: errcode.HashMismatch,
		Details: map[string]any{"reason": "length", "expected": expected, "actual": actual},
	}
}

// CheckSize returns KindTooLarge (payload_too_large) if a size in bytes is
// above the limit. A size below 0 is unknown and passes.
func CheckSize(op string, limit, size int64) error {
	if size > limit {
		return &storage.Error{
			Op: op, Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
			Details: map[string]any{"max_bytes": limit, "size_bytes": size},
		}
	}
	return nil
}

// CheckLeader returns KindUnavailable (no_leader) if the cluster has no leader. An upload could
// then not be committed.
func (s *Service) CheckLeader() error {
	if s.state.Leaderless() {
		return state.NoLeaderError("content.CheckLeader", nil)
	}
	return nil
}

// Received is a request body that was saved to a temporary file, with its CID and its first bytes.
type Received struct {
	*spool.File

	Head []byte

	// The result of the last attempt to store the body. Its quota stays reserved until Close.
	claim   Claim
	stored  *storedContent
	release func() // releases the quota; nil: none is reserved
}

// Close removes the body from the spool.
func (r *Received) Close() {
	r.ReleaseQuota()
	r.File.Close()
}

// ReleaseQuota frees the quota that a [Commit] of the body has reserved.
func (r *Received) ReleaseQuota() {
	if r.release != nil {
		r.release()
	}
	r.stored, r.release = nil, nil
}

// Receive keeps a body of at most limit bytes in this node's spool. declared is the size that
// the client announced, or negative if it announced none. The first `head` bytes are also
// returned in Received.Head. The caller closes the result.
func (s *Service) Receive(ctx context.Context, body io.Reader, limit, declared int64, head int) (*Received, error) {
	h := &headReader{r: body, max: head}
	kept, err := s.spool.WriteBody(ctx, h, limit, declared)
	if err != nil {
		return nil, bodyError(h, err)
	}
	return &Received{File: kept, Head: h.head}, nil
}

// sendToOwners sends a received body to its owners.
func (s *Service) sendToOwners(ctx context.Context, received *Received) (*storedContent, error) {
	body, err := received.Open()
	if err != nil {
		return nil, err
	}
	receipts, err := s.replicateHashed(ctx, received.Digest, body)
	if err = errors.Join(err, body.Close()); err != nil {
		return nil, err
	}
	return &storedContent{
		CID: received.CID, receipts: receipts,
		again: func(context.Context) (io.ReadCloser, error) { return received.Open() },
	}, nil
}

// replicate sends body to the owner nodes of cid. For inline content, whose bytes are in the
// CID, it only checks that body matches them.
func (s *Service) replicate(ctx context.Context, cid storage.CID, body io.Reader) ([]storage.Receipt, error) {
	if cid.Inline() {
		return nil, verifyInline(cid, body)
	}
	return s.replicas.Put(ctx, cid, body)
}

// replicateHashed is like replicate, for bytes that this node has hashed already.
func (s *Service) replicateHashed(ctx context.Context, d storage.Digest, body io.Reader) ([]storage.Receipt, error) {
	if d.CID.Inline() {
		return nil, nil
	}
	return s.replicas.PutHashed(ctx, d, body)
}

func verifyInline(cid storage.CID, body io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(body, storage.InlineMax+1))
	if err != nil {
		return err
	}
	if int64(len(b)) != cid.Size() {
		return lengthMismatchError(cid.Size(), int64(len(b)))
	}
	if !bytes.Equal(b, cid.Content()) {
		return &storage.Error{
			Op: "content.verifyInline", Kind: storage.KindInvalid, Code: errcode.HashMismatch,
			Details: map[string]any{"reason": "digest", "expected": cid.String(), "actual": storage.SumCID(b).String()},
		}
	}
	return nil
}

// bodySource opens an upload's bytes again from the start.
type bodySource func(ctx context.Context) (io.ReadCloser, error)

// replicaSource returns a source that reads the bytes from any owner that has them. It is for
// streamed uploads: their body is not spooled, and the client does not send it again.
func (s *Service) replicaSource(cid storage.CID) bodySource {
	return func(ctx context.Context) (io.ReadCloser, error) { return s.replicas.Open(ctx, cid, 0, -1) }
}

// isGenericType reports whether a content type is missing, or is one that clients send for any content.
func isGenericType(contentType string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	return mediaType == "" || mediaType == "application/octet-stream" || mediaType == "application/x-www-form-urlencoded"
}

// headReader keeps the first bytes that are read, and the error that ended reading.
type headReader struct {
	r    io.Reader
	max  int // number of bytes to keep
	head []byte
	err  error
}

func (h *headReader) Read(p []byte) (int, error) {
	n, err := h.r.Read(p)
	h.head = append(h.head, p[:min(n, h.max-len(h.head))]...)
	if err != nil && !errors.Is(err, io.EOF) {
		h.err = err
	}
	return n, err
}

// bodyError returns incomplete_body if the client's body broke off. Other errors
// stay as they are.
func bodyError(body *headReader, err error) error {
	if body.err == nil {
		return err
	}
	if storage.KindOf(body.err) != storage.KindInternal {
		return body.err // from the API package: a limit, or a malformed part
	}
	return &storage.Error{Op: "content.bodyError", Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: body.err}
}

// checkRetentionDays returns KindInvalid unless days is a valid retention.
func checkRetentionDays(op string, days int) error {
	if days < 1 || days%30 != 0 || days > retentionDaysMax {
		return storage.Invalid(op, errcode.InvalidParameter, "days", "a positive multiple of 30, at most 36480")
	}
	return nil
}

// Keep wraps body in a reader that also keeps the bytes in this node's spool, so that they can be
// read a second time. The caller closes the result.
func (s *Service) Keep(ctx context.Context, body io.Reader) *spool.TwiceRead {
	return s.spool.NewTwiceRead(ctx, body)
}

// uploadFingerprint returns a string that identifies an upload by its content and its retention in days.
// Comparing fingerprints detects a client that reuses an Idempotency-Key for a different upload.
func uploadFingerprint(cid storage.CID, days int) string {
	h := sha256.Sum256([]byte(cid.String()))
	return fmt.Sprintf("%s %d", hex.EncodeToString(h[:]), days)
}
