package api

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
)

func TestOverviewWarnsOfKeys(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.shows("/dashboard", "Expires within a week 0 nothing", "!Needs attention")

	keys := "/api/admin/accounts/" + b.account + "/apikeys"
	b.operator(keys, `{"name":"<b>nas","api":"s3","expiresInDays":2}`)
	b.operator(keys, `{"name":"phone","expiresInDays":10}`)
	b.operator(keys, `{"name":"desktop","expiresInDays":20}`)
	b.shows("/dashboard", "Expires within a week 1 Review", "2 keys expire", "still use. <b>nas", "phone full access · HashBin in ")
}

func TestOverviewWarnsOfUploads(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	b := newBucketDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	call := func(method, path, contentType, body string) {
		t.Helper()
		a := request(t, method, b.base+path, body, "Authorization", "Bearer "+b.keys["hashbin"], "Content-Type", contentType)
		if a.status >= http.StatusBadRequest {
			t.Fatal(a.status, a.body)
		}
	}

	renewed := strings.Repeat("x", 2048)
	for _, content := range []string{renewed, "not renewed"} {
		call(http.MethodPost, "/api/content?retention_months=1", "text/plain", content)
	}
	call(http.MethodPut, "/api/content/"+storage.SumCID([]byte(renewed)).String()+"/renewal", "application/json", `{"days":30}`)

	ahead.Store(int64(25 * 24 * time.Hour))
	b.cookie = b.login("hashbin")
	b.shows("/dashboard", "Expires within a week 1 Review", "1 upload expires without renewal", "!will not cover")

	b.setSettings(`{"price_cents_per_gib_month":1000000000}`)
	b.shows("/dashboard", "Expires within a week 2 Review", "will not cover 1 renewal", "cost $19.08", "Add at least $6.61")

	b.cookie = b.login("paste69")
	b.shows("/dashboard", "!Needs attention")
}
