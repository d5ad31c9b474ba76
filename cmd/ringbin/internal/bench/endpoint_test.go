package bench

import (
	"cmp"
	"context"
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
	case key != "":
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
	o := DefaultOptions()
	o.Workloads, o.Duration, o.Concurrency = []string{workS3}, duration, 2
	o.S3 = S3{URLs: []string{server.URL + "/"}, Region: "moon", Bucket: "bucket", AccessKey: "id", Secret: "secret", SessionToken: "token"}
	g := NewGenerator(&o)
	g.sizes = []int64{kib}
	err = g.measureEndpoint(ctx)
	g.Close()
	server.Close()
	return g.report.Rows, slices.Sorted(maps.Keys(b.objects)), err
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
