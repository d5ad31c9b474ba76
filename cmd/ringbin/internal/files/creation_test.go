package files

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/api/client"
)

// unreliableNode responds to each creation with the next of its faults, and then properly.
type unreliableNode struct {
	supportsKeys bool
	faults       []string

	mu   sync.Mutex // protects keys
	keys []string   // of each attempt
}

func (n *unreliableNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodOptions {
		if n.supportsKeys {
			w.Header().Set("Idempotency-Supported", "true")
		}
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	fault := slices.Concat(n.faults, []string{""})[len(n.keys)]
	n.keys = append(n.keys, r.Header.Get("Idempotency-Key"))

	const response = `{"url":"link"}`
	switch fault {
	case "lost":
		panic(http.ErrAbortHandler)
	case "truncated":
		w.Header().Set("Content-Length", strconv.Itoa(len(response)))
		_, _ = io.WriteString(w, response[:5])
	case "full":
		http.Error(w, `{"error":"Too many results","code":"insufficient_storage"}`, http.StatusForbidden)
	default:
		_, _ = io.WriteString(w, response)
	}
}

func TestCreationRetriesOnlyWhereThatIsSafe(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		node            *unreliableNode
		attempts, keyed int
		mayExist        bool
	}{
		"broken responses":      {&unreliableNode{supportsKeys: true, faults: []string{"truncated", "lost"}}, 3, 3, false},
		"no room for a result":  {&unreliableNode{supportsKeys: true, faults: []string{"full"}}, 2, 1, false},
		"full after a loss":     {&unreliableNode{supportsKeys: true, faults: []string{"lost", "full"}}, 2, 2, true},
		"full after a success":  {&unreliableNode{supportsKeys: true, faults: []string{"truncated", "full"}}, 2, 2, true},
		"1.4.0":                 {&unreliableNode{}, 1, 0, false},
		"1.4.0, lost response":  {&unreliableNode{faults: []string{"lost"}}, 1, 0, true},
		"1.4.0, short response": {&unreliableNode{faults: []string{"truncated"}}, 1, 0, true},
	} {
		server := httptest.NewServer(row.node)
		c, err := client.New([]string{server.URL}, "", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		link, err := createFromJSON(t.Context(), c, "link", "/u", "request")
		server.Close()

		warns := err != nil && strings.Contains(err.Error(), "The link may have been created")
		if warns != row.mayExist || !warns && link.URL != "link" {
			t.Errorf("%s: %+v, %v", name, link, err)
		}
		keyed := slices.DeleteFunc(slices.Clone(row.node.keys), func(key string) bool { return key == "" })
		if len(row.node.keys) != row.attempts || len(keyed) != row.keyed || len(slices.Compact(keyed)) > 1 {
			t.Errorf("%s: the attempts have the keys %q", name, row.node.keys)
		}
	}
}
