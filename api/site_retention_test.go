package api

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// uploadNamed stores a paid upload, and returns the path of its page.
func (d *desk) uploadNamed(name, text string, months int) string {
	d.t.Helper()
	target := fmt.Sprintf("%s/api/content?retention_months=%d&filename=%s", d.base, months, name)
	if a := request(d.t, http.MethodPost, target, text, "Authorization", "Bearer "+d.keys["hashbin"], "Content-Type", "text/plain"); a.status >= http.StatusBadRequest {
		d.t.Error(a.status, a.body)
	}
	return "/dashboard/files/upload/" + storage.SumCID([]byte(text)).String()
}

// retentionForm returns the fields of a form for 30 days, as its page has them now.
func (b bucketDesk) retentionForm(path, do string) []string {
	b.t.Helper()
	return append(b.hiddenOf(b.get(path, b.cookie), `value="`+do+`"`), "do", do, "days", "30")
}

// targetOfLink returns the target of the link with a text, or "".
func targetOfLink(a response, text string) string {
	m := regexp.MustCompile(`href="([^"]+)"[^>]*>` + text + `<`).FindStringSubmatch(a.body)
	if m == nil {
		return ""
	}
	return html.UnescapeString(m[1])
}

func TestListsByExpiryCoverAllUploads(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := newBucketDesk(t)
	b.uploadNamed("oldest", "first", 1)
	var uploaders sync.WaitGroup
	for i := range 20 {
		uploaders.Go(func() {
			for j := range 51 {
				name := fmt.Sprint("many/", i, "-", j)
				b.uploadNamed(name, name, 2+j%3)
			}
		})
	}
	uploaders.Wait()

	row := regexp.MustCompile(`aria-label="Edit ([^"]+)"`)
	for list, want := range map[string]int{"files?sort=expires_at": 1021, "files?kind=upload&sort=expires_at": 1021, "folder?name=many": 1020} {
		rows, names := 0, map[string]bool{}
		for path := "/dashboard/" + list; path != ""; {
			page := b.get(path, b.cookie)
			for _, m := range row.FindAllStringSubmatch(page.body, -1) {
				names[m[1]] = true
				rows++
			}
			path = targetOfLink(page, "Next")
		}
		if rows != want || len(names) != want {
			t.Errorf("%s: %d rows with %d names, want %d", list, rows, len(names), want)
		}
	}
	for _, kind := range []string{"", "upload"} {
		b.shows("/dashboard/files?sort=expires_at&kind="+kind, "oldest", "!most recent")
		b.shows("/dashboard/files?sort=expires_at&q=Y/19-50&kind="+kind, "many/19-50", "!oldest")
	}
}

func TestRetentionFormsChargeOnce(t *testing.T) {
	t.Parallel()
	const folder = "/dashboard/folder?name=trip"
	b := newBucketDesk(t)
	file := b.uploadNamed("trip/a", strings.Repeat("a", 100), 1)
	b.uploadNamed("trip/twin", strings.Repeat("a", 100), 1)
	b.uploadNamed("trip/sub/b", strings.Repeat("b", 2<<20), 1)
	b.uploadNamed("tripod", strings.Repeat("c", 100), 1)
	b.shows(folder, "3, stored as 2 uploads", "30 days for $0.02", "balance is $12.45", "!tripod")
	b.shows(file, "In folder trip")

	for _, path := range []string{file, folder} {
		form := b.retentionForm(path, "prolong")
		var clicks sync.WaitGroup
		for range 4 {
			clicks.Go(func() { b.post(path, encodePairs(form), b.cookie) })
		}
		clicks.Wait()
		b.wantText(b.fill(http.StatusConflict, path, form...), "may have been sent already")
	}
	b.shows(folder, "balance is $12.42")

	cheap := b.retentionForm(folder, "prolong")
	b.setSettings(`{"price_cents_per_gib_month":1000000}`)
	b.fill(http.StatusConflict, folder, cheap...)
	b.wantText(b.fill(http.StatusPaymentRequired, folder, b.retentionForm(folder, "prolong")...), "costs $19.55")

	b.fill(http.StatusSeeOther, folder, b.retentionForm(folder, "renew")...)
	b.shows(file, "Renews every 30 days")
	b.fill(http.StatusSeeOther, file, b.retentionForm(file, "unrenew")...)
	b.shows(folder, "on for 1 of 2", "renews automatically")
	b.fill(http.StatusSeeOther, folder, b.retentionForm(folder, "unrenew")...)
	b.shows(folder, "Automatic renewal off", "balance is $12.42")

	b.cookie = b.login("paste69")
	b.fill(http.StatusForbidden, folder, "do", "prolong", "days", "30")
	b.fill(http.StatusForbidden, file, "do", "renew", "days", "30")
}

func TestFolderFormReportsThatItStopped(t *testing.T) {
	t.Parallel()
	const folder = "/dashboard/folder?name=trip"
	b := newBucketDesk(t)
	b.uploadNamed("trip/century", strings.Repeat("a", 100), 1216)
	b.uploadNamed("trip/month", strings.Repeat("b", 100), 1)

	stopped := b.fill(http.StatusOK, folder, b.retentionForm(folder, "prolong")...)
	b.wantText(stopped, "36500 days", "0 of 2 uploads")
	b.shows(targetOfLink(stopped, "Review the remaining files"), "trip/century", "trip/month", "balance is $12.46")
	b.shows(folder+"&before="+time.Now().AddDate(1, 0, 0).Format(time.DateOnly), "!trip/century", "trip/month")
}

func TestDashboardExtendsExpiredUploads(t *testing.T) {
	t.Parallel()
	const folder = "/dashboard/folder?name=trip"
	var ahead atomic.Int64
	b := newBucketDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	file := b.uploadNamed("single", strings.Repeat("a", 100), 1)
	b.uploadNamed("trip/b", strings.Repeat("b", 100), 1)
	ahead.Store(int64(30*24*time.Hour + 10*time.Minute))
	b.cookie = b.login("hashbin")

	b.shows(targetOfLink(b.get("/dashboard/files", b.cookie), "Review them"), "single", "trip/b", "expired extend by")
	b.shows(file, "has expired", "extend it by", "!Turn on renewal", "!Copy link")
	for _, path := range []string{file, folder} {
		b.fill(http.StatusConflict, path, "do", "renew", "days", "30")
		b.fill(http.StatusSeeOther, path, b.retentionForm(path, "prolong")...)
	}
	b.shows("/dashboard/files", "single", "trip/b", "!expired")
}

func TestDashboardExplainsStalledRenewal(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var ahead atomic.Int64
	b := newBucketDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	file := b.uploadNamed("stuck", strings.Repeat("a", 2048), 1)
	b.fill(http.StatusSeeOther, file, b.retentionForm(file, "renew")...)
	b.setSettings(`{"price_cents_per_gib_month":1000000000}`)
	account := func(method, body string) string {
		return request(t, method, b.base+"/api/admin/accounts/"+b.account, body, "X-Admin-Token", b.n.AdminToken()).body
	}
	account(http.MethodPatch, `{"quota_bytes":1000}`)

	ahead.Store(int64(30*24*time.Hour + 10*time.Minute))
	b.cookie = b.login("hashbin")
	wait.For(t, time.Minute, "the upload's expiry", func() bool {
		return !strings.Contains(account(http.MethodGet, ""), `"used_bytes":2048`)
	})
	b.shows(file, "Add credit, and")

	b.setSettings(`{"price_cents_per_gib_month":3}`)
	b.shows(file, "free up quota", "!Add credit, and")
	b.shows("/dashboard", "stuck", "free up quota", "!balance too low")
}
