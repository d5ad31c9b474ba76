package api

import (
	"fmt"
	"html"
	"net/http"
	"strings"
	"testing"
)

// A bad value names its unit and range, in the API and on the page.
func TestSettingErrorsNameUnitAndRange(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.asOperator()
	for _, c := range []struct{ name, value, want string }{
		{"jsonbin.record_max_bytes", `"1GiB"`, "must be a size in bytes or with a unit, from 1 to 64MiB"},
		{"jsonbin.record_max_bytes", `"1 bushel"`, "expected a size in bytes or with a unit, from 1 to 64MiB"},
		{"deletion_grace_seconds", "0", "must be a duration in seconds or with a unit, from 1s to 3650d"},
		{"paste69.key_max_days", "2", "must be a number of days from 30d to "},
		{"copies", "0", "must be a number of replicas from 1 to "},
		{"hide_after_reports", "1", "must be 0, or a number of reports from 2 to 10"},
		{"paste69.fetch_ports", "[70000]", "ports from 1 to 65535"},
	} {
		a := request(t, http.MethodPatch, d.base+"/api/admin/settings", fmt.Sprintf(`{%q: %s}`, c.name, c.value), "X-Admin-Token", d.n.AdminToken())
		if !strings.Contains(a.body, `"invalid_parameter"`) || !strings.Contains(a.body, c.want) {
			t.Errorf("PATCH %s=%s: %d %s", c.name, c.value, a.status, a.body)
		}
		a = d.post("/admin/settings", "do=apply&set."+c.name+"="+strings.Trim(c.value, `"`), cookie)
		if a.status != http.StatusBadRequest || !strings.Contains(html.UnescapeString(a.body), c.want) {
			t.Errorf("the page with %s=%s: %d, want %q", c.name, c.value, a.status, c.want)
		}
	}
}

func TestSettingsPageResets(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie, s := d.asOperator(), d.n.Service()
	d.post("/admin/settings", "do=apply&set.quota_bytes=27055317401&set.anonymous_quota_bytes=1", cookie)
	page := d.get("/admin/settings", cookie).body
	for _, want := range []string{"<code>copies</code> Default: 3<", `value="25.2GiB"`, `name="reset.quota_bytes"`, `name="reset.anonymous_quota_bytes"`} {
		if !strings.Contains(page, want) || strings.Contains(page, `name="reset.copies"`) {
			t.Errorf("the page lacks %s, or offers to reset an unchanged setting", want)
		}
	}
	if a := d.post("/admin/settings", "do=apply&set.quota_bytes=1GiB&reset.quota_bytes=true", cookie); a.status != http.StatusBadRequest {
		t.Errorf("a new value together with a reset: %d", a.status)
	}
	const form = "&set.quota_bytes=25.2GiB&set.anonymous_quota_bytes=1&reset.anonymous_quota_bytes=true"
	if a := d.post("/admin/settings", "do=review"+form, cookie); !strings.Contains(a.body, `type="hidden" name="reset.anonymous_quota_bytes"`) {
		t.Errorf("review: %d %s", a.status, a.body)
	}
	d.post("/admin/settings", "do=apply"+form, cookie)
	if got := s.Settings(); got.QuotaBytes != 27055317401 || got.AnonymousQuotaBytes <= 1 {
		t.Errorf("the rounded quota became %d, and the reset one %d", got.QuotaBytes, got.AnonymousQuotaBytes)
	}
}
