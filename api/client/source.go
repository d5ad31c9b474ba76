package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"syscall"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const (
	// blobTimeout is how long a Source tries to fetch one blob, so that blobs that no node can read do not delay the rest.
	blobTimeout = 15 * time.Second
	// sourcePatience is how long a response that has begun may make no progress. It outlasts the restart of a node or a router.
	sourcePatience = 2 * time.Minute
)

// Source fetches the data of a backup or a standby from any node that responds. Several goroutines may use it.
type Source struct {
	connect func() (*Client, error)

	mu   sync.Mutex // protects free, and serializes the calls of connect
	free []*Client  // a client serves one call at a time
}

// NewSource returns a Source, or the error of its first call of connect. It calls that function again after a node has
// refused the token, so a new token in its file takes effect.
func NewSource(connect func() (*Client, error)) (*Source, error) {
	c, err := connect()
	return &Source{connect: connect, free: []*Client{c}}, err
}

func (s *Source) withClient(use func(*Client) error) (err error) {
	var c *Client
	s.mu.Lock()
	if n := len(s.free); n > 0 {
		c, s.free = s.free[n-1], s.free[:n-1]
	} else {
		c, err = s.connect()
	}
	s.mu.Unlock()
	if err != nil {
		return err
	}
	for range c.Nodes() {
		if err = use(c); statusOf(err) != http.StatusUnauthorized {
			break
		}
		c.Skip() // while the cluster secret is rotated, only some nodes may accept the token
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free = append(s.free, c); statusOf(err) == http.StatusUnauthorized {
		s.free = nil
	}
	return err
}

// statusOf returns the status of the response that an error stands for, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

// fetch sends a request for data that differs each time, so that a broken response cannot be continued.
func (c *Client) fetch(ctx context.Context, r Request) (*http.Response, error) {
	return c.Download(ctx, Download{Request: r, patience: sourcePatience})
}

// Snapshot opens the cluster's metadata, and returns its id.
func (s *Source) Snapshot(ctx context.Context) (body io.ReadCloser, cluster string, err error) {
	err = s.withClient(func(c *Client) error {
		resp, err := c.fetch(ctx, Request{Method: http.MethodGet, Path: "/api/admin/backup/snapshot"}) //nolint:bodyclose // the caller does
		if err == nil {
			body, cluster = resp.Body, resp.Header.Get("X-Cluster-Id")
		}
		return err
	})
	return body, cluster, err
}

// Blob opens a blob, which the caller must verify. The error is KindGone if the cluster has erased it, and KindNotFound if it
// cannot read it. A node also ends its response early at damage, and only its response to the next request distinguishes that
// from a broken connection. So a read fails with one of those kinds, or with [resume.ErrInterrupted].
func (s *Source) Blob(ctx context.Context, cid storage.CID) (body io.ReadCloser, err error) {
	return s.BlobFrom(ctx, cid, 0)
}

// BlobFrom is like [Source.Blob], but begins at an offset.
func (s *Source) BlobFrom(ctx context.Context, cid storage.CID, offset int64) (body io.ReadCloser, err error) {
	d := Download{
		Request:     Request{Method: http.MethodGet, Path: "/api/admin/backup/blobs/" + cid.String()},
		Verified:    true,
		Size:        cid.Size(),
		offset:      offset,
		patience:    sourcePatience,
		isTemporary: func(err error) bool { return blobVerdict(err, true) == nil },
	}
	err = s.withClient(func(c *Client) error {
		defer func(usual time.Duration) { c.Timeout = usual }(c.Timeout)
		c.Timeout = min(c.Timeout, blobTimeout)
		resp, err := c.Download(ctx, d) //nolint:bodyclose // the caller does
		if err == nil {
			body = blobBody{resp.Body}
		}
		return err
	})

	if verdict := blobVerdict(err, offset > 0); verdict != nil {
		return nil, verdict
	}
	if errors.Is(err, io.EOF) {
		return nil, interruptedBy(err)
	}
	return body, err
}

// blobVerdict returns KindGone or KindNotFound if an error is the cluster's statement about a blob, and otherwise nil.
func blobVerdict(err error, hasBegun bool) error {
	const op = "client.Blob"
	e, responded := errors.AsType[*Error](err)
	switch {
	case !responded:
	case hasBegun && e.Code() == "": // a node has begun to send the blob, and now a proxy does not reach it
	case e.Code() == errcode.ContentNotFound:
		return storage.E(op, storage.KindGone, e)
	case e.Status == http.StatusNotFound, e.Status == http.StatusServiceUnavailable:
		return storage.E(op, storage.KindNotFound, e)
	}
	return nil
}

// blobBody gives the errors of a download the form that [Source.Blob] describes.
type blobBody struct{ io.ReadCloser }

// Read implements io.Reader.
func (b blobBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if verdict := blobVerdict(err, true); verdict != nil {
		return n, verdict
	}
	if isOtherContent(err) { // a proxy's fault, because a CID has only one content
		return n, interruptedBy(err)
	}
	return n, err
}

// Bundle fetches many small blobs.
func (s *Source) Bundle(ctx context.Context, cids []storage.CID) (bundle feed.Bundle, err error) {
	list, err := json.Marshal(map[string][]storage.CID{"cids": cids})
	if err != nil {
		return nil, err
	}
	r := Request{Method: http.MethodPost, Path: "/api/admin/backup/bundle"}
	r.Body = func() (io.ReadCloser, int64, error) {
		return io.NopCloser(bytes.NewReader(list)), int64(len(list)), nil
	}
	err = s.withClient(func(c *Client) error {
		resp, err := c.fetch(ctx, r)
		if err != nil {
			return err
		}
		bundle, err = feed.DecodeBundle(resp.Body)
		return errors.Join(err, resp.Body.Close())
	})
	return bundle, err
}

// Log implements feed.Source. It accepts a gap only from all nodes, because a new one has a shorter log.
func (s *Source) Log(ctx context.Context, after feed.Position) (batch feed.Batch, err error) {
	err = s.withClient(func(c *Client) error {
		for range c.Nodes() {
			resp, err := c.fetch(ctx, Request{Method: http.MethodGet, Path: fmt.Sprintf("/api/admin/backup/log?after=%d&digest=%x", after.Index, after.Digest)})
			if err != nil {
				return err
			}
			batch, err = feed.Decode(resp.Body)
			if _ = resp.Body.Close(); err != nil || batch.Break != feed.Gap { // it was only read
				return err
			}
			c.Skip()
		}
		return nil
	})
	switch statusOf(err) {
	case http.StatusNotFound:
		err = fmt.Errorf("%w. Following needs a port with the admin API", err)
	case http.StatusForbidden:
		err = fmt.Errorf("%w. Give the URL of a node's public port or admin port, without a path", err)
	case http.StatusUnauthorized:
		err = fmt.Errorf(`%w. Put the output of "ringbin backup token" into the --admin-token-file`, err)
	}
	return batch, err
}

// IsRefusedEverywhere reports whether the address of every node refuses connections. No other failure shows that the
// nodes have stopped: one that is slow, unreachable or behind a proxy may still accept writes.
func (s *Source) IsRefusedEverywhere(ctx context.Context) bool {
	refused := false
	err := s.withClient(func(c *Client) error {
		for range c.Nodes() {
			if !c.isRefused(ctx) {
				return nil
			}
			c.Skip()
		}
		refused = true
		return nil
	})
	return err == nil && refused
}

// isRefused reports whether the current node's address refuses connections.
func (c *Client) isRefused(ctx context.Context) bool {
	resp, err := c.Probe(ctx, http.MethodHead, "/healthz")
	if err == nil {
		_ = resp.Body.Close() // it is empty
		return false
	}
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "dial" && errors.Is(err, syscall.ECONNREFUSED) // a proxy's refusal has another Op
}

// post sends JSON, unless `in` is nil, and returns a conflict as KindConflict.
func (s *Source) post(ctx context.Context, path string, in any) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := s.withClient(func(c *Client) error { return c.Call(ctx, http.MethodPost, path, in, nil) })
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusConflict {
		return &storage.Error{Op: "client.post", Kind: storage.KindConflict, Text: e.message}
	}
	return err
}

// Report implements feed.Source.
func (s *Source) Report(ctx context.Context, p feed.Progress) error {
	p.Level = uint64(meta.LevelNewest)
	return s.post(ctx, "/api/admin/backup/progress", p)
}

// TakeOver completes the handover to a standby.
func (s *Source) TakeOver(ctx context.Context, t feed.Takeover) error {
	return s.post(ctx, "/api/admin/backup/takeover", t)
}

// FinishBackup records a complete backup in the cluster's events.
func (s *Source) FinishBackup(ctx context.Context, target string) error {
	return s.post(ctx, finishedPath(target), nil)
}

// FinishBackupToEmptyTarget is [Source.FinishBackup] for a target that lacks the cluster's earlier backups.
func (s *Source) FinishBackupToEmptyTarget(ctx context.Context, target string) error {
	return s.post(ctx, finishedPath(target)+"&found_empty=true", nil)
}

func finishedPath(target string) string {
	return fmt.Sprintf("/api/admin/backup/finished?level=%d&target=%s", meta.LevelNewest, url.QueryEscape(target))
}
