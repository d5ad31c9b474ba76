package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringbin/api/client"
)

// Limits of answers that are read into memory, in bytes.
const (
	responseMax = 256 << 20 // PasteWizard and JSONBin put content into their JSON
	errorMax    = 64 << 10
)

// pacer keeps a minimum gap between the requests of a move, retries included.
type pacer struct {
	gap time.Duration

	mu   sync.Mutex // protects next
	next time.Time  // no request begins earlier
}

// wait blocks until the next request may be sent.
func (p *pacer) wait(ctx context.Context) error {
	for {
		p.mu.Lock()
		left := time.Until(p.next)
		if left <= 0 {
			p.next = time.Now().Add(p.gap)
		}
		p.mu.Unlock()
		if left <= 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(left):
		}
	}
}

// honorRetryAfter delays all requests for as long as a Retry-After header asks.
func (p *pacer) honorRetryAfter(retryAfter string) {
	until, _ := http.ParseTime(retryAfter) // if this fails, the header is a number of seconds or is missing
	if seconds, err := strconv.ParseInt(retryAfter, 10, 32); err == nil {
		until = time.Now().Add(time.Duration(seconds) * time.Second)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if until.After(p.next) {
		p.next = until
	}
}

// wire is the HTTP transport of a move. It limits the request rate, adds credentials, and translates the errors
// of all APIs for [client.Client]. It follows no redirect, so keys go only to the host that the user named.
type wire struct {
	next http.RoundTripper
	pace *pacer
	sign func(*http.Request) *http.Request // gets a copy; nil: the client's key is enough
}

// RoundTrip implements http.RoundTripper.
func (w wire) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := w.pace.wait(r.Context()); err != nil {
		return nil, err
	}
	if w.sign != nil {
		r = w.sign(r.Clone(r.Context()))
	}
	resp, err := w.next.RoundTrip(r)
	if err != nil || resp.StatusCode < http.StatusMultipleChoices {
		return resp, err
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		w.pace.honorRetryAfter(resp.Header.Get("Retry-After"))
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, errorMax))
	_ = resp.Body.Close() // it was only read
	if err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	translateErrorResponse(resp, text)
	return resp, nil
}

// detailRegion is the detail of an S3 error that names the region for which requests must be signed.
const detailRegion = "region"

// translateErrorResponse rewrites redirects, S3 errors and JSONBin errors into HashBin's error format.
func translateErrorResponse(resp *http.Response, text []byte) {
	var other struct{ Code, Message, Region string }
	if json.Unmarshal(text, &other) != nil {
		_ = xml.Unmarshal(text, &other) // else the error has no message
	}
	if to, err := resp.Location(); err == nil && resp.StatusCode < http.StatusBadRequest {
		other.Message = fmt.Sprintf("it redirects to %s://%s, and redirects are not followed: use that URL instead", to.Scheme, to.Host)
		resp.Header.Del("Location")
	}
	// S3 and JSONBin answer 403 when a quota is used up. Callers skip one item after a 403 and go on,
	// so replace it with a status that makes them stop. Only the message tells the two apart.
	switch {
	case isTokenError(other.Code): // Amazon's status for these is 400
		resp.StatusCode = http.StatusUnauthorized
	case resp.StatusCode != http.StatusForbidden:
	case other.Code == "InvalidAccessKeyId" || resp.Header.Get("X-Minio-Error-Code") == "InvalidAccessKeyId": // it was revoked
		resp.StatusCode = http.StatusUnauthorized
	case strings.HasPrefix(other.Message, "Requests exhausted"):
		resp.StatusCode = http.StatusPaymentRequired
	case (other.Code == "AccessDenied" || other.Code == "") && strings.Contains(other.Message, "quota"):
		resp.StatusCode = http.StatusInsufficientStorage
	}
	if other.Message = cmp.Or(other.Message, other.Code); other.Message != "" && (other.Message != other.Code || !json.Valid(text)) {
		translated := struct {
			Error   string            `json:"error"`
			Code    string            `json:"code"`
			Details map[string]string `json:"details,omitempty"`
		}{Error: other.Message, Code: other.Code}
		region := cmp.Or(other.Region, resp.Header.Get("X-Amz-Bucket-Region"))
		if region != "" && (other.Code == "AuthorizationHeaderMalformed" || other.Code == "InvalidRegion" || other.Code == "PermanentRedirect") {
			translated.Details = map[string]string{detailRegion: region}
		}
		text, _ = json.Marshal(translated) // strings never fail
	}
	resp.Body = io.NopCloser(bytes.NewReader(text))
}

// isTokenError reports whether an S3 error code rejects the session token, and so all further requests.
func isTokenError(code string) bool {
	return code == "ExpiredToken" || code == "InvalidToken" || code == "InvalidTokenId"
}

// bodyOpener returns a function that opens `content` as a request body. It returns nil if `content` is empty.
func bodyOpener(content []byte) func() (io.ReadCloser, int64, error) {
	if len(content) == 0 {
		return nil
	}
	return func() (io.ReadCloser, int64, error) {
		return io.NopCloser(bytes.NewReader(content)), int64(len(content)), nil
	}
}

// open sends a request, and returns the response. The caller must close its body, which behaves as that of
// [client.Client.Download].
func open(ctx context.Context, c *client.Client, r client.Request) (*http.Response, error) {
	return openDownload(ctx, c, client.Download{Request: r})
}

func openDownload(ctx context.Context, c *client.Client, d client.Download) (*http.Response, error) {
	d.Method = cmp.Or(d.Method, http.MethodGet)
	resp, err := c.Download(ctx, d)
	if err != nil {
		return nil, err
	}
	resp.Body = download{resp.Body}
	return resp, nil
}

// send sends a request, and calls the function `read` with the response.
func send(ctx context.Context, c *client.Client, r client.Request, read func(*http.Response, io.Reader) error) error {
	resp, err := open(ctx, c, r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	return read(resp, resp.Body)
}

// download wraps a response body. It marks read errors as retryable, which sets them apart from local disk errors.
type download struct{ io.ReadCloser }

// Read implements io.Reader.
func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = itemError{error: err, again: true}
	}
	return n, err
}

// call sends a request, and returns the body and the header of the response.
func call(ctx context.Context, c *client.Client, r client.Request) (text []byte, h http.Header, err error) {
	err = send(ctx, c, r, func(resp *http.Response, body io.Reader) error {
		h = resp.Header
		text, err = readResponse(body)
		return err
	})
	return text, h, err
}

func readResponse(body io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(body, responseMax+1))
	if len(text) > responseMax {
		return nil, skipItemError("the response has more than %d bytes", responseMax)
	}
	return text, err
}

// callJSON sends a request, and decodes the response.
func callJSON[T any](ctx context.Context, c *client.Client, r client.Request) (v T, err error) {
	r.Method = cmp.Or(r.Method, http.MethodGet)
	resp, err := c.Do(ctx, r)
	if err != nil {
		return v, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read

	text, err := readResponse(download{resp.Body})
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(text, &v); err != nil {
		return v, skipItemError("the response of %s%s does not match this API: %w", c.URL(), r.Path, err)
	}
	return v, nil
}

func getJSON[T any](ctx context.Context, c *client.Client, path string) (T, error) {
	return callJSON[T](ctx, c, client.Request{Path: path})
}

// listAllPages returns all pages of a list of HashBin's API.
func listAllPages[T any](ctx context.Context, c *client.Client, path string) ([]T, error) {
	all := []T{}
	for query := "?limit=100"; ; {
		page, err := getJSON[struct {
			Items, Entries, Credentials, Takedowns []T
			Next                                   string `json:"next_cursor"`
		}](ctx, c, path+query)
		all = append(all, slices.Concat(page.Items, page.Entries, page.Credentials, page.Takedowns)...)
		if err != nil || page.Next == "" {
			return all, err
		}
		if len(all) > entriesMax {
			return nil, errTooMany
		}
		query = "?limit=100&cursor=" + url.QueryEscape(page.Next)
	}
}
