//go:build !quick

package testcluster_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/backup"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestScheduledBackupIntoOwnBucket sends the backups of an encrypting cluster through a proxy to one of its followers.
func TestScheduledBackupIntoOwnBucket(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	var follower atomic.Pointer[url.URL]
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		// The nodes stop before the proxy.
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(follower.Load())
			r.Out.Host = r.In.Host // it is signed
		},
	})
	t.Cleanup(proxy.Close)
	credentials := filepath.Join(t.TempDir(), "credentials") // no request is sent until it exists
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.Backup = node.BackupSchedule{To: "s3:" + proxy.URL + "/backups/own", Every: time.Second, Access: backup.Access{CredentialsFile: credentials}}
	}})
	c.Configure(`{"s3":{"encryption":"always"}}`)
	k := newBucketKey(t, c)
	follower.Store(&url.URL{Scheme: "http", Host: c.Addr((c.WaitLeader() + 1) % 3)})
	rewrite(t, credentials, []byte(k.ID+" "+k.Secret))
	c.WaitFor("the refusal in the leader's health", func() bool {
		return slices.ContainsFunc(c.Node(c.WaitLeader()).Service().Health().Reasons, func(r nodehealth.Reason) bool {
			return r.Code == nodehealth.CodeBackupMissed && strings.Contains(r.Text, "is a node of the cluster that is backed up")
		})
	})
	if last := c.Status(0).LastBackup; last != nil {
		t.Errorf("the last backup is %+v", last)
	}
}
