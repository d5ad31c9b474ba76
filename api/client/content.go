package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"

	"ringbin/storage"
)

// ErrCorrupt means that downloaded bytes do not match their CID.
var ErrCorrupt = errors.New("the downloaded bytes do not match the CID")

// Put stores content for the given number of days and returns its CID. The content may be an
// *os.File or a *bytes.Reader, for example. Put reads it once to compute the CID, which the node
// verifies, and again to send it. The account is charged once even if Put retries. Large content
// is not sent if the account has it already, and continues where an earlier attempt or call broke off.
func (c *Client) Put(ctx context.Context, content io.ReaderAt, days int) (storage.CID, error) {
	cid, err := copyAndHash(io.Discard, io.NewSectionReader(content, 0, math.MaxInt64))
	if err != nil {
		return storage.CID{}, fmt.Errorf("read the content to upload: %w", err)
	}
	stored, err := c.Store(ctx, Upload{CID: cid, Content: content, Days: days})
	if err != nil {
		return storage.CID{}, fmt.Errorf("upload %s: %w", cid, err)
	}
	if stored.CID != cid.String() {
		return storage.CID{}, fmt.Errorf("upload %s: the server confirmed %q instead", cid, stored.CID)
	}
	return cid, nil
}

// Store is [Client.Send], but first tries [Client.Reuse] for large content.
func (c *Client) Store(ctx context.Context, u Upload) (Uploaded, error) {
	if u.CID.Size() >= ReuseFrom {
		if stored, reused, err := c.Reuse(ctx, u); reused || err != nil {
			return stored, err
		}
	}
	return c.Send(ctx, u)
}

// Get writes the content with the given CID to w, and returns [ErrCorrupt] if it does not match the
// CID. If the download breaks off or stalls, it continues on the next node. The content is streamed, so after
// any error the caller must discard what w has received.
func (c *Client) Get(ctx context.Context, cid storage.CID, w io.Writer) error {
	r := Request{Method: http.MethodGet, Path: "/" + cid.String()}
	resp, err := c.Download(ctx, Download{Request: r, Verified: true, Size: cid.Size()})
	if err != nil {
		return fmt.Errorf("download %s: %w", cid, err)
	}
	defer func() { _ = resp.Body.Close() }()
	got, err := copyAndHash(w, io.LimitReader(resp.Body, cid.Size()+1)) // one more byte reveals a body that is too long
	if err == nil && got != cid {
		err = ErrCorrupt
	}
	if err != nil {
		return fmt.Errorf("download %s: %w", cid, err)
	}
	return nil
}

// copyAndHash copies r to w and returns the CID of the bytes.
func copyAndHash(w io.Writer, r io.Reader) (storage.CID, error) {
	h := storage.NewHasher()
	if _, err := io.Copy(io.MultiWriter(w, h), r); err != nil {
		return storage.CID{}, err
	}
	return h.CID()
}
