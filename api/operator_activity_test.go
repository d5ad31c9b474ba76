package api

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

// The pages parse what the audit trail writes, so this test makes real changes.
func TestActivityHasNamesAndLinks(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	ben := b.operator("/api/admin/accounts", `{"email":"ben@example.com","name":"<b>Ben"}`)["id"]
	key := b.operator("/api/admin/accounts/"+ben+"/apikeys", `{"name":"phone"}`)["id"]
	for _, line := range []string{
		`DELETE /accounts/` + ben + `/credentials/` + key,
		`PATCH /accounts/` + ben + ` {"quota_bytes":2048}`,
		`POST /groups {"name":"staff"}`,
		`PATCH /groups/staff {"add":["ben@example.com"]}`,
		`POST /buckets/photos/transfer {"account":"ben@example.com"}`,
		`POST /cluster/repair`,
		`DELETE /accounts/` + b.account,
	} {
		words := strings.SplitN(line+" ", " ", 3)
		if a := request(t, words[0], b.base+"/api/admin"+words[1], strings.TrimSpace(words[2]), "X-Admin-Token", b.n.AdminToken()); a.status >= http.StatusBadRequest {
			t.Fatalf("%s: %d %s", line, a.status, a.body)
		}
	}

	cookie := b.asOperator()
	var page, text string
	wait.Until(t, 30*time.Second, "the sentences", func() string { // a change is recorded after its response
		page = b.get("/admin/activity", cookie).body
		text = html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, ""))
		for _, want := range []string{
			"The operator created the account <b>Ben", "created the key “phone” for <b>Ben", "revoked the key “phone” for <b>Ben",
			"The account <b>Ben was changed quota: from default to 2KiB", "created the group staff", "added <b>Ben to the group staff",
			"The bucket photos was changed owner: from Ann to <b>Ben", "started a repair", "The account Ann was scheduled for deletion",
		} {
			if !strings.Contains(text, want) {
				return "no " + want + " in " + text
			}
		}
		return ""
	})
	if strings.Contains(text, "user_") || strings.Contains(text, "key_") {
		t.Errorf("the page shows ids: %s", text)
	}

	for _, link := range []string{"/admin/accounts/" + ben, "/admin/buckets/photos"} {
		if !strings.Contains(page, `href="`+link+`"`) || !strings.Contains(b.get("/admin", cookie).body, `href="`+link+`"`) || b.get(link, cookie).status != http.StatusOK {
			t.Errorf("no working link to %s in %s", link, page)
		}
	}
}
