package s3

import (
	"encoding/xml"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// watchedResponse signals each flush.
type watchedResponse struct {
	*httptest.ResponseRecorder

	flushed chan struct{}
}

func (w watchedResponse) Flush() {
	select {
	case w.flushed <- struct{}{}:
	default:
	}
}

// TestSlowCopyKeepsItsConnectionAlive holds back the result of a real copy until its response has begun.
func TestSlowCopyKeepsItsConnectionAlive(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(*node.Config) {}).withBucket(t)
	_, err := r.Objects.Put(t.Context(), r.owner, objects.Write{Bucket: "photos", Key: "a"}, 1, strings.NewReader("a"),
		func() (string, meta.ObjectChecksum, error) { return "e", meta.ObjectChecksum{}, nil })
	check(t, err)
	for element, logged := range map[string]int{"CopyObjectResult": http.StatusOK, "Error": http.StatusServiceUnavailable} {
		recorded, _ := web.WithRecord(t.Context())
		q, w := httptest.NewRequestWithContext(recorded, put, "/photos/b", http.NoBody), watchedResponse{httptest.NewRecorder(), make(chan struct{})}
		sent := web.EnforceMinRate(w, q)
		c := &call{s: r.dialect.s, w: sent, r: q}
		ctx, stop := c.keepAlive(time.Millisecond)
		to := objects.Write{Bucket: "photos", Key: "b", Protection: objects.Protection{ClientKey: objects.NewClientKey([32]byte{1})}}
		o, err := r.Objects.Copy(ctx, r.owner, objects.Source{Name: objects.Name{Bucket: "photos", Key: "a"}}, to, false)
		check(t, err)
		for range 2 {
			select {
			case <-w.flushed:
			case <-time.After(testenv.Scale(time.Minute)):
				t.Fatal("the response stays silent")
			}
		}
		if stop(); element == "Error" {
			r.dialect.WriteError(c.w, q, storage.E("test", storage.KindUnavailable, nil))
		} else {
			check(t, c.respond(newCopyResult(element, o.Modified, o.ETag, o.Checksum)))
		}
		var document struct{ XMLName xml.Name }
		check(t, xml.Unmarshal(w.Body.Bytes(), &document))
		got, body := w.Result(), w.Body.String()
		check(t, got.Body.Close())
		if got.StatusCode != http.StatusOK || got.Header.Get(encryptionHeader+"-Customer-Algorithm") != encryption || sent.Status() != logged ||
			document.XMLName.Local != element || !strings.HasPrefix(body, xml.Header+" ") || strings.Count(body, "<?xml") != 1 {
			t.Errorf("%s: %d, logged as %d, with %v: %s", element, got.StatusCode, sent.Status(), got.Header, body)
		}
	}
}
