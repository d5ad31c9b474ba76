package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// The node reads accounts in pages of 100 for its sums.
func TestMetricsSumAllAccounts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	n, _ := openNode(t)
	admin := "http://" + n.Addresses().Admin
	for i := range 101 {
		body := fmt.Sprintf(`{"email":"u%d@example.com","name":"U","balance_cents":3}`, i)
		if a := request(t, http.MethodPost, admin+"/api/admin/accounts", body, "X-Admin-Token", n.AdminToken()); a.status != http.StatusCreated {
			t.Fatal(a.status, a.body)
		}
	}
	wait.Until(t, time.Minute, "sums", func() string {
		page := request(t, http.MethodGet, admin+"/metrics", "").body
		for _, line := range []string{"balance_cents 303", "deposited_cents_total 303", "charged_cents_total 0"} {
			if !strings.Contains(page, "\nringbin_ledger_"+line+"\n") {
				return "no " + line
			}
		}
		return ""
	})
}
