package main

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// matchesToken says which texts must pass for the secret "token".
var matchesToken = map[string]bool{"token": true, "": false, "toke": false, "tokens": false, "Token": false}

func TestTemporaryNodeNeedsItsPass(t *testing.T) {
	t.Parallel()
	for sent, want := range matchesToken {
		served := false
		h := privatePass("token").guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }))
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		r.Header.Set(passHeader, sent)

		h.ServeHTTP(httptest.NewRecorder(), r)
		if served != want {
			t.Errorf("%q: served is %t", sent, served)
		}
	}
}

func TestDevOrderNeedsItsToken(t *testing.T) {
	t.Parallel()
	for sent, want := range matchesToken {
		sender, receiver := net.Pipe()
		orders := make(chan devOrder)
		go func() {
			handleControlConn(t.Context(), receiver, "token", orders)
			close(orders)
		}()
		if err := json.NewEncoder(sender).Encode(devOrder{Token: sent}); err != nil {
			t.Fatal(err)
		}
		_ = sender.Close()

		accepted := false
		for o := range orders {
			accepted = true
			o.done <- devResult{}
		}
		if accepted != want {
			t.Errorf("%q: accepted is %t", sent, accepted)
		}
	}
}

func TestAccountDeleteNeedsConfirmation(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]bool{"--yes": true, "--yes=false": false} {
		var deleted atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete {
				deleted.Store(true)
			}
			_, _ = io.WriteString(w, `{"id":"a","contents":{}}`)
		}))
		t.Cleanup(server.Close)

		root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
		root.SetArgs([]string{"account", "delete", "a", flag, "--admin-token", "x", "--url", server.URL})
		err := root.ExecuteContext(t.Context())
		if deleted.Load() != want || (err == nil) != want {
			t.Errorf("%s: deleted is %t, %v", flag, deleted.Load(), err)
		}
	}
}

func TestExtensionPlanTerms(t *testing.T) {
	t.Parallel()
	lastMonth := time.Now().AddDate(0, 0, 100*yearDays-29)
	for name, tt := range map[string]struct {
		renew  string
		price  int64
		upload plannedUpload
		want   bool
	}{
		"the whole balance":          {"", 100, plannedUpload{}, true},
		"one cent more":              {"", 101, plannedUpload{}, false},
		"just within 100 years":      {"", 100, plannedUpload{Expires: lastMonth.AddDate(0, 0, -2)}, true},
		"beyond 100 years":           {"", 100, plannedUpload{Expires: lastMonth}, false},
		"expired":                    {"", 100, plannedUpload{Expired: true}, true},
		"renewal beyond the balance": {renewOn, 101, plannedUpload{}, true},
		"renewal in the last month":  {renewOn, 100, plannedUpload{Expires: lastMonth}, true},
		"renewal after expiry":       {renewOn, 100, plannedUpload{Expired: true}, false},
		"renewal that is already on": {renewOn, 100, plannedUpload{Expired: true, renews: true}, true},
	} {
		p := extensionPlan{Days: 30, Renew: tt.renew, PriceCents: tt.price, BalanceCents: 100, Uploads: []*plannedUpload{&tt.upload}}
		if err := p.check(); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
