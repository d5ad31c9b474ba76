package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Sizes at which an upload changes its method.
const (
	// ExpectFrom is the smallest size at which an upload waits for "100 Continue" before it sends its
	// body. For smaller uploads the wait takes longer than sending the body.
	ExpectFrom = 64 << 10
	// ReuseFrom is the smallest size for which [Client.Reuse] is worth its request even if it will probably fail.
	ReuseFrom = 1 << 20

	resumableFrom = 16 << 20
)

// The leader looks for content to erase every 5 seconds, and the nodes then need some time to free its space.
const (
	piecesErasedWithin = 20 * time.Second
	piecesErasedPoll   = 2 * time.Second
)

const monthDays = 30

// Upload is content to store through HashBin.
type Upload struct {
	CID          storage.CID
	Content      io.ReaderAt // only the CID's size is read
	Days         int
	Filename     string // "": none
	ContentType  string // "": the node detects it; not multipart/form-data, which it would parse
	MaxCostCents *int64 // nil: any price
	// Progress, if not nil, is called with the position in the content up to which it was sent. The position falls if bytes
	// must be sent again. Calls can be concurrent.
	Progress func(position int64)
}

// Uploaded is the result of an upload.
type Uploaded struct {
	Filename   string    `json:"filename,omitempty"`
	Former     string    `json:"former_cid,omitempty"` // other content that had the filename
	CID        string    `json:"cid"`
	Size       int64     `json:"size"`
	CostCents  int64     `json:"cost_cents"`
	Expiration time.Time `json:"expiration"`
}

// Reuse is like [Client.Send], but does not send the content. It does nothing and returns false unless the account
// has an intact upload of it.
func (c *Client) Reuse(ctx context.Context, u Upload) (result Uploaded, reused bool, err error) {
	query := u.query()
	query.Set("reuse", "true")
	r := Request{Method: http.MethodPost, Path: "/api/content?" + query.Encode(), Header: u.header(), Write: true, copiedBytes: u.CID.Size()}
	err = c.callForJSON(ctx, r, &result)

	// A node before 2.0.0 takes the missing body for wrong content.
	if code := codeOf(err); code == errcode.ContentNotFound || code == errcode.HashMismatch {
		return result, false, nil
	}
	return result, err == nil, err
}

// Send uploads content, and the account is charged once. A large upload continues where it broke, on any node, and also
// continues an unfinished upload of an earlier process. If it cannot, it deletes the interrupted uploads of its name or content.
func (c *Client) Send(ctx context.Context, u Upload) (Uploaded, error) {
	if u.CID.Size() < resumableFrom {
		return c.sendWhole(ctx, u)
	}

	result, err := c.sendResumably(ctx, u)
	switch {
	case errors.Is(err, errNoSpaceForPieces):
		return c.sendWholeAfterErasure(ctx, u)
	case errors.Is(err, errNotResumable):
		return c.sendWhole(ctx, u)
	}
	return result, err
}

// sendWholeAfterErasure repeats sendWhole while released pieces may still take the space that it needs.
func (c *Client) sendWholeAfterErasure(ctx context.Context, u Upload) (Uploaded, error) {
	deadline := time.Now().Add(min(piecesErasedWithin, c.Timeout))
	for {
		result, err := c.sendWhole(ctx, u)
		if !mayFitLater(err) || time.Now().After(deadline) {
			return result, err
		}
		select {
		case <-ctx.Done():
			return result, context.Cause(ctx)
		case <-time.After(piecesErasedPoll):
		}
	}
}

// mayFitLater reports whether an upload was refused for lack of space, but not for a full quota, which has no Retry-After.
func mayFitLater(err error) bool {
	e, responded := errors.AsType[*Error](err)
	return responded && e.code == errcode.InsufficientStorage && e.retry > 0 && !Unclear(err)
}

// sendWhole uploads content in a single request.
func (c *Client) sendWhole(ctx context.Context, u Upload) (result Uploaded, err error) {
	query := u.query()
	if u.ContentType != "" { // only HashBin's second form of upload declares a type
		query.Set("retention_months", strconv.Itoa(u.Days/monthDays))
	}
	r := Request{Method: http.MethodPost, Path: withQuery("/api/content", query), Header: u.header(), Write: true, Body: u.body(0, u.CID.Size())}
	r.Header["Content-Type"] = cmp.Or(u.ContentType, "application/octet-stream")
	if u.CID.Size() >= ExpectFrom {
		r.Header["Expect"] = "100-continue"
	}
	err = c.callForJSON(ctx, r, &result)
	return result, err
}

// header announces the CID, so that the node can forward the bytes immediately to the nodes that store them.
func (u Upload) header() map[string]string {
	return map[string]string{"X-Content-Hash": u.CID.String(), "X-Retention-Days": strconv.Itoa(u.Days)}
}

func (u Upload) query() url.Values {
	query := url.Values{}
	if u.Filename != "" {
		query.Set("filename", u.Filename)
	}
	if u.MaxCostCents != nil {
		query.Set("max_cost_cents", strconv.FormatInt(*u.MaxCostCents, 10))
	}
	return query
}

func withQuery(path string, query url.Values) string {
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

// body returns a [Request].Body for a range of the content.
func (u Upload) body(offset, size int64) func() (io.ReadCloser, int64, error) {
	return func() (io.ReadCloser, int64, error) {
		var r io.Reader = io.NewSectionReader(u.Content, offset, size)
		if u.Progress != nil {
			r = io.TeeReader(r, &positionReporter{position: offset, report: u.Progress})
		}
		return io.NopCloser(r), size, nil
	}
}

type positionReporter struct {
	position int64
	report   func(int64)
}

// Write implements io.Writer.
func (p *positionReporter) Write(b []byte) (int, error) {
	p.position += int64(len(b))
	p.report(p.position)
	return len(b), nil
}

// codeOf returns the code of the response that an error stands for, or "".
func codeOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.code
	}
	return ""
}
