package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// journal is a log that a test may read while the node writes it.
type journal struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.Write(p)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.String()
}

// testFront is a front without a node, with one place, before routes of a test.
func testFront(t *testing.T) (*front, *web.Router, *journal) {
	t.Helper()
	log := &journal{}
	rt := web.NewRouter("test", hashbin.WriteError, nil)
	return &front{
		next: rt, render: hashbin.WriteError, logger: slog.New(slog.NewJSONHandler(log, nil)),
		numbers: newRequestMetrics(prometheus.NewRegistry()), slots: make(chan struct{}, 1),
		linger: web.NewLinger(t.Context()), onPanic: func(any, []byte) {},
		gate: func(*http.Request) error { return nil },
	}, rt, log
}

func do(t *testing.T, h http.Handler, target string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, http.NoBody)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestRequestIDs(t *testing.T) {
	t.Parallel()
	f, _, log := testFront(t)
	for _, id := range []string{"a", "A.b_c-9", strings.Repeat("x", requestIDMax)} {
		if got := do(t, f, "/", "X-Request-Id", id).Header().Get("X-Request-Id"); got != id {
			t.Errorf("%q became %q", id, got)
		}
		if !strings.Contains(log.String(), `"id":"`+id+`"`) {
			t.Errorf("%q is not in the log", id)
		}
	}
	seen := map[string]bool{}
	for _, id := range []string{"", "with blank", "line\nbreak", `quote"`, "é", strings.Repeat("x", requestIDMax+1)} {
		got := do(t, f, "/", "X-Request-Id", id).Header().Get("X-Request-Id")
		if got == "" || got == id || seen[got] || len(got) > requestIDMax {
			t.Errorf("%q became %q", id, got)
		}
		seen[got] = true
	}
}

// A panic is a 500 in the dialect's format and says nothing about itself; one
// after the first byte costs the connection.
func TestPanicsAreTrapped(t *testing.T) {
	t.Parallel()
	f, rt, log := testFront(t)
	var handedOn []any
	f.onPanic = func(value any, stack []byte) {
		if bytes.Contains(stack, []byte("TestPanicsAreTrapped")) {
			handedOn = append(handedOn, value)
		}
	}
	rt.Handle(http.MethodGet, "/panics", web.NoBody, func(http.ResponseWriter, *http.Request, httprouter.Params) error { panic("SECRET") })
	rt.Handle(http.MethodGet, "/late", web.NoBody, func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) error {
		_, _ = io.WriteString(w, "half")
		panic("late")
	})
	rt.Handle(http.MethodGet, "/aborts", web.NoBody, func(http.ResponseWriter, *http.Request, httprouter.Params) error { panic(http.ErrAbortHandler) })
	w := do(t, f, "/panics")
	want := `{"error":"Internal server error","code":"internal_error","details":{}}`
	if w.Code != http.StatusInternalServerError || w.Body.String() != want || w.Header().Get("X-Request-Id") == "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if !strings.Contains(log.String(), "panic in a handler") || !strings.Contains(log.String(), `"status":500`) {
		t.Errorf("the log does not tell: %s", log)
	}
	for _, path := range []string{"/late", "/aborts"} {
		func() {
			defer func() {
				if err, ok := recover().(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
					t.Errorf("%s: the connection stays: %v", path, err)
				}
			}()
			do(t, f, path)
		}()
	}
	if n := len(f.slots); n != 0 {
		t.Errorf("%d places are still taken", n)
	}
	if want := []any{"SECRET", "late"}; !slices.Equal(handedOn, want) {
		t.Errorf("the node gets %v, want %v", handedOn, want)
	}
}

// Where nothing matched there is no dialect to ask; the format is ours.
func TestPanicWithoutRoute(t *testing.T) {
	t.Parallel()
	f, _, _ := testFront(t)
	f.next = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("early") })
	if w := do(t, f, "/"); w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "internal_error") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestTooManyRequests(t *testing.T) {
	t.Parallel()
	f, rt, _ := testFront(t)
	started, end := make(chan struct{}), make(chan struct{})
	rt.Handle(http.MethodGet, "/slow", web.NoBody, func(http.ResponseWriter, *http.Request, httprouter.Params) error {
		close(started)
		<-end
		return nil
	})
	var wg sync.WaitGroup
	wg.Go(func() { do(t, f, "/slow") })
	<-started
	w := do(t, f.withNext(http.NotFoundHandler(), hashbin.WriteError), "/other") // another port's front has the same places
	if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), "overloaded") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	close(end)
	wg.Wait()
	if w := do(t, f, "/other"); w.Code != http.StatusNotFound {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// openNode starts a node of its own, whose configuration edits may change, and returns
// its log.
func openNode(t *testing.T, edits ...func(*node.Config)) (*node.Node, *journal) {
	t.Helper()
	log := &journal{}
	cfg := node.Config{
		DataDir: t.TempDir(), Name: "n0", Secret: []byte(cluster.NewSecret()),
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Admin: "127.0.0.1:0",
		FreeFloorBytes: -1, CacheBytes: 1 << 20, Version: "test",
		Logger:         slog.New(slog.NewJSONHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	for _, edit := range edits {
		edit(&cfg)
	}
	n, err := node.Open(t.Context(), cfg, New)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(30*time.Second))
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(30*time.Second))
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	return n, log
}

type response struct {
	status int
	header http.Header
	body   string
}

func request(t *testing.T, method, url, body string, header ...string) response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testenv.Scale(30 * time.Second)}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response{resp.StatusCode, resp.Header, string(b)}
}

// Whatever is sent, the log holds no key, no token, no query and no header.
func TestLogHoldsNoSecrets(t *testing.T) {
	t.Parallel()
	n, log := openNode(t)
	public, token := "http://"+n.Addresses().HTTP, n.AdminToken()
	var account struct{ ID string }
	a := request(t, http.MethodPost, public+"/api/admin/accounts", `{"email":"BODYSECRET@example.com","name":"N","balance_cents":100}`, "Authorization", "Bearer "+token)
	if err := json.Unmarshal([]byte(a.body), &account); err != nil {
		t.Fatal(a.body)
	}
	var key struct{ Key string }
	a = request(t, http.MethodPost, public+"/api/admin/accounts/"+account.ID+"/apikeys", `{"name":"N"}`, "X-Admin-Token", token)
	if err := json.Unmarshal([]byte(a.body), &key); err != nil || key.Key == "" {
		t.Fatal(a.body)
	}
	wrong := "hb_live_WRONGSECRET000000000000000000000"
	for _, header := range [][]string{
		{"Authorization", "Bearer " + key.Key},
		{"Authorization", "ApiKey " + key.Key},
		{"X-API-Key", key.Key},
		{"Authorization", "Bearer " + wrong},
		{"Authorization", wrong},
		{"Cookie", "session=COOKIESECRET"},
		{"Idempotency-Key", "IDEMSECRET", "Authorization", "Bearer " + key.Key},
		{"X-Request-Id", "known-id"},
	} {
		for _, path := range []string{"/api/balance", "/api/nowhere", "/api/content", "/QUERYLESS", "/" + key.Key, "/raw/" + wrong} {
			request(t, http.MethodGet, public+path+"?api_key=QUERYSECRET&token="+key.Key, "", header...)
			request(t, http.MethodPost, public+path+"?api_key=QUERYSECRET", `{"x":"BODYSECRET"`, header...)
		}
	}
	request(t, http.MethodGet, public+"/raw/"+strings.Repeat("a", 30_000), "")
	text := log.String()
	for line := range strings.Lines(text) {
		if strings.Contains(line, `"msg":"request"`) && len(line) > 2000 {
			t.Errorf("a request writes a line of %d bytes: %.300s", len(line), line)
		}
	}
	if !strings.Contains(text, `"id":"known-id"`) || !strings.Contains(text, `"route":"/api/balance"`) {
		t.Fatal("the requests are not in the log")
	}
	for _, secret := range []string{key.Key, token, "WRONGSECRET", "QUERYSECRET", "BODYSECRET", "COOKIESECRET", "IDEMSECRET", "hb_live_", "Bearer "} {
		if at := strings.Index(text, secret); at >= 0 {
			t.Errorf("%s is in the log: %.200s", secret, text[max(0, at-100):])
		}
	}
}

func TestHealth(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	public, adminURL := "http://"+n.Addresses().HTTP, "http://"+n.Addresses().Admin
	for _, base := range []string{public, adminURL} {
		for path, want := range map[string]string{"/livez": `{"live":true}`, "/readyz": `{"ready":true}`} {
			a := request(t, http.MethodGet, base+path, "")
			if a.status != http.StatusOK || a.body != want || a.header.Get("Cache-Control") != "no-store" {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
			if a := request(t, http.MethodHead, base+path, ""); a.status != http.StatusOK || a.body != "" {
				t.Errorf("HEAD %s: %d %s", path, a.status, a.body)
			}
		}
	}
	// One node has one copy of everything.
	if a := request(t, http.MethodGet, public+"/healthz", ""); a.status != http.StatusOK || a.body != `{"status":"degraded","ready":true,"reasons":["single_copy"]}` {
		t.Errorf("in public: %d %s", a.status, a.body)
	}
	a := request(t, http.MethodGet, adminURL+"/healthz", "")
	var h health.Health
	if err := json.Unmarshal([]byte(a.body), &h); err != nil {
		t.Fatal(err)
	}
	if a.status != http.StatusOK || !h.Ready || len(h.Reasons) != 1 || h.Reasons[0].Code != "single_copy" || h.Reasons[0].Text == "" || h.Reasons[0].Since.IsZero() {
		t.Errorf("in full: %d %s", a.status, a.body)
	}
}

func TestCodesOnly(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		health health.Health
		want   string
	}{
		{health.Health{Status: "ok", Ready: true}, `{"status":"ok","ready":true,"reasons":[]}`},
		{health.Health{Status: "unavailable", Reasons: []health.Reason{{Code: "no_leader", Text: "n1", Count: 3}, {Code: "node_down"}}}, `{"status":"unavailable","ready":false,"reasons":["no_leader","node_down"]}`},
	} {
		b, err := json.Marshal(publicHealthReport(tt.health))
		if err != nil || string(b) != tt.want {
			t.Errorf("%s, want %s", b, tt.want)
		}
	}
}

func TestAdminPort(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	public, adminURL := "http://"+n.Addresses().HTTP, "http://"+n.Addresses().Admin
	request(t, http.MethodGet, public+"/api/balance", "")
	a := request(t, http.MethodGet, adminURL+"/metrics", "")
	for _, want := range []string{
		`ringbin_http_requests_total{dialect="hashbin",method="GET",route="/api/balance",status="401"} 1`,
		"ringbin_http_requests_in_flight ", "ringbin_http_request_seconds_bucket", "ringbin_http_sent_bytes_total",
		"ringbin_http_first_byte_seconds_bucket", "ringbin_ready 1", "ringbin_store_floor_bytes 0",
		"\nraft_", "\nmemberlist_", // the libraries' own
	} {
		if !strings.Contains(a.body, want) {
			t.Errorf("no %s in the metrics", want)
		}
	}
	if a := request(t, http.MethodGet, adminURL+"/debug/pprof/", ""); a.status != http.StatusOK || !strings.Contains(a.body, "goroutine") {
		t.Errorf("pprof: %d", a.status)
	}
	for _, path := range []string{"/metrics", "/debug/pprof/", "/debug/pprof/cmdline"} {
		if a := request(t, http.MethodGet, public+path, ""); a.status != http.StatusNotFound {
			t.Errorf("%s in public: %d %s", path, a.status, a.body)
		}
	}
	if a := request(t, http.MethodGet, adminURL+"/api/balance", ""); a.status != http.StatusNotFound {
		t.Errorf("a customer's endpoint on the admin port: %d", a.status)
	}
	a = request(t, http.MethodGet, adminURL+"/api/admin/settings", "", "Authorization", "Bearer "+n.AdminToken())
	if a.status != http.StatusOK || a.header.Get("X-Request-Id") == "" {
		t.Errorf("the operator's endpoints: %d %s", a.status, a.body)
	}
}

func TestDocumentIsServed(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	for name, document := range map[string][]byte{"hashbin": hashbin.OpenAPI, "admin": admin.OpenAPI} {
		a := request(t, http.MethodGet, "http://"+n.Addresses().HTTP+"/openapi/"+name+".yaml", "")
		if a.status != http.StatusOK || a.body != string(document) || a.header.Get("Content-Type") != "application/yaml" ||
			a.header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("%s: %d %v", name, a.status, a.header)
		}
	}
}

// TestFirstByteExcludesTransfer checks that a long download does not count as a slow response, and that a request that
// never got a response does.
func TestFirstByteExcludesTransfer(t *testing.T) {
	t.Parallel()
	for responds, want := range map[bool]time.Duration{true: time.Second, false: time.Hour} {
		reg := prometheus.NewRegistry()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		ctx, rec := web.WithRecord(r.Context())
		sent := web.EnforceMinRate(httptest.NewRecorder(), r.WithContext(ctx))
		if responds {
			sent.WriteHeader(http.StatusOK)
		}
		newRequestMetrics(reg).observe(r, rec, sent, sent.StartTime().Add(-time.Second), time.Hour)
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		sums := map[string]float64{}
		for _, f := range families {
			sums[f.GetName()] = f.GetMetric()[0].GetHistogram().GetSampleSum()
		}
		if sums["ringbin_http_first_byte_seconds"] != want.Seconds() || sums["ringbin_http_request_seconds"] != time.Hour.Seconds() {
			t.Errorf("responds: %t: the sums are %v, want %s until the first byte and an hour in all", responds, sums, want)
		}
	}
}

// A client's method is no label of its own.
func TestMethodsAsLabels(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	numbers := newRequestMetrics(reg)
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(t.Context(), "SECRETMETHOD", "/", http.NoBody)
	numbers.observe(r, &web.Record{Err: storage.E("x", storage.KindInternal, nil)}, web.EnforceMinRate(w, r), time.Now(), time.Second)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if strings.Contains(f.String(), "SECRETMETHOD") {
			t.Errorf("%s has it", f.GetName())
		}
	}
}

func TestLogOmitsNames(t *testing.T) {
	t.Parallel()
	named := func(cause error) error {
		return &storage.Error{Op: "outer", Kind: storage.KindOf(cause), Text: "secret.txt: failed", Err: cause}
	}
	for want, c := range map[string]struct {
		status int
		err    error
	}{
		"outer: taken": {http.StatusConflict, named(&storage.Error{Op: "inner", Kind: storage.KindConflict, Code: "taken", Err: errors.New("secret.txt")})},
		"outer: no room: outer: no room: inner: no room: disk": {http.StatusInsufficientStorage, named(named(storage.E("inner", storage.KindFull, errors.New("disk"))))},
		"plain": {http.StatusBadRequest, errors.New("plain")},
	} {
		if got := errorForLog(&web.Record{Err: c.err}, c.status); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestStatsHideDeduplication checks that the public statistics change in the same way for new and for known content.
func TestStatsHideDeduplication(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	figures := func() string {
		_, list, _ := strings.Cut(d.get("/stats", "").body, "<dl")
		list, _, _ = strings.Cut(list, "</dl>")
		return list
	}
	before := figures()
	if a := request(t, http.MethodPut, d.base+"/guess.txt", strings.Repeat("new content ", 100)); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	if after, want := figures(), strings.Replace(before, "Pastes</dt><dd>0", "Pastes</dt><dd>1", 1); after != want || after == before {
		t.Errorf("a paste has changed the figures from %s to %s", before, after)
	}
}

func TestClientThatHangsUpCausesNoServerError(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		cause, err error
		want       string
	}{
		"hang-up":                     {context.Canceled, fmt.Errorf("read: %w", context.Canceled), `"level":"INFO".*"status":499`},
		"hang-up while a peer works":  {context.Canceled, storage.E("x", storage.KindUnavailable, nil), `"level":"INFO".*"status":499`},
		"hang-up beside a disk error": {context.Canceled, storage.E("x", storage.KindInternal, io.ErrShortWrite), `"level":"WARN".*"status":500`},
		"shutdown":                    {io.ErrClosedPipe, storage.E("x", storage.KindUnavailable, context.Canceled), `"level":"WARN".*"status":503`},
	} {
		f, rt, log := testFront(t)
		ctx, cancel := context.WithCancelCause(t.Context())
		rt.Handle(http.MethodGet, "/slow", web.NoBody, func(http.ResponseWriter, *http.Request, httprouter.Params) error {
			cancel(tt.cause)
			return tt.err
		})
		w := httptest.NewRecorder()
		f.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/slow", http.NoBody))
		if !regexp.MustCompile(tt.want).MatchString(log.String()) || w.Code < http.StatusInternalServerError {
			t.Errorf("%s: sent %d, and logged %s", name, w.Code, log)
		}
	}
}

func TestSemicolonIsPartOfAQueryValue(t *testing.T) {
	t.Parallel()
	f, rt, _ := testFront(t)
	rt.Handle(http.MethodGet, "/echo", web.NoBody, func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
		_, err := io.WriteString(w, r.URL.Query().Get("a"))
		return err
	})
	if got := do(t, f, "/echo?a=attachment;filename=b.txt&c=d").Body.String(); got != "attachment;filename=b.txt" {
		t.Errorf("the value is %q", got)
	}
}
