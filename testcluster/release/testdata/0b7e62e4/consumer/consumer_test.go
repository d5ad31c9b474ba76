package consumer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/api"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/backup"
	"ringbin/node/offline"
	"ringbin/node/openid"
	"ringbin/storage"
	"ringbin/testcluster"
)

// A node inside another program, which talks to it by HTTP and starts it again.
func TestNodeInProgram(t *testing.T) {
	const wait = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	cfg := node.Config{
		DataDir: t.TempDir(), Name: "inside",
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", FreeFloorBytes: -1,
	}
	const text = "kept by the program"
	var paste struct{ ID string }
	for _, again := range []bool{false, true} {
		n, err := node.Open(ctx, cfg, api.New)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.WaitReady(ctx); err != nil {
			t.Fatal(err)
		}
		url := "http://" + n.Addresses().HTTP
		if again {
			if got := send(ctx, t, http.MethodGet, url+"/raw/"+paste.ID, ""); got != text {
				t.Errorf("after a restart: %q", got)
			}
		} else if err := json.Unmarshal([]byte(send(ctx, t, http.MethodPost, url+"/p", text)), &paste); err != nil {
			t.Fatal(err)
		}
		if err := n.Close(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

func send(ctx context.Context, t *testing.T, method, url, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader([]byte(body)))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "text/plain")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// A cluster in a test: its oracles run when the test ends.
func TestClusterInTest(t *testing.T) {
	c := testcluster.Start(t, 3, testcluster.Options{
		Configure: func(i int, cfg *node.Config) { cfg.Zone = string(rune('a' + i)) },
	})
	account, key := c.Account(100)
	if account == "" {
		t.Fatal("no account")
	}
	content := bytes.Repeat([]byte("content of another program "), 10)
	up, err := c.PutUntil(t.Context(), 0, key, content, 30)
	if err != nil {
		t.Fatal(err)
	}
	if cid, err := storage.ParseCID(up.CID.String()); err != nil || cid != storage.SumCID(content) {
		t.Fatalf("%v: %v", cid, err)
	}
	follower := (c.WaitLeader() + 1) % c.Len()
	c.Isolate(follower)
	c.Heal()
	c.Stop(follower)
	c.Restart(follower)
	c.WaitReady()
	if b, err := c.Client(follower, "").Get(up.CID); err != nil || !bytes.Equal(b, content) {
		t.Fatalf("%q: %v", b, err)
	}
}

// A node with an OpenID Connect provider and a backup schedule.
func TestLoginsAndBackups(t *testing.T) {
	const wait = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issuer := "http://" + r.Host
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{
			"issuer": issuer, "authorization_endpoint": issuer + "/auth", "token_endpoint": issuer + "/token", "jwks_uri": issuer + "/keys",
		})
	}))
	defer provider.Close()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("test-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := node.Open(ctx, node.Config{
		DataDir: t.TempDir(), Name: "inside",
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", FreeFloorBytes: -1,
		OIDC: openid.Config{
			Issuer: provider.URL, ClientID: "consumer", ClientSecretFile: secret, Name: "Acme", Scopes: []string{"email"},
			FirstLogin: openid.FirstCreate, RolesClaim: "roles", UserRole: "staff", AdminRole: "leads", OperatorRole: "ops",
		},
		Backup: node.BackupSchedule{To: t.TempDir(), Every: time.Hour, Keep: 24 * time.Hour, Access: offline.Access{}},
	}, api.New)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	}()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Addresses().HTTP+"/login/oidc", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if to := resp.Header.Get("Location"); !strings.HasPrefix(to, provider.URL+"/auth?client_id=consumer&") {
		t.Errorf("the login answers %d and redirects to %q", resp.StatusCode, to)
	}
}

// A node with a memory limit, an S3 port and a window for the scrub.
func TestSmallNodeWithS3Port(t *testing.T) {
	const wait = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	n, err := node.Open(ctx, node.Config{
		DataDir: t.TempDir(), Name: "inside",
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", S3: "127.0.0.1:0", FreeFloorBytes: -1,
		MemoryBytes: 256 << 20, ScrubHours: "01:00-06:00",
	}, api.New)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	}()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	if got := send(ctx, t, http.MethodGet, "http://"+n.Addresses().S3+"/", ""); !strings.Contains(got, "AccessDenied") {
		t.Errorf("the S3 port answers an anonymous client with %q", got)
	}
}

// A cluster whose nodes have drives, one of which is pulled and returns.
func TestClusterWithDrives(t *testing.T) {
	c := testcluster.Start(t, 3, testcluster.Options{Drives: func(int) []int64 { return []int64{1 << 30} }})
	for i := range c.Len() {
		c.WaitDrive(i, 0, storage.DriveOK)
	}
	_, key := c.Account(100)
	content := bytes.Repeat([]byte("sixteen letters "), 40_000)
	up, err := c.PutUntil(t.Context(), 0, key, content, 30)
	if err != nil {
		t.Fatal(err)
	}
	c.PullDrive(0, 0)
	c.Node(0).ProbeDrives(t.Context())
	c.WaitDrive(0, 0, storage.DriveMissing, storage.DriveFailed)
	if b, err := c.Client(0, "").Get(up.CID); err != nil || !bytes.Equal(b, content) {
		t.Fatalf("%d bytes: %v", len(b), err)
	}
	c.ReturnDrive(0, 0)
	c.WaitDrive(0, 0, storage.DriveOK)
}

// A node that creates its first account, and writes an audit log.
func TestPrivateNodeWithAuditLog(t *testing.T) {
	const wait = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log := audit.New(path, io.Discard, slog.New(slog.DiscardHandler))
	if err := log.Open(); err != nil {
		t.Fatal(err)
	}
	n, err := node.Open(ctx, node.Config{
		DataDir: t.TempDir(), Name: "inside",
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", S3: "127.0.0.1:0", FreeFloorBytes: -1,
		Init: node.InitConfig{AccessKey: "consumer", Secret: "test-secret", Buckets: []string{"files"}}, AuditLog: log,
	}, api.New)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	key, err := minio.New(n.Addresses().S3, &minio.Options{Creds: credentials.NewStaticV4("consumer", "test-secret", "")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := key.PutObject(ctx, "files", "audited.txt", strings.NewReader("text"), 4, minio.PutObjectOptions{}); err != nil {
		t.Error(err)
	}
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
	log.Close()
	if b, err := os.ReadFile(path); err != nil || !bytes.Contains(b, []byte("audited.txt")) {
		t.Errorf("the audit log has %q: %v", b, err)
	}
}

// A cluster that codes its content, and serves it without one node.
func TestClusterWithCoding(t *testing.T) {
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(100)
	content := bytes.Repeat([]byte("seventeen letters"), 130_000)
	up, err := c.PutUntil(t.Context(), 0, key, content, 30)
	if err != nil {
		t.Fatal(err)
	}
	c.Code(storage.Scheme42)
	if shards := c.Shards(up.CID); len(shards) != 6 {
		t.Fatalf("the shards are %v", shards)
	}
	follower := (c.WaitLeader() + 1) % c.Len()
	c.Stop(follower)
	if b, err := c.Client(c.WaitLeader(), "").Get(up.CID); err != nil || !bytes.Equal(b, content) {
		t.Errorf("%d bytes: %v", len(b), err)
	}
	c.Restart(follower)
	c.WaitReady()
}

// A node with a continuous backup, which reports fatal errors to its program.
func TestNodeWithContinuousBackup(t *testing.T) {
	const wait = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	target := filepath.Join(t.TempDir(), "backup")
	n, err := node.Open(ctx, node.Config{
		DataDir: t.TempDir(), Name: "inside", HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", FreeFloorBytes: -1,
		Backup:  node.BackupSchedule{To: target, Access: backup.Access{}, Every: 10 * time.Second, Follow: true},
		OnFatal: func(err error) { t.Errorf("fatal: %v", err) },
	}, api.New)
	if err != nil {
		t.Fatal(err)
	}
	var segments []string
	for len(segments) == 0 && ctx.Err() == nil {
		time.Sleep(20 * time.Millisecond)
		segments, _ = filepath.Glob(filepath.Join(target, "log", "*", "*"))
	}
	if err := n.Close(ctx); err != nil || len(segments) == 0 {
		t.Errorf("the backup has %d segments: %v", len(segments), err)
	}
}
