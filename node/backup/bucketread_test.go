package backup

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
)

// bucketServedBy returns a bucket whose requests go to a handler without a network.
func bucketServedBy(t *testing.T, handler http.HandlerFunc) *bucket {
	t.Helper()
	b, err := openBucket("s3:http://store.test/saved", Access{CredentialsFile: fileWith(t, "id secret"), Region: "r"})
	if err != nil {
		t.Fatal(err)
	}
	b.transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	b.transport.RegisterProtocol("http", handlerTransport(handler))
	return b
}

type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	response := w.Result()
	if int64(w.Body.Len()) < response.ContentLength {
		response.Body = io.NopCloser(io.MultiReader(w.Body, iotest.ErrReader(io.ErrUnexpectedEOF)))
	}
	return response, nil
}

func refuseWith(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func serveText(w http.ResponseWriter, r *http.Request, text string) {
	w.Header().Set("ETag", `"`+text+`"`)
	http.ServeContent(w, r, "", time.Now(), strings.NewReader(text))
}

// halfWriter drops the second half of a response.
type halfWriter struct{ http.ResponseWriter }

func (w halfWriter) Write(p []byte) (int, error) { return w.ResponseWriter.Write(p[:len(p)/2]) }

func readText(ctx context.Context, b *bucket) (text string, err error) {
	err = (&target{files: b}).readFile(ctx, "file", func(r io.Reader) error {
		content, err := io.ReadAll(r)
		text = string(content)
		return err
	})
	return text, err
}

func TestBrokenDownload(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		outage       time.Duration
		ignoresRange bool
		then         string
		wantRanges   []string // nil: the download fails
	}{
		"continues":            {then: "abcdef", wantRanges: []string{"bytes=3-"}},
		"waits out an outage":  {then: "abcdef", outage: 9 * time.Minute, wantRanges: []string{"bytes=3-"}},
		"gives up":             {then: "abcdef", outage: 11 * time.Minute},
		"skips repeated bytes": {then: "abcdef", ignoresRange: true, wantRanges: []string{"bytes=3-"}},
		"mixes no versions":    {then: "ABCDEF", wantRanges: []string{"bytes=3-", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var broke time.Time
				var ranges []string
				b := bucketServedBy(t, func(w http.ResponseWriter, r *http.Request) {
					switch {
					case broke.IsZero():
						broke = time.Now()
						serveText(halfWriter{w}, r, "abcdef")
					case time.Since(broke) < tt.outage:
						refuseWith(w, http.StatusServiceUnavailable, "ServiceUnavailable")
					default:
						ranges = append(ranges, r.Header.Get("Range"))
						if tt.ignoresRange {
							r.Header.Del("Range")
						}
						serveText(w, r, tt.then)
					}
				})
				b.outage = outagePolicy{10 * time.Minute, func(error) {}}

				text, err := readText(t.Context(), b)
				right := err == nil && text == tt.then
				if tt.wantRanges == nil {
					right = storage.KindOf(err) == storage.KindUnavailable
				}
				if !right || !slices.Equal(ranges, tt.wantRanges) {
					t.Errorf("got %q with the ranges %q: %v", text, ranges, err)
				}
			})
		})
	}
}

func TestListingContinuesAfterOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const page = "<ListBucketResult><Contents><Key>%s</Key></Contents><IsTruncated>%t</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>"
		b := bucketServedBy(t, func(w http.ResponseWriter, r *http.Request) {
			switch query := r.URL.Query(); {
			case query.Has("continuation-token"):
				refuseWith(w, http.StatusBadGateway, "BadGateway")
			case query.Get("start-after") == "log/1":
				fmt.Fprintf(w, page, "log/2", false)
			default:
				fmt.Fprintf(w, page, "log/1", true)
			}
		})
		b.outage = outagePolicy{time.Minute, func(error) {}}
		var names []string
		err := b.forEachObject(t.Context(), "log", func(o minio.ObjectInfo) error {
			names = append(names, o.Key)
			return nil
		})
		if err != nil || !slices.Equal(names, []string{"log/1", "log/2"}) {
			t.Errorf("%q: %v", names, err)
		}
	})
}

func TestStoreThatNeedsVirtualHosts(t *testing.T) {
	t.Parallel()
	b := bucketServedBy(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Host != "saved.store.test" || r.URL.Path != "/file" {
			refuseWith(w, http.StatusForbidden, "PathStyleDomainForbidden")
			return
		}
		serveText(w, r, "text")
	})
	if text, err := readText(t.Context(), b); err != nil || text != "text" {
		t.Errorf("%q: %v", text, err)
	}
}

func TestColdFileIsNoDamage(t *testing.T) {
	t.Parallel()
	b := bucketServedBy(t, func(w http.ResponseWriter, _ *http.Request) {
		refuseWith(w, http.StatusForbidden, "InvalidObjectState")
	})
	_, err := readText(t.Context(), b)
	if !isInColdStorage(err) || isMissingOrCorrupt(err) || !strings.Contains(ErrorMessage(err), "storage class") {
		t.Errorf("got %v", err)
	}
}
