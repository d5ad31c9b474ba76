package s3

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// rig is an S3 server over a memory, with the parts of a node that it needs. Key KEY with secret
// SECRET belongs to account "owner", and OTHER, with the same secret, to account "other".
type rig struct {
	*memory
	url      string
	handler  http.Handler
	settings meta.Settings
	domain   string
	proxies  []netip.Prefix

	mu     sync.Mutex // protects the fields below
	routes []string   // of all requests, as the access log would have them
	admit  error      // the response of the rate limits
}

const testSecret = "SECRET"

// TestDomain is the domain of the S3 API in dialogues.
const TestDomain = "s3.test"

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{memory: newMemory(), domain: TestDomain}
	d := New(Services{Keys: r, Objects: r.memory, Limits: r, Tenants: r, Node: r})
	r.handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		ctx, rec := web.WithRecord(q.Context())
		w.Header().Set("X-Request-Id", rand.Text())
		if !IsS3Request(q, r.Config().S3Domain) && !IsFormUpload(q) {
			http.Error(w, "another API", http.StatusTeapot)
			return
		}
		q = q.WithContext(ctx)
		sent := web.EnforceMinRate(w, q)
		d.ServeHTTP(sent, q)
		if sent.Status() == 0 {
			t.Errorf("%s %s has no answer", q.Method, q.URL)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.routes = append(r.routes, strings.TrimSpace(rec.Route+" "+rec.Path))
	})
	server := httptest.NewServer(r.handler)
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *rig) Key(_ context.Context, id string) (accounts.Caller, string, error) {
	switch id {
	case "KEY":
		return accounts.Caller{Account: "owner", Key: "k1"}, testSecret, nil
	case "OTHER":
		return accounts.Caller{Account: "other", Key: "k2"}, testSecret, nil
	}
	return accounts.Caller{}, "", accounts.UnauthenticatedError("rig.Key", "invalid_access_key")
}

func (r *rig) AdmitCaller(accounts.Caller) (limits.Rate, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return limits.Rate{}, r.admit
}

func (r *rig) AdmitAddr(netip.Addr) (limits.Rate, error) { return r.AdmitCaller(accounts.Caller{}) }

func (*rig) ChargeToAccount(r *http.Request, _ string) (*http.Request, error) { return r, nil }
func (r *rig) Settings() meta.Settings                                        { return r.settings }
func (r *rig) Config() node.Config                                            { return node.Config{S3Domain: r.domain, TrustedProxies: r.proxies} }

var _ Limits = (*rig)(nil)

// sign signs a request with all headers that it has. A request without X-Amz-Content-Sha256 gets
// UNSIGNED-PAYLOAD, and one without X-Amz-Date the present time.
func sign(r *http.Request, key, secret, region string) *signature {
	if r.Header.Get("X-Amz-Content-Sha256") == "" {
		r.Header.Set("X-Amz-Content-Sha256", unsignedPayload)
	}
	if r.Header.Get("X-Amz-Date") == "" {
		r.Header.Set("X-Amz-Date", time.Now().UTC().Format(stampFormat))
	}
	s := &signature{date: r.Header.Get("X-Amz-Date"), payload: r.Header.Get("X-Amz-Content-Sha256"), headers: []string{"host"}}
	for name := range r.Header {
		s.headers = append(s.headers, strings.ToLower(name))
	}
	slices.Sort(s.headers)
	s.scope = s.date[:8] + "/" + region + "/s3/aws4_request"
	s.key = []byte("AWS4" + secret)
	for part := range strings.SplitSeq(s.scope, "/") {
		s.key = hmacSHA256(s.key, part)
	}
	request, _ := joinLineVariants(s.canonicalLines(r, r.URL.Query(), isBlank), 0)
	s.given = hex.EncodeToString(hmacSHA256(s.key, strings.Join([]string{algorithm, s.date, s.scope, hexSHA256(request)}, "\n")))
	r.Header.Set("Authorization", algorithm+" Credential="+key+"/"+s.scope+",SignedHeaders="+strings.Join(s.headers, ";")+",Signature="+s.given)
	return s
}

// errLimited is the error of a rate limit.
var errLimited = &storage.Error{Op: "rig", Kind: storage.KindRateLimited, Code: "rate_limited", RetryAfter: 3 * time.Second}

// owner1 is the caller of KEY.
var owner1 = accounts.Caller{Account: "owner", Key: "k1"}

// get checks that a URL can be read without another signature.
func (r *rig) get(t *testing.T, target string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), get, target, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	q.Host, q.RequestURI = q.URL.Host, q.URL.RequestURI()
	r.handler.ServeHTTP(w, q)
	if w.Code != http.StatusOK {
		t.Errorf("GET %s: %d %s", target, w.Code, w.Body)
	}
}
