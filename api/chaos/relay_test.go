package chaos

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var payload = strings.Repeat("x", 10_000)

// received is what a node has read of a request.
type received struct {
	bytes int
	err   error
}

// startRelay puts a relay before a node that reads the body and responds with the payload.
func startRelay(t *testing.T, relay *Relay, declaresLength bool) (*httptest.Server, <-chan received) {
	t.Helper()
	requests := make(chan received, 100)
	server := httptest.NewUnstartedServer(relay.Wrap(t.Context(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		requests <- received{len(body), err}
		if declaresLength {
			w.Header().Set("Content-Length", strconv.Itoa(len(payload)))
		}
		_, _ = io.WriteString(w, payload)
	})))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Start()
	t.Cleanup(server.Close)
	return server, requests
}

// post returns the status, or 0 without a response.
func post(ctx context.Context, server *httptest.Server, declaresLength bool) (status int, err error) {
	var body io.Reader = strings.NewReader(payload)
	if !declaresLength {
		body = io.MultiReader(body)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, body)
	if err != nil {
		return 0, err
	}
	resp, err := server.Client().Do(req)
	if err != nil {
		return 0, err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, errors.Join(err, resp.Body.Close())
}

func TestFaults(t *testing.T) {
	t.Parallel()
	for fault, want := range map[Fault]struct {
		node   string
		status int
		breaks bool
	}{
		RequestRefused: {node: "nothing", status: http.StatusServiceUnavailable},
		RequestCut:     {node: "a part", breaks: true},
		ResponseLost:   {node: "all", breaks: true},
		ResponseCut:    {node: "all", status: http.StatusOK, breaks: true},
	} {
		for _, declaresLength := range []bool{true, false} {
			relay := NewRelay(1, nil)
			server, requests := startRelay(t, relay, declaresLength)
			relay.Inject(1, fault)
			for range 20 {
				status, err := post(t.Context(), server, declaresLength)
				node := "nothing"
				if want.node != "nothing" || len(requests) > 0 {
					node = "a part"
					if <-requests == (received{bytes: len(payload)}) {
						node = "all"
					}
				}
				if node != want.node || status != want.status || (err != nil) != want.breaks {
					t.Fatalf("%s, length declared %t: the node got %s, and the client %d, %v", fault, declaresLength, node, status, err)
				}
			}

			relay.Heal()
			if status, err := post(t.Context(), server, declaresLength); status != http.StatusOK || err != nil {
				t.Errorf("after %s: %d, %v", fault, status, err)
			}
		}
	}
}

func TestStallsEnd(t *testing.T) {
	t.Parallel()
	for _, fault := range []Fault{RequestStalls, ResponseStalls} {
		for _, end := range []string{"hang-up", "heal", "closing"} {
			synctest.Test(t, func(t *testing.T) {
				closing, closeNode := context.WithCancel(t.Context())
				defer closeNode()
				request, hangUp := context.WithCancel(t.Context())
				defer hangUp()
				relay := NewRelay(1, nil)
				relay.Inject(1, fault)
				handler := relay.Wrap(closing, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(w, r.Body)
				}))

				time.AfterFunc(time.Second, map[string]func(){"hang-up": hangUp, "heal": relay.Heal, "closing": closeNode}[end])
				began := time.Now()
				defer func() {
					if aborted := recover(); aborted == nil || time.Since(began) != time.Second {
						t.Errorf("%s until a %s: %v after %v", fault, end, aborted, time.Since(began))
					}
				}()
				handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(request, http.MethodPost, "/", strings.NewReader(payload)))
			})
		}
	}
}

func TestSeedRepeatsFaults(t *testing.T) {
	t.Parallel()
	draw := func(seed uint64) (faults []Fault) {
		relay := NewRelay(seed, nil)
		relay.Inject(0.5, Faults...)
		for range 100 {
			faults = append(faults, relay.newExchange().fault)
		}
		return faults
	}

	first, again, other := draw(1), draw(1), draw(2)
	if !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("seed 1 gave\n%q\n%q\nand seed 2\n%q", first, again, other)
	}
}
