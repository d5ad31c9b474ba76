package api

import (
	"net/http"
	"strings"
	"testing"
)

func TestUploadKey(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.setSettings(`{"payment_url":"https://example.com/pay"}`)
	owner, ci := d.keys["hashbin"], d.ownKey(`{"api":"hashbin-upload","name":"ci"}`).Key
	upload := func(key, query, text string, status int, header []string, texts ...string) response {
		t.Helper()
		header = bearerHeader(key, append([]string{"Content-Type", "text/plain"}, header...)...)
		return d.askAPI("POST /api/content?"+query, strings.Repeat(text, 100), header, status, texts...)
	}

	const noBalance = `balance_cents":0`
	first := upload(owner, "retention_months=2&filename=app/v1", "a", http.StatusCreated, nil, "!"+noBalance)
	cid, expiry := d.find(first, `"cid":"([^"]+)"`), d.find(first, `"expiration":"([^"]+)"`)
	upload(ci, "retention_months=1&filename=app/v2", "b", http.StatusCreated, nil, `"filename":"app/v2"`, noBalance)
	upload(ci, "retention_months=1&filename=app/v2", "b", http.StatusOK, nil, noBalance)

	for _, name := range []string{"app/v1", "app/v2", "app", "app/v1/x"} {
		upload(ci, "retention_months=1&filename="+name, "c", http.StatusConflict, nil, "filename_taken", "!"+cid)
	}

	// The owner's upload keeps its expiry and its type.
	upload(ci, "retention_months=1", "a", http.StatusOK, []string{"Content-Type", "image/png"}, expiry)
	d.askAPI("GET /api/content/"+cid+"/metadata", "", nil, http.StatusOK, "text/plain")

	// No key sees or occupies the Idempotency-Key of another.
	once := []string{"Idempotency-Key", "build-1"}
	upload(ci, "retention_months=1", "d", http.StatusCreated, once)
	upload(owner, "retention_months=1", "e", http.StatusCreated, once)
	upload(ci, "retention_months=1", "d", http.StatusCreated, once)
	upload(d.ownKey(`{"api":"hashbin-upload","name":"other"}`).Key, "retention_months=1", "e", http.StatusOK, once, `"cost_cents":0`)

	d.setSettings(`{"price_cents_per_gib_month":1000000000}`)
	upload(owner, "retention_months=1000", "f", http.StatusPaymentRequired, nil, "!"+noBalance, d.account)
	upload(ci, "retention_months=1000", "f", http.StatusPaymentRequired, nil, "required_cents", noBalance, "!"+d.account)

	d.setSettings(`{"price_cents_per_gib_month":0}`)
	d.askAPI("PATCH /api/admin/accounts/"+d.account, `{"quota_bytes":100000}`, bearerHeader(d.n.AdminToken()), http.StatusOK)
	large := strings.Repeat("g", 1001)
	upload(owner, "retention_months=1", large, http.StatusInsufficientStorage, nil, "100000")
	upload(ci, "retention_months=1", large, http.StatusInsufficientStorage, nil, "!100000", "!used")
}
