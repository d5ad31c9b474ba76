// Package client sends requests to the nodes of a test cluster as users do. It
// remembers what the cluster acknowledged, and looks for secrets in every answer.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// RequestTimeout is the timeout of a request whose client sets no other timeout.
const RequestTimeout = 30 * time.Second

// RetryEvery is the pause between two tries.
const RetryEvery = 50 * time.Millisecond

// putUntilMax limits [Factory.PutUntil] if its context can never end.
const putUntilMax = 3 * time.Minute

// Nodes are the nodes to which clients send requests.
type Nodes interface {
	// Len returns the number of nodes.
	Len() int
	// Addr returns the address of a node's public API.
	Addr(i int) string
	// Transport returns a transport that reaches the nodes.
	Transport() http.RoundTripper
}

// Factory creates HTTP clients for one test cluster. All its clients record their uploads in the same Journal.
type Factory struct {
	Journal *Journal
	Secrets *Secrets

	tb       testing.TB
	nodes    Nodes
	operator string // the operator's token
}

// New returns a factory for the cluster that has the given secret.
func New(tb testing.TB, nodes Nodes, secret []byte) *Factory {
	tb.Helper()
	trust, err := cluster.ParseTrust(secret)
	if err != nil {
		tb.Fatal(err)
	}
	return &Factory{Journal: newJournal(), Secrets: secretEncodings(secret, trust), tb: tb, nodes: nodes, operator: trust.AdminToken()}
}

// Client sends requests to one node as any HTTP client would.
type Client struct {
	f *Factory
	i int
	// Key is the API key, or the operator's token.
	Key string
	// KeyID, if not "", makes the client sign its requests for S3. It is the access key id, and Key
	// is the secret.
	KeyID string
	// Patience is the timeout of one request; 0: 30 seconds.
	Patience time.Duration
	// HangUp, if above 0, makes the client cancel a request this long after it has sent the last
	// byte. The outcome is then unknown.
	HangUp time.Duration
	// Link selects the faults between the client and its node; "": LinkSound.
	Link Link
	// NoRedirects makes the client return a redirect instead of following it.
	NoRedirects bool
	// Transport sends the requests. It opens a connection for each of them, unless
	// the caller replaces it.
	Transport http.RoundTripper
}

// Client returns a client of one node. While the node is down, its requests
// return errors.
func (f *Factory) Client(i int, key string) *Client {
	return &Client{f: f, i: i, Key: key, Transport: f.nodes.Transport()}
}

// OperatorToken returns the operator's token.
func (f *Factory) OperatorToken() string { return f.operator }

// Operator returns a client of one node with the operator's token.
func (f *Factory) Operator(i int) *Client { return f.Client(i, f.operator) }

// Answer is an HTTP response with its complete body.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// JSON decodes the answer's body.
func (a Answer) JSON(v any) error { return json.Unmarshal(a.Body, v) }

// Do sends one request. It returns an error when the body ends early.
func (cl *Client) Do(method, path string, header map[string]string, body io.Reader) (Answer, error) {
	patience := cl.Patience
	if patience == 0 {
		patience = testenv.Scale(RequestTimeout)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if cl.HangUp > 0 {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			WroteRequest: func(httptrace.WroteRequestInfo) { time.AfterFunc(cl.HangUp, cancel) },
		})
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+cl.f.nodes.Addr(cl.i)+path, body)
	if err != nil {
		return Answer{}, err
	}
	if cl.Key != "" && cl.KeyID == "" {
		req.Header.Set("Authorization", "Bearer "+cl.Key)
	}
	for k, v := range header {
		req.Header.Set(k, v)
	}
	if cl.KeyID != "" {
		req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") // as clients over HTTPS do
		req = signer.SignV4(*req, cl.KeyID, cl.Key, "", s3.Region)
	}
	req.Header.Set(BuiltInHeader, string(cmp.Or(cl.Link, LinkSound)))
	sender := &http.Client{Transport: cl.Transport}
	if cl.NoRedirects {
		sender.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	resp, err := sender.Do(req)
	if err != nil {
		return Answer{}, err
	}
	if resp.StatusCode < http.StatusMultipleChoices { // a refused request must cost nothing
		cl.f.Journal.recordOther(req)
	}
	b, err := io.ReadAll(resp.Body)
	if closeErr := resp.Body.Close(); err == nil {
		err = closeErr
	}
	a := Answer{Status: resp.StatusCode, Header: resp.Header, Body: b}
	cl.f.Secrets.checkResponse(cl.f.tb, method+" "+path, a)
	return a, err
}

// Upload is the answer to an acknowledged upload.
type Upload struct {
	CID        storage.CID `json:"cid"`
	CostCents  int64       `json:"cost_cents"`
	Expiration time.Time   `json:"expiration"`
	Balance    *int64      `json:"new_balance_cents"`
}

// Put sends one upload through this client's node and records the outcome in the journal. The
// content is kept for the given number of days.
func (cl *Client) Put(content []byte, days int) (Upload, Answer, error) {
	return cl.PutAs(rand.Text(), content, days)
}

// PutAs is Put with the caller's Idempotency-Key.
func (cl *Client) PutAs(idem string, content []byte, days int) (Upload, Answer, error) {
	cid := storage.SumCID(content)
	cl.f.Journal.recordAttempt(cl.Key, idem, cid, days)
	a, err := cl.Do(http.MethodPost, "/api/content", map[string]string{
		"X-Content-Hash": cid.String(), "X-Retention-Days": strconv.Itoa(days),
		"Content-Type": "application/octet-stream", "Idempotency-Key": idem,
	}, bytes.NewReader(content))
	if err != nil {
		return Upload{}, a, err
	}
	if a.Status != http.StatusOK {
		return Upload{}, a, fmt.Errorf("upload: %d %s", a.Status, a.Body)
	}
	var u Upload
	if err := a.JSON(&u); err != nil {
		return Upload{}, a, err
	}
	if u.CID != cid {
		return Upload{}, a, fmt.Errorf("upload answered %s for %s", u.CID, cid)
	}
	cl.f.Journal.recordAcknowledged(cl.Key, idem, u)
	return u, a, nil
}

// PutUntil uploads content under one Idempotency-Key until it is acknowledged or ctx ends. It
// starts with node number `first`, and moves to the next node after each try. It gives up at once
// after a 4xx other than 409 and 429.
func (f *Factory) PutUntil(ctx context.Context, first int, key string, content []byte, days int) (Upload, error) {
	if ctx.Done() == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, testenv.Scale(putUntilMax))
		defer cancel()
	}
	idem := rand.Text()
	for try := 0; ; try++ {
		cl := f.Client((first+try)%f.nodes.Len(), key)
		u, a, err := cl.PutAs(idem, content, days)
		if err == nil {
			return u, nil
		}
		if a.Status >= 400 && a.Status < 500 && a.Status != http.StatusConflict && a.Status != http.StatusTooManyRequests {
			return Upload{}, err
		}
		select {
		case <-ctx.Done():
			return Upload{}, fmt.Errorf("%w: last %w", ctx.Err(), err)
		case <-time.After(RetryEvery): // polls, because no node signals when it can answer
		}
	}
}

// Errors of [Client.Get].
var (
	// ErrWrongContent means that a node has returned bytes that do not match the CID (invariant I2).
	ErrWrongContent = errors.New("I2")
	// ErrAbsent means that a node has responded with 404 or 410.
	ErrAbsent = errors.New("get")
)

// Get reads content through this client's node and verifies it against its CID.
func (cl *Client) Get(cid storage.CID) ([]byte, error) {
	a, err := cl.Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
	if err != nil {
		return nil, err
	}
	if a.Status == http.StatusNotFound || a.Status == http.StatusGone {
		return nil, fmt.Errorf("%w: %d %s", ErrAbsent, a.Status, a.Body)
	}
	if a.Status != http.StatusOK {
		return nil, fmt.Errorf("get: %d %s", a.Status, a.Body)
	}
	if got := storage.SumCID(a.Body); got != cid {
		return nil, fmt.Errorf("%w: a complete answer for %s has other bytes: %s", ErrWrongContent, cid, got)
	}
	return a.Body, nil
}

// Delete deletes the account's upload of the content with this CID. Whatever the outcome, the
// journal no longer requires the content to be readable for this account.
func (cl *Client) Delete(cid storage.CID) error {
	cl.f.Journal.Forget(cl.Key, cid)
	a, err := cl.Do(http.MethodDelete, "/api/content/"+cid.String(), map[string]string{"Idempotency-Key": rand.Text()}, nil)
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("delete: %d %s", a.Status, a.Body)
	}
	return err
}

// Balance returns the balance in cents of the client's account.
func (cl *Client) Balance() (int64, error) {
	a, err := cl.Do(http.MethodGet, "/api/balance", nil, nil)
	if err != nil {
		return 0, err
	}
	if a.Status != http.StatusOK {
		return 0, fmt.Errorf("balance: %d %s", a.Status, a.Body)
	}
	var b struct {
		Cents int64 `json:"balance_cents"`
	}
	return b.Cents, a.JSON(&b)
}
