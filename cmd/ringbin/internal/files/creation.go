package files

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/google/uuid"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
)

// createdMax limits the response to a [creation], in bytes. A link's destination appears four times in it.
const createdMax = 1 << 20

// creation is a request that creates a paste or a short link.
type creation struct {
	client  *client.Client
	kind    string // of the item, for messages
	request client.Request
	send    func(client.Request) (*http.Response, error)
}

// created is the whole response to a [creation].
type created struct {
	header http.Header
	body   []byte
}

// createFromJSON runs a creation whose request and response are JSON.
func createFromJSON[T any](ctx context.Context, c *client.Client, kind, path string, in T) (link pasted, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return link, err
	}
	r := client.Request{
		Method: http.MethodPost,
		Path:   path,
		Header: map[string]string{"Accept": "application/json", "Content-Type": "application/json"},
		Body: func() (io.ReadCloser, int64, error) {
			return io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
		},
	}
	send := func(r client.Request) (*http.Response, error) { return c.Do(ctx, r) }

	made, err := creation{client: c, kind: kind, request: r, send: send}.run(ctx)
	if err != nil {
		return link, err
	}
	if err := json.Unmarshal(made.body, &link); err != nil {
		return link, fmt.Errorf("unexpected response: %w", err)
	}
	return link, nil
}

// run creates at most one item. It retries after an unknown outcome only if the cluster applies Idempotency-Key.
func (n creation) run(ctx context.Context) (created, error) {
	supported, err := n.supportsKeys(ctx)
	if err != nil {
		return created{}, err
	}
	if !supported {
		return n.sendWithoutKey()
	}
	return n.sendWithKey()
}

// supportsKeys asks whether the cluster applies Idempotency-Key, which 1.4.0 and a cluster in an upgrade from it ignore.
func (n creation) supportsKeys(ctx context.Context) (bool, error) {
	path, _, _ := strings.Cut(n.request.Path, "?")
	resp, err := n.client.Do(ctx, client.Request{Method: http.MethodOptions, Path: path})
	if _, refused := errors.AsType[*client.Error](err); refused && !errors.Is(err, client.ErrTimeout) {
		return false, nil // a proxy may refuse the method, and the request itself reports any other cause
	}
	if err != nil {
		return false, err
	}
	_ = resp.Body.Close() // it is empty
	return resp.Header.Get("Idempotency-Supported") == "true", nil
}

func (n creation) sendWithoutKey() (created, error) {
	r := n.request
	r.Once = true
	made, err := n.sendAndRead(r)
	if client.Unclear(err) {
		return created{}, n.warnOfItem(err)
	}
	return made, err
}

func (n creation) sendWithKey() (created, error) {
	r := n.request
	r.Write = true
	r.Header = maps.Clone(r.Header)
	r.Header["Idempotency-Key"] = uuid.NewString() // the form that anonymous clients need

	made, err := n.sendAndRead(r)
	mayExist := client.Unclear(err) || errors.Is(err, client.ErrTimeout)
	switch {
	case err != nil && mayExist:
		return created{}, n.warnOfItem(err)
	case client.IsOverQuota(err):
		return n.sendWithoutKey() // the quota may allow the item, but no further stored result
	}
	return made, err
}

// warnOfItem extends the error of a request that may have been carried out.
func (n creation) warnOfItem(err error) error {
	return fmt.Errorf("%w. The %s may have been created: check the dashboard", err, n.kind)
}

func (n creation) sendAndRead(r client.Request) (created, error) {
	resp, err := n.send(r)
	if err != nil {
		return created{}, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read

	body, err := io.ReadAll(io.LimitReader(resp.Body, createdMax))
	return created{header: resp.Header, body: body}, exitcode.Attach(exitcode.Unavailable, err)
}
