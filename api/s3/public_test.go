package s3

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage/meta"
)

// ask sends a request to the rig, signed if key is not "".
func (r *rig) ask(method, url, key string, header ...string) *httptest.ResponseRecorder {
	q := httptest.NewRequest(method, url, http.NoBody)
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		q.Header.Set(name, value)
	}
	if key != "" {
		sign(q, key, testSecret, Region)
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, q)
	return w
}

// TestWithoutDomain checks that a server without a domain leaves other hosts to other APIs, and accepts public ACLs.
func TestWithoutDomain(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(c *node.Config) { c.S3Domain = "" }).withBucket(t)
	if w := r.ask(get, "http://photos.s3.test/a", ""); w.Code != http.StatusTeapot {
		t.Errorf("a request without a signature: %d", w.Code)
	}
	for _, url := range []string{"http://127.0.0.1/open", "http://127.0.0.1/photos?acl", "http://127.0.0.1/photos/a"} {
		if w := r.ask(put, url, "KEY", "X-Amz-Acl: public-read"); w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", url, w.Code, w.Body)
		}
	}
}

// TestAnonymousClientsAreLimited checks that requests without a signature count against the limit of their
// address, and that the log has no names of objects.
func TestAnonymousClientsAreLimited(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	check(t, r.Objects.SetPublic(t.Context(), r.owner, "photos", true))
	r.ask(put, "http://s3.test/photos/secret-name", "KEY")
	if w := r.ask(get, "http://photos.s3.test/secret-name", ""); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	r.set(t, meta.SettingsPatch{RateIPPerMinute: new(int64(1))})
	r.ask(get, "http://photos.s3.test/secret-name", "") // uses up the limit
	if w := r.ask(get, "http://photos.s3.test/secret-name", ""); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "SlowDown") {
		t.Errorf("above the limit: %d %s", w.Code, w.Body)
	}
	if log := strings.Join(r.routes, " "); strings.Contains(log, "secret") {
		t.Errorf("the log has %q", log)
	}
}

// TestOldURLOfHost checks a URL with a signature of version 2 that has the bucket in its host.
func TestOldURLOfHost(t *testing.T) {
	t.Parallel()
	q := request(get, "http://photos.s3.test/a%20b?AWSAccessKeyId=A&Signature=x&Expires=1975139620")
	s := signature{hostBucket: "photos"}
	if got := s.canonicalResourcesV2(q.URL, q.URL.Query(), ""); len(got) != 1 || got[0] != "/photos/a%20b" {
		t.Errorf("%q", got)
	}
}
