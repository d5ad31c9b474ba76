package api

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/s3"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/origin"
	"ringbin/node/service/abuse"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// prefixSegmentsMax limits the path segments of a proxy's prefix that no option names.
const prefixSegmentsMax = 8

// linkReader finds what a link names, by asking the router which API would serve it. A link does not always tell which
// request reaches the node: a proxy may remove a prefix, and an unknown host may lead to the S3 port. The reader then
// returns the names of every possible request, and package abuse refuses the link if several of them exist.
type linkReader struct {
	s  *node.Service
	rt *root
}

// namesItems adapts an API's ItemsAt to [dialect.names].
func namesItems(itemsAt func(*url.URL) ([]meta.Item, bool)) func(*http.Request) (abuse.Names, bool) {
	return func(r *http.Request) (abuse.Names, bool) {
		items, routed := itemsAt(r.URL)
		return abuse.Names{Items: items}, routed
	}
}

// namesObject returns [dialect.names] for the S3 API, in which every path is a route.
func namesObject(buckets *s3.Dialect, domain string) func(*http.Request) (abuse.Names, bool) {
	return func(r *http.Request) (named abuse.Names, routed bool) {
		if o := s3.ObjectAt(r, domain); o.Key != "" {
			named.Objects = append(named.Objects, o)
			if buckets.Opens(r) {
				named.Readable = append(named.Readable, o)
			}
		}
		return named, true
	}
}

// read returns what a link names. A link is a URL with or without its scheme, a path, or an id.
func (l linkReader) read(ctx context.Context, link string) abuse.Names {
	link, _, _ = strings.Cut(link, "#")
	address, _, _ := strings.Cut(link, "?")
	first, _, hasPath := strings.Cut(address, "/")
	_, atS3Domain := objects.BucketFromHost(first, l.s.Config().S3Domain)
	switch {
	case first == "", strings.HasPrefix(link, first+"//") && strings.HasSuffix(first, ":"):
		return l.readURL(ctx, link)
	case atS3Domain:
		return l.readURL(ctx, "//"+link)
	case !hasPath:
		return abuse.NamesOfID(web.TrimPunctuation(first))
	case strings.ContainsAny(first, ".:"): // a host, unless it is a bucket
		if l.s.Objects.Knows(first) {
			return l.readURL(ctx, "//"+link).With(l.readURL(ctx, "/"+link))
		}
		return l.readURL(ctx, "//"+link)
	}
	return l.readURL(ctx, "/"+link)
}

// readURL returns what a URL names. Its scheme and host may be missing.
func (l linkReader) readURL(ctx context.Context, link string) abuse.Names {
	u, err := url.Parse(link)
	if err == nil && u.Scheme == abuse.ObjectScheme {
		return l.readObjectURL(ctx, u)
	}
	if err != nil || u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https" {
		return abuse.Names{}
	}
	_, s3Address := l.s.Endpoints()
	_, s3Port, _ := net.SplitHostPort(s3Address) // "" without an S3 port
	onS3Port, _ := l.rt.namesObject(newGet(ctx, u))
	if _, atS3Domain := objects.BucketFromHost(u.Host, l.s.Config().S3Domain); atS3Domain || s3Port != "" && u.Port() == s3Port {
		return onS3Port
	}
	var atOwnHost, atOtherHost abuse.Names
	ownHost, knownPrefix := false, false
	for _, base := range l.baseURLs() {
		rest, ok := cutPathPrefix(u, strings.TrimRight(base.EscapedPath(), "/"))
		switch {
		case !ok:
		case isSameHost(base, u):
			ownHost, atOwnHost = true, atOwnHost.With(l.route(ctx, rest, 0))
		case rest.Path != u.Path:
			knownPrefix, atOtherHost = true, atOtherHost.With(l.route(ctx, rest, 0))
		}
	}
	if ownHost {
		return atOwnHost
	}
	if len(onS3Port.Objects) > 0 && l.s.Objects.Knows(onS3Port.Objects[0].Bucket) {
		atOtherHost = atOtherHost.With(onS3Port)
	}
	own, _ := l.s.Endpoints()
	direct := u.Host == "" || u.Hostname() == "localhost" && strings.HasSuffix(own, ":"+u.Port()) // no proxy is involved
	if knownPrefix || direct {
		return l.route(ctx, u, 0).With(atOtherHost)
	}
	return l.route(ctx, u, prefixSegmentsMax).With(atOtherHost)
}

// isSameHost reports whether a link has the host and port of a base URL, in any spelling and with either scheme.
func isSameHost(base, link *url.URL) bool {
	return origin.Normalize(base.Scheme+"://"+base.Host) == origin.Normalize(base.Scheme+"://"+link.Host)
}

// readObjectURL returns the object that s3://BUCKET/KEY names. A key that ends with a slash stands for no index page.
func (l linkReader) readObjectURL(ctx context.Context, u *url.URL) abuse.Names {
	o := objects.Name{Bucket: u.Host, Key: strings.TrimPrefix(u.Path, "/"), Version: u.Query().Get("versionId")}
	if o.Key == "" || !l.s.Objects.Knows(o.Bucket) {
		return abuse.Names{}
	}
	named, _ := l.rt.namesObject(newGet(ctx, &url.URL{Path: "/" + o.Bucket + u.Path, RawQuery: u.RawQuery}))
	if !slices.Contains(named.Objects, o) {
		return abuse.Names{Objects: []objects.Name{o}}
	}
	return named
}

// baseURLs returns the addresses at which the public port is known to be served.
func (l linkReader) baseURLs() (all []*url.URL) {
	cfg := l.s.Config()
	own, _ := l.s.Endpoints()
	for _, text := range []string{own, cfg.PasteBaseURL, cfg.ContentBaseURL, l.s.Settings().PasteWizard.BaseURL} {
		if u, err := url.Parse(text); err == nil && u.Host != "" {
			all = append(all, u)
		}
	}
	return all
}

// route returns what a GET of u on the public port names. While the path is no route and begins with no bucket, route
// takes its first segment for a proxy's prefix and drops it, at most `drops` times. It thus never looks for an id
// inside the key of an object, which the uploader chooses.
func (l linkReader) route(ctx context.Context, u *url.URL, drops int) abuse.Names {
	r := l.rt.withoutPunctuation(newGet(ctx, u))
	d := l.rt.dialectFor(r)
	if d.names == nil {
		return abuse.Names{}
	}
	named, routed := d.names(r)
	first, _, _ := strings.Cut(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	rest, more := cutPathPrefix(u, "/"+first)
	if routed || !more || drops == 0 || l.s.Objects.Knows(first) {
		return named
	}
	return l.route(ctx, rest, drops-1)
}

// cutPathPrefix returns u without the first segments of its path, if they equal `prefix`, which is escaped.
func cutPathPrefix(u *url.URL, prefix string) (rest *url.URL, found bool) {
	path, found := strings.CutPrefix(u.EscapedPath(), prefix+"/")
	rest, err := url.ParseRequestURI("/" + path)
	if !found || err != nil {
		return nil, false
	}
	rest.Host, rest.RawQuery = u.Host, u.RawQuery
	return rest, true
}

// newGet returns the request of an anonymous client that follows a link.
func newGet(ctx context.Context, u *url.URL) *http.Request {
	return (&http.Request{Method: http.MethodGet, URL: u, Host: u.Host, Header: http.Header{}, Body: http.NoBody}).WithContext(ctx)
}
