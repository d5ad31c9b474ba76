package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/testcluster"
)

// userRig is a node, and a user who has logged in with a full-access key and nothing else.
type userRig struct {
	t                          *testing.T
	base, key, token, operator string
}

func (r userRig) ok(in string, args ...string) string {
	r.t.Helper()
	return ringbin(r.t, in, args...)
}

func (r userRig) fails(code int, says string, args ...string) {
	r.t.Helper()
	if got, _, problems := failing(args...); got != code || !strings.Contains(problems, says) {
		r.t.Errorf("%q: exit code %d, want %d with %q: %s", args, got, code, says, problems)
	}
}

func TestOneKeyIsEnough(t *testing.T) {
	c := testcluster.Start(t, 1, testcluster.Options{})
	t.Chdir(fileSet{"password": "\ufeff open sesame \r\n", "wrong": "open sesame", "latin": "# gr\xfcn", "binary": "\xff\xfe\x00", "taken/": ""}.write(t))
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	key, _ := customer(t, c, 1)
	r := userRig{base: "http://" + c.Addr(0), key: strings.TrimPrefix(key, "--key="), token: c.Node(0).AdminToken()}
	r.operator = "--admin-token=" + r.token
	ringbin(t, r.key+"\n", "login", r.base)
	for _, step := range []struct { //nolint:paralleltest // the steps share one login, and change the environment
		name string
		run  func(userRig)
	}{
		{"anonymous", noticeAnonymousPastes},
		{"pastes", usePastes},
		{"notes", useNotes},
		{"keys", createKeys},
		{"restricted keys", useRestrictedKeys},
		{"policies", usePolicies},
		{"team", workAsTeam},
		{"spellings", useOtherSpellings},
		{"versioning", setBucketVersioning},
		{"wrong kinds", sendWrongKinds},
		{"full quota", exceedQuota},
		{"login", logInAgain},
	} {
		t.Run(step.name, func(t *testing.T) {
			r.t = t
			step.run(r)
		})
	}
}

// exceedQuota checks that the paste APIs' 403 for a full quota is not taken for a rejected key.
func exceedQuota(r userRig) {
	if err := os.WriteFile("long", bytes.Repeat([]byte("text "), 1000), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.ok("", "account", "quota", "a@example.com", "--set=1KiB", r.operator)
	r.fails(exitcode.Refused, "quota", "paste", "--private", "long")
	r.fails(exitcode.Refused, "quota", "paste", "--burn", "long")
	r.ok("", "account", "quota", "a@example.com", "--set=0", r.operator)
}

func usePastes(r userRig) {
	t := r.t
	anonymous, private := r.ok("a", "paste", "--anonymous"), r.ok("b", "paste", "--private")
	owned, list := r.ok("c", "paste"), r.ok("", "ls", "--pastes")
	r.ok("", "settings", "set", "paste69.anonymous_uploads=false", r.operator)
	r.fails(exitcode.Denied, "Omit --anonymous", "paste", "wrong", "--anonymous")
	same(t, "listed", []bool{strings.Contains(list, anonymous), strings.Contains(list, private), strings.Contains(list, owned)}, []bool{false, true, true})
	same(t, "private paste", r.ok("", "get", private), "b")
	short := r.ok("", "shorten", "https://example.com/", "--id=home")
	same(t, "short link", short, r.base+"/u/home")
	r.fails(exitcode.Denied, "Nothing was removed", "rm", short, anonymous)
	r.ok("", "rm", private, short)
	r.fails(exitcode.NotFound, "not found", "get", private)
	r.fails(exitcode.NotFound, "not found", "rm", short)
	t.Setenv("RINGBIN_PASTE_KEY", r.ok("", "key", "create", "--api=paste69", "--name=other"))
	for _, command := range [][]string{{"shorten", "https://example.com/"}, {"paste", "wrong"}} { // a typed key beats it
		r.fails(exitcode.Denied, "Invalid API key", append(command, "--key=hb_live_"+strings.Repeat("0", 32))...)
	}
	r.fails(exitcode.Usage, "maximum retention of 36480 days", "put", "wrong", "--days=100y")
	r.fails(exitcode.NotFound, "S3 client", "stat", "s3://photos/a")
	r.fails(exitcode.NotFound, "S3 client", "stat", "remote:a")
}

// fullDisk accepts only empty writes.
type fullDisk struct{}

func (fullDisk) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	return 0, errors.New("disk full")
}

func useNotes(r userRig) {
	t := r.t
	link := r.ok("secret", "paste", "--burn", "--password-file=password", "--expires=7d")
	const stranger = "--url=http://elsewhere.example" // no key is sent to the link's host
	r.fails(exitcode.Denied, "--password-file", "get", link)
	r.fails(exitcode.Denied, "Invalid password", "get", link, "--password-file=wrong")
	r.fails(exitcode.Usage, "save it as UTF-8", "get", link, "--password-file=latin")
	r.fails(exitcode.Usage, "save it as UTF-8", "get", link, "--config=latin")
	r.fails(exitcode.NotFound, "no such file", "get", link, "--password-file=password", "-o", "missing/file")
	r.fails(exitcode.Failed, "too long", "get", link, "--password-file=password", "-o", strings.Repeat("x", 300))
	contains(t, r.ok("", "stat", link, "--password-file=password"), "burns     true")
	same(t, "content", r.ok("", "get", link, "--password-file=password", stranger), "secret")
	r.fails(exitcode.NotFound, "already been burned", "get", link, "--password-file=password")

	r.fails(exitcode.Usage, "--encrypt", "paste", "--burn", "binary")
	r.fails(exitcode.Usage, "expires", "paste", "--burn", "--expires=soon", "wrong")
	link = r.ok("", "paste", "--burn", "--encrypt", "binary")
	bare, _, _ := strings.Cut(link, "#")
	r.fails(exitcode.Denied, "lacks its key", "get", bare)
	same(t, "decrypted", r.ok("", "get", link), "\xff\xfe\x00")

	var problems bytes.Buffer
	run(streams{out: fullDisk{}, err: &problems}, []string{"get", r.ok("only copy", "paste", "--burn")})
	_, file, _ := strings.Cut(strings.TrimSpace(problems.String()), "saved in ")
	if saved, err := os.ReadFile(file); string(saved) != "only copy" {
		t.Errorf("a burned paste that could not be written is lost: %s, %v", &problems, err)
	}

	link = r.ok("mine", "paste", "--burn", "--private")
	r.fails(exitcode.NotFound, "not found", "get", link, stranger)
	contains(t, r.ok("", "stat", link), "private   true")
	r.ok("", "rm", link)
	r.fails(exitcode.NotFound, "not found", "get", link)
}

func createKeys(r userRig) {
	t := r.t
	for api, form := range map[string]string{
		"hashbin": `^hb_live_`, "paste69": `^p69_`, "pastewizard": `^pw_`, "jsonbin": `^\$2b`, "jsonbin-access": `^\$2b`, "s3": `^RB\w+ \w{40}\n$`,
	} {
		code, out, problems := failing("key", "create", "--name=own", "--api="+api)
		if code != 0 || !regexp.MustCompile(form).MatchString(out) || problems != "" {
			t.Errorf("%s: exit code %d: %s%s", api, code, out, problems)
		}
	}
	r.ok("", "account", "role", strings.Fields(strings.Split(r.ok("", "account", "list", r.operator), "\n")[1])[0], "admin", r.operator)
	before := r.ok("", "key", "list", "--all")
	for says, args := range map[string]string{
		"only the operator can grant": "--api=pastewizard --scopes=read,admin",
		"only the operator can set":   "--api=pastewizard --rate-limit=0",
		"rate_limit_per_minute":       "--api=hashbin --rate-limit=100000",
		"have scopes":                 "--api=paste69 --scopes=read",
		"create, read, update":        "--api=jsonbin-access --scopes=master",
	} {
		r.fails(exitcode.Usage, says, strings.Fields("key create --name=x "+args)...)
	}
	r.fails(exitcode.Refused, "--replace", "key", "create", "--api=jsonbin")
	same(t, "keys after refusals", r.ok("", "key", "list", "--all"), before)
	r.ok("", "key", "create", "--api=jsonbin", "--replace")
	same(t, "master keys", strings.Count(r.ok("", "key", "list", "--all"), "jsonbin_master_key"), 1)
}

// useRestrictedKeys follows the guide's section on keys for CI jobs and browsers.
func useRestrictedKeys(r userRig) {
	ci := "--key=" + r.ok("", "key", "create", "--api=hashbin-upload", "--name=ci")
	dist := fileSet{"app.txt": strings.Repeat("built ", 100)}.write(r.t)
	r.ok("", "put", ci, "--name=builds/1041", dist)
	r.ok("", "put", ci, "--name=builds/1041", dist)
	contains(r.t, r.ok("", "ls", "builds/1041"), "app.txt")

	changed := fileSet{"app.txt": strings.Repeat("other ", 100)}.write(r.t)
	r.fails(exitcode.Refused, "another name", "put", ci, "--name=builds/1041", changed)
	for _, command := range []string{"ls", "balance", "rm builds/1041/app.txt", "key create --name=wide"} {
		r.fails(exitcode.Denied, "an upload-only key", append(strings.Fields(command), ci)...)
	}

	created := r.send(http.MethodPost, "/v3/c", "", "X-Master-Key", r.key, "X-Collection-Name", "scores")
	collection := regexp.MustCompile(`[0-9a-f]{24}`).FindString(created)
	r.ok("", "key", "create", "--api=jsonbin-access", "--name=game", "--collection="+collection, "--scopes=read,update")
	contains(r.t, r.ok("", "key", "list", "--all"), "hashbin_upload_key")
	contains(r.t, r.ok("", "key", "list", "--all"), "jsonbin_access_key:"+collection)
	r.fails(exitcode.Usage, "is empty", "key", "create", "--api=jsonbin-access", "--name=wide", "--collection=")
	r.fails(exitcode.Usage, "applies only", "key", "create", "--name=wide", "--collection="+collection)
}

// sendWrongKinds sends a real and a guessed key of each kind to every API that takes another kind.
func sendWrongKinds(r userRig) {
	create := func(api string) string { return r.ok("", "key", "create", "--name=x", "--api="+api) }
	id, secret, _ := strings.Cut(create("s3"), " ")
	keys := map[string][]string{
		"--api hashbin": {r.key}, "--api paste69": {create("paste69")}, "--api pastewizard": {create("pastewizard")},
		"--api jsonbin": {create("jsonbin-access")}, "--api s3": {id, secret}, "admin token --cluster": {r.token},
	}
	for _, api := range []struct{ command, path, header, prefix string }{
		{"--api hashbin", "/api/balance", "Authorization", "Bearer "},
		{"--api paste69", "/p/list", "Authorization", "Bearer "},
		{"--api pastewizard", "/api/v1/paste.php", "Authorization", "Bearer "},
		{"--api jsonbin", "/v3/a", "X-Master-Key", ""},
		{"admin token --cluster", "/api/admin/accounts", "Authorization", "Bearer "},
	} {
		for kind, all := range keys {
			for _, key := range all {
				if worksThere := key == r.key && api.command != "admin token --cluster"; worksThere || kind == api.command {
					continue
				}
				got := r.send(http.MethodGet, api.path, "", api.header, api.prefix+key)
				contains(r.t, got, api.command)
				same(r.t, "response to a guess", r.send(http.MethodGet, api.path, "", api.header, api.prefix+key[:len(key)-6]+"AAAAAA"), got)
			}
		}
	}
	contains(r.t, r.send(http.MethodGet, "/?AWSAccessKeyId="+r.key+"&Signature=AAAAAAAAAAAAAAAAAAAAAAAAAAA%3D&Expires=4000000000", "", "Accept", "*/*"), "--api s3")
	for _, key := range []string{id, secret, r.token} {
		contains(r.t, r.send(http.MethodPost, "/login", "key="+key, "Content-Type", "application/x-www-form-urlencoded"), "--api hashbin")
	}
	r.fails(exitcode.Denied, "looks like a Paste69 key", "balance", "--key="+keys["--api paste69"][0])
	contains(r.t, r.send(http.MethodGet, "/api/v1/tokens.php", "", "Authorization", "Account "+r.key), "Insufficient scope")
}

func (r userRig) send(method, path, body string, header ...string) string {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), method, r.base+path, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func logInAgain(r userRig) {
	t := r.t
	second, pastes := r.ok("", "key", "create", "--name=second"), r.ok("", "key", "create", "--name=p", "--api=paste69")
	t.Setenv("RINGBIN_ADMIN_TOKEN", r.token)
	t.Setenv("RINGBIN_KEY", r.key)
	r.ok("\ufeff\r\n"+second+"\r\nnote: laptop\r\n"+pastes+"\r\n", "login", r.base)
	path, _ := cli.LoginFilePath()
	all, err := cli.ReadLogins(path)
	if err != nil {
		t.Fatal(err)
	}
	same(t, "login", all[0], cli.StoredLogin{"url": []any{r.base}, "key": second, "paste-key": pastes, "admin-token": r.token, "replaced-keys": []any{r.key}})

	if err := os.WriteFile(path, []byte("key = "+second), 0o600); err != nil {
		t.Fatal(err)
	}
	r.ok("", "login", r.base)
	if aside, _ := filepath.Glob(path + ".damaged-*"); len(aside) != 1 {
		t.Errorf("copies of the damaged file: %q", aside)
	}
}

// TestBurningReadIsNotRetried loses the response to the request that burns a paste.
func TestBurningReadIsNotRetried(t *testing.T) {
	t.Parallel()
	var reads atomic.Int32
	node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("reply") == "text" {
			reads.Add(1)
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"burn_after_read": true}`)
	})
	_, _, problems := failing("get", strings.TrimPrefix(node, "--url=")+"/p/abcd1234", node, "--timeout=2s")
	contains(t, problems, "may have been burned")
	same(t, "reads", reads.Load(), int32(1))
}

// TestKeyStaysAtItsHost follows a short link to another port of the same machine.
func TestKeyStaysAtItsHost(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 1)
	other := serverOf(t, func(_ http.ResponseWriter, r *http.Request) { seen <- r.Header.Get("Authorization") })
	node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, strings.TrimPrefix(other, "--url="), http.StatusTemporaryRedirect)
	})
	failing("get", strings.TrimPrefix(node, "--url=")+"/u/abcd", node, "--key=hb_live_secret")
	same(t, "Authorization", <-seen, "")
}

func TestDoctorExplainsTLS(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"status":"ok"}`) }))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	dir := fileSet{"ca.pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))}.write(t)
	t.Setenv("XDG_CONFIG_HOME", dir)
	for at, says := range map[string]string{s.URL: "--ca-file", strings.Replace(s.URL, "https", "http", 1): "wrong scheme"} {
		if _, out, _ := failing("doctor", "--admin-url="+at); !strings.Contains(out, says) || strings.Contains(out, "Start the node") {
			t.Errorf("%s: %s", at, out)
		}
	}
	ringbin(t, "", "doctor", "--admin-url="+s.URL, "--ca-file="+dir+"/ca.pem")
	ringbin(t, "key", "login", s.URL, "--ca-file="+dir+"/ca.pem")
	ringbin(t, "", "doctor", "--admin-url="+s.URL)
}
