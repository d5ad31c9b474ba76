package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/pty"
)

// hostileTexts are tried in this order, because some fields refuse control characters. All contain hostileMark.
var hostileTexts = []string{"\x1b[2J\a\r\u009b31m\u202e", "\u009b31m\u202e", "\u202e"}

// hostileMark is how a terminal must show the character that all hostileTexts have.
const hostileMark = `\u202e`

// onTerminal runs a command, and returns what both its output streams send to a terminal.
func onTerminal(t *testing.T, args ...string) string {
	t.Helper()
	person, program := pty.Open(t)
	shown := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(person) // ends with an error once the other side is closed
		shown <- text
	}()
	execute(t.Context(), streams{in: strings.NewReader(""), out: program, err: program}, args)
	_ = program.Close()
	return strings.ReplaceAll(string(<-shown), "\r\n", "\n")
}

// wantEscaped checks that a command shows the planted text, and sends no control character to the terminal.
func wantEscaped(t *testing.T, args ...string) {
	t.Helper()
	shown := onTerminal(t, args...)
	isControl := func(r rune) bool { return r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
	if !utf8.ValidString(shown) || strings.ContainsFunc(shown, isControl) || !strings.Contains(shown, hostileMark) || strings.Contains(shown, "\nforged") {
		t.Errorf("%q shows %+q", args, shown)
	}
}

// plant runs a command line with the worst text in place of $TEXT that it accepts, and returns the output.
func (r *effectsRig) plant(line string) string {
	r.t.Helper()
	var problems string
	for _, text := range hostileTexts {
		args := strings.Fields(r.words.Replace(line))
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$TEXT", text)
		}
		var code int
		var out string
		if code, out, problems = failing(args...); code == exitcode.OK {
			return strings.TrimSpace(out)
		}
	}
	r.t.Errorf("%s accepts no planted text: %s", line, problems)
	return ""
}

//nolint:paralleltest // its rig changes the working directory
func TestUsersTextStaysText(t *testing.T) {
	r := newEffectsRig(t)
	content := "text " + hostileTexts[0] + "\xff\n"
	policy := `{"Statement":[{"Sid":"` + hostileTexts[1] + `","Effect":"Deny",PRINCIPAL"Action":"s3:GetObject","Resource":"arn:aws:s3:::files/z"}]}`
	bucketPolicy := strings.Replace(policy, "PRINCIPAL", `"Principal":"*",`, 1)
	for name, text := range map[string]string{"content": content, "bucket.json": bucketPolicy, "key.json": strings.Replace(policy, "PRINCIPAL", "", 1)} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	other := r.plant("account create --email b@example.com --name n$TEXT")
	cid := r.plant("put content --name f$TEXT")
	paste := r.plant("paste content")
	note := r.plant("paste new --burn --name n$TEXT")
	for _, line := range []string{
		"key create --name k$TEXT", "key create --api s3 --name s --access-key app --scopes read --policy key.json",
		"bucket create files", "bucket policy files --set bucket.json", "bucket share files --read b@example.com",
		"put new --name gone$TEXT", "rm gone$TEXT",
		"account deposit $ACCOUNT --amount-cents 1 --reference r$TEXT", "admin rm $FOREIGN --reason r$TEXT",
	} {
		r.plant(line)
	}
	report := url.Values{"link": {paste}, "reason": {"r" + hostileTexts[2]}, "contact": {"c" + hostileTexts[2]}}
	r.request(http.MethodPost, "/report", report.Encode(), "Content-Type", "application/x-www-form-urlencoded")

	for _, line := range []string{
		"account list", "account show " + other, "ls", "ls --by-expiry", "extend --dry-run .", "undo", "get " + cid, "get " + paste,
		"stat " + note, "key list --all", "key policy app", "bucket policy files", "explain GetObject files/z", "bucket share files",
		"admin rm --list", "admin reports show " + paste, "cluster events",
	} {
		wantEscaped(t, strings.Fields(line)...)
		wantEscaped(t, append(strings.Fields(line), "--output=json")...)
	}
	wantEscaped(t, "cid", "missing"+hostileTexts[0])
	wantEscaped(t, "ls", "--unknown"+hostileTexts[0])

	for line, want := range map[string]string{"get " + cid: content, "bucket policy files": bucketPolicy + "\n"} {
		_, out, _ := failing(strings.Fields(line)...)
		same(t, line+" in a pipe", out, want)
	}
	var shown policyJSON
	if err := json.Unmarshal([]byte(onTerminal(t, "bucket", "policy", "files", "--output=json")), &shown); err != nil {
		t.Fatal(err)
	}
	same(t, "the policy in JSON on a terminal", cli.StringOr(shown.Policy, ""), bucketPolicy)
}

// TestObjectKeysStayOnTheirLine plants a line break too, with which a key could imitate the command's own output.
func TestObjectKeysStayOnTheirLine(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startHost(t, 0)
	key := "a\nforged" + hostileTexts[0]
	h.must("s3", "PUT /files", "")
	for _, content := range []string{"first", "second"} {
		h.must("s3", "PUT /files/"+url.PathEscape(key), strings.Repeat(content, 100))
	}

	for _, args := range [][]string{
		append([]string{"undo", "files"}, h.user...),
		append([]string{"undo", "files", "--last", "--dry-run"}, h.user...),
		append([]string{"cluster", "locate", "files/" + key}, h.asOperator...),
	} {
		wantEscaped(t, args...)
	}
}

// TestServersTextStaysText covers errors, retry notices and the log of requests, which repeat what a server sends.
func TestServersTextStaysText(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusConflict, http.StatusServiceUnavailable} {
		node := serverOf(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"error":"\u001b[2J\u009b31m\u202e","code":"conflict"}`)
		})
		wantEscaped(t, "account", "list", "--admin-token=t", "--timeout=1s", "--verbose", node)
	}
}
