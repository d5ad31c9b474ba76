package bench

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/cmd/internal/exitcode"
)

// foreignKey is an object that the benchmark has not created.
const foreignKey = "ringbin-bench-other/photo"

// carelessBucket is a bucket named "bucket" whose listings ignore the prefix.
type carelessBucket struct {
	version      string // the id of every object's only version; "": the server knows no versions
	refuseDelete bool
	onUpload     func(number int)

	mu      sync.Mutex
	objects map[string][]byte
	uploads int
}

func (b *carelessBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	switch {
	case r.Header.Get("X-Amz-Security-Token") != "token" || !strings.Contains(r.Header.Get("Authorization"), "/moon/s3/"):
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodPut:
		b.objects[key], b.uploads = body, b.uploads+1
		b.onUpload(b.uploads)
		w.Header().Set("X-Amz-Version-Id", cmp.Or(b.version, "unlisted")) // as Garage does
	case r.Method == http.MethodPost:
		b.delete(w, body)
	case key != "" && b.objects[key] == nil:
		w.WriteHeader(http.StatusNotFound)
	case key != "":
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		_, _ = w.Write(b.objects[key])
	case r.URL.Query().Has("versions") && b.version == "":
		w.WriteHeader(http.StatusNotImplemented)
	case r.URL.Query().Has("versions"):
		b.list(w, "ListVersionsResult", "<Version><Key>%s</Key><VersionId>"+b.version+"</VersionId></Version>")
	default:
		b.list(w, "ListBucketResult", "<Contents><Key>%s</Key></Contents>")
	}
}

func (b *carelessBucket) list(w io.Writer, root, entry string) {
	_, _ = fmt.Fprintf(w, "<%s>", root)
	for key := range b.objects {
		_, _ = fmt.Fprintf(w, entry, key)
	}
	_, _ = fmt.Fprintf(w, "</%s>", root)
}

func (b *carelessBucket) delete(w io.Writer, body []byte) {
	var in struct {
		Object []struct {
			Key     string
			Version string `xml:"VersionId"`
		}
	}
	_ = xml.Unmarshal(body, &in)
	_, _ = io.WriteString(w, "<DeleteResult>")
	for _, o := range in.Object {
		if b.refuseDelete {
			_, _ = fmt.Fprintf(w, "<Error><Key>%s</Key><Code>AccessDenied</Code><Message>locked</Message></Error>", o.Key)
		} else if o.Version == b.version { // without its id, a version stays behind a delete marker
			delete(b.objects, o.Key)
		}
	}
	_, _ = io.WriteString(w, "</DeleteResult>")
}

// measure runs the S3 workload against the bucket, and returns the keys that are left.
func (b *carelessBucket) measure(ctx context.Context, duration time.Duration) (rows []Row, keys []string, err error) {
	b.objects = map[string][]byte{foreignKey: nil}
	if b.onUpload == nil {
		b.onUpload = func(int) {}
	}
	server := httptest.NewServer(b)
	rows, err = measureURLs(ctx, duration, nil, server.URL+"/")
	server.Close()
	return rows, slices.Sorted(maps.Keys(b.objects)), err
}

// measureURLs runs the S3 workload against the bucket named "bucket".
func measureURLs(ctx context.Context, duration time.Duration, roots *x509.CertPool, urls ...string) ([]Row, error) {
	o := DefaultOptions()
	o.Workloads, o.Duration, o.Concurrency, o.Roots = []string{workS3}, duration, 2, roots
	o.S3 = S3{URLs: urls, Region: "moon", Bucket: "bucket", AccessKey: "id", Secret: "secret", SessionToken: "token"}
	g := NewGenerator(&o)
	defer g.Close()
	g.sizes = []int64{kib}
	err := g.measureEndpoint(ctx)
	return g.report.Rows, err
}

func TestEndpointURLsAreProbed(t *testing.T) {
	t.Parallel()
	newBucket := func() *carelessBucket { return &carelessBucket{objects: map[string][]byte{}, onUpload: func(int) {}} }
	b := newBucket()
	plain, secure, other, closed := httptest.NewServer(b), httptest.NewTLSServer(b), httptest.NewServer(newBucket()), httptest.NewServer(b)
	defer plain.Close()
	defer secure.Close()
	defer other.Close()
	closed.Close()
	roots := x509.NewCertPool()
	roots.AddCert(secure.Certificate())
	for _, c := range []struct {
		urls []string
		code int
		want string
	}{
		{[]string{"https://" + plain.Listener.Addr().String()}, exitcode.Usage, "give --s3-url " + plain.URL},
		{[]string{"http://" + secure.Listener.Addr().String()}, exitcode.Usage, "give --s3-url " + secure.URL},
		{[]string{secure.URL}, exitcode.Denied, "with --ca-file"},
		{[]string{closed.URL}, exitcode.Unavailable, "a server is running at " + closed.URL},
		{[]string{plain.URL, closed.URL}, exitcode.Unavailable, "a server is running at " + closed.URL},
		{[]string{plain.URL, other.URL}, exitcode.Failed, "must serve the same bucket"},
	} {
		rows, err := measureURLs(t.Context(), time.Second, nil, c.urls...)
		if exitcode.ForError(err) != c.code || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "credentials") || len(rows) > 0 {
			t.Errorf("%q: got %d rows and %v, want code %d and %s", c.urls, len(rows), err, c.code, c.want)
		}
	}
	b.mu.Lock()
	if len(b.objects) > 0 {
		t.Errorf("%d objects are left", len(b.objects))
	}
	b.mu.Unlock()
	if rows, err := measureURLs(t.Context(), 300*time.Millisecond, roots, secure.URL, plain.URL); err != nil || len(rows) != 2 || rows[0].Failed+rows[1].Failed > 0 {
		t.Errorf("with the certificate: got %+v, %v", rows, err)
	}
}

func TestEndpointKeepsOnlyForeignObjects(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"", "v1"} {
		rows, keys, err := (&carelessBucket{version: version}).measure(t.Context(), 200*time.Millisecond)
		if err != nil || len(rows) != 2 || rows[0].Kind != S3Upload || rows[1].Kind != S3Download || rows[0].Failed+rows[1].Failed > 0 {
			t.Errorf("version %q: got %+v, %v", version, rows, err)
		}
		if !slices.Equal(keys, []string{foreignKey}) {
			t.Errorf("version %q: %d objects are left, want only %s", version, len(keys), foreignKey)
		}
	}
}

func TestEndpointIsCleanedAfterInterrupt(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b := &carelessBucket{onUpload: func(number int) {
		if number == 5 {
			cancel()
		}
	}}
	if _, keys, err := b.measure(ctx, time.Hour); err == nil || !slices.Equal(keys, []string{foreignKey}) {
		t.Errorf("got %v, and %q are left", err, keys)
	}
}

func TestEndpointThatCannotDeleteGetsOneObject(t *testing.T) {
	t.Parallel()
	_, keys, err := (&carelessBucket{refuseDelete: true}).measure(t.Context(), 200*time.Millisecond)
	if err == nil || !strings.Contains(err.Error(), "locked; delete the objects below ringbin-bench-") || len(keys) != 2 {
		t.Errorf("got %v, and %d objects are left", err, len(keys))
	}
}
