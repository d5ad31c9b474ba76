package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// The backup token opens the two routes that a backup needs, and no other route or page of the operator.
func TestBackupTokenOnlyReadsBackups(t *testing.T) {
	t.Parallel()
	token := ""
	d := newDesk(t, func(c *node.Config) {
		trust, err := cluster.ParseTrust(c.Secret)
		if err != nil {
			t.Fatal(err)
		}
		token = trust.BackupToken()
	})
	defer d.unfollow("a")
	content := strings.Repeat("stored ", 20)
	cid := storage.SumCID([]byte(content)).String()
	if a := request(t, http.MethodPost, d.base+"/api/content", content, "Authorization", "Bearer "+d.keys["hashbin"], "X-Content-Hash", cid, "X-Retention-Days", "30"); a.status >= http.StatusBadRequest {
		t.Fatal(a.status, a.body)
	}
	status, err := d.n.Service().Operations.ClusterStatus(t.Context(), accounts.Caller{Operator: true})
	if err != nil {
		t.Fatal(err)
	}
	opened, refused := 0, 0
	rt := hashbin.NewRouter()
	admin.AddRoutes(rt, d.n.Service())
	for _, route := range rt.Routes() {
		path := strings.NewReplacer(":cid", cid, ":id", d.account, ":credential", "key_x").Replace(route.Pattern)
		for _, header := range [][]string{{"X-Admin-Token", token}, {"Authorization", "Bearer " + token}} {
			a := request(t, route.Method, d.base+path, `{"name": "a", "log": "b", "index": 1, "cluster_id": "`+status.ClusterID+`"}`, header...)
			switch {
			case strings.HasSuffix(path, "/backup/takeover"):
				if a.status != http.StatusConflict {
					t.Errorf("a takeover without a handover: %d %s", a.status, a.body)
				}
			case strings.HasPrefix(path, "/api/admin/backup/"):
				opened++
				if a.status != http.StatusOK || strings.HasSuffix(path, cid) && a.body != content {
					t.Errorf("%s: %d %s", path, a.status, a.body)
				}
			case a.status != http.StatusUnauthorized || !strings.Contains(a.body, `"code":"backups_only"`):
				t.Errorf("%s %s: %d %s", route.Method, path, a.status, a.body)
			default:
				refused++
			}
		}
	}
	if opened != 12 || refused < 30 {
		t.Errorf("%d requests for backups, %d others", opened, refused)
	}
	if a := d.post("/admin/login", url.Values{"token": {token}}.Encode(), ""); a.status != http.StatusForbidden || a.header.Get("Set-Cookie") != "" {
		t.Errorf("a login with it: %d %v", a.status, a.header)
	}
}

// unfollow removes a follower that a test has only imitated, because the node's stop would wait for it.
func (d *desk) unfollow(name string) {
	d.t.Helper()
	a := request(d.t, http.MethodDelete, d.base+"/api/admin/cluster/followers?name="+name, "", "X-Admin-Token", d.n.AdminToken())
	if a.status >= http.StatusBadRequest {
		d.t.Errorf("unfollow: %d %s", a.status, a.body)
	}
}
