package s3

import (
	"net/http"
	"testing"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestMinIORootPublishesNothingByACL(t *testing.T) {
	t.Parallel()
	const public = "X-Amz-Acl: public-read"
	m := &team{t: t, rig: newRigWith(t, func(c *node.Config) {
		c.Init = node.InitConfig{AsMinIO: true, AccessKey: "root", Secret: testSecret}
	})}
	root, _, err := m.Accounts.Key(t.Context(), "root")
	check(t, err)
	for id, name := range map[string]string{"former-root": "init", "other": "app"} {
		_, _, err := m.Accounts.CreateKey(t.Context(), theOperator, root.Account, accounts.NewKey{API: meta.APIS3, Name: name, AccessKey: id, Secret: testSecret})
		check(t, err)
	}

	for key, publishes := range map[string]bool{"root": false, "former-root": false, "other": true} {
		closed, open := "/closed-"+key, "/open-"+key
		m.must(key, put, closed, "")
		m.must(key, put, closed+"/uploaded", "text", public)
		m.must(key, put, closed+"/copied", "", "X-Amz-Copy-Source: "+closed+"/uploaded", public)
		m.must(key, put, closed+"/changed", "text")
		m.send(key, put, closed+"/changed?acl", "", public)
		m.must(key, put, open, "", public)
		m.must(key, put, open+"/plain", "text")
		for _, path := range []string{closed + "/uploaded", closed + "/copied", closed + "/changed", open + "/plain"} {
			if w := m.send("", get, path, ""); (w.Code == http.StatusOK) != publishes {
				t.Errorf("an anonymous read of %s: %d", path, w.Code)
			}
		}
	}

	temporary, err := m.Accounts.IssueTemporary(t.Context(), root, "job", accounts.TemporaryLifeShortest, nil)
	check(t, err)
	job, _, err := m.Accounts.Signer(t.Context(), temporary.ID, temporary.Token)
	if err != nil || !job.KeepsUploadsPrivate() {
		t.Errorf("the root user's temporary credentials can publish: %v", err)
	}
}
