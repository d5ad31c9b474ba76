//go:build !quick

package release_test

import (
	cryptorand "crypto/rand"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/processes"
)

// crossCommands runs each version's commands against the other's nodes: before, during and after an upgrade.
func crossCommands(t *testing.T, old, now string) {
	t.Helper()
	p := processes.Start(t, old, 3, processes.Options{})
	waitForLevel(p)
	p.Clients().Configure(0, `{"rate_limit_ip_per_minute": 0, "rate_limit_key_per_minute": 0}`)
	try := func(name, bin string, more ...func(*user)) {
		t.Helper()
		t.Run(name, func(t *testing.T) {
			u := newUser(t, p, bin)
			u.useFiles()
			u.usePastes()
			u.useBuckets()
			u.moveAccount()
			u.operate()
			for _, use := range more {
				use(u)
			}
		})
	}

	target := filepath.Join(t.TempDir(), "backup")
	backUp := func(u *user) { u.backUp(target) }
	try("new commands, old nodes", now, backUp)

	p.Replace(0, now)
	p.WaitReady()
	try("old commands, a new node", old, backUp)

	for i := 1; i < p.Len(); i++ {
		p.Replace(i, now)
		p.WaitReady()
	}
	newUser(t, p, now).backUp(target) // the level waits for this
	waitForLevel(p)
	try("old commands, the newest level", old) // an older program cannot read the backups of this level
}

// user runs the commands of one program with a new account, through node 0.
type user struct {
	t        *testing.T
	p        *processes.Cluster
	bin      string
	operator primary

	name, key string
}

func newUser(t *testing.T, p *processes.Cluster, bin string) *user {
	t.Helper()
	u := &user{t: t, p: p, bin: bin, operator: newPrimary(t, string(p.Secret()), p.Addr(0)), name: strings.ToLower(cryptorand.Text())}
	u.runAsOperator("account", "create", "--email", u.email(), "--balance-cents", "1000")
	u.key = strings.TrimSpace(u.runAsOperator("key", "create", "--account", u.email(), "--name", "commands"))
	return u
}

func (u *user) email() string { return u.name + "@example.com" }

func (u *user) run(args ...string) string {
	u.t.Helper()
	return run(u.t, u.bin, append(args, "--url", u.operator.urls, "--key", u.key)...)
}

func (u *user) runAsOperator(args ...string) string {
	u.t.Helper()
	return u.operator.run(u.t, u.bin, args...)
}

func (u *user) want(text, output string) {
	u.t.Helper()
	if !strings.Contains(output, text) {
		u.t.Errorf("the output lacks %q:\n%s", text, output)
	}
}

func (u *user) useFiles() {
	content := strings.Repeat(u.name, 10)
	cid := storage.SumCID([]byte(content)).String()
	u.want(cid, u.run("put", tempFile(u.t, content), "--days", "30"))
	u.want(content, run(u.t, u.bin, "get", cid, "--url", u.operator.urls))
	u.want(cid, u.run("ls", "--output", "json"))

	before := u.run("balance")
	u.run("extend", cid, "--days", "30", "--yes")
	if after := u.run("balance"); after == before {
		u.t.Errorf("the extension has not changed the balance %s", before)
	}

	u.run("rm", cid)
	u.run("undo", "--last", "--yes")
	u.want(cid, u.run("ls", "--output", "json"))
}

func (u *user) usePastes() {
	key := strings.TrimSpace(u.run("key", "create", "--api", "paste69", "--name", "pastes"))
	link := run(u.t, u.bin, "paste", tempFile(u.t, u.name), "--url", u.operator.urls, "--paste-key-file", tempFile(u.t, key))
	u.want(u.name, run(u.t, u.bin, "get", strings.TrimSpace(link), "--url", u.operator.urls))
}

func (u *user) useBuckets() {
	u.run("bucket", "create", u.name)
	u.run("bucket", "versioning", u.name, "--set", "on")
	u.want(u.name, u.run("bucket", "list"))

	policy := `{"Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::` + u.name + `/*"}}`
	u.putObject(u.createS3Key(), http.StatusOK)
	reader := u.createS3Key("--policy", tempFile(u.t, policy))
	u.putObject(reader, http.StatusForbidden)
	u.want("s3:GetObject", u.run("key", "policy", reader.ID))
	u.run("key", "revoke", reader.ID)
}

func (u *user) createS3Key(flags ...string) (key s3Key) {
	u.t.Helper()
	out := u.run(append([]string{"key", "create", "--api", "s3", "--name", cryptorand.Text(), "--output", "json"}, flags...)...)
	if err := json.Unmarshal([]byte(out), &key); err != nil || key.Key == "" {
		u.t.Fatalf("no key in %s: %v", out, err)
	}
	return key
}

func (u *user) putObject(key s3Key, status int) {
	u.t.Helper()
	c := u.p.Client(0, key.Key)
	c.KeyID = key.ID
	a, err := c.Do(http.MethodPut, "/"+u.name+"/object", nil, strings.NewReader(strings.Repeat("object ", 20)))
	if err != nil || a.Status != status {
		u.t.Fatalf("PutObject: %d %s, want %d: %v", a.Status, a.Body, status, err)
	}
}

// moveAccount exports the account, and imports it again after its file is gone.
func (u *user) moveAccount() {
	dir := filepath.Join(u.t.TempDir(), "export")
	u.run("account", "export", dir)
	manifest, err := os.ReadFile(filepath.Join(dir, "items.jsonl"))
	if err != nil {
		u.t.Fatal(err)
	}
	u.want(`"effective_access":true`, string(manifest)) // the node has said which public access is in effect

	cid := storage.SumCID([]byte(strings.Repeat(u.name, 10))).String()
	u.run("rm", cid)
	u.run("account", "import", dir, "--admin-token-file", tempFile(u.t, u.operator.adminToken))
	u.want(cid, u.run("ls", "--output", "json"))
}

func (u *user) operate() {
	u.want("n2", u.runAsOperator("cluster", "status"))
	u.want(u.email(), u.runAsOperator("account", "list"))
	u.want(u.name, u.runAsOperator("cluster", "locate", u.name+"/object", "--output", "json"))
	u.runAsOperator("settings", "set", "rate_limit_key_per_minute=654321")
	u.want("654321", u.runAsOperator("settings", "get", "rate_limit_key_per_minute"))
	u.runAsOperator("settings", "set", "rate_limit_key_per_minute=0")
}

func (u *user) backUp(target string) {
	u.runAsOperator("backup", "create", target)
	run(u.t, u.bin, "backup", "verify", target)
}
