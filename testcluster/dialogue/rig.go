package dialogue

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/testcluster/testenv"
)

// Timeouts after which a test fails.
const (
	startWait    = 30 * time.Second
	responseWait = 30 * time.Second
)

// Host is the value of the Host header in requests that do not set one.
const Host = "bin.example"

// Fixture is a node under test, with everything that a test needs to send requests to it.
type Fixture struct {
	Node    *node.Node // nil if the node is another process
	Log     *LogBuffer
	dialect *Dialect
	process *Process
}

// Process is a node that runs as a process of its own.
type Process struct {
	HTTP, Admin string        // addresses of the public and the admin port
	Operator    string        // the operator's token
	Log         func() string // returns the log so far
}

// Attach returns a Fixture for a node that runs in another process.
func (d *Dialect) Attach(p Process) *Fixture { return &Fixture{dialect: d, process: &p} }

// operatorToken returns the operator's token.
func (r *Fixture) operatorToken() string {
	if r.process != nil {
		return r.process.Operator
	}
	return r.Node.AdminToken()
}

// address returns the address of the public port or the admin port.
func (r *Fixture) address(adminPort bool) string {
	switch {
	case r.process != nil && adminPort:
		return r.process.Admin
	case r.process != nil:
		return r.process.HTTP
	case adminPort:
		return r.Node.Addresses().Admin
	}
	return r.Node.Addresses().HTTP
}

// logText returns the node's log so far.
func (r *Fixture) logText() string {
	if r.process != nil {
		return r.process.Log()
	}
	return r.Log.String()
}

// clockAtMinuteStart returns a clock that starts at the beginning of a minute. A rate
// limit per minute then does not reset in the middle of a dialogue.
func clockAtMinuteStart() func() time.Time {
	late := time.Since(time.Now().Truncate(time.Minute))
	return func() time.Time { return time.Now().Add(-late) }
}

// NewFixture starts a node and returns once it is ready. The function `configure` may be nil.
func (d *Dialect) NewFixture(t *testing.T, configure func(c *node.Config)) *Fixture {
	t.Helper()
	log := &LogBuffer{}
	cfg := node.Config{
		DataDir: t.TempDir(), Name: "n0", Secret: []byte(cluster.NewSecret()),
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Admin: "127.0.0.1:0",
		FreeFloorBytes: -1, CacheBytes: 1 << 20, Version: "test",
		Logger: slog.New(slog.NewJSONHandler(log, nil)), Clock: clockAtMinuteStart(),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	if configure != nil {
		configure(&cfg)
	}
	n, err := node.Open(t.Context(), cfg, api.New)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(startWait))
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(startWait))
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	return &Fixture{Node: n, Log: log, dialect: d}
}

// LogBuffer is a log that a test can read while the node writes to it.
type LogBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (j *LogBuffer) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.Write(p)
}

// String returns the log so far.
func (j *LogBuffer) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.String()
}

// Request is one request, as it is written to the connection.
type Request struct {
	Method, Target string
	Header         []string // each is a line "Name: value"
	Body           string
	Chunked        bool
	HangUp         bool // the client hangs up before the end of the body
	AdminPort      bool
}

// HeaderValue returns the value of the first header with that name.
func (q *Request) HeaderValue(name string) string {
	for _, line := range q.Header {
		if k, v, _ := strings.Cut(line, ":"); strings.EqualFold(k, name) {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// Encode returns the request's headers, and its body as it is sent.
func (q *Request) Encode() (head, body string) {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nConnection: close\r\n", q.Method, q.Target)
	if q.HeaderValue("Host") == "" {
		b.WriteString("Host: " + Host + "\r\n")
	}
	for _, line := range q.Header {
		b.WriteString(line + "\r\n")
	}
	body = q.Body
	switch {
	case q.Chunked:
		b.WriteString("Transfer-Encoding: chunked\r\n")
		body = ""
		if q.Body != "" {
			body = fmt.Sprintf("%x\r\n%s\r\n", len(q.Body), q.Body)
		}
		if !q.HangUp {
			body += "0\r\n\r\n"
		}
	case q.HeaderValue("Content-Length") == "" && (q.Body != "" || q.Method == http.MethodPost || q.Method == http.MethodPatch):
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(q.Body))
	}
	b.WriteString("\r\n")
	return b.String(), body
}

// Response is one response with its complete body.
type Response struct {
	Status    int
	Header    http.Header
	Body      []byte
	Continued bool // 100 Continue came before it
}

// Dial opens a connection with a deadline, so that a test can't block for ever.
func (r *Fixture) Dial(t *testing.T, adminPort bool) *net.TCPConn {
	t.Helper()
	var d net.Dialer
	conn, err := d.DialContext(t.Context(), "tcp", r.address(adminPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(testenv.Scale(responseWait))); err != nil {
		t.Fatal(err)
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		t.Fatalf("%T", conn)
	}
	return tcp
}

// Send writes a request as raw bytes, so that a test can send invalid ones. It checks the response
// with [Fixture.CheckResponse].
func (r *Fixture) Send(t *testing.T, q Request) Response {
	t.Helper()
	a, err := r.roundTrip(t, q)
	if err != nil {
		t.Fatalf("%s %s: %v", q.Method, q.Target, err)
	}
	r.CheckResponse(t, q, a)
	return a
}

func (r *Fixture) roundTrip(t *testing.T, q Request) (Response, error) {
	t.Helper()
	conn := r.Dial(t, q.AdminPort)
	defer func() { _ = conn.Close() }()
	head, wire := q.Encode()
	in := bufio.NewReader(conn)
	if !strings.EqualFold(q.HeaderValue("Expect"), "100-continue") {
		head, wire = head+wire, ""
	}
	if _, err := io.WriteString(conn, head); err != nil {
		return Response{}, err
	}
	if q.HangUp {
		if err := conn.CloseWrite(); err != nil {
			return Response{}, err
		}
	}
	a, err := ReadResponse(in, q.Method)
	if err == nil && a.Status == http.StatusContinue {
		if _, err := io.WriteString(conn, wire); err != nil {
			return Response{}, err
		}
		a, err = ReadResponse(in, q.Method)
		a.Continued = true
	}
	return a, err
}

// ReadResponse reads the next response of a connection.
func ReadResponse(in *bufio.Reader, method string) (Response, error) {
	resp, err := http.ReadResponse(in, &http.Request{Method: method})
	if err != nil {
		return Response{}, err
	}
	if resp.StatusCode == http.StatusContinue {
		return Response{Status: resp.StatusCode}, nil
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return Response{}, err
	}
	return Response{Status: resp.StatusCode, Header: resp.Header, Body: body}, nil
}

// CheckResponse checks a response against the OpenAPI description, the rules of its API, and the rules
// that all APIs share.
func (r *Fixture) CheckResponse(t *testing.T, q Request, a Response) {
	t.Helper()
	if err := errors.Join(r.dialect.ValidateResponse(t.Context(), q, a), checkCommonRules(a), r.dialect.Rules(q, a)); err != nil {
		t.Errorf("%s %s: %d %s: %v", q.Method, q.Target, a.Status, bytes.TrimSpace(a.Body), err)
	}
}

// checkCommonRules checks the rules that apply to the responses of all HTTP APIs.
func checkCommonRules(a Response) error {
	if h := a.Header; h.Get("X-Request-Id") == "" || h.Get("X-Content-Type-Options") != "nosniff" {
		return fmt.Errorf("an answer without request id or nosniff: %v", h)
	}
	return nil
}

// Call sends a JSON request with a token and returns the response. The test fails
// unless the status is below 300.
func (r *Fixture) Call(t *testing.T, method, target, token, body string) Response {
	t.Helper()
	a := r.Send(t, Request{Method: method, Target: target, Header: []string{"Authorization: Bearer " + token}, Body: body})
	if a.Status >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s", method, target, a.Status, a.Body)
	}
	return a
}

// JSONMember returns a member of a JSON answer. The test fails unless it is a string.
func (a Response) JSONMember(t *testing.T, name string) string {
	t.Helper()
	v, _ := decodeJSON(t, string(a.Body)).(map[string]any)
	s, ok := v[name].(string)
	if !ok {
		t.Fatalf("no %s in %s", name, a.Body)
	}
	return s
}
