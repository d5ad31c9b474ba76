package release_test

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"

	"ringbin/node/httpserver"
	"ringbin/testcluster/testenv"
)

// patience is the timeout of one request.
const patience = 10 * time.Second

// routedNetwork connects a node to the test's own servers. A fixture stores the URLs of the servers that ran when it was
// written, and their ports may now belong to other programs, so all other connections fail.
type routedNetwork struct {
	httpserver.System

	routes map[string]string // stored URL -> address of the server that replaces it
}

func (n routedNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	to, ok := n.routes["http://"+addr]
	if !ok {
		return nil, fmt.Errorf("dial %s: the test has no server for this address", addr)
	}
	return n.System.DialContext(ctx, network, to)
}

// The node's credentials at the OpenID Connect provider.
const (
	clientID     = "ringbin"
	clientSecret = "test-secret"
)

// startProvider starts an OpenID Connect provider that logs in Fay. It takes the authorization code as the nonce, so that
// a dialogue can log in without visiting the provider. If issuer is empty, the server's own URL is the issuer.
func startProvider(t *testing.T, issuer string) *httptest.Server {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	server := httptest.NewUnstartedServer(mux)
	issuer = cmp.Or(issuer, "http://"+server.Listener.Addr().String())
	mux.Handle("/", &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: public, KeyID: "1", Algorithm: oidc.EdDSA}}})
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"issuer": "%[1]s", "authorization_endpoint": "%[1]s/auth", "token_endpoint": "%[1]s/token",
			"jwks_uri": "%[1]s/keys", "id_token_signing_alg_values_supported": ["EdDSA"]}`, issuer)
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		const year2200 = 7258118400
		claims := fmt.Sprintf(`{"iss": %q, "aud": %q, "exp": %d, "nonce": %q, "sub": "fay-1", "email": "fay@example.com", "email_verified": true, "groups": ["staff"]}`,
			issuer, clientID, year2200, r.FormValue("code"))
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{
			"access_token": "unused", "token_type": "Bearer", "id_token": oidctest.SignIDToken(key, "1", oidc.EdDSA, claims),
		})
	})
	server.Start()
	t.Cleanup(server.Close)
	return server
}

// receiver is the target of a bucket's events. It refuses them until accept is called, so they stay queued.
type receiver struct {
	*httptest.Server

	mu     sync.Mutex // protects the fields below
	open   bool
	events []string // Authorization header, event name and object of each accepted event; also its writer, if the object names a place
}

func startReceiver(t *testing.T) *receiver {
	t.Helper()
	r := &receiver{}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var event struct {
		EventName, Key string
		Records        [1]struct {
			UserIdentity struct{ PrincipalID string }
			S3           struct {
				Object struct{ UserMetadata map[string]string }
			}
		}
	}
	err := json.NewDecoder(req.Body).Decode(&event)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil || !r.open {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	text, record := req.Header.Get("Authorization")+" "+event.EventName+" "+event.Key, event.Records[0]
	if place := record.S3.Object.UserMetadata["X-Amz-Meta-Place"]; place != "" {
		text += " by " + record.UserIdentity.PrincipalID + " at " + place
	}
	r.events = append(r.events, text)
}

func (r *receiver) accept() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open = true
}

func (r *receiver) accepted() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events)
}

func getJSON(url, token string, into any) error {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Close = true

	client := http.Client{Timeout: testenv.Scale(patience)}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return json.NewDecoder(resp.Body).Decode(into)
}
