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
	"testing"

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
)

// bodyLimits declares the routes outside S3 that take more than web.JSONMax. Any other route that reads more
// fails the test. S3's operations declare their limits themselves.
var bodyLimits = map[string]int64{
	"hashbin POST /api/content": contentMax,

	"paste69 POST /":          2 * contentMax, // with the form's framing
	"paste69 POST /p":         2 * contentMax,
	"paste69 POST /upload":    2 * contentMax,
	"paste69 POST /documents": 2 * contentMax,
	"paste69 PUT /:id":        2 * contentMax,

	"jsonbin POST /v3/b":    contentMax,
	"jsonbin PUT /v3/b/:id": contentMax,
	"jsonbin POST /v3/xl/b": 2 * contentMax,
	"jsonbin POST /v3/s":    256 << 10,
	"jsonbin PUT /v3/s/:id": 256 << 10,

	"pages POST /submit":                  2 * contentMax,
	"pages POST /dashboard/upload":        contentMax,
	"pages POST /dashboard/bins":          3*contentMax + 64<<10,
	"pages POST /dashboard/bins/:id":      3*contentMax + 64<<10,
	"pages POST /dashboard/buckets/:name": 564 << 10,

	"pages PUT /dashboard/buckets/:name":    contentMax,
	"pages DELETE /dashboard/buckets/:name": contentMax,
}

// manyFiles is the route whose form uploads several files. The limit applies to each, and the rest of an oversized
// file is discarded to reach the next.
const manyFiles = "/dashboard/buckets/:name"

// costlyRoutes are the exceptions to allocatedMax: compiling the largest JSON schema allocates about 180 MiB.
var costlyRoutes = map[string]int64{"jsonbin POST /v3/s": 384 << 20, "jsonbin PUT /v3/s/:id": 384 << 20}

// budgetRoute is a route together with what a request to it needs.
type budgetRoute struct {
	web.Route

	api    string
	limit  int64
	copies bool // an S3 operation with x-amz-copy-source
}

func (r budgetRoute) String() string { return r.api + " " + r.Method + " " + r.Pattern }

// allRoutes returns the routes of all APIs and pages. Those that revoke the test's credentials come last.
func allRoutes(s *node.Service) (all []budgetRoute) {
	public, private := hashbin.New(s), hashbin.NewRouter(s)
	admin.AddRoutes(private, s)
	for api, routes := range map[string][]web.Route{
		"hashbin": public.Routes(), "admin": private.Routes(), "paste69": paste69.Routes(), "jsonbin": jsonbin.Routes(),
		"pastewizard": pastewizard.Routes(), "operator": operator.New(s).Routes(),
		"pages": slices.Concat(dashboard.New(s, dashboard.APIs{}).Routes(), logins.New(s, nil, nil).Routes(), pastewizard.PageRoutes(),
			[]web.Route{{Method: http.MethodPost, Pattern: "/submit"}, {Method: http.MethodPost, Pattern: "/p/:hash"}}),
	} {
		for _, route := range routes {
			r := budgetRoute{Route: route, api: api}
			if r.limit = cmp.Or(bodyLimits[r.String()], web.JSONMax); api == "pastewizard" {
				r.limit = s.Notes.NoteBodyLimit()
			}
			all = append(all, r)
		}
	}
	for _, op := range append(s3.Routes(), s3.Route{Method: http.MethodPost, Pattern: "/:bucket"}, s3.Route{Method: http.MethodOptions, Pattern: "/:bucket/*key"}) {
		all = append(all, budgetRoute{Route: web.Route{Method: op.Method, Pattern: op.Pattern}, api: "s3", limit: cmp.Or(op.BodyMax, contentMax), copies: op.Copies})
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
	{"wide form", budgetForm, "do=create", "&#=1", "", ""},
	{"long form", budgetForm, "do=create&content=", "%3C", "", ""},
	{"many parts", budgetParts, "", partStart + "\"#\"\r\n\r\n1\r\n", "--b--\r\n", ""},
	{"long file", budgetParts, partStart + "file; filename=a\r\n\r\n", "a", "\r\n--b--\r\n", ""},
	{"deep XML", budgetXML, "<CORSConfiguration>", "<a>", "", ""},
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

	handlers node.Handlers
	headers  map[string][2]string // the credentials for each API
	ids      map[string]string    // an existing item for each path prefix
	s3Key    map[string]string
	units    map[string]string // by shape and size
	sent     int
}

// open starts a node, and keeps its handlers.
func (b *budgetDesk) open(t *testing.T) *node.Node {
	t.Helper()
	n, err := node.Open(t.Context(), node.Config{
		DataDir: t.TempDir(), Name: "n0", Secret: []byte(cluster.NewSecret()), FreeFloorBytes: -1, Version: "test",
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Admin: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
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

func newBudgetDesk(t *testing.T) *budgetDesk {
	t.Helper()
	b := &budgetDesk{units: map[string]string{}}
	n := b.open(t)
	b.desk = deskAt(t, n)
	settings := strings.ReplaceAll(`{"max_upload_bytes":MAX,"rate_limit_key_per_minute":0,"pastewizard":{"content_max_bytes":MAX},
		"jsonbin":{"record_max_bytes":MAX,"xl_max_bytes":MAX,"requests_per_minute":0},
		"paste69":{"max_upload":MAX,"max_upload_key":MAX,"rates":{"write_key":{"per_second":0},"read_key":{"per_second":0}}}}`, "MAX", strconv.Itoa(contentMax))
	if a := request(t, http.MethodPatch, b.base+"/api/admin/settings", settings, "X-Admin-Token", n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.body)
	}
	cookie := b.login("hashbin")
	b.headers = map[string][2]string{
		"hashbin": {"X-Api-Key", b.keys["hashbin"]}, "admin": {"X-Admin-Token", n.AdminToken()}, "paste69": {"X-Api-Key", b.keys["paste69"]},
		"jsonbin": {"X-Master-Key", b.keys["master"]}, "pastewizard": {"Authorization", "Bearer " + b.keys["writer"]},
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
		"/p/": create("/p", `{"content":"a"}`, "paste69"), "/api/admin/accounts/": b.account, "/admin/accounts/": b.account, "/dashboard/buckets/": "photos",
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
	what            string
	status          int
	read, allocated int64
}

// measure sends a body of `times` the route's limit. A body above the limit has no Content-Length, so that the
// limit must be enforced while it is read.
func (b *budgetDesk) measure(route budgetRoute, s shape, times int) cost {
	key := fmt.Sprint(s.name, s.only, route.limit)
	if b.units[key] == "" {
		b.units[key] = s.units(route.limit)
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
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	r.Header.Set(b.headers[route.api][0], b.headers[route.api][1])
	if route.copies {
		r.Header.Set("X-Amz-Copy-Source", "/photos/missing")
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
	handler.ServeHTTP(w, r)
	runtime.ReadMemStats(&after)
	allocated := int64(after.TotalAlloc - before.TotalAlloc)
	return cost{what: fmt.Sprintf("%s, %s, %d times the limit", route, s.name, times), status: w.Code, read: body.read, allocated: allocated}
}

// check sends every shape to a route, at its limit and at ten times that, and returns the highest cost.
func (b *budgetDesk) check(route budgetRoute) (highest cost, reads bool) {
	for _, s := range shapes {
		if !strings.HasSuffix(route.Pattern, s.only) {
			continue
		}
		for _, times := range []int{1, 10} {
			c := b.measure(route, s, times)
			switch {
			case c.status == http.StatusInternalServerError:
				b.t.Errorf("%s: status %d", c.what, c.status)
			case c.read > route.limit+readAhead && (route.Pattern != manyFiles || s.contentType != budgetParts):
				b.t.Errorf("%s: read %d bytes, but its declared limit is %d", c.what, c.read, route.limit)
			case c.read > route.limit && c.status/100 != 4:
				b.t.Errorf("%s: status %d after reading %d bytes, want 4xx", c.what, c.status, c.read)
			case c.allocated > cmp.Or(costlyRoutes[route.String()], allocatedMax)+payloadCopies*c.read:
				b.t.Errorf("%s: allocated %d MiB for %d KiB", c.what, c.allocated>>20, c.read>>10)
			}
			if reads = reads || c.read > 0; c.allocated > highest.allocated {
				highest = c
			}
		}
		if route.Method == http.MethodGet {
			break // its input is the query
		}
	}
	return highest, reads
}

// TestRouteBudgets sends the largest and most deeply nested input to every route of every API and page.
//
//nolint:paralleltest // it measures the allocations of the whole process
func TestRouteBudgets(t *testing.T) {
	testenv.Long(t)
	b := newBudgetDesk(t)
	var costs []cost
	unused, readers := maps.Clone(bodyLimits), 0
	for _, route := range allRoutes(b.n.Service()) {
		highest, reads := b.check(route)
		if costs = append(costs, highest); reads {
			readers++
			delete(unused, route.String())
		}
	}
	for route := range unused {
		t.Errorf("%s has a declared limit, but read no body", route)
	}
	t.Logf("%d routes, of which %d read the body, in %d requests; the most expensive:", len(costs), readers, b.sent)
	slices.SortFunc(costs, func(a, b cost) int { return cmp.Compare(b.allocated, a.allocated) })
	for _, c := range costs[:5] {
		t.Logf("%s: status %d, read %d KiB, allocated %d MiB", c.what, c.status, c.read>>10, c.allocated>>20)
	}
}
