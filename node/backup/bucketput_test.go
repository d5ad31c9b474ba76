package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// readerFunc is a function that implements io.Reader.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// TestUploadToGoogleHoldsOnePart checks that an upload never reads more than one part ahead of the store. The client
// library treats Google's host name specially, so the test uses that name and connects to a mock instead.
func TestUploadToGoogleHoldsOnePart(t *testing.T) {
	t.Parallel()
	var read, received atomic.Int64
	var completed atomic.Bool
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut:
			if ahead := read.Load() - received.Load(); ahead > partBytes || r.Header.Get("Content-Md5") == "" {
				t.Errorf("%d bytes are held in memory; headers %v", ahead, r.Header)
			}
			n, _ := io.Copy(io.Discard, r.Body) // an error shows in the total
			received.Add(n)
		case r.URL.Query().Has("uploads"):
			_, _ = fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		default:
			completed.Store(r.Method == http.MethodPost)
			_, _ = fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>backups</Bucket></CompleteMultipartUploadResult>")
		}
	}))
	defer mock.Close()
	b, err := openBucket("s3:http://storage.googleapis.com/backups", Access{CredentialsFile: fileWith(t, "ID secret"), Region: "here"})
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()
	b.transport.Proxy = nil
	b.transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, mock.Listener.Addr().String())
	}
	const size = 2*partBytes + 1000
	body := readerFunc(func(p []byte) (int, error) {
		read.Add(int64(len(p)))
		return rand.Read(p)
	})
	if err := b.put(t.Context(), "blob", body, size); err != nil || received.Load() != size || !completed.Load() {
		t.Errorf("%d bytes were received, completed: %t: %v", received.Load(), completed.Load(), err)
	}
}
