package site

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"ringbin/api/web"
)

// asset is a file that pages load from the node.
type asset struct {
	plain, compressed []byte
	mediaType         string
	version           string // hash of its bytes, part of its URL
	integrity         string // the same hash, in the form for Subresource Integrity
}

// scriptName is the asset that all pages run.
const scriptName = "page.js"

// styleSheetPath is the path of the only style sheet that pages may load.
const styleSheetPath = assetPrefix + "style.css"

// assetPrefix is the path of all assets.
const assetPrefix = "/assets/"

var assetTypes = map[string]string{
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
}

// otherPaths maps the well-known paths that browsers and crawlers request automatically to the assets that they get.
var otherPaths = map[string]string{"/favicon.ico": "icon.svg", "/robots.txt": "robots.txt"}

// assets returns the static files that are embedded in the program, by file name.
var assets = sync.OnceValue(func() map[string]asset {
	all := map[string]asset{}
	entries, err := files.ReadDir("assets")
	if err != nil {
		panic(err)
	}
	for _, entry := range entries {
		content, err := files.ReadFile("assets/" + entry.Name())
		if err != nil {
			panic(err)
		}
		all[entry.Name()] = newAsset(path.Ext(entry.Name()), content)
	}
	return all
})

var (
	comments = regexp.MustCompile(`(?s)/\*.*?\*/\s*`)
	remarks  = regexp.MustCompile(`(?m)^\s*// .*\n`) // whole lines only; no string of a script spans lines
	indents  = regexp.MustCompile(`\n\s*`)
)

func newAsset(extension string, content []byte) asset {
	switch extension {
	case ".css":
		content = indents.ReplaceAll(comments.ReplaceAll(content, nil), []byte("\n"))
	case ".js":
		content = indents.ReplaceAll(remarks.ReplaceAll(content, nil), []byte("\n"))
	}
	var compressed bytes.Buffer
	compressor, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err == nil {
		_, err = compressor.Write(content)
	}
	if err == nil {
		err = compressor.Close()
	}
	if err != nil {
		panic(err) // writes to a bytes.Buffer never fail
	}
	sum := sha256.Sum256(content)
	return asset{
		plain: content, compressed: compressed.Bytes(), mediaType: assetTypes[extension],
		version: hex.EncodeToString(sum[:6]), integrity: "sha256-" + base64.StdEncoding.EncodeToString(sum[:]),
	}
}

// scriptFiles returns the assets that make up a page's own script, in the order in which they run.
func scriptFiles(script string) []string {
	switch script {
	case "":
		return nil
	case "compose.js":
		return []string{"results.js", script}
	}
	return []string{script}
}

// contentSecurityPolicy returns the Content-Security-Policy of a page. `more` names a script that the page runs in
// addition to page.js, or is "".
func contentSecurityPolicy(more string) string {
	allowed := []string{"'" + assets()[scriptName].integrity + "'"}
	for _, name := range scriptFiles(more) {
		allowed = append(allowed, "'"+assets()[name].integrity+"'")
	}
	return fmt.Sprintf(policyFormat, strings.Join(allowed, " "))
}

// styleSheetPolicy returns a second policy for a page. Browsers enforce both: the first allows style sheets only from
// the page's host, which also serves uploads, and this one only from one path. A single policy would have to name the
// host, which a node behind a proxy may not know.
func styleSheetPolicy(s Site) string {
	return "style-src *:*" + policySeparators.Replace(s.Path(styleSheetPath))
}

var policySeparators = strings.NewReplacer(";", "%3B", ",", "%2C")

// IsStyleSheetRequest reports whether a browser asks for the style sheet of the pages. Policies ignore the query of a
// URL, so the router must give such a request to [ServeAsset], whatever its query.
func IsStyleSheetRequest(r *http.Request) bool {
	return r.URL.Path == styleSheetPath && strings.HasPrefix(r.Header.Get("Accept"), "text/css")
}

func findAsset(route string) (asset, bool) {
	name, found := otherPaths[route]
	if !found {
		name, _ = strings.CutPrefix(route, assetPrefix)
	}
	a, found := assets()[name]
	return a, found && (strings.HasPrefix(route, assetPrefix) || otherPaths[route] != "")
}

// IsAsset reports whether a path names an asset. Assets are exempt from rate limits, so that a page never
// loads without its style sheet.
func IsAsset(route string) bool {
	_, found := findAsset(route)
	return found
}

// IsUnusedAssetPath reports whether a path is below /assets/ and is left to the bucket of that name. Style sheets and
// scripts never are, because during an upgrade, the pages of another version may load ones that this version lacks.
func IsUnusedAssetPath(route string) bool {
	extension := path.Ext(route)
	return strings.HasPrefix(route, assetPrefix) && !IsAsset(route) && extension != ".css" && extension != ".js"
}

// ServeAsset answers a request for an asset. Browsers may keep an asset for a year if the URL has its
// current version. Otherwise they ask again with its ETag.
func ServeAsset(w http.ResponseWriter, r *http.Request) {
	a, _ := findAsset(r.URL.Path)
	rec := web.RecordOf(r)
	rec.Dialect, rec.Route, rec.Path = "site", assetPrefix+":name", r.URL.Path
	h := w.Header()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.Set("Allow", "GET, HEAD")
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	tag := `W/"` + a.version + `"` // weak, because the gzipped form has the same ETag
	h.Set("Cache-Control", CacheCheck)
	if r.URL.Query().Get("v") == a.version {
		h.Set("Cache-Control", cacheKeep)
	}
	h.Set("ETag", tag)
	h.Set("Vary", "Accept-Encoding")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
	if web.MatchesETag(r.Header.Values("If-None-Match"), tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	content := a.plain
	if web.AcceptsGzip(r.Header) {
		h.Set("Content-Encoding", "gzip")
		content = a.compressed
	}
	h.Set("Content-Type", a.mediaType)
	h.Set("Content-Length", strconv.Itoa(len(content)))
	_, _ = w.Write(content) // on an error the client is gone
}
