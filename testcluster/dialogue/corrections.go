package dialogue

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/tools/txtar"
)

// Correction patches a dialogue (a file of requests and expected answers) of the last release. It
// is needed where this version answers differently, because the old answer was wrong.
type Correction struct {
	File   string // API/NAME.txtar or API/FOLDER/NAME.txtar
	Old    string // text to replace; occurs exactly once
	New    string // text that replaces it
	Reason string // what was wrong for clients; required
}

// Corrections lists the patches that make the API tests of the last release pass against this version. Clients
// rely on released behaviour, so a response may change only if it was wrong, not merely to improve it.
var Corrections = []Correction{
	{"pastewizard/report.txtar", `"reason":"spam 3"`, `"reason":"spam\n\nspam 0\n\nspam 1\n\nspam 2\n\nspam 3"`, "a second report from one network erased the reason of the first"},
	{"hashbin/targets.txtar", `size=200", "token": "secret"}`, `size=200", "token": "secret", "accounts": []}`, openTarget},
	{"hashbin/targets.txtar", `example.net/", "overtaking": true}`, `example.net/", "overtaking": true, "accounts": []}`, openTarget},
	{"paste69/keys_log.txtar", "the key at once --\nGET ", "the key at once --\nPOST ", "a mail scanner that followed the link received the key"},
	{"jsonbin/versions.txtar", "ETag: \"5-297e6455\"\n\n{\"n\":2}", "ETag: \"v0-5-297e6455\"\n\n{\"n\":2}", "an update with the base record's ETag destroyed a newer version"},
	{"jsonbin/routes.txtar", "PATCH /v3/b/", "POST /v3/b/", "PATCH was refused, although the preflight response offered it"},
	{"paste69/content_ids.txtar", "GET /p/list\nAuthorization: Bearer $HASHKEY\n", "GET /p/list?api_key=$HASHKEY\n", accountKey},
	{"paste69/content_ids.txtar", "this looks like a full-access (HashBin) key, but", `send a full-access (HashBin) key as "Authorization: Bearer KEY", never in a URL. Elsewhere,`, accountKey},
	{"paste69/keys_log.txtar", ": this looks like a full-access (HashBin) key, but a Paste69 key is required. Get it with: ringbin key create --api paste69 --name NAME", "", accountKey},
	{"jsonbin/routes.txtar", "<text>\nAccess-Control-Allow-Headers: <absent>", "<text>\nAccess-Control-Allow-Headers: <text>", sharedCORS},
	{"jsonbin/routes.txtar", "x-a, \"b\"\n\n=> 204\nAccess-Control-Allow-Headers: <absent>", "x-a, \"b\"\n\n=> 204\nAccess-Control-Allow-Headers: <text>", sharedCORS},
	{"jsonbin/routes.txtar", "4097:x}\n\n=> 204\nAccess-Control-Allow-Headers: <absent>", "4097:x}\n\n=> 204\nAccess-Control-Allow-Headers: <text>", sharedCORS},
}

// sharedCORS explains why a preflight that names no valid headers is allowed some.
const sharedCORS = "each API allowed other headers"

// accountKey explains why Paste69 accepts a full-access key as a bearer token.
const accountKey = "the account's own key was refused in the header in which the API takes its keys"

// openTarget explains why a new event target needs the member accounts.
const openTarget = "a target that named no accounts accepted the events of every account"

// separateCORSLists matches the expected CORS lists of the last release, in which each API had its own. They were wrong,
// because a page could not send or read headers such as X-Request-Id. The tests of package api check the shared lists.
var separateCORSLists = regexp.MustCompile(`(?m)^(Access-Control-(?:Allow-Methods|Allow-Headers|Expose-Headers|Max-Age)): [^<\n].*$`)

// parseReleased reads a txtar test file of the last release, and applies the patches that [Corrections] has for it.
func parseReleased(file string) (*txtar.Archive, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	path := filepath.ToSlash(file)
	name := strings.Replace(path[strings.LastIndex(path, "/api/")+len("/api/"):], "/testdata/", "/", 1)
	if !strings.HasPrefix(name, "s3/") { // its lists are the rules of a bucket
		b = separateCORSLists.ReplaceAll(b, []byte("$1: <text>"))
	}
	return applyCorrections(name, b, Corrections)
}

func applyCorrections(name string, b []byte, all []Correction) (*txtar.Archive, error) {
	for _, c := range all {
		if c.File != name {
			continue
		}
		if n := bytes.Count(b, []byte(c.Old)); n != 1 || strings.TrimSpace(c.Reason) == "" {
			return nil, fmt.Errorf("a correction of %s needs a reason, and a text that stands there once, not %d times: %q", name, n, c.Old)
		}
		b = bytes.Replace(b, []byte(c.Old), []byte(c.New), 1)
	}
	return txtar.Parse(b), nil
}
