package s3

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestAccessLog checks that the log has the operation and the bucket, and never a key.
func TestAccessLog(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	for target, key := range map[string]string{"/photos/secret-name": "KEY", "/secret-name": "WRONG", "/Secret-Name/x": "KEY"} {
		q, err := http.NewRequestWithContext(t.Context(), get, r.url+target, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		sign(q, key, testSecret, "ringbin")
		response, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
	}
	slices.Sort(r.routes)
	if want := []string{"GetObject", "GetObject /photos", "ListObjects"}; !slices.Equal(r.routes, want) {
		t.Errorf("the log has %q, want %q", r.routes, want)
	}
}

// TestRateLimit checks that clients get the code after which they send fewer requests.
func TestRateLimit(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(*node.Config) {}).withBucket(t)
	r.set(t, meta.SettingsPatch{RateKeyPerMinute: new(int64(1))})
	err := r.Limits.AdmitCaller(t.Context(), r.owner) // uses up the limit
	check(t, err)
	response := upload{payload: unsignedPayload}.send(t, r.url+"/photos/a", []byte("hello"))
	wait, _ := strconv.Atoi(response.header.Get("Retry-After"))
	if response.status != http.StatusServiceUnavailable || wait < 2 || wait > 60 || !strings.Contains(response.text, "<Code>SlowDown</Code>") {
		t.Errorf("got %+v", response)
	}
	if len(r.stored(t)) > 0 {
		t.Error("the object was stored")
	}
}

// TestEmptyUploadIsContinued checks the bytes on the wire. boto3 sends Expect with an empty object, too,
// and waits for the status 100. It also needs the names of metadata as it has sent them.
func TestEmptyUploadIsContinued(t *testing.T) {
	t.Parallel()
	r, url := newBucket(t)
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", strings.TrimPrefix(r.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	answers := bufio.NewReader(conn)
	for _, tt := range []struct{ method, want string }{{put, "HTTP/1.1 100 Continue\r\n"}, {get, "HTTP/1.1 200 OK\r\n"}} {
		q, err := http.NewRequestWithContext(t.Context(), tt.method, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		if tt.method == put {
			q.Header.Set("Expect", "100-continue")
			q.Header.Set("X-Amz-Meta-Colour", "blue")
		}
		sign(q, "KEY", testSecret, "ringbin")
		if err := q.Write(conn); err != nil {
			t.Fatal(err)
		}
		line, err := answers.ReadString('\n')
		if err != nil || line != tt.want {
			t.Fatalf("%s: %q, %v; want %q", tt.method, line, err, tt.want)
		}
		var head []string
		for blank := 0; blank < 1 || tt.method == put && blank < 2; { // the upload has two heads
			line, err := answers.ReadString('\n')
			if err != nil {
				t.Fatal(err)
			}
			if head = append(head, line); line == "\r\n" {
				blank++
			}
		}
		if tt.method == get && !slices.Contains(head, "x-amz-meta-colour: blue\r\n") {
			t.Errorf("the metadata came back as %q", head)
		}
	}
}

// TestOtherOrigins checks which pages may read answers.
func TestOtherOrigins(t *testing.T) {
	t.Parallel()
	r, url := newBucket(t)
	r.set(t, meta.SettingsPatch{CORSOrigins: &[]string{"https://a.example"}})
	for origin, want := range map[string]string{"https://a.example": "https://a.example", "https://b.example": ""} {
		q, err := http.NewRequestWithContext(t.Context(), http.MethodOptions, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Origin", origin)
		q.Header.Set("Access-Control-Request-Method", put)
		q.Header.Set("Access-Control-Request-Headers", "authorization,x-amz-date")
		response, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		h := response.Header
		if response.StatusCode != http.StatusNoContent || h.Get("Access-Control-Allow-Origin") != want || (h.Get("Access-Control-Allow-Headers") != "") != (want != "") {
			t.Errorf("%s: %d %v", origin, response.StatusCode, h)
		}
	}
}

// TestQuota checks that clients do not repeat an upload for which the account has no room, and that they
// do when the disks are full.
func TestQuota(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		err    *storage.Error
		status int
		code   string
	}{
		{&storage.Error{Kind: storage.KindFull, Code: "insufficient_storage", Details: map[string]any{"reason": "free_quota"}, Text: "The quota is used up"}, 403, "AccessDenied"},
		{&storage.Error{Kind: storage.KindFull, Code: "insufficient_storage"}, 507, "InsufficientStorage"},
	} {
		if r := errorResponseFor(tt.err); r.status != tt.status || r.code != tt.code || r.text == "" {
			t.Errorf("%v is answered by %+v", tt.err, r)
		}
	}
}

// TestRepliesAreComplete checks that every error has a response with a status, a code and a text.
func TestRepliesAreComplete(t *testing.T) {
	t.Parallel()
	for kind := storage.KindInternal; kind.String() != fmt.Sprintf("kind %d", uint8(kind)); kind++ {
		if r := errorResponseFor(storage.E("test", kind, nil)); r.status < 400 || r.code == "" || r.text == "" {
			t.Errorf("%v is answered by %+v", kind, r)
		}
	}
	for code, r := range errorResponses {
		if r.status < 400 || r.status == http.StatusInternalServerError || r.code == "" {
			t.Errorf("%s is answered by %+v", code, r)
		}
	}
	if r := errorResponseFor(errors.New("a secret")); r.status != 500 || strings.Contains(r.text, "secret") {
		t.Errorf("an unknown error is answered by %+v", r)
	}
}
