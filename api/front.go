package api

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/httpserver"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/timing"
)

// Limits of the requests that a node handles at a time. The node refuses further requests before it
// does any work for them.
const (
	requestsMax  = 4096
	anonymousMax = requestsMax - requestsMax/4 // requests without a known key; the other slots are for accounts
)

// requestIDMax is the length of the longest request id that a client may choose.
const requestIDMax = 64

// noSniff is the value of X-Content-Type-Options. All answers share it, which saves an allocation
// for each of them, so it must not be changed.
var noSniff = []string{"nosniff"}

// front wraps the handlers of a port. Every request to one of the APIs passes through it.
type front struct {
	next    http.Handler
	render  web.ErrorFunc // for requests that fail before any API handles them
	logger  *slog.Logger
	audit   *auditLines // nil without an audit log
	history *history
	numbers *requestMetrics
	slots   chan struct{}
	// isQuick reports whether a request is answered at once from memory, like a health check. Such requests
	// bypass the semaphore f.places, which limits concurrent requests. If isQuick is nil, no request bypasses it.
	isQuick func(*http.Request) bool
	// gate delays a request until the node may serve it, or refuses it. Every port has it.
	gate func(*http.Request) error
	// enter limits how many requests one account or one client address may have open. If it is nil, as
	// on the admin port, there is no such limit.
	enter   func(*http.Request) (with *http.Request, leave func(), err error)
	linger  *web.Linger
	onPanic func(value any, stack []byte)

	// nodeID is the value of X-Node, which all responses share. A node's name would reveal its host name to every visitor.
	nodeID []string
	// memberName returns the name by which the operator knows a node.
	memberName func(storage.NodeID) string

	plainHTTP bool
}

func newFront(s *node.Service, next http.Handler, render web.ErrorFunc) *front {
	return &front{
		next: next, render: render, logger: httpserver.SanitizingLogger(s.Logger()), numbers: newRequestMetrics(s.Metrics()), slots: make(chan struct{}, requestsMax),
		linger: web.NewLinger(s.Closing()), onPanic: s.Recovered, audit: newAuditLines(s), history: &history{s: s, bulk: map[string]time.Time{}},
		plainHTTP: s.Config().PlainHTTP, gate: requestGate(s), nodeID: []string{string(s.NodeID())}, memberName: s.MemberName,
	}
}

// withNext returns a copy of the middleware f that wraps a different handler, next. The copy shares
// f's metrics and f's limit on concurrent requests (requestsMax).
func (f *front) withNext(next http.Handler, render web.ErrorFunc) *front {
	other := *f
	other.next, other.render, other.enter = next, render, nil
	return &other
}

// ServeHTTP handles one request. It gives the request an id and ends transfers that are too slow.
// It counts and logs every request, also after a panic.
func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := time.Now()
	id := requestID(r.Header.Get("X-Request-Id"))
	h := w.Header()
	h["X-Request-Id"] = []string{id}
	h["X-Node"] = f.nodeID
	h["X-Content-Type-Options"] = noSniff
	ctx, rec := web.WithRecord(r.Context())
	ctx, _ = audit.WithTrail(ctx, f.audit != nil)
	ctx, _ = timing.WithWaits(ctx)
	rec.PlainHTTP = f.plainHTTP
	rec.Crowded = httpserver.AreConnectionsScarce(ctx)
	r = r.WithContext(ctx) // a copy, which web.EnforceMinRate requires
	r.URL = escapeSemicolons(r.URL)
	sent := web.EnforceMinRate(w, r)
	f.numbers.inFlight.Inc()
	defer func() {
		f.numbers.inFlight.Dec()
		trapped := f.recoverPanic(recover(), sent, r, rec, id)
		sent.ExtendFlushDeadline()
		took := time.Since(start)
		f.numbers.observe(r, rec, sent, start, took)
		f.logRequest(r, rec, sent, id, took)
		if trapped {
			panic(http.ErrAbortHandler)
		}
		f.linger.DrainAfterResponse(sent) // may wait, so it runs last, when the request's slot is free
	}()
	own, leave, err := f.admit(r)
	if err != nil {
		rec.Err = err
		f.render(sent, r, err)
		return
	}
	defer leave()
	f.next.ServeHTTP(sent, own)
	f.history.record(r, rec, sent.Status())
}

// escapeSemicolons returns a URL whose query has no literal semicolon. RFC 3986 allows that character, but package url
// drops the parameter that contains it.
func escapeSemicolons(u *url.URL) *url.URL {
	if !strings.Contains(u.RawQuery, ";") {
		return u
	}
	escaped := *u
	escaped.RawQuery = strings.ReplaceAll(u.RawQuery, ";", "%3B")
	return &escaped
}

// admit decides whether the node serves a request now. The caller calls `leave` when it has done so.
func (f *front) admit(r *http.Request) (with *http.Request, leave func(), err error) {
	if err := f.gate(r); err != nil {
		return r, nil, err
	}
	return f.acquireSlots(r)
}

// acquireSlots counts a request against two concurrency limits: the node's overall limit, and the limit of
// the request's account or client address. Calling the returned function `leave` releases both slots.
func (f *front) acquireSlots(r *http.Request) (with *http.Request, leave func(), err error) {
	if f.isQuick != nil && f.isQuick(r) {
		return r, func() {}, nil
	}
	select {
	case f.slots <- struct{}{}:
	default:
		return r, nil, errOverloaded
	}
	free := func() { <-f.slots }
	if f.enter == nil {
		return r, free, nil
	}
	with, own, err := f.enter(r)
	if err != nil {
		free()
		return r, nil, err
	}
	return with, func() { own(); free() }, nil
}

// requestGate returns [front.gate]. Health checks and the cluster's status pass, because they explain why the node
// waits.
func requestGate(s *node.Service) func(*http.Request) error {
	return func(r *http.Request) error {
		isReport := isGetOrHead(r) && (isHealthPath(r.URL.Path) || r.URL.Path == "/api/admin/cluster")
		if isMinIOHealth(r) || isReport && !isS3Request(r, s.Config().S3Domain) {
			return nil
		}
		if s.IsInWrongCluster() {
			return errWrongCluster
		}
		return s.AwaitFloor(r.Context())
	}
}

// errWrongCluster protects the clients that ignore readiness. The node may have old data and revoked keys, and the nodes in
// --join would never see its writes.
var errWrongCluster = &storage.Error{
	Op: "api.requestGate", Kind: storage.KindUnavailable, Code: errcode.WrongCluster,
	Text: "This node serves no requests, because it belongs to another cluster than the nodes that it should join. Its operator must correct that",
}

var errOverloaded = &storage.Error{Op: "api.acquireSlots", Kind: storage.KindUnavailable, Code: errcode.Overloaded}

// requestID returns the client's own id if it is safe to log, or else a new one.
func requestID(given string) string {
	if given != "" && len(given) <= requestIDMax && strings.Trim(given, web.Alphanumeric+"._-") == "" {
		return given
	}
	return rand.Text()
}

// recoverPanic turns a panic into a response with status 500 if nothing was sent yet. It returns true if the
// caller must cut the connection, because a part of the response was sent already.
func (f *front) recoverPanic(panicked any, sent *web.Response, r *http.Request, rec *web.Record, id string) bool {
	if panicked == nil {
		return false
	}
	if err, ok := panicked.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		return true
	}
	stack := debug.Stack()
	f.logger.Error("panic in a handler", "id", id, "route", rec.Route, "panic", panicked, httpserver.StackKey, string(stack))
	f.onPanic(panicked, stack)
	rec.Err = storage.E("api.recoverPanic", storage.KindInternal, errors.New("panic"))
	if sent.Status() != 0 {
		return true
	}
	render := rec.Render
	if render == nil {
		render = f.render
	}
	render(sent, r, rec.Err)
	return false
}
