package standby

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/api/client"
	"ringbin/node/datadir"
	"ringbin/node/resume"
	"ringbin/storage"
	"ringbin/storage/blob"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func randomBlob(seed byte, size int) (storage.CID, []byte) {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(content) // never fails
	return storage.SumCID(content), content
}

// link is the network between a standby and its primary.
type link func(*http.Request) (*http.Response, error)

func (l link) RoundTrip(r *http.Request) (*http.Response, error) { return l(r) }

// sending ends each response with an error after so many bytes.
func sending(content []byte, limit int64, end error) link {
	return func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
		resp := w.Result()
		resp.Body = io.NopCloser(io.MultiReader(io.LimitReader(resp.Body, limit), iotest.ErrReader(end)))
		return resp, nil
	}
}

func responding(status int, body string) link {
	return func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewBufferString(body))}, nil
	}
}

func sourceBehind(t *testing.T, l link) *client.Source {
	t.Helper()
	c, err := client.New([]string{"http://127.0.0.1"}, "token", time.Minute)
	must(t, err)
	c = c.Through(func(http.RoundTripper) http.RoundTripper { return l })
	source, err := client.NewSource(func() (*client.Client, error) { return c.Clone(), nil })
	must(t, err)
	return source
}

func TestOnlyThePrimaryDeclaresContentLost(t *testing.T) {
	t.Parallel()
	const piece = 300_000
	cid, content := randomBlob(1, 1<<20)
	breaking := sending(content, piece, io.ErrUnexpectedEOF)
	for name, c := range map[string]struct {
		afterBreak         link
		stored             bool
		erased, unreadable int
		err                error
	}{
		"more breaks":  {afterBreak: breaking, stored: true},
		"silent ends":  {afterBreak: sending(content, piece, io.EOF), stored: true},
		"whole again":  {afterBreak: responding(http.StatusOK, string(content)), stored: true},
		"no progress":  {afterBreak: sending(content, 0, io.ErrUnexpectedEOF), err: resume.ErrInterrupted},
		"no response":  {afterBreak: func(*http.Request) (*http.Response, error) { return nil, io.EOF }, err: resume.ErrInterrupted},
		"proxy's 503":  {afterBreak: responding(http.StatusServiceUnavailable, "no healthy upstream"), err: resume.ErrInterrupted},
		"node's 503":   {afterBreak: responding(http.StatusServiceUnavailable, `{"error":"x","code":"content_unavailable"}`), unreadable: 1},
		"erased since": {afterBreak: responding(http.StatusNotFound, `{"error":"x","code":"content_not_found"}`), erased: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				store, err := blob.Open("/blobs", blob.Options{FS: vfs.NewMem()})
				must(t, err)
				defer func() { must(t, store.Close()) }()
				source := sourceBehind(t, func(r *http.Request) (*http.Response, error) {
					if r.Header.Get("Range") == "" {
						return breaking(r)
					}
					return c.afterBreak(r)
				})

				short, err := (&site{store: store}).fetch(t.Context(), source, []storage.CID{cid}, blob.Mark{})

				stored, _ := store.Verify(t.Context(), cid)
				if !errors.Is(err, c.err) || stored != c.stored || len(short.erased) != c.erased || len(short.unreadable) != c.unreadable {
					t.Errorf("stored: %t, %+v, %v", stored, short, err)
				}
			})
		})
	}
}

func TestDownloadResumesAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, sent = 4 << 20, 3 << 20
		cid, content := randomBlob(1, size)
		o := Options{DataDir: "/data", FS: vfs.NewMem()}
		fetchThrough := func(l link) error {
			return withSite(t.Context(), o, func(ctx context.Context, s *site) error {
				must(t, s.becomeStandby(datadir.Link{}, datadir.StandbyState{}))
				must(t, s.open(ctx, -1))
				short, err := s.fetch(ctx, sourceBehind(t, l), []storage.CID{cid}, blob.Mark{})
				if short.unreadable != nil {
					t.Error("the content counts as lost")
				}
				return err
			})
		}
		only := func(accept func(byteRange string) bool) link {
			return func(r *http.Request) (*http.Response, error) {
				if !accept(r.Header.Get("Range")) {
					return nil, io.EOF
				}
				return sending(content, sent, io.ErrUnexpectedEOF)(r)
			}
		}

		for range 2 { // the second run gets no response at all
			if err := fetchThrough(only(func(r string) bool { return r == "" })); !errors.Is(err, resume.ErrInterrupted) {
				t.Fatal(err)
			}
		}
		must(t, fetchThrough(only(func(r string) bool { return r != "" })))
	})
}

func TestErasedContentNeedsNoRoom(t *testing.T) {
	t.Parallel()
	store, err := blob.Open("/blobs", blob.Options{FS: vfs.NewMem()})
	must(t, err)
	defer func() { must(t, store.Close()) }()
	store.SetFull(true)
	cid, _ := randomBlob(1, 4<<20)
	source := sourceBehind(t, responding(http.StatusNotFound, `{"error":"x","code":"content_not_found"}`))

	short, err := (&site{store: store}).fetch(t.Context(), source, []storage.CID{cid}, blob.Mark{})
	if err != nil || len(short.erased) != 1 {
		t.Errorf("%+v, %v", short, err)
	}
}
