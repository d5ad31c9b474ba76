// Package client sends requests to HashBin's API through any node that answers. It hides the
// retries, the idempotency keys and the format of error responses.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"ringbin/storage/errcode"
)

// Times and limits of a request.
const (
	responseMax    = 4 << 20
	minRetryPause  = 200 * time.Millisecond
	maxRetryPause  = 5 * time.Second
	connectWithin  = 5 * time.Second
	responseWithin = 20 * time.Second // from the end of a request to its response
	silentMax      = 2 * time.Second  // how long the client retries before it calls Client.Waiting
	startingMax    = 3 * time.Second  // the same if no node responds, because a node may be starting
	redirectsMax   = 10
)

// Client sends requests to the nodes. It must not be used by several goroutines at the same time.
type Client struct {
	Key     string        // API key or operator token
	Scheme  string        // of the Authorization header; "": Bearer
	Timeout time.Duration // for all attempts of a call
	// Waiting, if not nil, reports that the client is still retrying. It is called after three seconds, or
	// before the last pause, if no node could be reached, and after two seconds if nodes respond with errors.
	// It gets the last error and the time that is left. It is called at most once for each API call.
	Waiting func(last error, left time.Duration)
	// Tried, if not nil, is called after each HTTP attempt. The parameter `at` is the URL. The
	// parameter `outcome` is the response status, or the error text if there was no response.
	Tried func(method, at, outcome string, took time.Duration)

	urls     []string
	http     *http.Client
	next     int  // number of the URL to try next, modulo the number of URLs
	replayed bool // whether the last answer was that of an earlier request
}

// New returns a client for the nodes at urls. The timeout covers a whole call, including its
// retries. It restarts whenever sending the request body makes progress.
func New(urls []string, key string, timeout time.Duration) (*Client, error) {
	// Connecting and waiting for a response have timeouts of their own, which are shorter than the
	// timeout of the whole call. So a node that hangs leaves time to try the next one.
	dialer := &net.Dialer{Timeout: connectWithin}
	c := &Client{Key: key, Timeout: timeout, http: &http.Client{CheckRedirect: keepKeyAtHost, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, ExpectContinueTimeout: time.Second,
		TLSHandshakeTimeout: connectWithin, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, DisableCompression: true,
	}}}
	for _, s := range urls {
		u, err := url.Parse(s)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("url: %q is not a URL such as http://127.0.0.1:8080", s)
		}
		c.urls = append(c.urls, strings.TrimRight(s, "/"))
	}
	if len(c.urls) == 0 {
		return nil, errors.New("url: at least one is required")
	}
	return c, nil
}

// keepKeyAtHost follows a redirect, but sends the key only to the host and port that were asked. net/http would also send
// it to subdomains and other ports, to which anyone's short link can lead.
func keepKeyAtHost(next *http.Request, via []*http.Request) error {
	if len(via) >= redirectsMax {
		return fmt.Errorf("stopped after %d redirects", redirectsMax)
	}
	if first := via[0].URL; next.URL.Host != first.Host || first.Scheme == "https" && next.URL.Scheme != "https" {
		next.Header.Del("Authorization")
	}
	return nil
}

// Clone returns a client for another goroutine. The two share their connections.
func (c *Client) Clone() *Client {
	clone := *c
	return &clone
}

// Below returns a copy of c for the current node only, which puts `prefix` before the path of every request.
func (c *Client) Below(prefix string) *Client {
	clone := c.Clone()
	clone.urls = []string{c.URL() + prefix}
	return clone
}

// TrustCA makes the client verify certificates with the authorities in roots, instead of those of the system.
func (c *Client) TrustCA(roots *x509.CertPool) error {
	t, ok := c.http.Transport.(*http.Transport)
	if !ok {
		return errors.New("the client's transport does not support additional certificates")
	}
	t.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	return nil
}

// Error is a response with a status of 300 or more, or a request that could not be sent.
type Error struct {
	Status  int    // 0: the client failed, and no answer came
	Node    string // URL of the node that answered, as it was given to New
	Path    string // of the request
	foreign bool
	noRoute bool
	locked  bool // by a paste's password
	fromS3  bool
	partial bool // the body broke off, so the code is unknown
	message string
	code    string
	details map[string]any // the fault of each parameter, by its name
	retry   time.Duration
	noTrace bool  // the request is known to have had no effect on the node
	err     error // the cause, if the client failed
}

// Code returns the error's code in the response, or "".
func (e *Error) Code() string { return e.code }

// Detail returns a member of the response's details, or nil. Numbers are of type float64.
func (e *Error) Detail(name string) any { return e.details[name] }

// Foreign reports whether the response seems to come from a proxy instead of a node: it is an HTML page, or empty.
func (e *Error) Foreign() bool { return e.foreign }

// NoRoute reports whether the server serves no API at the request's path, as a node's admin port does not serve content.
func (e *Error) NoRoute() bool { return e.noRoute }

// Unauthorized reports whether the server has refused the key or the token.
func (e *Error) Unauthorized() bool { return e.Status == http.StatusUnauthorized }

// NeedsPassword reports whether the password of a paste was missing or wrong.
func (e *Error) NeedsPassword() bool { return e.locked }

// FromS3 reports whether the S3 API sent the response.
func (e *Error) FromS3() bool { return e.fromS3 }

// IsFromS3 reports whether the S3 API sent a response with these headers.
func IsFromS3(h http.Header) bool { return h.Get("X-Amz-Request-Id") != "" }

// Unwrap returns the underlying error if the failure was on the client side, and nil otherwise.
func (e *Error) Unwrap() error { return e.err }

func (e *Error) Error() string {
	switch {
	case e.Status == 0:
		return e.message
	case e.code == "":
		return fmt.Sprintf("the server answered %d: %s", e.Status, e.message)
	}
	parts := []string{fmt.Sprintf("%s (%s, %d)", e.message, e.code, e.Status)}
	for name, value := range e.eachDetail {
		parts = append(parts, name+": "+value)
	}
	return strings.Join(parts, "; ")
}

// Plain describes the error for a person: without codes, and with only the details that the message lacks.
func (e *Error) Plain() string {
	if e.code == "" && (e.foreign || e.Status >= http.StatusInternalServerError) {
		return e.Error() // the status may be all that a proxy says
	}
	var facts []string
	for name, value := range e.eachDetail {
		isCode := name == "reason" && e.code != errcode.InvalidParameter // there, a detail has the name of its parameter
		if !isCode && !containsWords(e.message, value) {
			facts = append(facts, name+": "+value)
		}
	}
	switch {
	case len(facts) == 0:
		return e.message
	case strings.HasPrefix(e.message, "Missing or invalid parameter"): // nodes use its code for other sentences too
		return "Missing or invalid " + strings.Join(facts, "; ")
	}
	return e.message + " (" + strings.Join(facts, "; ") + ")"
}

// containsWords is like strings.Contains, but does not find 12 in 120.
func containsWords(text, part string) bool {
	found, _ := regexp.MatchString(`(^|\W)`+regexp.QuoteMeta(part)+`($|\W)`, text) // the part is quoted
	return found
}

// eachDetail yields the details in the order of their names.
func (e *Error) eachDetail(yield func(name, value string) bool) {
	for _, name := range slices.Sorted(maps.Keys(e.details)) {
		value := e.details[name]
		if field, ok := value.(string); ok && e.details[field] != nil {
			continue // the value is only the name of another detail
		}
		if n, ok := value.(float64); ok {
			value = strconv.FormatFloat(n, 'f', -1, 64) // without an exponent
		}
		if !yield(name, fmt.Sprint(value)) {
			return
		}
	}
}

// isRetryable reports whether the same request may succeed later or through another node.
func (e *Error) isRetryable() bool {
	if e.Detail("reason") == errcode.ContentLost {
		return false
	}
	isBusy := e.Status == http.StatusServiceUnavailable || e.Status == http.StatusTooManyRequests || e.code == errcode.IdempotencyInProgress
	return isBusy || e.partial
}

// Request is one call of the API.
type Request struct {
	Method, Path string
	Header       map[string]string
	Body         func() (body io.ReadCloser, size int64, err error) // called for each attempt; nil: no body
	Write        bool                                               // adds an Idempotency-Key unless Header has one, which makes a retry safe
	// Once marks a write to an API that does not support Idempotency-Key. Such a request is retried
	// only if it is certain that no node has carried it out.
	Once bool

	copiedBytes  int64 // that the node may have to copy before it responds, which takes as long as an upload
	isDownload   bool  // the caller watches and continues the body of a successful response
	timesOverdue int   // earlier attempts that ended with errOverdue
	// isRunning reports whether the node is still busy with the request. If it is nil, a live node counts as busy.
	isRunning func(context.Context) bool
}

// Do sends a request, retrying until it succeeds, times out, or a node rejects it permanently with an
// *Error. Each retry goes to the next node, and Do pauses once all nodes have failed. If every node's
// Retry-After exceeds c.Timeout, as when the disks are full, Do returns the last error without waiting.
//
// A response whose first 4 MiB break off or stall is retried like a lost one. Use [Client.Download] for larger responses.
func (c *Client) Do(ctx context.Context, r Request) (*http.Response, error) {
	resp, err := c.retry(ctx, r)
	if r.Write && r.Method == http.MethodDelete && lacksRoomForResult(err) { // a full account must be able to delete
		r.Write, r.Once = false, true
		return c.retry(ctx, r)
	}
	return resp, err
}

// errEarlierAttempt is added to a refusal that says nothing about the attempts before it.
var errEarlierAttempt = errors.New("an earlier attempt may have been carried out")

func (c *Client) retry(ctx context.Context, r Request) (*http.Response, error) {
	var wasUnclear bool
	resp, err := c.sendUntilAnswered(ctx, r, &wasUnclear)
	if r.Write && wasUnclear && (hadNoEffect(err) || IsOverQuota(err)) { // the earlier attempt may be what fills the quota
		return nil, fmt.Errorf("%w; %w", err, errEarlierAttempt)
	}
	return resp, err
}

// sendUntilAnswered sets wasUnclear if any attempt that failed may have been carried out.
func (c *Client) sendUntilAnswered(ctx context.Context, r Request, wasUnclear *bool) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	limit := newWaitLimit(c.Timeout, func() { cancel(ErrTimeout) })
	defer limit.stop() // the timeout does not cover what the caller reads
	idem := ""
	if r.Write {
		idem = cmp.Or(r.Header["Idempotency-Key"], rand.Text())
	}
	p := pauses{c: c, began: time.Now(), next: minRetryPause, told: c.Waiting == nil}
	var last error // the failure to report; an attempt that is cut off by the timeout does not overwrite it
	for try := 1; ; try++ {
		var connected atomic.Bool
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
		resp, err := c.sendOnce(httptrace.WithClientTrace(ctx, trace), r, idem, limit)
		if err == nil {
			c.replayed = c.replayed && try == 1 // after a retry, the replay may be of this call's own write
			return resp, nil
		}
		*wasUnclear = *wasUnclear || Unclear(err)
		last = failureToReport(ctx, last, err)
		asks, again := r.shouldRetry(err)
		if !again {
			return nil, err
		}
		if connected.Load() && !isResponse(last) && errors.Is(context.Cause(ctx), ErrTimeout) { // a node without a leader waits before it refuses
			return nil, fmt.Errorf("%w; %s accepted the connection but has not responded. It may be overloaded or waiting for a quorum", ErrTimeout, c.URL())
		}
		if errors.Is(err, errOverdue) { // it cannot recur at uploadRateMin
			r.timesOverdue++
			p.began = time.Now()
		}
		if time.Since(p.began) >= c.Timeout {
			return nil, fmt.Errorf("%w; the last response was: %w", ErrTimeout, last)
		}
		c.next++
		wait, useless := p.nextDelay(try, err, asks)
		if useless {
			return nil, err
		}
		if wait > 0 && ctx.Err() == nil {
			p.reportWaiting(last, wait)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%w; the last response was: %w", context.Cause(ctx), last)
		case <-time.After(wait):
		}
	}
}

// failureToReport chooses between an earlier failure, which may be nil, and the latest. A node's response, such as a lost
// quorum, explains more than the refused connection of another node.
func failureToReport(ctx context.Context, earlier, latest error) error {
	if earlier == nil || ctx.Err() == nil && (isResponse(latest) || !isResponse(earlier)) {
		return latest
	}
	return earlier
}

// pauses is the backoff state of one request. It decides how long to wait between attempts.
type pauses struct {
	c     *Client
	began time.Time
	next  time.Duration // the least pause after all nodes have failed
	asked time.Duration // the shortest pause that a node asked for in this round
	told  bool          // Client.Waiting was called already, or is nil
}

// nextDelay returns how long to wait after a failed attempt. The argument `asks` is the node's Retry-After, or 0. It
// sets `useless` if retrying is pointless: the error is permanent, or every node's Retry-After exceeds the timeout.
func (p *pauses) nextDelay(try int, err error, asks time.Duration) (wait time.Duration, useless bool) {
	if (try-1)%len(p.c.urls) == 0 || asks < p.asked {
		p.asked = asks
	}
	if try%len(p.c.urls) != 0 {
		return 0, false // try the next node without a pause
	}
	if isPermanentFailure(err) || p.asked > p.c.Timeout {
		return 0, true
	}
	wait = max(min(p.asked, maxRetryPause), p.next)
	p.next = min(2*p.next, maxRetryPause)
	return wait, false
}

// reportWaiting calls Client.Waiting before a pause of the length `wait`, if it is time to.
func (p *pauses) reportWaiting(last error, wait time.Duration) {
	elapsed := time.Since(p.began)
	due := elapsed >= startingMax || elapsed+wait >= p.c.Timeout
	if isResponse(last) {
		due = elapsed+wait >= silentMax
	}
	if due && !p.told {
		p.told = true
		p.c.Waiting(last, max(p.c.Timeout-elapsed, time.Second).Round(time.Second))
	}
}

// isResponse reports whether an error is a server's response.
func isResponse(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status != 0
}

// Probe sends one request without a key or a body, and returns the response whatever its status.
func (c *Client) Probe(ctx context.Context, method, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.URL()+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Close = true
	return c.roundTrip(req, work{})
}

// shouldRetry reports whether the request may be sent again after an error, and how long the node wants
// the client to wait.
func (r Request) shouldRetry(err error) (wait time.Duration, ok bool) {
	if r.Once && !hadNoEffect(err) {
		return 0, false
	}
	if ae, responded := errors.AsType[*Error](err); responded {
		return ae.retry, ae.isRetryable()
	}
	return 0, true
}

// IsOverQuota reports whether a node has refused a request for lack of storage. The paste APIs do so with status 403.
func IsOverQuota(err error) bool {
	e, responded := errors.AsType[*Error](err)
	return responded && e.code == errcode.InsufficientStorage
}

// lacksRoomForResult reports whether a node has refused a request because the account's quota has no room to store the
// result for its Idempotency-Key.
func lacksRoomForResult(err error) bool {
	e, responded := errors.AsType[*Error](err)
	if !responded || e.Status != http.StatusInsufficientStorage {
		return false
	}
	reason, _ := e.Detail("reason").(string)
	return strings.HasSuffix(reason, "quota_answers")
}

// isPermanentFailure reports whether a retry of the connection would fail in the same way: the node speaks
// plain HTTP, or its certificate is not valid for this client.
func isPermanentFailure(err error) bool {
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return distrusted || errors.Is(err, http.ErrSchemeMismatch)
}

// hadNoEffect reports whether a failed request had no effect on any node: it was not sent, or the
// node says that it did nothing.
func hadNoEffect(err error) bool {
	if ae, ok := errors.AsType[*Error](err); ok {
		return ae.noTrace
	}
	dial, ok := errors.AsType[*net.OpError](err)
	return ok && dial.Op == "dial"
}

// Unclear reports whether a node may have carried out a request that failed.
func Unclear(err error) bool {
	if errors.Is(err, errEarlierAttempt) {
		return true
	}
	e, responded := errors.AsType[*Error](err)
	return err != nil && !hadNoEffect(err) && (!responded || e.Status >= http.StatusInternalServerError)
}

// ErrTimeout means that no attempt succeeded within the client's timeout.
var ErrTimeout = errors.New("gave up after the timeout")

// waitLimit is an idle timeout. It calls a function unless renew is called at least once per duration `maximum`.
type waitLimit struct {
	maximum time.Duration
	timer   *time.Timer
	stopped atomic.Bool
}

func newWaitLimit(maximum time.Duration, giveUp func()) *waitLimit {
	p := &waitLimit{maximum: maximum}
	p.timer = time.AfterFunc(maximum, func() {
		if !p.stopped.Load() {
			giveUp()
		}
	})
	return p
}

// renew restarts the timer, unless it has fired or was stopped.
func (p *waitLimit) renew() {
	if p.timer.Stop() {
		p.timer.Reset(p.maximum)
	}
}

// Write implements io.Writer. Any bytes count as progress.
func (p *waitLimit) Write(b []byte) (int, error) {
	p.renew()
	return len(b), nil
}

func (p *waitLimit) stop() {
	p.stopped.Store(true) // in case a concurrent renew restarts the timer
	p.timer.Stop()
}

// sendOnce makes one attempt at a request. It restarts the timer in `limit` whenever a part of either body has passed.
func (c *Client) sendOnce(ctx context.Context, r Request, idem string, limit *waitLimit) (*http.Response, error) {
	var body io.Reader // not *sentBody: a nil pointer in an interface would count as a body
	var sent *sentBody
	if r.Body != nil {
		rc, n, err := r.Body()
		if err != nil {
			return nil, &Error{message: err.Error(), err: err}
		}
		defer func() { _ = rc.Close() }() // it was only read
		sent = &sentBody{ReadCloser: rc, limit: limit, left: n}
		body = sent
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, c.URL()+r.Path, body)
	if err != nil {
		return nil, &Error{message: err.Error(), err: err}
	}
	if sent != nil {
		req.ContentLength = sent.left
	}
	for k, v := range r.Header {
		req.Header.Set(k, v)
	}
	if c.Key != "" {
		if !httpguts.ValidHeaderFieldValue(c.Key) { // the transport's own error would look like a network error
			return nil, &Error{message: "the key has line breaks or control characters"}
		}
		req.Header.Set("Authorization", cmp.Or(c.Scheme, "Bearer")+" "+c.Key)
	}
	if idem != "" {
		req.Header.Set("Idempotency-Key", idem)
	}
	resp, err := c.exchange(req, r, limit)
	if sent != nil && err != nil {
		if fault := sent.fault.Load(); fault != nil {
			return nil, &Error{message: (*fault).Error(), err: *fault}
		}
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode < 300 {
		c.replayed = resp.Header.Get("Idempotency-Replayed") == "true"
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }()
	refused := ReadError(resp)
	refused.Node, refused.Path = c.URL(), r.Path
	return nil, refused
}

// roundTrip sends a request and reports it to c.Tried.
func (c *Client) roundTrip(req *http.Request, w work) (*http.Response, error) {
	began := time.Now()
	watched, stop := c.watchResponse(req, w)
	resp, err := c.http.Do(watched)
	stop()
	switch {
	case c.Tried == nil:
	case err != nil:
		c.Tried(req.Method, req.URL.Redacted(), fmt.Sprint(errors.Unwrap(err)), time.Since(began))
	default:
		c.Tried(req.Method, req.URL.Redacted(), resp.Status, time.Since(began))
	}
	return resp, err
}

// ErrChanged means that a body has another size than the client announced.
var ErrChanged = errors.New("the content changed while it was sent")

// sentBody is the body of a request. It remembers the first error of reading it, so that a fault of
// the client's own file is not taken for a fault of the connection.
type sentBody struct {
	io.ReadCloser

	limit  *waitLimit
	left   int64 // bytes that are announced and not read yet
	closed atomic.Bool
	fault  atomic.Pointer[error]
}

// Read implements io.Reader.
func (b *sentBody) Read(p []byte) (int, error) {
	b.limit.renew() // progress: the connection has accepted the previous bytes
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	var fault error
	switch {
	case b.left < 0, errors.Is(err, io.EOF) && b.left > 0:
		fault = ErrChanged
	case err != nil && !errors.Is(err, io.EOF):
		fault = err
	}
	if fault != nil && !b.closed.Load() { // the transport closes a body that it no longer needs
		b.fault.CompareAndSwap(nil, &fault)
	}
	return n, err
}

// Close implements io.Closer.
func (b *sentBody) Close() error {
	b.closed.Store(true)
	return b.ReadCloser.Close()
}

// httpsOnly are the error texts that Go's server and nginx return for plain HTTP on an HTTPS port.
var httpsOnly = []string{"HTTP request to an HTTPS server", "HTTP request was sent to HTTPS port"}

// ReadError turns a response with a status of 300 or more into an Error. The caller must close the body.
func ReadError(resp *http.Response) *Error {
	e := &Error{Status: resp.StatusCode, message: resp.Status, fromS3: IsFromS3(resp.Header)}
	var b struct {
		Error string `json:"error"`
		Code  string `json:"code"`
		// Details may be any JSON value. In errors about invalid parameters it is an object.
		Details any  `json:"details"`
		Locked  bool `json:"password_required"`
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, responseMax))
	switch {
	case json.Unmarshal(text, &b) == nil && b.Error != "":
		e.message = cmp.Or(resp.Header.Get("X-Error-Detail"), b.Error)
		e.code, e.locked = b.Code, b.Locked
		e.details, _ = b.Details.(map[string]any)
	case err != nil:
		e.message, e.partial = fmt.Sprintf("%s (read the response: %v)", resp.Status, err), true
	case resp.StatusCode == http.StatusBadRequest && slices.ContainsFunc(httpsOnly, func(s string) bool { return strings.Contains(string(text), s) }):
		e.message, e.code = "the port requires HTTPS, but the request was plain HTTP", errcode.HTTPSOnly
	}
	e.foreign = len(text) == 0 && !e.partial || bytes.HasPrefix(text, []byte("<"))
	e.noRoute = resp.StatusCode == http.StatusNotFound && string(text) == "404 page not found\n" // from net/http
	e.noTrace = resp.StatusCode == http.StatusTooManyRequests || resp.Header.Get("X-Outcome") == "none"
	if s, err := strconv.Atoi(resp.Header.Get("Retry-After")); err == nil && !e.partial { // a long pause would end the retries
		e.retry = time.Duration(s) * time.Second
	}
	return e
}

// Nodes returns the number of node URLs that the client has, so that a caller can try each node once.
func (c *Client) Nodes() int { return len(c.urls) }

// URL returns the URL of the node that the next call tries first. After a successful call, that is
// the node that answered.
func (c *Client) URL() string { return c.urls[c.next%len(c.urls)] }

// Replayed reports whether the last successful call had no effect, because it repeated a request
// that the cluster had already carried out.
func (c *Client) Replayed() bool { return c.replayed }

// Skip makes the next call start with the next URL.
func (c *Client) Skip() { c.next++ }

// Call sends the argument `in` as JSON and decodes the response into v. Either may be nil.
func (c *Client) Call(ctx context.Context, method, path string, in, v any) error {
	return c.callJSON(ctx, Request{Method: method, Path: path, Write: method != http.MethodGet}, in, v)
}

// CallOnce is Call for requests that are not idempotent. [Unclear] tells whether such a request may
// have been carried out although it failed.
func (c *Client) CallOnce(ctx context.Context, method, path string, in, v any) error {
	return c.callJSON(ctx, Request{Method: method, Path: path, Once: true}, in, v)
}

func (c *Client) callJSON(ctx context.Context, r Request, in, v any) error {
	r.Header = map[string]string{"Accept": "application/json"}
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		r.Header["Content-Type"] = "application/json"
		r.Body = func() (io.ReadCloser, int64, error) { return io.NopCloser(bytes.NewReader(b)), int64(len(b)), nil }
	}
	return c.callForJSON(ctx, r, v)
}

// callForJSON is [Client.Do] for a response in JSON.
func (c *Client) callForJSON(ctx context.Context, r Request, v any) error {
	resp, err := c.Do(ctx, r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return decodeResponse(resp, v)
}

// decodeResponse decodes a response into v unless that is nil.
func decodeResponse(resp *http.Response, v any) error {
	if v == nil {
		return nil
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, responseMax))
	if err != nil {
		return fmt.Errorf("read the response: %w", err)
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("unexpected response: %w", err)
	}
	return nil
}
