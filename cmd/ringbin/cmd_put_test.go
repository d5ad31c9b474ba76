package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/storage"
)

func TestPutChoosesRetentionByPrice(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cents      int
		flag, want string
	}{
		{0, "--quiet", "36480 days, limit 0"},
		{0, "--days=30", "30 days, limit "},
		{0, "--expires=60d", "60 days, limit "},
		{1, "--quiet", "30 days, limit "},
		{1, "--days=90", "90 days, limit "},
	} {
		asked := make(chan string, 1)
		mux := http.NewServeMux()
		mux.HandleFunc("GET /api/payments/calculate", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"cost_cents":%d}`, c.cents)
		})
		mux.HandleFunc("POST /api/content", func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			asked <- r.Header.Get("X-Retention-Days") + " days, limit " + r.URL.Query().Get("max_cost_cents")
			_ = json.NewEncoder(w).Encode(uploadJSON{CID: storage.SumCID(body).String()})
		})
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)

		ringbin(t, strings.Repeat("x", 100), "put", "-", c.flag, "--key=k", "--url="+server.URL)
		same(t, fmt.Sprintf("%s at %d cents", c.flag, c.cents), <-asked, c.want)
	}
}
