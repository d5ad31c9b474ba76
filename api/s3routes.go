package api

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/paste69"
	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/httpserver"
	"ringbin/node/service/abuse"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// isS3Request reports whether a request belongs to S3 by its port, host, headers or query, whatever its path.
func isS3Request(r *http.Request, domain string) bool {
	if httpserver.OnS3Port(r.Context()) {
		return true
	}
	if site.IsStyleSheetRequest(r) { // no query may turn the site's style sheet into an object of the bucket "assets"
		_, atDomain := objects.BucketFromHost(r.Host, domain)
		return atDomain
	}
	return s3.IsS3Request(r, domain)
}

// siteSegmentChecker returns a function that reports whether a name is the first path segment of a route on the public
// port, other than those of pastes and buckets.
func siteSegmentChecker(pastes *paste69.Dialect) func(name string) bool {
	isReserved := reservedIDChecker(pastes)
	return func(name string) bool { return isReserved(name) || strings.HasPrefix(minioHealthPath, "/"+name+"/") }
}

// sharedPaths decides between S3 and the other APIs for requests on the public port that isS3Request does not
// recognise.
type sharedPaths struct {
	objects *objects.Service
	pastes  *paste69.Dialect
	object  func(*http.Request) (abuse.Names, bool) // [dialect.names] of the S3 API
}

// isAmazonForm reports whether a request is an S3 form upload or a form for another of Amazon's services, even if its
// path is a route of another API.
func isAmazonForm(r *http.Request) bool {
	return r.Method == http.MethodPost && s3.IsFormUpload(r) && s3.HasPostPolicy(r) || s3.IsActionForm(r)
}

// isInBucket reports whether the path of an anonymous request begins with an existing bucket, and is neither a route
// nor a paste of Paste69. The other APIs must have declined the request. A bucket therefore never hides their paths.
func (p sharedPaths) isInBucket(r *http.Request) bool {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if key == "" { // each download of a paste comes here, so this must not wait for the leader
		return isGetOrHead(r) && p.objects.Knows(bucket) && isPaste69Path(r.URL.Path) && !p.pastes.IsRouteOrPaste(bucket)
	}
	if !isPaste69Path(r.URL.Path) {
		return false
	}
	unrouted := !p.pastes.HasPath(r.URL) || site.IsUnusedAssetPath(r.URL.Path)
	return unrouted && p.objects.Exists(r.Context(), bucket)
}

// names implements [dialect.names] for the requests that isInBucket accepts. /NAME names no object. It may name a paste
// that was taken down, which hides no bucket, and the operator must be able to undo that.
func (p sharedPaths) names(r *http.Request) (abuse.Names, bool) {
	if named, _ := p.object(r); len(named.Objects) > 0 {
		return named, true
	}
	items, _ := p.pastes.ItemsAt(r.URL)
	return abuse.Names{Items: items}, true
}

func isGetOrHead(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// minioHealthPath is the prefix of MinIO's health checks, which compose files and "mc ready" request.
const minioHealthPath = "/minio/health/"

// isMinIOHealth reports whether a request is one of MinIO's health checks. A signed request is for a bucket.
func isMinIOHealth(r *http.Request) bool {
	switch check, found := strings.CutPrefix(r.URL.Path, minioHealthPath); check {
	case "live", "ready", "cluster", "cluster/read":
		return found && isGetOrHead(r) && !s3.IsSigned(r)
	}
	return false
}

// minioHealthHandler returns the handler of MinIO's health checks. "live" corresponds to /livez, and "ready" to /readyz.
func minioHealthHandler(s *node.Service) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		rec := web.RecordOf(r)
		rec.Dialect, rec.Route, rec.Path = s3.Name, r.URL.Path, r.URL.Path
		w.Header().Set("Cache-Control", "no-store")
		switch check := strings.TrimPrefix(r.URL.Path, minioHealthPath); {
		case r.URL.Query().Get("maintenance") == "true": // 200 would promise that the cluster keeps its quorum without this node
			http.Error(w, `The maintenance check is not implemented: run "ringbin cluster status" to see whether all nodes are up`, http.StatusNotImplemented)
		case check == "live", check == "ready" && s.Ready(), check == "cluster" && s.CanWrite(), check == "cluster/read" && s.CanRead():
			w.WriteHeader(http.StatusOK)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
}

// siteSegments lists the names that [siteSegmentChecker] accepts. `others` are the routes besides those of Paste69.
func siteSegments(pastes *paste69.Dialect, others []web.Route) []string {
	paths := []string{site.OperatorPath, site.DashboardPath, minioHealthPath}
	for _, route := range slices.Concat(paste69.Routes(), others) {
		paths = append(paths, route.Pattern)
	}
	isSegment := siteSegmentChecker(pastes)
	var names []string
	for _, path := range paths {
		if name, _, _ := strings.Cut(path[1:], "/"); meta.IsBucketName(name) && isSegment(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
