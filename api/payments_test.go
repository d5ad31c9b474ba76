package api

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func expectPage(t *testing.T, got response, status int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got.status != status || !strings.Contains(got.body, text) {
			t.Fatalf("want %d with %q, got %d: %s", status, text, got.status, got.body)
		}
	}
}

// On all but two routes, a payment token gets what a token that was never issued gets.
func TestPaymentTokenOpensOnlyPayments(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.changeSettings(`{"rate_limit_ip_per_minute": 0, "paste69": {"rates": {"wrong_secrets_per_minute": 0, "key_requests_per_hour": 0,
		"write_addr": {"per_second": 0, "burst": 1}, "read_addr": {"per_second": 0, "burst": 1}}}}`)
	token := d.operator("/api/admin/payment-tokens", `{"name":"shop"}`)["token"]
	unknown := "rb_payment_" + strings.Repeat("x", 43)
	parameter := regexp.MustCompile(`[:*]\w+`)
	expectPage(t, request(t, http.MethodPost, d.base+"/api/admin/accounts/"+d.account+"/deposit", `{"amount_cents":1,"reference":"r"}`, "X-Admin-Token", token), http.StatusOK, "1249")

	opened := 0
	for _, route := range allRoutes(d.n.Service()) {
		path := parameter.ReplaceAllString(strings.ReplaceAll(route.Pattern, "accounts/:id", "accounts/"+d.account), "other")
		send := func(secret string) response {
			return d.send(route.Method, path, "application/json", `{"amount_cents":1,"reference":"r"}`, "",
				"Authorization", "Bearer "+secret, "X-Admin-Token", secret, "X-API-Key", secret, "X-Master-Key", secret)
		}
		got, want := send(token), send(unknown)
		switch {
		case strings.HasSuffix(path, "/deposit") || strings.HasSuffix(path, "/reversal"):
			opened++
			expectPage(t, got, http.StatusOK, d.account)
			expectPage(t, want, http.StatusUnauthorized, "auth_invalid")
		case route.api == "admin":
			expectPage(t, got, http.StatusUnauthorized, "payments_only")
		case got.status != want.status || got.status == http.StatusTooManyRequests:
			t.Errorf("%s %s: %d, and %d for an unknown token", route.Method, path, got.status, want.status)
		}
	}
	if opened != 2 {
		t.Errorf("it opened %d routes", opened)
	}

	for _, path := range []string{"/login", "/admin/login"} {
		a := d.post(path, url.Values{"token": {token}, "key": {token}}.Encode(), "")
		if a.status != http.StatusForbidden || a.header.Get("Set-Cookie") != "" {
			t.Errorf("%s: %d %v", path, a.status, a.header)
		}
	}
}

func TestPaymentsDoNotShareTheVisitorsSlots(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	token := d.operator("/api/admin/payment-tokens", `{"name":"shop"}`)["token"]
	full := &tenants{s: d.n.Service(), anonymous: make(chan struct{})}
	for _, tt := range []struct {
		path, token string
		admitted    bool
	}{
		{"/api/admin/accounts/a/deposit", token, true},
		{"/api/admin/accounts/a/deposit", "rb_payment_" + strings.Repeat("x", 43), false},
		{"/v3/b", token, false},
	} {
		r := httptest.NewRequest(http.MethodPost, tt.path, nil)
		r.Header.Set("Authorization", "Bearer "+tt.token)
		_, leave, err := full.admitRequest(r)
		if err == nil {
			leave()
		}
		if (err == nil) != tt.admitted {
			t.Errorf("%s: got %v, want admitted=%t", tt.path, err, tt.admitted)
		}
	}
}

func TestPaymentTokenIsNamedInLogs(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	token := o.operator("/api/admin/payment-tokens", `{"name":"shop"}`)["token"]
	for _, action := range []string{"deposit", "reversal", "apikeys"} {
		a := request(t, http.MethodPost, o.base+"/api/admin/accounts/ann@example.com/"+action, `{"amount_cents":500,"reference":"r1"}`, "X-Admin-Token", token)
		o.audits("id", a.header.Get("X-Request-Id"), "key_id", "payment_token:shop")
	}
	o.audits("key_id", "payment_token:shop", "auth_error", "payments_only")

	events := request(t, http.MethodGet, o.base+"/api/admin/cluster/events", "", "X-Admin-Token", o.n.AdminToken())
	expectPage(t, events, http.StatusOK, "create key payment_token:shop",
		`"$5.00 deposited for Ann","more":"r1, with the payment token shop"`, `"$5.00 of a deposit reversed for Ann","more":"r1, with the payment token shop"`)

	request(t, http.MethodDelete, o.base+"/api/admin/payment-tokens/"+token, "", "X-Admin-Token", o.n.AdminToken())
	o.hides(token)
}

func TestPagesOfAPaidService(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.changeSettings(`{"payment_url": "https://shop.example/pay", "terms_url": "https://shop.example/terms"}`)
	for _, path := range []string{"/", "/login"} {
		expectPage(t, d.get(path, ""), http.StatusOK, "$0.03 per GiB", `href="https://shop.example/terms"`)
	}

	content := strings.Repeat("paid ", 20)
	cid := storage.SumCID([]byte(content)).String()
	upload := request(t, http.MethodPost, d.base+"/api/content", content, "X-API-Key", d.keys["hashbin"], "X-Content-Hash", cid, "X-Retention-Days", "30")
	expectPage(t, upload, http.StatusOK, cid)

	operator, _, _ := strings.Cut(d.post("/admin/login", "token="+d.n.AdminToken(), "").header.Get("Set-Cookie"), ";")
	page, form := "/admin/accounts/"+d.account, "do=reverse&reference=opening+balance+of+"+d.account
	expectPage(t, d.post(page, form, operator), http.StatusConflict, "covers only $12.47 of $12.48")
	c := console{d, operator, page}
	c.submit(page, form+"&up_to_balance=1", "$12.47 of the $12.48")
	c.submit(page, form+"&up_to_balance=1", "already reversed")

	user := d.login("hashbin")
	const monthlySpending = `<span class="num">$0.01</span>`
	expectPage(t, d.get("/dashboard/money", user), http.StatusOK,
		"Deposit reversed", monthlySpending, "whole cent", `href="https://shop.example/pay?account=`+d.account+`"`)
	file := "--b\r\nContent-Disposition: form-data; name=\"days\"\r\n\r\n30\r\n" +
		"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\nmore " + content + "\r\n--b--\r\n"
	expectPage(t, d.send(http.MethodPost, "/dashboard/upload", "multipart/form-data; boundary=b", file, user), http.StatusPaymentRequired, "Add funds")

	expectPage(t, request(t, http.MethodGet, "http://"+d.n.Addresses().Admin+"/metrics", ""), http.StatusOK,
		"ledger_deposited_cents_total 1248\n", "ledger_reversed_cents_total 1247\n", "ledger_charged_cents_total 1\n")
}

func TestPaymentLinkNamesTheAccount(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"":                                "",
		"https://a.example/?plan=1":       "https://a.example/?plan=1&account=user_1",
		"https://a.example/#pay?now":      "https://a.example/?account=user_1#pay?now",
		"https://a.example/{account}/pay": "https://a.example/user_1/pay",
	} {
		if got := accounts.PaymentLink(meta.Settings{PaymentURL: setting}, "user_1"); got != want {
			t.Errorf("%q: got %q, want %q", setting, got, want)
		}
	}
}

func TestPaymentRoutesRefuseMistakes(t *testing.T) {
	t.Parallel()
	d := newSettingsDesk(t)
	shop, admin := d.operator("/api/admin/payment-tokens", `{"name":"shop"}`)["token"], d.n.AdminToken()
	account := "/api/admin/accounts/" + d.account
	const inYen = `{"amount_cents":500,"reference":"r1","currency":"jpy"}`
	for _, c := range []struct {
		path, token, body string
		status            int
		part              string
	}{
		{account + "/deposit", shop[:len(shop)-1], inYen, http.StatusUnauthorized, "payment-token create"},
		{account + "/deposit", shop[1:], inYen, http.StatusUnauthorized, "payment-token create"},
		{account + "/deposit", d.keys["hashbin"], inYen, http.StatusUnauthorized, "payment-token create"},
		{account + "/deposit", shop, inYen, http.StatusBadRequest, "currency"},
		{account + "/deposit", admin, inYen, http.StatusOK, "r1"},
		{account + "/reversal", admin, `{"reference":"r1","amount":10}`, http.StatusBadRequest, "takes only"},
		{account + "/reversal", shop, `{"reference":"r1","amount_cents":null}`, http.StatusBadRequest, "not be null"},
		{account + "/reversal", shop, `{"reference":"r1","up_to_balance":true,"max_cents":0}`, http.StatusBadRequest, "max_cents"},
		{account + "/reversal", shop, `{"reference":"r1","max_cents":1}`, http.StatusBadRequest, "only together with up_to_balance"},
		{account + "/invitations", admin, `{"email":true}`, http.StatusBadRequest, "takes only"},
		{"/api/admin/payment-tokens", admin, `{"name":"x","days":1}`, http.StatusBadRequest, "days"},
	} {
		a := request(t, http.MethodPost, d.base+c.path, c.body, "X-Admin-Token", c.token)
		if a.status != c.status || !strings.Contains(a.body, c.part) {
			t.Errorf("%s %s: got %d %s, want %d %q", c.path, c.body, a.status, a.body, c.status, c.part)
		}
	}
}
