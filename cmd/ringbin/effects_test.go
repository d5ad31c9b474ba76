package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// effectsRig is a node with an account that has a file, a paste and a short link, and a report about the paste.
type effectsRig struct {
	t     *testing.T
	base  string
	dir   string // local files
	words *strings.Replacer
}

func newEffectsRig(t *testing.T) *effectsRig {
	t.Helper()
	c := testcluster.Start(t, 1, testcluster.Options{})
	r := &effectsRig{t: t, base: "http://" + c.Addr(0)}
	r.dir = fileSet{"stored": strings.Repeat("stored ", 20), "new": strings.Repeat("new ", 20), "other/stored/x": "x", "remote:file": "local"}.write(t)
	t.Chdir(r.dir)
	t.Setenv("XDG_CONFIG_HOME", r.dir)
	t.Setenv("RINGBIN_URL", r.base)
	t.Setenv("RINGBIN_ADMIN_TOKEN", c.Node(0).AdminToken())
	account := ringbin(t, "", "account", "create", "--email=a@example.com", "--balance-cents=1000")
	foreign := ringbin(t, "of another user", "paste")
	t.Setenv("RINGBIN_KEY", ringbin(t, "", "key", "create", "--account="+account, "--name=files"))
	t.Setenv("RINGBIN_PASTE_KEY", ringbin(t, "", "key", "create", "--account="+account, "--name=pastes", "--api=paste69"))
	var paste pasteJSON
	if err := json.Unmarshal([]byte(ringbin(t, "a paste", "paste", "--output=json")), &paste); err != nil {
		t.Fatal(err)
	}
	r.request(http.MethodPost, "/report", url.Values{"link": {paste.URL}, "reason": {"spam"}}.Encode(), "Content-Type", "application/x-www-form-urlencoded")
	var short struct{ ID string }
	created := r.request(http.MethodPost, "/u", `{"url":"https://example.com/"}`, "Content-Type", "application/json", "Authorization", "Bearer "+os.Getenv("RINGBIN_PASTE_KEY"))
	if err := json.Unmarshal(created, &short); err != nil {
		t.Fatal(err)
	}
	id, _, _ := strings.Cut(filepath.Base(paste.URL), ".")
	r.words = strings.NewReplacer(
		"$SITE", r.base, "$ACCOUNT", account, "$PASTE", paste.URL, "$ID", id, "$DELETE", paste.Delete, "$FOREIGN", foreign, "$SHORT", short.ID,
		"$TINY", ringbin(t, "tiny", "put", "-"), "$CID", ringbin(t, "", "put", "stored"), "$ABSENT", storage.SumCID([]byte(strings.Repeat("absent ", 20))).String(),
	)
	return r
}

// request sends a request that must succeed, and returns the body of the response.
func (r *effectsRig) request(method, path, body string, header ...string) []byte {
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
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= http.StatusBadRequest {
		r.t.Fatalf("%s %s: %s, %v", method, path, resp.Status, err)
	}
	return text
}

func (r *effectsRig) run(line string) (code int, problems string) {
	code, _, problems = failing(strings.Fields(r.words.Replace(line))...)
	return code, problems
}

// state returns all that the commands can change, in the cluster and on this machine.
func (r *effectsRig) state() fileSet {
	r.t.Helper()
	all := readTree(r.t, r.dir)
	for _, line := range []string{"ls --names", "ls --pastes", "balance", "key list --all", "account list", "settings get", "admin reports", "s3 target list"} {
		all["ringbin "+line] = ringbin(r.t, "", strings.Fields(line)...)
	}
	return all
}

// badLastOperand lists command lines in which all but the last operand or option is valid.
var badLastOperand = []struct {
	line string
	code int
	says string
}{
	{"bucket transfer photos nobody@example.com --yes", exitcode.NotFound, "There is no"},
	{"group add design nobody@example.com", exitcode.NotFound, "There is no account"},
	{"group remove design nobody@example.com", exitcode.NotFound, "There is no account"},
	{"explain GetObject photos", exitcode.Usage, "BUCKET/KEY"},
	{"put new missing", exitcode.NotFound, "no such file"},
	{"put other missing", exitcode.NotFound, "no such file"},
	{"put new s3://photos/", exitcode.NotFound, "S3 client"},
	{"put new remote:photos", exitcode.NotFound, "S3 client"},
	{"put new - -", exitcode.Usage, "only once"},
	{"put new other/../new --parallel 0", exitcode.Usage, "parallel"},
	{"put new $SITE/photos/", exitcode.NotFound, "no such file"},
	{"paste new s3://photos/", exitcode.Usage, "S3 client"},
	{"paste s3://photos/a", exitcode.NotFound, "S3 client"},
	{"cid new missing", exitcode.NotFound, "no such file"},
	{"get stored -o s3://photos/", exitcode.Usage, "S3 client"},
	{"get s3://photos/a .", exitcode.Usage, "S3 client"},
	{"get -o made/here/ remote:a", exitcode.NotFound, "S3 client"},
	{"get -o made/here/ $ABSENT", exitcode.NotFound, "not found"},
	{"get . -o made --parallel 0", exitcode.Usage, "parallel"},
	{"ls s3://photos", exitcode.NotFound, "S3 client"},
	{"ls remote:", exitcode.NotFound, "S3 client"},
	{"extend --yes stored missing", exitcode.NotFound, "missing"},
	{"extend --yes stored new", exitcode.NotFound, "local path"},
	{"extend --yes stored ../photos", exitcode.Usage, "local path"},
	{"extend --yes stored ./", exitcode.Usage, "all your files"},
	{"extend --yes stored $ABSENT", exitcode.NotFound, "no upload"},
	{"extend --yes stored $PASTE", exitcode.Usage, "expiry of a paste"},
	{"extend --yes stored s3://photos/a", exitcode.NotFound, "S3 client"},
	{"extend --yes stored $SITE/photos/$CID.jpg?X-Amz-Signature=0", exitcode.Usage, "S3 client"},
	{"extend --yes stored --renew yes", exitcode.Usage, "neither on nor off"},
	{"extend --yes stored --expires-before=", exitcode.Usage, "expires-before"},
	{"extend --yes stored --days 36480", exitcode.Usage, "100 years"},
	{"rm stored missing", exitcode.NotFound, "missing"},
	{"rm stored s3://photos/a", exitcode.NotFound, "S3 client"},
	{"rm stored remote:photos/a", exitcode.NotFound, "S3 client"},
	{"rm stored $ABSENT", exitcode.NotFound, "no upload"},
	{"rm $CID $SITE/abcd1234", exitcode.NotFound, "Nothing was removed"},
	{"rm $PASTE $FOREIGN", exitcode.Denied, "does not belong"},
	{"rm stored $SITE/delete/$ID/wrong", exitcode.Denied, "Nothing was removed"},
	{"rm $SITE/$ID/photo.jpg", exitcode.Usage, "S3 client"},
	{"rm $SITE/raw/$SHORT", exitcode.NotFound, "not found"},
	{"rm $SITE/photos/$CID.jpg", exitcode.NotFound, "give the CID"},
	{"rm $SITE/photos/$CID.jpg?X-Amz-Signature=0", exitcode.Usage, "S3 client"},
	{"cluster leave --force n0 missing", exitcode.NotFound, `"missing"`},
	{"cluster abort-leave n0 missing", exitcode.NotFound, `"missing"`},
	{"login $SITE nonsense", exitcode.Usage, "nonsense"},
	{"key grant $ACCOUNT missing --scopes lock", exitcode.NotFound, "not_found"},
	{"key policy $ACCOUNT missing --remove", exitcode.NotFound, "has no key"},
	{"key revoke $ACCOUNT missing", exitcode.NotFound, "not_found"},
	{"key rotate $ACCOUNT missing", exitcode.NotFound, "key list"},
	{"account role $ACCOUNT king", exitcode.Usage, "role"},
	{"account export s3://photos/", exitcode.Usage, "S3 client"},
	{"account fetch --from $SITE jsonbin s3://photos/", exitcode.Usage, "S3 client"},
	{"bucket import --from $SITE photos photos/2026", exitcode.Usage, "whole buckets"},
	{"undo stored s3://Photos --last --yes", exitcode.Usage, "s3://BUCKET"},
	{"settings get contact missing", exitcode.NotFound, "missing"},
	{"settings set contact=me quota_bytes=much", exitcode.Usage, "quota_bytes"},
	{"settings set contact=me missing=1", exitcode.Usage, "missing"},
	{"settings reset contact missing", exitcode.Usage, "missing"},
	{"s3 target add hook nonsense", exitcode.Usage, "url"},
	{"admin reports dismiss $PASTE /abcd1234", exitcode.NotFound, "abcd1234"},
	{"admin reports dismiss $PASTE $FOREIGN", exitcode.NotFound, "not_found"},
	{"dev --data-dir made --s3 nonsense", exitcode.Usage, "s3"},
	{"dev --data-dir made --http-base-port 70000", exitcode.Usage, "http-base-port"},
}

// TestBadLastOperandHasNoEffect checks that a command checks all operands before it acts on the first.
func TestBadLastOperandHasNoEffect(t *testing.T) {
	testenv.Long(t)
	r := newEffectsRig(t)
	before := r.state()
	for _, c := range badLastOperand {
		if code, problems := r.run(c.line); code != c.code || !strings.Contains(problems, c.says) {
			t.Errorf("%s: exit code %d, want %d with %q: %s", c.line, code, c.code, c.says, problems)
		}
		after := r.state()
		same(t, c.line, after, before)
		before = after
	}

	t.Chdir("other") // here "stored" is a folder
	if code, problems := r.run("put ../new stored"); code != exitcode.Refused {
		t.Errorf("a folder with the name of a stored file: exit code %d: %s", code, problems)
	}
	same(t, "after a clash", r.state(), before)
	t.Chdir(r.dir)

	for _, line := range []string{
		"put new remote:file", "rm $TINY new", "get remote:file", "ls remote:file", "paste remote:file", "admin reports dismiss $PASTE $ID",
		"rm remote:file $SITE/$CID.txt $DELETE $SITE/delete/$SHORT",
	} {
		if code, problems := r.run(line); code != exitcode.OK {
			t.Errorf("%s: exit code %d: %s", line, code, problems)
		}
	}
}

// TestEveryCommandWithSeveralOperandsIsChecked keeps badLastOperand complete.
func TestEveryCommandWithSeveralOperandsIsChecked(t *testing.T) {
	t.Parallel()
	root := newRootCommand(streams{})
	checked := map[string]bool{"ringbin dev stop": true, "ringbin dev start": true} // see devstop.txtar
	checked["ringbin dev chaos"] = true                                             // its operands are one command line
	for _, c := range badLastOperand {
		cmd, _, err := root.Find(strings.Fields(c.line))
		if err != nil {
			t.Fatal(err)
		}
		checked[cmd.CommandPath()] = true
	}
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if cmd.Runnable() && !cmd.Hidden && cmd.ValidateArgs([]string{"a", "b"}) == nil && !checked[cmd.CommandPath()] {
			t.Errorf("%s takes several operands: add it to badLastOperand", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
}

// TestLinksBelowAPrefix removes a paste and content through a proxy that adds a path prefix.
func TestLinksBelowAPrefix(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID([]byte("text")).String()
	deleted := make(chan string, 1)
	node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			deleted <- r.URL.Path
		}
		w.Header().Set("ETag", `"`+cid+`"`)
		_, _ = w.Write([]byte("{}"))
	})
	at := strings.TrimPrefix(node, "--url=")
	for link, want := range map[string]string{
		"/bin/delete/abcd1234/key": "/bin/delete/abcd1234", "/bin/p/abcd1234/key": "/bin/p/abcd1234",
		"/bin/" + cid: "/bin/api/content/" + cid, "/files/" + cid + ".txt": "/bin/api/content/" + cid,
	} {
		ringbin(t, "", "rm", at+link, "--key=k", node+"/bin")
		same(t, link, <-deleted, want)
	}
}
