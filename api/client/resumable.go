package client

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"ringbin/storage/errcode"
)

const (
	uploadsPath    = "/api/uploads"
	uploadPagesMax = 10 // an account has at most 1,000 unfinished uploads

	// The first chunk is the whole rest of the content, which is fastest. But a broken chunk may be lost, if a proxy buffers it
	// or the node does not notice the break. So each failure divides the size, and each success adds a fraction to it.
	chunkDivisor       = 4
	chunkGrowthDivisor = 4
	chunkMin           = 16 << 10
	chunkAfterBreakMax = 8 << 20

	// attemptIdleFloor exceeds the pauses of a node that waits for its disks or for a leader.
	attemptIdleFloor = 10 * time.Second
)

// errNotResumable means that nothing was charged, and that the content must be sent in a single request. That request
// needs less quota and disk space, and its error is the one to report.
var errNotResumable = errors.New("the server does not take a resumable upload")

// errNoSpaceForPieces is errNotResumable after a lack of quota or disk space, which released pieces may have caused.
var errNoSpaceForPieces = fmt.Errorf("%w: it lacks the space", errNotResumable)

// resumableUpload is the server's description of an upload.
type resumableUpload struct {
	ID           string    `json:"id"`
	CID          string    `json:"cid"`
	Offset       int64     `json:"offset"`
	Receiving    bool      `json:"receiving"`
	Days         int       `json:"retention_days"`
	Filename     string    `json:"filename"`
	ContentType  string    `json:"content_type"`
	MaxCostCents *int64    `json:"max_cost_cents"`
	Result       *Uploaded `json:"result"`
}

// hasTermsOf reports whether finishing r has the same effect as u, given that both have one CID.
func (r resumableUpload) hasTermsOf(u Upload) bool {
	hasSameLimit := r.MaxCostCents == nil && u.MaxCostCents == nil ||
		r.MaxCostCents != nil && u.MaxCostCents != nil && *r.MaxCostCents == *u.MaxCostCents
	return r.Days == u.Days && r.Filename == u.Filename && r.ContentType == u.ContentType && hasSameLimit
}

// isSupersededBy reports whether r is an interrupted attempt to store u's name or content. One that is receiving bytes, or
// has none yet, belongs to a concurrent call. One without a CID or with a type may belong to another kind of client.
func (r resumableUpload) isSupersededBy(u Upload) bool {
	isInterrupted := r.Offset > 0 && !r.Receiving
	isFromThisClient := r.CID != "" && r.ContentType == ""
	hasSameName := r.Filename != "" && r.Filename == u.Filename
	if r.CID == u.CID.String() {
		return isInterrupted && isFromThisClient && !r.hasTermsOf(u)
	}
	return isInterrupted && isFromThisClient && hasSameName
}

// resumption sends one upload with the tus protocol. Unlike [Client.Do], it does not repeat a failed request, but asks
// the next node how to continue.
type resumption struct {
	c *Client
	u Upload

	known       resumableUpload // its ID is "" until the upload is found or begun
	isStale     bool            // the server must be asked before the next chunk
	isInherited bool            // an earlier call began the upload
	hasLostOne  bool            // an upload that this call began has vanished

	chunkMax     int64
	timesOverdue int // chunks that ended with errOverdue
}

func (c *Client) sendResumably(ctx context.Context, u Upload) (Uploaded, error) {
	r := &resumption{c: c, u: u, chunkMax: u.CID.Size()}
	var p pauses
	failures := 0
	for r.known.Result == nil {
		before, began := r.known.Offset, time.Now()
		err := r.step(ctx)
		if r.known.Offset > before {
			failures = 0
		}
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			return Uploaded{}, context.Cause(ctx)
		}
		if err := r.prepareRetry(ctx, err); err != nil {
			return Uploaded{}, err
		}

		if failures == 0 { // the timeout runs from the first failure since the last progress
			p = pauses{c: c, began: time.Now(), next: minRetryPause, told: c.Waiting == nil}
		}
		failures++

		// A request that has stalled until after the timeout may have made progress, so it is never the last.
		if began.Sub(p.began) >= c.Timeout {
			return Uploaded{}, fmt.Errorf("%w; the last response was: %w", ErrTimeout, err)
		}
		if err := r.pause(ctx, &p, failures, err); err != nil {
			return Uploaded{}, err
		}
	}
	return *r.known.Result, nil
}

func (r *resumption) step(ctx context.Context) error {
	switch {
	case r.known.ID == "":
		return r.findOrBegin(ctx)
	case r.isStale:
		return r.refresh(ctx)
	}
	return r.sendChunk(ctx)
}

// findOrBegin continues the most advanced upload with the same terms, which may be one whose response was lost.
func (r *resumption) findOrBegin(ctx context.Context) error {
	sameContent, err := r.list(ctx, url.Values{"cid": {r.u.CID.String()}})
	if err != nil {
		return err
	}
	for _, found := range sameContent {
		if found.hasTermsOf(r.u) && (r.known.ID == "" || found.Offset > r.known.Offset) {
			r.known = found
		}
	}
	r.isInherited = r.known.ID != ""
	r.isStale = r.isInherited
	if r.isInherited {
		return nil
	}
	if !r.hasLostOne { // otherwise two calls could keep deleting each other's uploads
		r.deleteSuperseded(ctx, sameContent)
	}

	begin := Request{Method: http.MethodPost, Path: withQuery(uploadsPath, r.u.query()), Header: r.u.header()}
	begin.Header["Upload-Length"] = strconv.FormatInt(r.u.CID.Size(), 10)
	if r.u.ContentType != "" {
		begin.Header["Upload-Metadata"] = "filetype " + base64.StdEncoding.EncodeToString([]byte(r.u.ContentType))
	}
	return r.fetchState(ctx, begin)
}

// list returns the unfinished uploads that a query selects.
func (r *resumption) list(ctx context.Context, query url.Values) (all []resumableUpload, err error) {
	query.Set("limit", "100")
	for range uploadPagesMax {
		var page struct {
			Items []resumableUpload `json:"items"`
			Next  string            `json:"next_cursor"`
		}
		if err := r.attempt(ctx, Request{Method: http.MethodGet, Path: withQuery(uploadsPath, query)}, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if page.Next == "" {
			break
		}
		query.Set("cursor", page.Next)
	}
	return all, nil
}

// deleteSuperseded frees the quota that earlier attempts hold. What it fails to delete expires.
func (r *resumption) deleteSuperseded(ctx context.Context, sameContent []resumableUpload) {
	candidates, err := r.list(ctx, url.Values{})
	if err != nil { // an upload-only key can list only by CID
		candidates = sameContent
	}
	for _, old := range candidates {
		if old.isSupersededBy(r.u) {
			_ = r.attempt(ctx, Request{Method: http.MethodDelete, Path: uploadsPath + "/" + old.ID}, nil)
		}
	}
}

func (r *resumption) path() string { return uploadsPath + "/" + r.known.ID }

// fetchState sends a request whose response describes the upload.
func (r *resumption) fetchState(ctx context.Context, request Request) error {
	var now resumableUpload
	if err := r.attempt(ctx, request, &now); err != nil {
		return err
	}
	isPlausible := now.ID != "" && now.Offset >= 0 && (now.Offset < r.u.CID.Size() || now.Result != nil)
	if !isPlausible {
		return &Error{message: "unexpected response: it describes no upload"}
	}
	r.known, r.isStale = now, false
	return nil
}

func (r *resumption) refresh(ctx context.Context) error {
	return r.fetchState(ctx, Request{Method: http.MethodGet, Path: r.path()})
}

// isReceiving reports whether a node is busy with a chunk, which includes storing the whole content after the last one. It
// uses the list, because a request for the upload itself would clear the mark of a slow chunk.
func (r *resumption) isReceiving(ctx context.Context) bool {
	unfinished, err := r.list(ctx, url.Values{"cid": {r.u.CID.String()}})
	return err == nil && slices.ContainsFunc(unfinished, func(u resumableUpload) bool { return u.ID == r.known.ID && u.Receiving })
}

func (r *resumption) sendChunk(ctx context.Context) error {
	offset := r.known.Offset
	size := min(r.chunkMax, r.u.CID.Size()-offset)
	isLast := offset+size == r.u.CID.Size()
	chunk := Request{
		Method: http.MethodPatch, Path: r.path(), Body: r.u.body(offset, size), isRunning: r.isReceiving, timesOverdue: r.timesOverdue,
		Header: map[string]string{
			"Content-Type": "application/offset+octet-stream", "Upload-Offset": strconv.FormatInt(offset, 10), "Expect": "100-continue",
		},
	}
	if isLast {
		chunk.copiedBytes = offset
	}

	if err := r.attempt(ctx, chunk, nil); err != nil {
		r.isStale = true
		switch {
		case errors.Is(err, errOverdue): // the node is slow, which a smaller chunk does not cure
			r.timesOverdue++
		case Unclear(err):
			r.chunkMax = max(min(size/chunkDivisor, chunkAfterBreakMax), chunkMin)
		}
		return err
	}

	r.known.Offset += size
	r.chunkMax += size / chunkGrowthDivisor
	r.isStale = isLast // for the result
	return nil
}

var errAttemptIdle = fmt.Errorf("the node has stopped responding: %w", context.DeadlineExceeded)

// attempt sends a request once, and decodes the response into v unless that is nil. It gives up early enough to try
// another node within the timeout.
func (r *resumption) attempt(ctx context.Context, request Request, v any) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := newWaitLimit(max(min(r.c.Timeout/2, responseWithin), attemptIdleFloor), func() { cancel(errAttemptIdle) })
	defer limit.stop()

	if request.Header == nil {
		request.Header = map[string]string{}
	}
	request.Header["Tus-Resumable"] = "1.0.0"
	resp, err := r.c.sendOnce(ctx, request, "", limit)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return decodeResponse(resp, v)
}

// prepareRetry returns nil if the upload can continue after a failed request, and otherwise the error to report.
func (r *resumption) prepareRetry(ctx context.Context, err error) error {
	e, isFinal := errors.AsType[*Error](err)
	switch {
	case !isFinal, e.isTransient():
		return nil
	case errors.Is(err, ErrChanged):
		return r.abort(ctx, err, err)
	case e.Status == 0:
		return err
	case r.known.ID == "" && e.code == errcode.InsufficientStorage:
		return errNoSpaceForPieces
	case r.known.ID == "":
		return errNotResumable
	case r.isInherited && e.hasEndedUpload():
		// The earlier call may have sent other bytes, or begun at another price.
		r.known = resumableUpload{}
		return nil
	case e.code == errcode.NotFound && !r.hasLostOne:
		// A piece was lost, a standby has taken over, or another client has deleted the upload.
		r.known, r.hasLostOne = resumableUpload{}, true
		return nil
	case e.code == errcode.InsufficientStorage:
		// Kept pieces would fill the quota for days, and those of two uploads could keep both from finishing.
		return r.abort(ctx, err, errNoSpaceForPieces)
	case e.isRefusalOfMethod():
		return r.abort(ctx, err, errNotResumable)
	}
	return err
}

// abort deletes the upload and returns `aborted`. If the upload may still be finished, it returns `cause` instead.
func (r *resumption) abort(ctx context.Context, cause, aborted error) error {
	err := r.attempt(ctx, Request{Method: http.MethodDelete, Path: r.path()}, nil)
	if err != nil && r.known.Offset > 0 {
		return cause
	}
	return aborted
}

// isTransient reports whether a resumable upload can continue after the response, perhaps at another offset.
func (e *Error) isTransient() bool {
	isFromGateway := e.Status == http.StatusBadGateway || e.Status == http.StatusGatewayTimeout || e.Status == http.StatusRequestTimeout
	isAboutOffset := e.code == errcode.Conflict || e.code == errcode.IncompleteBody
	return e.isRetryable() && e.code != errcode.UpgradeUnfinished || isFromGateway || isAboutOffset
}

// hasEndedUpload reports whether the upload is gone after the response.
func (e *Error) hasEndedUpload() bool {
	return slices.Contains([]string{errcode.NotFound, errcode.HashMismatch, errcode.MaxCostExceeded}, e.code)
}

// isRefusalOfMethod reports whether the response is that of a proxy which does not pass PATCH.
func (e *Error) isRefusalOfMethod() bool {
	return e.code == "" && slices.Contains([]int{http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented}, e.Status)
}

// pause moves to the next node, and waits once all have failed. It returns an error if retrying is pointless.
func (r *resumption) pause(ctx context.Context, p *pauses, failures int, last error) error {
	r.c.Skip()

	asks, _ := Request{}.shouldRetry(last)
	wait, useless := p.nextDelay(failures, last, asks)
	if useless {
		return last
	}
	if wait > 0 {
		p.reportWaiting(last, wait)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(wait):
		return nil
	}
}
