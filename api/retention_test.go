package api

import (
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

func TestSettingsPageAsksBeforeShorterGrace(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.asOperator()
	for _, c := range []struct {
		form, says string
		seconds    int64
	}{
		{"do=apply&final={}&set.deletion_grace_seconds=1m", "mo for months", 86400},
		{"do=review&set.deletion_grace_seconds=1min", "from 1d to 1min", 86400},
		{"do=apply&set.deletion_grace_seconds=1min", `name="final"`, 86400},
		{"do=apply&final={}&set.deletion_grace_seconds=1min", "", 60},
		{"do=apply&set.deletion_grace_seconds=2d", "", 172800},
	} {
		a := d.post("/admin/settings", c.form, cookie)
		if got := d.n.Service().Settings().DeletionGraceSeconds; got != c.seconds || !strings.Contains(a.body, c.says) {
			t.Errorf("%s: the period is %d seconds; %d %s", c.form, got, a.status, a.body)
		}
	}
}

func TestShorterGraceIsTiedToItsFigures(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	operator := b.asOperator()
	const change = "&set.deletion_grace_seconds=1"
	apply := func(review response) response {
		_, shown, _ := strings.Cut(review.body, `name="final" value="`)
		shown, _, _ = strings.Cut(shown, `"`)
		return b.post("/admin/settings", "do=apply&final="+url.QueryEscape(html.UnescapeString(shown))+change, operator)
	}
	older := b.post("/admin/settings", "do=review"+change, operator)

	b.putAll("a", "text")
	b.submit(http.StatusSeeOther, b.filePage("a"), "do", "drop")
	wait.For(t, time.Minute, "the deletion is older than the new period", func() bool {
		return strings.Contains(b.post("/admin/settings", "do=review"+change, operator).body, "overwrites that can no longer be undone: 1.")
	})

	again := apply(older)
	b.wantText(again, "more would become final", "overwrites that can no longer be undone: 1.")
	if got := b.n.Service().Settings().DeletionGraceSeconds; again.status != http.StatusConflict || got != 86400 {
		t.Fatalf("an older review: status %d, and the period is %d seconds", again.status, got)
	}
	if a := apply(again); a.status != http.StatusSeeOther {
		t.Errorf("the new review: %d %s", a.status, a.body)
	}
}

func TestOwnFormsRefuseBareM(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	for name, a := range map[string]response{
		"a paste":  d.compose(ann, "content", "text", "expires_in", "1m"),
		"a secret": d.compose(ann, "content", "text", "burn", "true", "expires_in", "1m"),
		"a link":   d.post("/dashboard/links", "do=shorten&target=https://example.com&expires_in=1m", ann),
	} {
		if a.status != http.StatusBadRequest || !strings.Contains(a.body, "mo for months") {
			t.Errorf("%s: %d %s", name, a.status, a.body)
		}
	}
	if a := d.post("/p", "content=text&expires_in=1m", ""); a.status >= http.StatusBadRequest {
		t.Errorf("the API of Paste69: %d %s", a.status, a.body)
	}
}

func TestUploadFormsOfferLongestPeriodOnlyForFree(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	for price, isFree := range map[string]bool{"0": true, "1": false} {
		d.set(`{"price_cents_per_gib_month":` + price + `}`)
		for _, path := range []string{"/", "/dashboard/upload"} {
			if isDefault := strings.Contains(d.get(path, ann).body, `days"><option value="36480">`); isDefault != isFree {
				t.Errorf("%s at a price of %s: the longest period is the default: %t", path, price, isDefault)
			}
		}

		before := d.balance()
		a := d.pay(ann, strings.Repeat(price, 1000), "days", "36480")
		if (a.status == http.StatusSeeOther) != isFree || d.balance() != before {
			t.Errorf("at a price of %s: %d, and %d cents were charged", price, a.status, before-d.balance())
		}
	}
}
