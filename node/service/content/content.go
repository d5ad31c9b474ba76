package content

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// Durations for serving content: the longest max-age for HTTP caches, and the clock tolerance for expiry.
const (
	maxAgeMax    = 31_536_000 * time.Second
	deadlineZone = 5 * time.Second // for this long after content expires by this node's clock, the replicated clock decides
)

// Content reads stored content. It is an io.ReadSeeker for http.ServeContent, and must be closed
// after use. The bytes come from any reachable copy, or from the CID itself for short (inline)
// content. Times are in Unix milliseconds.
type Content struct {
	CID         storage.CID // not set for content of several parts
	ContentType string
	Uploaded    int64 // 0: inline content without a live reference
	Expires     int64 // 0: inline content without a live reference
	MaxAge      time.Duration

	ctx    context.Context // methods of io.ReadSeeker take no context
	open   func(ctx context.Context, part storage.CID, offset, length int64) (storage.PieceReader, error)
	parts  []storage.CID // read one after the other
	size   int64
	offset int64
	reader storage.PieceReader // of one part; nil before the first Read, and after a Seek to another offset
	end    int64               // offset at which that reader ends
	wanted int64               // see ExpectEnd

	replicas *replica.Replicator

	inUse   *blobsInUse
	release func() // removes the parts from inUse; nil before the first Read, and after Close
}

// Content looks up content by its CID. The content must have an unexpired upload, unless it is inline (its bytes
// are in the CID). Otherwise the error is KindNotFound (content_not_found). Content also returns that error for
// content that was taken down, is hidden because of abuse reports, or belongs only to pastes.
//
// The error is KindUnavailable (no_leader) if the content is missing from this node's metadata, and the
// node can't confirm that this metadata is up to date.
func (s *Service) Content(ctx context.Context, cid storage.CID) (*Content, error) {
	const op = "content.Content"
	c := s.Open(ctx, cid, "")
	c.MaxAge = maxAgeMax
	b, live, err := s.lookUpBlob(ctx, cid)
	hidden := false
	if err == nil && s.state.Applied.RecordCounts().Hidden > 0 {
		hidden, err = s.state.Applied.IsHidden(meta.Item{Kind: meta.ItemContent, ID: cid.String()})
	}
	switch {
	case err != nil:
		return nil, err
	case b.Blocked || hidden || !live && !cid.Inline():
		return nil, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.ContentNotFound}
	case live:
		c.ContentType, c.Uploaded, c.Expires = b.ContentType, b.Uploaded, b.Expires
		if !cid.Inline() {
			c.MaxAge = min(maxAgeMax, time.Duration(max(0, b.Expires-s.state.Now()))*time.Millisecond).Truncate(time.Second)
		}
	default:
		c.ContentType = http.DetectContentType(cid.Content())
	}
	return c, nil
}

// Open returns the content with a CID. It does not check whether that content is
// live or was taken down.
func (s *Service) Open(ctx context.Context, cid storage.CID, mediaType string) *Content {
	c := s.OpenParts(ctx, []storage.CID{cid}, mediaType)
	c.CID = cid
	return c
}

// OpenParts is like [Service.Open], but reads several parts one after the other as one content.
func (s *Service) OpenParts(ctx context.Context, parts []storage.CID, mediaType string) *Content {
	c := &Content{ContentType: mediaType, ctx: ctx, open: s.openPart, parts: parts, inUse: &s.inUse, replicas: s.replicas}
	for _, cid := range parts {
		c.size += cid.Size()
	}
	return c
}

func (s *Service) openPart(ctx context.Context, part storage.CID, offset, length int64) (storage.PieceReader, error) {
	if part.Inline() {
		return &inlineReader{part.Content()[offset : offset+length]}, nil
	}
	return s.openBlob(ctx, part, offset, length)
}

// inlineReader reads content so small that it is embedded in its CID instead of being stored as a blob.
type inlineReader struct{ rest []byte }

func (r *inlineReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *inlineReader) Next() ([]byte, error) {
	if len(r.rest) == 0 {
		return nil, io.EOF
	}
	part := r.rest
	r.rest = nil
	return part, nil
}

func (r *inlineReader) Close() error { return nil }

// lookUpBlob returns the metadata record of a CID and whether the content may be served. If the record is
// missing, expired or about to expire, lookUpBlob waits for this node to catch up with the Raft log and
// looks again. It skips that wait for inline content, whose bytes are in the CID. Inline content can be
// served without a record, which would only add its content type or a takedown.
func (s *Service) lookUpBlob(ctx context.Context, cid storage.CID) (b meta.Blob, live bool, err error) {
	if err := s.state.AwaitWithdrawals(ctx); err != nil {
		return b, false, err
	}
	b, live, err = s.localBlobRecord(cid, s.state.Now())
	if err != nil || cid.Inline() {
		return b, live, err
	}
	if live && b.Expires-s.state.Now() > deadlineZone.Milliseconds() {
		return b, true, nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return b, false, err
	}
	now := s.state.Now()
	b, live, err = s.localBlobRecord(cid, now)
	if err == nil && !live {
		// This node's clock may be ahead of the cluster's replicated clock. So content that has only just
		// expired by this node's clock is still served if it has not expired by the replicated clock.
		if late, still, lateErr := s.localBlobRecord(cid, s.state.Applied.Now()); lateErr == nil && still && now-late.Expires < deadlineZone.Milliseconds() {
			return late, true, nil
		}
	}
	return b, live, err
}

// localBlobRecord returns this node's metadata record of a CID, and whether the content is live. Live content
// has an upload that is unexpired at the time `now`, and was not taken down.
func (s *Service) localBlobRecord(cid storage.CID, now int64) (meta.Blob, bool, error) {
	b, found, err := s.state.Applied.Blob(cid, now)
	return b, found && b.HasLiveUpload && !b.Blocked, err
}

// Metadata returns the record of live content. Inline content, whose bytes are in its
// CID, has a record only while a live reference exists. Metadata returns KindNotFound
// (content_not_found) if there is no record.
func (s *Service) Metadata(ctx context.Context, cid storage.CID) (*Content, error) {
	c, err := s.Content(ctx, cid)
	if err != nil {
		return nil, err
	}
	if c.Expires == 0 && cid.Inline() {
		if err := s.state.CatchUp(ctx); err != nil {
			return nil, err
		}
		if c, err = s.Content(ctx, cid); err != nil {
			return nil, err
		}
	}
	if c.Expires == 0 {
		return nil, &storage.Error{Op: "content.Metadata", Kind: storage.KindNotFound, Code: errcode.ContentNotFound}
	}
	return c, nil
}

// Exists reports whether [Service.Content] finds the content.
func (s *Service) Exists(ctx context.Context, cid storage.CID) (bool, error) {
	_, err := s.Content(ctx, cid)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return false, err
	}
	return err == nil, nil
}

// Size returns the content's size in bytes.
func (c *Content) Size() int64 { return c.size }

// Part returns the offset and length of a part within the content. Parts are numbered from 1.
func (c *Content) Part(number int) (offset, length int64, found bool) {
	if number < 1 || number > len(c.parts) {
		return 0, 0, false
	}
	for _, cid := range c.parts[:number-1] {
		offset += cid.Size()
	}
	return offset, c.parts[number-1].Size(), true
}

// Read continues where the last Read or Seek ended. If it can't return the correct bytes, it
// returns an error. The server must then close the connection, so that the client notices the
// incomplete content (invariant I2).
func (c *Content) Read(p []byte) (int, error) {
	if err := c.openPart(); err != nil {
		return 0, err
	}
	n, err := c.reader.Read(p)
	c.offset += int64(n)
	return n, c.translatePartError(err)
}

// Next implements storage.PieceReader. It advances the offset like Read.
func (c *Content) Next() ([]byte, error) {
	if err := c.openPart(); err != nil {
		return nil, err
	}
	bytes, err := c.reader.Next()
	c.offset += int64(len(bytes))
	return bytes, c.translatePartError(err)
}

// translatePartError translates an error from the reader of one part. io.EOF is passed on only at the end of the whole
// content.
func (c *Content) translatePartError(err error) error {
	switch {
	case !errors.Is(err, io.EOF) || c.offset == c.size:
		return err
	case c.offset < c.end:
		return io.ErrUnexpectedEOF
	}
	return nil // the next call opens the next part
}

// openPart opens a reader for the part that contains the current offset, unless one is open. It
// returns io.EOF at the end of the content.
func (c *Content) openPart() error {
	if c.offset >= c.size {
		return io.EOF
	}
	if c.reader != nil && c.offset < c.end {
		return nil
	}
	if err := c.closePart(); err != nil {
		return err
	}
	part, begin := c.partAt(c.offset)
	end := begin + part.Size()
	if c.wanted > c.offset {
		end = min(end, c.wanted)
	}
	if c.release == nil {
		c.release = c.inUse.add(c.parts...)
	}
	r, err := c.open(c.ctx, part, c.offset-begin, end-c.offset)
	if err != nil {
		_ = c.Close() // callers need not close content that they could not open
		return err
	}
	c.reader, c.end = r, end
	return nil
}

// partAt returns the part that contains an offset below the size, and where it begins.
func (c *Content) partAt(offset int64) (part storage.CID, begin int64) {
	for _, part = range c.parts {
		if offset < begin+part.Size() {
			break
		}
		begin += part.Size()
	}
	return part, begin
}

// ExpectEnd implements [storage.RangeReader].
func (c *Content) ExpectEnd(offset int64) { c.wanted = offset }

// ReadUnchecked returns a range within one part without verifying it, or nil; see [replica.Replicator.ReadUnchecked].
func (c *Content) ReadUnchecked(offset, length int64) []byte {
	part, begin := c.partAt(offset)
	return c.replicas.ReadUnchecked(c.ctx, part, offset-begin, length)
}

// Prepare opens a stored copy of the content before the response begins. If no copy can be
// reached, the client then gets an error instead of a response that breaks off.
func (c *Content) Prepare() error {
	if err := c.openPart(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// Seek sets the offset of the next Read.
func (c *Content) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += c.offset
	case io.SeekEnd:
		offset += c.Size()
	}
	if offset < 0 {
		return 0, errors.New("content.Seek: seek before the start")
	}
	if offset != c.offset {
		if err := c.closePart(); err != nil {
			return 0, err
		}
	}
	c.offset = offset
	return offset, nil
}

// Close closes the underlying blob reader, if one is open.
func (c *Content) Close() error {
	if c.release != nil {
		c.release()
		c.release = nil
	}
	return c.closePart()
}

func (c *Content) closePart() error {
	if c.reader == nil {
		return nil
	}
	r := c.reader
	c.reader = nil
	return r.Close()
}

// Delete removes the caller's live upload of cid, without a refund. The bool reports that an
// earlier request with the same Idempotency-Key removed it already.
func (s *Service) Delete(ctx context.Context, c accounts.Caller, cid storage.CID, idem *state.Idempotency) (meta.DeleteResult, bool, error) {
	return s.deleteReference(ctx, c, meta.DeleteReference{Account: c.Account, CID: cid}, idem)
}

func (s *Service) deleteReference(ctx context.Context, c accounts.Caller, cmd meta.DeleteReference, idem *state.Idempotency) (meta.DeleteResult, bool, error) {
	if err := accounts.RequirePermission("content.Delete", c, accounts.Spend); err != nil {
		return meta.DeleteResult{}, false, err
	}
	r, replayed, err := state.SubmitExclusive[meta.DeleteResult](ctx, s.state, c, cmd, idem)
	return r, replayed, ExplainQuotaError(err)
}

// References returns the caller's live uploads, newest first.
func (s *Service) References(ctx context.Context, c accounts.Caller, limit int, cursor string) (state.Page[meta.Reference], error) {
	if err := accounts.RequirePermission("content.References", c, accounts.Spend); err != nil {
		return state.Page[meta.Reference]{}, err
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]meta.Reference, string, error) {
		return s.state.Applied.References(c.Account, cursor, limit, s.state.Now())
	})
}

// BlockContent takes content down for everybody. If block is false, it allows the
// content again. Taking content down requires a reason.
func (s *Service) BlockContent(ctx context.Context, c accounts.Caller, cid storage.CID, name string, block bool, reason string) (meta.BlockResult, error) {
	const op = "content.BlockContent"
	if err := accounts.RequireOperator(op, c); err != nil {
		return meta.BlockResult{}, err
	}
	if block || reason != "" {
		var err error
		if reason, err = accounts.ValidateText(op, "reason", reason, reasonMax); err != nil {
			return meta.BlockResult{}, err
		}
	}
	if name == "" { // keep the name of an earlier takedown, for the history
		last, err := s.state.Applied.LastTakedown(cid, "")
		if err != nil {
			return meta.BlockResult{}, err
		}
		name = last.Name
	}
	return state.Submit[meta.BlockResult](ctx, s.state, c, meta.BlockContent{CID: cid, Block: block, Reason: reason, Name: name})
}

// Takedowns returns a page of the history of takedowns and their reversals, oldest first.
func (s *Service) Takedowns(ctx context.Context, c accounts.Caller, limit int, cursor string) (state.Page[meta.Takedown], error) {
	if err := accounts.RequireOperator("content.Takedowns", c); err != nil {
		return state.Page[meta.Takedown]{}, err
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]meta.Takedown, string, error) { return s.state.Applied.Takedowns(cursor, limit) })
}

// reasonMax is the largest length of a takedown's reason in characters.
const reasonMax = 1000
