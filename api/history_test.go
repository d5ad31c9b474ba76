package api

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/sse"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestHistoryHasEveryWriteOfTheOperator(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	changes := func() (texts []string) {
		page, err := o.n.Service().Operations.Events(t.Context(), accounts.Caller{Operator: true}, 100, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range slices.Backward(page.Items) {
			if e.Kind == meta.ActivityChange {
				texts = append(texts, e.Text)
			}
		}
		return texts
	}
	account := "/accounts/" + o.account
	for _, c := range []struct{ request, body, want string }{
		{"POST " + account + "/apikeys", `{"name":"taken"}`, `account="` + o.account + `" name="taken"`},
		{"PATCH " + account, `{"disabled":true}`, ""}, // it has an event of its own
		{"POST /cluster/repair", "", "POST /api/admin/cluster/repair"},
		{"PATCH /settings", `{"quota_bytes":5000000}`, ""}, // so has this
		{"POST /settings/plan", `{"quota_bytes":1}`, ""},
		{"DELETE /buckets/missing", "", ""},
	} {
		before := len(changes())
		method, path, _ := strings.Cut(c.request, " ")
		a := request(t, method, o.base+"/api/admin"+path, c.body, "X-Admin-Token", o.n.AdminToken(), "Content-Type", "application/json")
		o.audits("id", a.header.Get("X-Request-Id"))
		if got := strings.Join(changes()[before:], "\n"); !strings.HasSuffix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %d, recorded as %q, want %q", c.request, a.status, got, c.want)
		}
	}
}

func TestAuditNamesActorObjectAndSetting(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	o.patch("/api/admin/settings", `{"s3":{"require_signature_v4":true}}`)
	o.audits("account", "operator", "kind", "setting", "item", "s3.require_signature_v4")

	a := request(t, http.MethodPost, o.base+"/api/admin/accounts/"+o.account+"/apikeys", `{"name":"a","api":"s3","access_key":"admin_token"}`,
		"X-Admin-Token", o.n.AdminToken(), "Content-Type", "application/json")
	if a.status != http.StatusBadRequest {
		t.Errorf("a key named like the operator's token: %d %s", a.status, a.body)
	}

	c := o.s3Client(o.newKey(`{"name":"s3","api":"s3","scopes":["write"]}`))
	if err := c.MakeBucket(t.Context(), "photos", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	for name, logged := range map[string]string{"pw_resetinstructions2026.txt": "pw_resetinstructions2026.txt", "pw_" + strings.Repeat("a", 43): "[key]"} {
		if _, err := c.PutObject(t.Context(), "photos", name, strings.NewReader("x"), 1, minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
		o.audits("route", "PutObject", "key", logged)
	}
	o.patch("/api/admin/settings", `{"s3":{"encrypted_volumes":true}}`)
	if err := errors.Join(c.SetBucketEncryption(t.Context(), "photos", sse.NewConfigurationSSES3()), c.RemoveBucketEncryption(t.Context(), "photos")); err != nil {
		t.Errorf("a key without the scope read cannot configure its bucket: %v", err)
	}
}
