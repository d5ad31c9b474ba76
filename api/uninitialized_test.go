package api

import (
	"net/http"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/accounts"
)

// initPublic does what "ringbin init --public" does.
func initPublic(t *testing.T, n *node.Node) {
	t.Helper()
	first := accounts.FirstAccount{Public: true}.WithRandomKeys()
	if _, err := n.Service().Operations.Init(t.Context(), accounts.Caller{Operator: true}, first); err != nil {
		t.Fatal(err)
	}
}

func TestNoAnonymousPastesBeforeInit(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	public := "http://" + n.Addresses().HTTP
	routes := map[string]string{"/p": http.MethodPost, "/": http.MethodPost, "/upload": http.MethodPost, "/documents": http.MethodPost, "/a.txt": http.MethodPut}
	for path, method := range routes {
		a := request(t, method, public+path, "text", "Content-Type", "text/plain")
		if a.status != http.StatusForbidden || !strings.Contains(a.body, "ringbin init") {
			t.Errorf("%s %s before init: %d %s", method, path, a.status, a.body)
		}
	}

	initPublic(t, n)
	for path, method := range routes {
		if a := request(t, method, public+path, "text", "Content-Type", "text/plain"); a.status != http.StatusOK {
			t.Errorf("%s %s after init: %d %s", method, path, a.status, a.body)
		}
	}
}
