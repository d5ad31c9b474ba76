package api

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// privateServer are the settings of a server without billing and anonymous uploads.
const privateServer = `{"price_cents_per_gib_month":0,"paste69":{"anonymous_uploads":false}}`

// shellExamples returns the commands that a page shows. Snippets with an id are files or responses.
func shellExamples(t *testing.T, page string) string {
	t.Helper()
	document, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	for _, n := range browser.Elements(document) {
		if n.Data == "code" && n.Parent.Data == "pre" && browser.Attr(n, "id") == "" {
			script.WriteString(strings.TrimPrefix(browser.InnerText(n), "$ ") + "\n")
		}
	}
	return script.String()
}

// Every command on the front page and at /docs works as shown, on a public and on a private server.
func TestExamplesOfPagesWork(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, program := range []string{"sh", "curl", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed: the examples were not run", program)
		}
	}
	// A pipeline hides the exit status of curl, so failures are collected in a file.
	const prelude = `curl() { command curl -sS --fail-with-body "$@" || echo "$*" >>failed; }` + "\n"
	notes := strings.Repeat("A line of the notes. ", 5)
	for name, settings := range map[string]string{"public": `{"paste69":{"keys_mode":"open"}}`, "private": privateServer} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			d.set(settings)
			d.set(`{"paste69":{"fetch_uploads":false,"fetch_titles":false}}`) // the node must not contact example.com
			keys := "/api/admin/accounts/" + d.account + "/apikeys"
			s3, token := d.operator(keys, `{"name":"s3","api":"s3"}`), d.operator(keys, `{"name":"t","api":"pastewizard","scopes":["read","write"]}`)
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "notes.txt"), []byte(notes), 0o600); err != nil {
				t.Fatal(err)
			}
			sh := exec.CommandContext(t.Context(), "sh", "-euc", prelude+shellExamples(t, d.get("/docs", "").body+d.get("/", d.login("hashbin")).body))
			sh.Dir, sh.Env = dir, []string{
				"PATH=" + os.Getenv("PATH"), "RINGBIN_KEY=" + d.keys["hashbin"], "RINGBIN_PASTE_KEY=" + d.keys["paste69"], "MASTER_KEY=" + d.keys["master"],
				"TOKEN=" + token["key"], "AWS_ACCESS_KEY_ID=" + s3["id"], "AWS_SECRET_ACCESS_KEY=" + s3["key"],
			}
			out, err := sh.CombinedOutput()
			if failed, _ := os.ReadFile(filepath.Join(dir, "failed")); err != nil || len(failed) > 0 {
				t.Fatalf("%v; failed requests:\n%s\noutput:\n%s", err, failed, out)
			}
			for text, want := range map[string]int{notes: 2, `}{"theme":"dark"}`: 1, "for your eyes only": 1} { // S3 and HashBin return the notes
				if got := strings.Count(string(out), text); got != want {
					t.Errorf("the output has %q %d times, want %d:\n%s", text, got, want, out)
				}
			}
		})
	}
}

// The public pages of a private server offer nothing that needs anonymous uploads, billing or key requests, and lead to the login.
func TestPagesOfPrivateServer(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.set(`{"paste69":{"keys_mode":"open"}}`)
	user := d.login("hashbin")
	offers := []struct{ path, cookie, text string }{
		{"/", "", `id="compose"`},
		{"/", "", "curl -F"},
		{"/", user, "curl -F"},
		{"/", user, "free"},
		{"/docs", "", "curl -F"},
		{"/docs", "", "without a key"},
		{"/docs", "", "balance"},
		{"/docs", "", "/keys/request"},
		{"/stats", "", "Without"},
		{"/login", "", "/keys/request"},
	}
	for _, public := range []bool{true, false} {
		for _, o := range offers {
			if page := d.get(o.path, o.cookie).body; strings.Contains(page, o.text) != public {
				t.Errorf("%s has %q: %t, on a server that is public: %t", o.path, o.text, !public, public)
			}
		}
		d.set(privateServer)
		d.set(`{"paste69":{"keys_mode":"closed"}}`)
	}
	for _, path := range []string{"/", "/docs"} {
		if _, content, _ := strings.Cut(d.get(path, "").body, "<main"); !strings.Contains(content, `href="/login`) {
			t.Errorf("%s does not lead to the login: %s", path, content)
		}
	}
}
