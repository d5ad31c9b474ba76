package s3

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

const testSecret = "THE-SECRET"

// TestDomain is the domain of the S3 API in tests.
const TestDomain = "s3.test"

var theOperator = accounts.Caller{Operator: true}

// testNode is a node with one account, which has the S3 key KEY with the secret testSecret. It trusts the proxy 10.0.0.1.
type testNode struct {
	*node.Service

	owner accounts.Caller // of KEY
	close func() error
}

// idleNodes are the nodes that no test is using. Tests take turns on them, because a node starts slowly.
var idleNodes struct {
	sync.Mutex

	all []*testNode
}

func TestMain(m *testing.M) {
	m.Run()
	for _, n := range idleNodes.all {
		if err := n.close(); err != nil {
			panic(err)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startNode(t *testing.T, configure func(*node.Config)) *testNode {
	t.Helper()
	dir, err := os.MkdirTemp("", "ringbin-s3-") //nolint:usetesting // a shared node outlives the test that starts it
	check(t, err)
	const anyPort = "127.0.0.1:0"
	cfg := node.Config{
		DataDir: dir, Secret: []byte(cluster.NewSecret()), HTTP: anyPort, RPC: anyPort, Gossip: anyPort, FreeFloorBytes: -1,
		S3Domain: TestDomain, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")},
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	configure(&cfg)
	lasting := context.WithoutCancel(t.Context())
	running, err := node.Open(lasting, cfg, func(*node.Service) node.Handlers {
		return node.Handlers{Public: http.NotFoundHandler(), Admin: http.NotFoundHandler()}
	})
	check(t, err)
	n := &testNode{Service: running.Service(), close: func() error { return errors.Join(running.Close(lasting), os.RemoveAll(dir)) }}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	check(t, running.WaitReady(ctx))
	account, _, err := n.Accounts.CreateAccount(ctx, theOperator, accounts.NewAccount{Email: "ann@example.org", Name: "Ann"}, nil)
	check(t, err)
	_, _, err = n.Accounts.CreateKey(ctx, theOperator, account.ID, accounts.NewKey{
		API: meta.APIS3, Name: "test", AccessKey: "KEY", Secret: testSecret, Scopes: (^meta.ActionBackdate).Scopes(),
	})
	check(t, err)
	n.owner, _, err = n.Accounts.Key(ctx, "KEY")
	check(t, err)
	return n
}

// rig is the S3 API of a node, without the router and the other APIs.
type rig struct {
	*testNode

	url     string
	handler http.Handler
	dialect *Dialect

	mu     sync.Mutex // protects routes
	routes []string   // of all requests, as the access log would have them
}

// newRig returns a rig without buckets or rate limits. A later test gets the same node, so a test that changes other
// settings than those that newRig resets must use [newRigWith].
func newRig(t *testing.T) *rig {
	t.Helper()
	var n *testNode
	idleNodes.Lock()
	if len(idleNodes.all) > 0 {
		n, idleNodes.all = idleNodes.all[0], idleNodes.all[1:]
	}
	idleNodes.Unlock()
	if n == nil {
		n = startNode(t, func(*node.Config) {})
	}
	t.Cleanup(func() {
		idleNodes.Lock()
		defer idleNodes.Unlock()
		idleNodes.all = append(idleNodes.all, n)
	})
	r := serveNode(t, n)
	r.set(t, meta.SettingsPatch{
		RateKeyPerMinute: new(int64(0)), RateIPPerMinute: new(int64(0)), CORSOrigins: &[]string{},
		S3: &meta.S3Patch{EncryptedVolumes: new(false), RequireSignatureV4: new(false)},
	})
	buckets, err := r.Objects.Reachable(t.Context(), r.owner, false)
	check(t, err)
	for _, b := range buckets {
		if !b.IsOwn() {
			continue
		}
		r.empty(t, b.Name)
		check(t, r.Objects.DeleteBucket(t.Context(), r.owner, b.Name))
	}
	return r
}

// newRigWith returns a rig whose node no other test gets.
func newRigWith(t *testing.T, configure func(*node.Config)) *rig {
	t.Helper()
	n := startNode(t, configure)
	t.Cleanup(func() { check(t, n.close()) })
	return serveNode(t, n)
}

func serveNode(t *testing.T, n *testNode) *rig {
	t.Helper()
	r := &rig{testNode: n}
	d := New(Services{Service: n.Service, ChargeToAccount: func(q *http.Request, _ string) (*http.Request, error) { return q, nil }})
	r.dialect = d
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

func (r *rig) set(t *testing.T, p meta.SettingsPatch) {
	t.Helper()
	_, err := r.Operations.SetSettings(t.Context(), theOperator, p)
	check(t, err)
}

// withBucket creates the bucket photos.
func (r *rig) withBucket(t *testing.T) *rig {
	t.Helper()
	_, err := r.Objects.CreateBucket(t.Context(), r.owner, objects.NewBucket{Name: "photos"})
	check(t, err)
	return r
}

func (r *rig) list(t *testing.T, bucket string) []objects.Object {
	t.Helper()
	page, err := r.Objects.List(t.Context(), r.owner, objects.List{Bucket: bucket, Limit: 1000})
	check(t, err)
	return page.Objects
}

func (r *rig) empty(t *testing.T, bucket string) {
	t.Helper()
	for _, o := range r.list(t, bucket) {
		_, err := r.Objects.Delete(t.Context(), r.owner, objects.Name{Bucket: bucket, Key: o.Key}, objects.Condition{})
		check(t, err)
	}
}

type storedObject struct {
	objects.Object

	bytes []byte
}

// stored returns the objects of the bucket photos, by their keys.
func (r *rig) stored(t *testing.T) map[string]storedObject {
	t.Helper()
	all := map[string]storedObject{}
	for _, listed := range r.list(t, "photos") {
		o, content, err := r.Objects.Open(t.Context(), r.owner, objects.Name{Bucket: "photos", Key: listed.Key})
		check(t, err)
		b, err := io.ReadAll(content)
		check(t, errors.Join(err, content.Close()))
		all[o.Key] = storedObject{o, b}
	}
	return all
}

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
