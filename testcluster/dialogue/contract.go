package dialogue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"ringbin/api/web"
)

// contract is the OpenAPI description of an API. It also records which parts of the description the
// tests have covered.
type contract struct {
	doc   *openapi3.T
	paths []pathPattern // sorted by their text

	mu    sync.Mutex
	seen  map[string]bool // operations with a successful answer, by operationId
	notes map[string]bool // names that Dialect.Note returned
}

// OpenAPI returns the OpenAPI description of the API.
func (d *Dialect) OpenAPI(t *testing.T) *openapi3.T {
	t.Helper()
	c, err := d.loadContract()
	if err != nil {
		t.Fatal(err)
	}
	return c.doc
}

// CheckOpenAPI fails the test if the OpenAPI description is invalid or describes answers incompletely. An object
// schema must forbid additional properties. It must require all its properties, except those that the argument
// `optional` lists as SCHEMA.member. Request schemas are exempt; their names contain "Wish" or end in "Patch".
func (d *Dialect) CheckOpenAPI(t *testing.T, optional ...string) {
	t.Helper()
	doc := d.OpenAPI(t)
	if err := doc.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	for name, ref := range doc.Components.Schemas {
		s := ref.Value
		if !s.Type.Is("object") || strings.Contains(name, "Wish") || strings.HasSuffix(name, "Patch") {
			continue
		}
		if s.AdditionalProperties.Has == nil || *s.AdditionalProperties.Has {
			t.Errorf("%s takes members that it does not name", name)
		}
		for member := range s.Properties {
			if !slices.Contains(s.Required, member) && !slices.Contains(optional, name+"."+member) {
				t.Errorf("%s.%s is not required; require it in the contract, or list it as optional in the API's contract_test.go", name, member)
			}
		}
	}
}

// CheckRoutes fails the test unless the OpenAPI description and the router have the same routes.
// For a GET route, the description may also have HEAD.
func (d *Dialect) CheckRoutes(t *testing.T, routes []web.Route) {
	t.Helper()
	doc := d.OpenAPI(t)
	registered := map[web.Route]bool{}
	for _, r := range routes {
		registered[r] = true
		if r.Method == http.MethodGet {
			registered[web.Route{Method: http.MethodHead, Pattern: r.Pattern}] = true
		}
		item := doc.Paths.Value(toOpenAPIPath(r.Pattern))
		if item == nil || item.GetOperation(r.Method) == nil {
			t.Errorf("%s %s is not in the document", r.Method, r.Pattern)
		}
	}
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			if !registered[web.Route{Method: method, Pattern: toRouterPattern(path)}] {
				t.Errorf("%s %s is in the document only", method, path)
			}
		}
	}
}

func (d *Dialect) loadContract() (*contract, error) {
	d.once.Do(func() {
		doc, err := openapi3.NewLoader().LoadFromData(d.Document)
		if err == nil && d.Supplement != nil {
			err = addSupplement(doc, d.Supplement)
		}
		if err != nil {
			d.loadErr = fmt.Errorf("the document can't be read: %w", err)
			return
		}
		d.contract = &contract{doc: doc, paths: compilePaths(doc), seen: map[string]bool{}, notes: map[string]bool{}}
	})
	return d.contract, d.loadErr
}

// addSupplement adds the operations and schemas of a second description to doc. Each description is complete by itself,
// so both have a copy of the schemas that they share, and the copies must be equal.
func addSupplement(doc *openapi3.T, text []byte) error {
	more, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return err
	}

	for path, item := range more.Paths.Map() {
		existing := doc.Paths.Value(path)
		if existing == nil {
			doc.Paths.Set(path, item)
			continue
		}
		for method, op := range item.Operations() {
			existing.SetOperation(method, op)
		}
	}

	maps.Copy(doc.Components.SecuritySchemes, more.Components.SecuritySchemes)
	for name, schema := range more.Components.Schemas {
		if existing := doc.Components.Schemas[name]; existing != nil && !isSameSchema(existing, schema) {
			return fmt.Errorf("the schema %s differs between %q and %q: make the same change in both files", name, doc.Info.Title, more.Info.Title)
		}
		doc.Components.Schemas[name] = schema
	}
	return nil
}

func isSameSchema(a, b *openapi3.SchemaRef) bool {
	first, errFirst := a.MarshalJSON()
	second, errSecond := b.MarshalJSON()
	return errFirst == nil && errSecond == nil && bytes.Equal(first, second)
}

// findRoute returns the path in the OpenAPI description that matches a request, or nil. Literal paths
// take precedence over parameters. A HEAD without a description of its own uses the description of
// GET.
func (c *contract) findRoute(method, path string) *routers.Route {
	var best *routers.Route
	for _, p := range c.paths {
		if !p.exact.MatchString(path) {
			continue
		}
		pattern := p.text
		item := c.doc.Paths.Value(pattern)
		op := item.GetOperation(method)
		if op == nil && method == http.MethodHead {
			op = item.Get
		}
		r := &routers.Route{Spec: c.doc, Path: pattern, PathItem: item, Method: method, Operation: op}
		if best == nil || strings.Count(pattern, "{") < strings.Count(best.Path, "{") {
			best = r
		}
	}
	if best == nil || best.Operation == nil {
		return nil
	}
	return best
}

func keys[V any](m map[string]V) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		for k := range m {
			if !yield(k) {
				return
			}
		}
	}
}

var parameter = regexp.MustCompile(`\\\{[^/]*?\\\}`)

// pathPattern is a path of the OpenAPI description, which may have parameters.
type pathPattern struct {
	text  string
	exact *regexp.Regexp
}

func compilePaths(doc *openapi3.T) (paths []pathPattern) {
	for _, text := range slices.Sorted(keys(doc.Paths.Map())) {
		exact := parameter.ReplaceAllString(regexp.QuoteMeta(text), "[^/]+")
		paths = append(paths, pathPattern{text, regexp.MustCompile(`\A` + exact + `\z`)})
	}
	return paths
}

// ValidateResponse validates a response against the OpenAPI description. If the request is not in the
// description, ValidateResponse accepts only 404, 405, and 204 to OPTIONS.
func (d *Dialect) ValidateResponse(ctx context.Context, q Request, a Response) error {
	if d.IsForeign != nil && d.IsForeign(q) {
		return nil
	}
	c, err := d.loadContract()
	if err != nil {
		return err
	}
	u, err := url.ParseRequestURI(q.Target)
	if err != nil {
		return err
	}
	path := u.EscapedPath()
	if d.TrailingSlash && len(path) > 1 {
		path = strings.TrimSuffix(path, "/")
	}
	route := c.findRoute(q.Method, path)
	if route == nil {
		return checkUndocumentedRoute(d, q, a)
	}
	if route.Operation.Responses.Status(a.Status) == nil {
		return fmt.Errorf("%s does not describe status %d", route.Operation.OperationID, a.Status)
	}
	c.mu.Lock()
	c.seen[route.Operation.OperationID] = c.seen[route.Operation.OperationID] || a.Status < http.StatusBadRequest
	c.mu.Unlock()
	req, err := http.NewRequestWithContext(ctx, q.Method, q.Target, http.NoBody)
	if err != nil {
		return err
	}
	in := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: req, Route: route},
		Status:                 a.Status, Header: a.Header, Body: io.NopCloser(bytes.NewReader(a.Body)),
		Options: &openapi3filter.Options{
			IncludeResponseStatus: true,
			// Only JSON bodies are validated against a schema. Stored content is skipped, because it can be any bytes.
			ExcludeResponseBody: route.Operation.Responses.Status(a.Status).Value.Content.Get("application/json") == nil ||
				d.IsContent != nil && d.IsContent(route.Operation.OperationID, q, a),
		},
	}
	return openapi3filter.ValidateResponse(ctx, in)
}

// checkUndocumentedRoute checks the response to a request whose method or path is not in the OpenAPI
// description.
func checkUndocumentedRoute(d *Dialect, q Request, a Response) error {
	switch {
	case a.Status == http.StatusNotFound && (q.Method == http.MethodHead || d.IsUnknown(a)):
	case a.Status == http.StatusMethodNotAllowed && a.Header.Get("Allow") != "":
	case a.Status == http.StatusNoContent && q.Method == http.MethodOptions && a.Header.Get("Allow") != "":
	case a.Status == http.StatusNoContent && q.Method == http.MethodOptions && q.HeaderValue("Access-Control-Request-Method") != "":
	default:
		return fmt.Errorf("the document does not know this path and method, and the answer is %d", a.Status)
	}
	return nil
}

// CheckCoverage fails the test if the dialogues (files of requests and expected answers) leave part of the
// API untested. Every operation must have succeeded at least once, except those listed in `but`. The argument
// `notes` lists further cases, such as error codes, that [Dialect.Note] must have returned for some response.
func (d *Dialect) CheckCoverage(t *testing.T, but, notes []string) {
	t.Helper()
	c, err := d.loadContract()
	if err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for path, item := range c.doc.Paths.Map() {
		for method, op := range item.Operations() {
			if !c.seen[op.OperationID] && !slices.Contains(but, op.OperationID) {
				t.Errorf("no dialogue shows a success of %s %s", method, path)
			}
		}
	}
	for _, note := range notes {
		if !c.notes[note] {
			t.Errorf("no dialogue shows %s", note)
		}
	}
}

// recordCoverage records which case a response covers, such as an error code, so that
// [Dialect.CheckCoverage] can find untested cases.
func (d *Dialect) recordCoverage(a Response) {
	c, err := d.loadContract()
	if err != nil || d.Note == nil {
		return
	}
	if s := d.Note(a); s != "" {
		c.mu.Lock()
		c.notes[s] = true
		c.mu.Unlock()
	}
}

// toOpenAPIPath converts a router pattern such as /a/:id into the OpenAPI path /a/{id}.
func toOpenAPIPath(pattern string) string { return colon.ReplaceAllString(pattern, "{$1}") }

// toRouterPattern converts an OpenAPI path such as /a/{id} into the router pattern /a/:id.
func toRouterPattern(pattern string) string {
	return strings.NewReplacer("{", ":", "}", "").Replace(pattern)
}

var colon = regexp.MustCompile(`:([a-z]+)`)
