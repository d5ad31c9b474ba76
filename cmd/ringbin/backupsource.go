package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"ringbin/api/client"
	"ringbin/node/feed"
	"ringbin/storage"
)

// nodeSource fetches the data of a backup from the cluster's API, at any node that
// answers.
type nodeSource struct {
	o *clientOptions

	mu   sync.Mutex       // protects free
	free []*client.Client // a client serves one call at a time
}

func (s *nodeSource) acquireClient() (*client.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.free); n > 0 {
		c := s.free[n-1]
		s.free = s.free[:n-1]
		return c, nil
	}
	return s.o.operatorClient()
}

func (s *nodeSource) releaseClient(c *client.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = append(s.free, c)
}

func (s *nodeSource) get(ctx context.Context, path string, within time.Duration) (*http.Response, error) {
	c, err := s.acquireClient()
	if err != nil {
		return nil, err
	}
	defer s.releaseClient(c)
	c.Timeout = within
	for range c.Nodes() {
		var resp *http.Response
		resp, err = c.Do(ctx, client.Request{Method: http.MethodGet, Path: path})
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != http.StatusUnauthorized {
			return resp, err
		}
		c.Skip() // nodes of an older version don't know the backup token
	}
	return nil, err
}

// Snapshot implements node.BackupSource.
func (s *nodeSource) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	resp, err := s.get(ctx, "/api/admin/backup/snapshot", s.o.timeout)
	if err != nil {
		return nil, "", err
	}
	return resp.Body, resp.Header.Get("X-Cluster-Id"), nil
}

// Blob implements node.BackupSource.
func (s *nodeSource) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	resp, err := s.get(ctx, "/api/admin/backup/blobs/"+cid.String(), min(s.o.timeout, blobTimeout))
	switch e, responded := errors.AsType[*client.Error](err); {
	case err == nil:
		return resp.Body, nil
	case responded && e.Code() == "content_not_found":
		return nil, storage.E("backup", storage.KindGone, err)
	case responded && (e.Status == http.StatusNotFound || e.Status == http.StatusServiceUnavailable):
		return nil, storage.E("backup", storage.KindNotFound, err)
	}
	return nil, err
}

// call sends a request without a result.
func (s *nodeSource) call(ctx context.Context, path string, body *feed.Progress) error {
	c, err := s.acquireClient()
	if err != nil {
		return err
	}
	defer s.releaseClient(c)
	if c.Timeout = s.o.timeout; body == nil {
		return c.Call(ctx, http.MethodPost, path, nil, nil)
	}
	return c.Call(ctx, http.MethodPost, path, body, nil)
}

// Log implements feed.Source. It accepts a gap only from all nodes, because a new one has a shorter log.
func (s *nodeSource) Log(ctx context.Context, after feed.Position) (batch feed.Batch, err error) {
	c, err := s.acquireClient()
	if err != nil {
		return batch, err
	}
	defer s.releaseClient(c)
	c.Timeout = s.o.timeout
	for range c.Nodes() {
		resp, err := c.Do(ctx, client.Request{Method: http.MethodGet, Path: fmt.Sprintf("/api/admin/backup/log?after=%d&digest=%x", after.Index, after.Digest)})
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusNotFound {
			err = fmt.Errorf("%w. Following needs version 1.3.0 on all nodes, and a port with the admin API", err)
		}
		if err != nil {
			return batch, err
		}
		batch, err = feed.Decode(resp.Body)
		if _ = resp.Body.Close(); err != nil || batch.Break != feed.Gap { // it was only read
			return batch, err
		}
		c.Skip()
	}
	return batch, nil
}

// Report implements feed.Source.
func (s *nodeSource) Report(ctx context.Context, p feed.Progress) error {
	err := s.call(ctx, "/api/admin/backup/progress", &p)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusConflict {
		return &storage.Error{Op: "backup", Kind: storage.KindConflict, Text: e.Error()}
	}
	return err
}
