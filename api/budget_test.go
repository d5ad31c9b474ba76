//go:build unix

package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/api/jsonbin"
	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/api/s3"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/logins"
	"ringbin/api/site/operator"
	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/testcluster/testenv"
)

const (
	// allocatedMax is how many bytes a request may allocate in addition to payloadCopies times the bytes that
	// the node read. It counts garbage too, so the peak is lower.
	allocatedMax  = 64 << 20
	payloadCopies = 4
	// readAhead is how far buffered readers may read beyond a limit.
	readAhead = 128 << 10
	// contentMax replaces the defaults of the settings that limit content, to keep the test short.
	contentMax = 1 << 20
	// cpuMax is the CPU time that a request may take. The test fails only at cpuMargin times that, because the node's
	// background work counts too, and a busy or slow machine needs more CPU time for the same work.
	cpuMax    = time.Second
	cpuMargin = 10
)

// budgetRoute is a route together with what a request to it needs.
type budgetRoute struct {
	web.Route

	api    string
	limit  web.BodyLimit
	copies bool // an S3 operation with x-amz-copy-source
}

func (r budgetRoute) String() string { return r.api + " " + r.Method + " " + r.Pattern }

// sizes returns the sizes of the bodies to send: the largest content, and that with the largest framing. The last
// size is also sent tenfold.
func (r budgetRoute) sizes() []int64 {
	switch limit := r.limit.Bytes(); {
	case limit == 0:
		return []int64{web.JSONMax}
	case limit > 100*contentMax: // a form with many files
		return []int64{contentMax / 2, contentMax}
	}
	return slices.Compact([]int64{r.limit.Content(), r.limit.Bytes()})
}

// allRoutes returns the routes of all APIs and pages, with the limits that they declare. Those that revoke the test's credentials come last.
func allRoutes(s *node.Service) (all []budgetRoute) {
	private, wizard := hashbin.NewRouter(), pastewizard.New(s)
	admin.AddRoutes(private, s)
	public := mainRouter(s).BodyLimits()
	for route := range private.BodyLimits() {
		delete(public, route)
	}
	pages := map[web.Route]web.BodyLimit{{Method: http.MethodPost, Pattern: "/submit"}: paste69.PasteLimit(s)}
	maps.Copy(pages, dashboard.New(s, dashboard.APIs{}).BodyLimits())
	maps.Copy(pages, logins.New(s, nil, nil).BodyLimits())
	maps.Copy(pages, wizard.PageBodyLimits())
	for api, limits := range map[string]map[web.Route]web.BodyLimit{
		"hashbin": public, "admin": private.BodyLimits(), "paste69": paste69.New(s, nil).BodyLimits(), "jsonbin": jsonbin.New(s).BodyLimits(),
		"pastewizard": wizard.BodyLimits(), "operator": operator.New(s).BodyLimits(), "pages": pages,
	} {
		for route, limit := range limits {
			all = append(all, budgetRoute{Route: route, api: api, limit: limit})
		}
	}
	for _, op := range append(s3.Routes(), s3.Route{Method: http.MethodPost, Pattern: "/:bucket"}, s3.Route{Method: http.MethodOptions, Pattern: "/:bucket/*key"}) {
		all = append(all, budgetRoute{
			Route: web.Route{Method: op.Method, Pattern: op.Pattern}, api: "s3", limit: web.FixedLimit(cmp.Or(op.BodyMax, contentMax)), copies: op.Copies,
		})
	}
	order := func(r budgetRoute) string {
		return fmt.Sprint(strings.HasSuffix(r.Pattern, "logout") || strings.HasSuffix(r.Pattern, "master-key"), r)
	}
	slices.SortStableFunc(all, func(a, b budgetRoute) int { return cmp.Compare(order(a), order(b)) })
	return all
}

// shape is a kind of body that is expensive to parse: a unit, repeated until the body has the wanted size.
type shape struct {
	name, contentType string
	head, unit, tail  string // a # in the unit becomes its number
	only              string // if set, the shape is only for routes whose pattern ends so
}

const (
	budgetJSON  = "application/json"
	budgetForm  = "application/x-www-form-urlencoded"
	budgetParts = "multipart/form-data; boundary=b"
	budgetXML   = "application/xml"
	partStart   = "--b\r\nContent-Disposition: form-data; name="
)

var shapes = []shape{
	{"deep JSON", budgetJSON, `{"a":[`, strings.Repeat("[", 990) + strings.Repeat("]", 990) + ",", `0]}`, ""},
	{"too deep JSON", budgetJSON, `{"a":`, "[", "", ""},
	{"wide JSON", budgetJSON, `{`, `"#":0,`, `"a":0}`, ""},
	{"long JSON", budgetJSON, `{"content":"`, `\u0041`, `"}`, ""},
	{"many subschemas", budgetJSON, `{"allOf":[`, `{},`, `{}]}`, "/v3/s"},
	{"many ids", budgetJSON, `{"allOf":[`, `{"$id":"#"},`, `{}]}`, "/v3/s"},
	{"many patterns", budgetJSON, `{"patternProperties":{`, `"a#":{},`, `"b":{}}}`, "/v3/s/:id"},
	{"wide form", budgetForm, "do=create", "&#=1", "", ""},
	{"long form", budgetForm, "do=create&content=", "%3C", "", ""},
	{"many parts", budgetParts, "", partStart + "\"#\"\r\n\r\n1\r\n", "--b--\r\n", ""},
	{"long file", budgetParts, partStart + "file; filename=a\r\n\r\n", "a", "\r\n--b--\r\n", ""},
	{"deep XML", budgetXML, "<CORSConfiguration>", "<a>", "", ""},
	{"long XML", budgetXML, "<r><content>", "&#x41;", "</content></r>", "/p"},
	{"XML with attributes", budgetXML, "<r><content>a</content><ext", ` a=""`, "/></r>", "/p"},
	{"wide XML", budgetXML, "<CORSConfiguration>", "<CORSRule/>", "</CORSConfiguration>", "?cors"},
	{"wide XML", budgetXML, "<LifecycleConfiguration>", "<Rule/>", "</LifecycleConfiguration>", "?lifecycle"},
	{"wide XML", budgetXML, "<Tagging><TagSet>", "<Tag/>", "</TagSet></Tagging>", "?tagging"},
	{"long keys", budgetXML, "<Delete>", "<Object><Key>" + strings.Repeat("&#x00041;", 1000) + "</Key></Object>", "</Delete>", "?delete"},
	{"many comments", budgetXML, "<Delete>", "<!---->", "</Delete>", "?delete"},
	{"many attributes", budgetXML, "<CompleteMultipartUpload>", "<Part" + strings.Repeat(` xmlns=""`, 3000) + "/>", "</CompleteMultipartUpload>", "?uploadId"},
	{"many parts", budgetXML, "<CompleteMultipartUpload>", "<Part><PartNumber>1</PartNumber><ETag>" + strings.Repeat("a", 800) + "</ETag></Part>", "</CompleteMultipartUpload>", "?uploadId"},
}

// units returns the part between head and tail of the largest body of at most size bytes.
func (s shape) units(size int64) string {
	room := int(size) - len(s.head) - len(s.tail)
	before, after, numbered := strings.Cut(s.unit, "#")
	if !numbered || s.contentType == budgetXML { // there, # starts a character reference
		return strings.Repeat(s.unit, room/len(s.unit))
	}
	var b strings.Builder
	for i := 0; b.Len()+len(s.unit)+8 <= room; i++ {
		b.WriteString(before + strconv.Itoa(i) + after)
	}
	return b.String()
}

// body returns a body with the units repeated the given number of times.
func (s shape) body(units string, times int) *countedBody {
	pieces := []io.Reader{strings.NewReader(s.head)}
	for range times {
		pieces = append(pieces, strings.NewReader(units))
	}
	return &countedBody{r: io.MultiReader(append(pieces, strings.NewReader(s.tail))...), size: int64(len(s.head) + times*len(units) + len(s.tail))}
}

type countedBody struct {
	r          io.Reader
	size, read int64
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	b.read += int64(n)
	return n, err
}

// budgetDesk sends requests directly to the handlers of a node, so that only the node allocates memory.
type budgetDesk struct {
	*desk

	handlers   node.Handlers
	headers    map[string][2]string // the credentials for each API
	ids        map[string]string    // an existing item for each path prefix
	s3Key      map[string]string
	units      map[string]string // by shape and size
	sent       int
	costs      []cost // of all requests
	collection string // if set, the JSONBin collection of new bins
}

// open starts a node, and keeps its handlers.
func (b *budgetDesk) open(t *testing.T, memory int64) *node.Node {
	t.Helper()
	n, err := node.Open(t.Context(), node.Config{
		DataDir: t.TempDir(), Name: "n0", Secret: []byte(cluster.NewSecret()), FreeFloorBytes: -1, Version: "test", MemoryBytes: memory,
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Admin: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}, func(s *node.Service) node.Handlers {
		b.handlers = New(s)
		return b.handlers
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

// Settings of a budgetDesk.
const (
	defaultSizes = `{"rate_limit_ip_per_minute":0,"paste69":{"rates":{"write_key":{"per_second":0},"read_key":{"per_second":0}}}}`
	smallSizes   = `{"max_upload_bytes":MAX,"rate_limit_key_per_minute":0,"pastewizard":{"content_max_bytes":MAX},
		"jsonbin":{"record_max_bytes":MAX,"xl_max_bytes":MAX,"requests_per_minute":0},
		"paste69":{"max_upload":MAX,"max_upload_key":MAX,"rates":{"write_key":{"per_second":0},"read_key":{"per_second":0}}}}`
)

// smallestNode is the memory limit, in bytes, with which every route must work.
const smallestNode = 256 << 20

func newBudgetDesk(t *testing.T) *budgetDesk {
	t.Helper()
	return newBudgetDeskWith(t, smallestNode, smallSizes)
}

func newBudgetDeskWith(t *testing.T, memory int64, settings string) *budgetDesk {
	t.Helper()
	b := &budgetDesk{units: map[string]string{}}
	n := b.open(t, memory)
	b.desk = deskAt(t, n)
	settings = strings.ReplaceAll(settings, "MAX", strconv.Itoa(contentMax))
	if a := request(t, http.MethodPatch, b.base+"/api/admin/settings", settings, "X-Admin-Token", n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.body)
	}
	cookie := b.login("hashbin")
	token := b.operator("/api/admin/accounts/"+b.account+"/apikeys", `{"name":"all","api":"pastewizard","scopes":["read","write","admin"],"rate_limit_per_minute":0}`)
	b.headers = map[string][2]string{
		"hashbin": {"X-Api-Key", b.keys["hashbin"]}, "admin": {"X-Admin-Token", n.AdminToken()}, "paste69": {"X-Api-Key", b.keys["paste69"]},
		"jsonbin": {"X-Master-Key", b.keys["master"]}, "pastewizard": {"Authorization", "Bearer " + token["key"]},
		"pages": {"Cookie", cookie}, "operator": {"Cookie", b.asOperator()}, "s3": {"X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD"},
	}
	b.s3Key = b.operator("/api/admin/accounts/"+b.account+"/apikeys", `{"name":"s3","api":"s3"}`)
	b.post("/dashboard/buckets", "do=create&name=photos", cookie)
	create := func(path, body, api string) string {
		a := request(t, http.MethodPost, b.base+path, body, "Content-Type", budgetJSON, "X-Schema-Doc-Name", "a", "X-Collection-Name", "a", b.headers[api][0], b.headers[api][1])
		id := regexp.MustCompile(`"(?:id|record)":"(\w+)"`).FindStringSubmatch(a.body)
		if id == nil {
			t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
		return id[1]
	}
	bin := create("/v3/b", `{"a":1}`, "jsonbin")
	b.ids = map[string]string{
		"/v3/b/": bin, "/dashboard/bins/": bin, "/v3/s/": create("/v3/s", `{"type":"object"}`, "jsonbin"), "/v3/c/": create("/v3/c", "", "jsonbin"),
		"/p/": create("/p", `{"content":"a"}`, "paste69"), "/api/admin/accounts/": b.account, "/admin/accounts/": b.account, "/dashboard/buckets/": "photos", "/admin/buckets/": "photos",
	}
	return b
}

var patternParameter = regexp.MustCompile(`[:*]\w+`)

// target returns the URL for a route. DELETE names nothing that exists, so that the later routes find their items.
func (b *budgetDesk) target(route budgetRoute) string {
	path := route.Pattern
	if prefix, _, found := strings.Cut(path, ":"); found && route.Method != http.MethodDelete {
		path = strings.Replace(path, "/:bucket", "/photos", 1)
		if id := b.ids[prefix]; id != "" {
			path = strings.Replace(path, patternParameter.FindString(path), id, 1)
		}
	}
	path = patternParameter.ReplaceAllString(path, "missing")
	if route.Method != http.MethodGet || strings.Contains(path, "?") {
		return b.base + path
	}
	deep := strings.Repeat("/", 9000) // three of them nearly fill the limit on headers
	return b.base + path + "?folder=" + deep[:1024] + "&prefix=" + deep + "&key=" + deep + "&q=" + deep
}

// cost is what one request took.
type cost struct {
	route, what     string
	status          int
	read, allocated int64
	cpu             time.Duration
}

func (c cost) String() string {
	return fmt.Sprintf("%s: status %d, read %d KiB, allocated %d MiB, %d ms of CPU", c.what, c.status, c.read>>10, c.allocated>>20, c.cpu.Milliseconds())
}

// processCPUTime returns the CPU time that this process has used, in user and kernel mode.
func processCPUTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// measure sends a body of `times` the size. A multiple has no Content-Length, so that the
// limit must be enforced while it is read.
func (b *budgetDesk) measure(route budgetRoute, s shape, size int64, times int) cost {
	key := fmt.Sprint(s.name, s.only, size)
	if b.units[key] == "" {
		b.units[key] = s.units(size)
	}
	body := s.body(b.units[key], times)
	r := httptest.NewRequestWithContext(b.t.Context(), route.Method, b.target(route), body)
	if times == 1 {
		r.ContentLength = body.size
	}
	b.sent++
	r.RemoteAddr = fmt.Sprintf("10.0.%d.%d:1", b.sent>>8&255, b.sent&255) // avoids the rate limits of addresses
	r.Header.Set("Content-Type", s.contentType)
	r.Header.Set("X-Schema-Doc-Name", "a")
	if b.collection != "" {
		r.Header.Set("X-Collection-Id", b.collection)
	}
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	r.Header.Set(b.headers[route.api][0], b.headers[route.api][1])
	if route.copies {
		r.Header.Set("X-Amz-Copy-Source", "/photos/missing")
	}
	if route.Pattern == "/api/uploads/:id" && route.limit.Bytes() > 0 {
		b.makeChunkOfNewUpload(r)
	}
	if route.api == "s3" && route.String() != "s3 POST /:bucket" {
		r = signer.SignV4(*r, b.s3Key["id"], b.s3Key["key"], "", s3.Region)
	}
	r.Header.Set("Expect", "100-continue") // or the node would read and discard a rejected body
	handler, w := b.handlers.Public, httptest.NewRecorder()
	if w.Body = nil; route.api == "admin" {
		handler = b.handlers.Admin
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := processCPUTime()
	handler.ServeHTTP(w, r)
	c := cost{what: fmt.Sprintf("%s, %s of %d KiB", route, s.name, body.size>>10), status: w.Code, read: body.read, cpu: processCPUTime() - start}
	runtime.ReadMemStats(&after)
	c.allocated = int64(after.TotalAlloc - before.TotalAlloc)
	c.route = route.String()
	b.costs = append(b.costs, c)
	return c
}

// makeChunkOfNewUpload begins a resumable upload of the largest size, and turns r into its first chunk.
func (b *budgetDesk) makeChunkOfNewUpload(r *http.Request) {
	id := b.store("hashbin", "POST /api/uploads", "", "Tus-Resumable", "1.0.0", "Upload-Length", strconv.Itoa(contentMax), "X-Retention-Days", "30")
	r.URL.Path = "/api/uploads/" + id
	r.Header.Set("Tus-Resumable", "1.0.0")
	r.Header.Set("Upload-Offset", "0")
	r.Header.Set("Content-Type", "application/offset+octet-stream")
	r.Header.Set("X-Http-Method-Override", http.MethodPatch)
}

// wantWithinBudget checks the cost of a request against the limits that apply to all routes.
func (b *budgetDesk) wantWithinBudget(route budgetRoute, c cost) {
	switch limit := route.limit.Bytes(); {
	case c.status == http.StatusInternalServerError:
		b.t.Errorf("%s: an internal error", c)
	case c.read > limit+readAhead:
		b.t.Errorf("%s: its declared limit is %d bytes", c, limit)
	case c.read > limit && c.status/100 != 4:
		b.t.Errorf("%s: want 4xx above the limit", c)
	case testenv.HasRaceDetector(): // the remaining costs are not those of production
	case c.allocated > allocatedMax+payloadCopies*c.read:
		b.t.Errorf("%s: too much memory", c)
	case c.cpu > cpuMargin*cpuMax:
		b.t.Errorf("%s: too much CPU time", c)
	}
}

// check sends every shape to a route, at its limit and at ten times that, and reports whether the route read a body.
func (b *budgetDesk) check(route budgetRoute) (reads bool) {
	for _, s := range shapes {
		if !strings.HasSuffix(route.Pattern, s.only) {
			continue
		}
		sizes := route.sizes()
		for _, size := range sizes {
			c := b.measure(route, s, size, 1)
			b.wantWithinBudget(route, c)
			reads = reads || c.read > 0
		}
		b.wantWithinBudget(route, b.measure(route, s, sizes[len(sizes)-1], 10))
		if route.Method == http.MethodGet || route.limit.Bytes() == 0 {
			break // its input is the query
		}
	}
	return reads
}

// checkCostliestSchema creates a bin in a collection whose schema applies 80,000 subschemas to each of its values.
func (b *budgetDesk) checkCostliestSchema() {
	key := b.headers["jsonbin"]
	collection, doc := b.ids["/v3/c/"], b.ids["/v3/s/"]
	for path, body := range map[string]string{
		"/v3/s/" + doc:                           `{"items":{"allOf":[` + strings.Repeat("{},", 80_000) + `{}]}}`,
		"/v3/c/" + collection + "/schemadoc/add": "",
	} {
		if a := request(b.t, http.MethodPut, b.base+path, body, key[0], key[1], "Content-Type", budgetJSON, "X-Schema-Doc-Id", doc); a.status != http.StatusOK {
			b.t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
	}
	b.collection = collection
	defer func() { b.collection = "" }()
	route := budgetRoute{Route: web.Route{Method: http.MethodPost, Pattern: "/v3/b"}, api: "jsonbin", limit: web.FixedLimit(contentMax)}
	c := b.measure(route, shape{"record for the costliest schema", budgetJSON, "[", "0,", "0]", ""}, contentMax, 1)
	if b.wantWithinBudget(route, c); c.status != http.StatusServiceUnavailable {
		b.t.Errorf("%s: want 503", c)
	}
}

// checkReadsOfDeepBin reads a bin that indentation would make a thousand times as large.
func (b *budgetDesk) checkReadsOfDeepBin() {
	put := budgetRoute{Route: web.Route{Method: http.MethodPut, Pattern: "/v3/b/:id"}, api: "jsonbin"}
	if c := b.measure(put, shapes[0], contentMax/4, 1); c.status != http.StatusOK {
		b.t.Fatal(c)
	}
	for api, pattern := range map[string]string{"jsonbin": "/v3/b/:id/latest", "pages": "/dashboard/bins/:id"} {
		route := budgetRoute{Route: web.Route{Method: http.MethodGet, Pattern: pattern}, api: api, limit: web.NoBody}
		c := b.measure(route, shape{name: "stored deep JSON", unit: " "}, 0, 1)
		if b.wantWithinBudget(route, c); c.status != http.StatusOK {
			b.t.Errorf("%s: want 200", c)
		}
	}
}

// logCostliest logs the five routes with the highest cost, each with its costliest request.
func (b *budgetDesk) logCostliest(title string, of func(cost) int64) {
	slices.SortStableFunc(b.costs, func(x, y cost) int { return cmp.Compare(of(y), of(x)) })
	lines, seen := []string{title}, map[string]bool{}
	for _, c := range b.costs {
		if !seen[c.route] && len(seen) < 5 {
			seen[c.route], lines = true, append(lines, c.String())
		}
	}
	b.t.Log(strings.Join(lines, "\n"))
}

// TestRouteBudgets sends the largest and most deeply nested input to every route of every API and page. A router
// refuses a route without a body limit, so the node does not even start with one.
//
//nolint:paralleltest // it measures the allocations and the CPU time of the whole process
func TestRouteBudgets(t *testing.T) {
	testenv.Long(t)
	b := newBudgetDesk(t)
	b.checkCostliestSchema()
	b.checkReadsOfDeepBin()
	routes, readers := allRoutes(b.n.Service()), 0
	for _, route := range routes {
		if b.check(route) {
			readers++
		} else if route.api != "s3" && route.Method == http.MethodPost && route.limit.Bytes() > web.JSONMax {
			t.Errorf("%s declares a large body, but read none", route)
		}
	}
	t.Logf("%d routes, of which %d read the body, in %d requests", len(routes), readers, b.sent)
	b.logCostliest("most memory:", func(c cost) int64 { return c.allocated })
	b.logCostliest("most CPU time:", func(c cost) int64 { return int64(c.cpu) })
}
