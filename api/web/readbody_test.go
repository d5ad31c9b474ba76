package web

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// reserving gives a request a reservation in a pool.
func reserving(r *http.Request, p *fairshare.Pool) *http.Request {
	ctx, _ := p.WithReservation(r.Context())
	return r.WithContext(ctx)
}

func zip(t *testing.T, content []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(content); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func post(t *testing.T, body io.Reader, encoding string) *http.Request {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", body)
	if encoding != "" {
		r.Header.Set("Content-Encoding", encoding)
	}
	return r
}

func TestReadBody(t *testing.T) {
	t.Parallel()
	const limit = 3 * BodyStep
	m := fairshare.New(8*BodyStep, 8*BodyStep)
	for _, size := range []int{0, 1, BodyStep - 1, BodyStep, BodyStep + 1, limit - 1, limit, limit + 1, 2 * limit} {
		want := bytes.Repeat([]byte("x"), size)
		for name, r := range map[string]*http.Request{
			"declared": post(t, bytes.NewReader(want), ""), "in pieces": post(t, iotest.HalfReader(bytes.NewReader(want)), "identity"),
			"packed": post(t, bytes.NewReader(zip(t, want)), "gzip"),
		} {
			got, release, err := ReadBody(reserving(r, m), limit, OneCopy)
			switch {
			case size > limit && storage.KindOf(err) != storage.KindTooLarge:
				t.Errorf("%d bytes, %s: %v", size, name, err)
			case size <= limit && (err != nil || !bytes.Equal(got, want)):
				t.Errorf("%d bytes, %s: %d, %v", size, name, len(got), err)
			case size >= BodyStep && size <= limit && m.Used() < int64(2*size-BodyStep):
				t.Errorf("%d bytes, %s: only %d were reserved", size, name, m.Used())
			}
			if release(); !m.IsIdle() {
				t.Fatalf("%d bytes, %s: release did not free all memory", size, name)
			}
		}
	}
	read := func(size int, p *fairshare.Pool) error {
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // so that it does not wait
		_, _, err := ReadBody(reserving(post(t, bytes.NewReader(make([]byte, size)), "").WithContext(ctx), p), limit, OneCopy)
		return err
	}
	if err := read(limit, fairshare.New(limit, limit)); storage.CodeOf(err) != errcode.ExceedsMemory {
		t.Error("a body that can never fit:", err)
	}
	if _, err := m.Acquire(t.Context(), "test", 8*BodyStep, 0); err != nil {
		t.Fatal(err)
	}
	if err := read(limit, m); storage.KindOf(err) != storage.KindUnavailable {
		t.Error(err)
	}
	if err := read(BodyStep-1, m); err != nil {
		t.Error("a small body reserves memory:", err)
	}
}

// TestUnreadableBodies: a body that can't be read gives the cause, and ends.
func TestUnreadableBodies(t *testing.T) {
	t.Parallel()
	const limit = 1 << 10
	nothing := zip(t, nil)
	for name, tt := range map[string]struct {
		r    *http.Request
		code string
	}{
		"another encoding":   {post(t, strings.NewReader("x"), "br"), codeInvalidEncoding},
		"packed twice":       {post(t, strings.NewReader("x"), "gzip, gzip"), codeInvalidEncoding},
		"not packed":         {post(t, strings.NewReader("{}, but no gzip"), "gzip"), codeInvalidEncoding},
		"not packed, short":  {post(t, strings.NewReader("{}"), "gzip"), codeInvalidEncoding},
		"wrong checksum":     {post(t, bytes.NewReader(append(zip(t, []byte("x"))[:len(zip(t, []byte("x")))-8], make([]byte, 8)...)), "gzip"), codeInvalidEncoding},
		"a wrong bit":        {post(t, bytes.NewReader(append(zip(t, nil)[:10], 0xff, 0xff, 0xff, 0xff)), "gzip"), codeInvalidEncoding},
		"half a packed body": {post(t, bytes.NewReader(zip(t, []byte("hello"))[:15]), "gzip"), errcode.IncompleteBody},
		"nothing for ever":   {post(t, io.MultiReader(endless(nothing)), "gzip"), errcode.IncompleteBody},
		"broken off":         {post(t, iotest.ErrReader(errors.New("gone")), ""), errcode.IncompleteBody},
	} {
		if _, _, err := ReadBody(tt.r, limit, OneCopy); storage.CodeOf(err) != tt.code {
			t.Errorf("%s: %v, want %s", name, err, tt.code)
		}
	}
}

// endless repeats a text for ever.
type endless []byte

func (e endless) Read(p []byte) (int, error) { return copy(p, e[:min(len(e), len(p))]), nil }
