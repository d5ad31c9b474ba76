//go:build !quick

package testcluster_test

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node/backup"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestProcessBackupOnSchedule lets three processes back themselves up to the bucket of a fourth. The leader
// dies in the middle of a backup, and later a follower and the store. The backup is then verified and restored.
func TestProcessBackupOnSchedule(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	ringbin := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), bin, args...)
		cmd.Env = []string{"HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	store := processes.Start(t, bin, 1, processes.Options{})
	atStore := []string{"--url", "http://" + store.Addr(0), "--admin-token-file", secretFile(t, store.OperatorToken())}
	owner := ringbin(append(atStore, "account", "create", "--email", "store@example.com", "--name", "Store")...)
	s3Key, backupKey := ringbin(append(atStore, "key", "create", "--account", owner, "--api", "s3", "--name", "backup")...), ringbin("backup", "key")
	proxy := newStoreProxy(t, store.Addr(0))
	to, access := "s3:"+proxy.url+"/backups/daily", backup.Access{CredentialsFile: secretFile(t, s3Key), KeyFile: secretFile(t, backupKey)}
	flags := []string{"--backup-credentials-file", access.CredentialsFile, "--backup-key-file", access.KeyFile}

	// While the store refuses, each node warns.
	proxy.set(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusForbidden) })
	p := processes.Start(t, bin, 3, processes.Options{Args: func(int) []string {
		return append([]string{"--backup-to", to, "--backup-every", "10s", "--backup-keep", "10s"}, flags...)
	}})
	waitWarning := func(want bool) {
		t.Helper()
		for i := range 3 {
			p.WaitFor("a change of the reason backup_missed", func() bool {
				reasons, err := p.Reasons(i)
				return err == nil && reasons[nodehealth.CodeBackupMissed] > 0 == want
			})
		}
	}
	waitNewBackup := func() (m backup.Manifest) {
		t.Helper()
		since := time.Now().Add(time.Second) // a snapshot is taken a little before its date
		p.WaitFor("a new backup", func() bool {
			m, _ = backup.LatestManifest(t.Context(), to, access) // zero after an error
			return m.Created.After(since)
		})
		return m
	}
	key := p.Account(1_000_000)
	for i := range 40 {
		size := 3000
		if i == 0 {
			size = 17 << 20 // more than one part in S3
		}
		if _, err := p.PutUntil(t.Context(), i, key, content(uint64(i), size), 30); err != nil {
			t.Fatal(err)
		}
	}
	waitWarning(true)

	// The store takes ten blobs, and holds the others up until the leader is dead.
	var passed, held atomic.Int64
	var stored sync.Map
	dead, release := make(chan struct{}), sync.Once{}
	defer release.Do(func() { close(dead) })
	proxy.set(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "/blobs/") {
			next.ServeHTTP(w, r)
			return
		}
		if _, again := stored.Load(r.URL.Path); again {
			t.Errorf("%s is sent again", r.URL.Path)
		}
		if passed.Add(1) > 10 {
			held.Add(1)
			<-dead
			next.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
		select {
		case <-dead:
		default:
			if w.Header().Get("ETag") != "" {
				stored.Store(r.URL.Path, true)
			}
		}
	})
	p.WaitFor("a backup under way", func() bool { return held.Load() >= 4 })
	leader := p.WaitLeader()
	p.Kill(leader)
	release.Do(func() { close(dead) })
	if m := waitNewBackup(); m.Blobs != 40 || len(m.Missing) != 0 {
		t.Errorf("the backup of the next leader: %+v", m)
	}
	proxy.set(nil)

	p.Start(leader)
	p.WaitReady()
	options := uploads(key)
	options.N, options.Pause = 2, 200*time.Millisecond
	w := p.StartWriters(options)
	follower := (p.WaitLeader() + 1) % 3
	p.Kill(follower)
	waitNewBackup()

	// The store dies just when the leader wants to give up its lock for pruning, so that the lock stays.
	// Another node leads when the store is back.
	var unlocking atomic.Bool
	proxy.set(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodDelete && strings.HasSuffix(r.URL.Path, ".prune") {
			unlocking.Store(true)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		next.ServeHTTP(w, r)
	})
	p.WaitFor("the end of pruning", unlocking.Load)
	store.Kill(0)
	proxy.set(nil)
	p.Start(follower)
	waitWarning(true)
	stopWriters(t, w)
	leader = p.WaitLeader()
	p.Freeze(leader)
	p.WaitLeader()
	p.Thaw(leader)
	store.Start(0)
	waitNewBackup()
	waitWarning(false)
	p.WaitFor("the cluster knowing its last backup", func() bool {
		s, err := p.Status(0)
		return err == nil && s.LastBackup != nil
	})
	p.Check()
	balance, err := p.Client(0, key).Balance()
	if err != nil {
		t.Fatal(err)
	}
	p.KillAll(0, 1, 2)
	for i := range 3 {
		if log := p.LogText(i); strings.Contains(log, strings.Fields(s3Key)[1]) || strings.Contains(log, backupKey) {
			t.Errorf("the log of node %d has a secret", i)
		}
	}

	t.Log(ringbin(append([]string{"backup", "verify", to}, flags...)...))
	dir := filepath.Join(t.TempDir(), "restored")
	t.Log(ringbin(append([]string{"backup", "restore", to, "--data-dir", dir}, flags...)...))
	restored := processes.Start(t, bin, 1, processes.Options{DataDir: func(int) string { return dir }})
	for _, cid := range p.Acked() {
		if _, err := restored.Client(0, "").Get(cid); err != nil {
			t.Errorf("%s: %v", cid, err)
		}
	}
	if is, err := restored.Client(0, key).Balance(); err != nil || is != balance {
		t.Errorf("the balance was %d and is %d: %v", balance, is, err)
	}
	t.Logf("%d acknowledged uploads were read from the restored node", len(p.Acked()))
}
