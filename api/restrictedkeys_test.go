package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage/meta"
)

// askAPI sends a request line with a JSON body or none, and expects a status and some texts. A text that begins with ! must
// be absent.
func (d *desk) askAPI(line, body string, header []string, status int, texts ...string) response {
	d.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	a := request(d.t, method, d.base+path, body, append([]string{"Content-Type", "application/json"}, header...)...)
	if a.status != status {
		d.t.Fatalf("%s: %d %s, want %d", line, a.status, a.body, status)
	}
	for _, text := range texts {
		text, isAbsent := strings.CutPrefix(text, "!")
		if strings.Contains(a.body, text) == isAbsent {
			d.t.Errorf("%s: %s, want %q: %t", line, a.body, text, !isAbsent)
		}
	}
	return a
}

func bearerHeader(key string, more ...string) []string {
	return append([]string{"Authorization", "Bearer " + key}, more...)
}

func (d *desk) masterHeader(more ...string) []string {
	return append([]string{"X-Master-Key", d.keys["master"]}, more...)
}

type createdKey struct{ ID, Key string }

// ownKey creates a key with the account's full-access key.
func (d *desk) ownKey(body string) (k createdKey) {
	d.t.Helper()
	a := d.askAPI("POST /api/auth/credentials", body, bearerHeader(d.keys["hashbin"]), http.StatusOK)
	if err := json.Unmarshal([]byte(a.body), &k); err != nil {
		d.t.Fatal(err)
	}
	return k
}

func (d *desk) collectionKey(collection, scopes string) createdKey {
	d.t.Helper()
	return d.ownKey(fmt.Sprintf(`{"api":"jsonbin-collection","name":"web","collection":%q,"scopes":[%s]}`, collection, scopes))
}

func (d *desk) newCollection(name string) string {
	d.t.Helper()
	return d.find(d.askAPI("POST /v3/c", "", d.masterHeader("X-Collection-Name", name), http.StatusOK), `"record":"(\w+)"`)
}

// binIn creates a bin in a collection, or in none for "".
func (d *desk) binIn(collection string, private bool) string {
	d.t.Helper()
	header := d.masterHeader("X-Collection-Id", collection, "X-Bin-Private", strconv.FormatBool(private))
	return d.find(d.askAPI("POST /v3/b", `{"n":1}`, header, http.StatusOK), `"id":"(\w+)"`)
}

func TestCollectionKey(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	scores, flags := d.newCollection("scores"), d.newCollection("flags")
	k := d.collectionKey(scores, `"create","read","update","delete"`)
	key := func(more ...string) []string { return append([]string{"X-Access-Key", k.Key}, more...) }
	const record = `{"n":2}`

	own := d.find(d.askAPI("POST /v3/b", record, key("X-Collection-Id", strings.ToUpper(scores)), http.StatusOK, scores), `"id":"(\w+)"`)
	d.askAPI("PUT /v3/b/"+own, record, key("X-Collection-Id", flags), http.StatusOK)
	d.askAPI("GET /v3/b/"+own, "", key(), http.StatusOK, scores)
	d.askAPI("DELETE /v3/b/"+own, "", key(), http.StatusOK)

	for _, collection := range []string{flags, ""} {
		d.askAPI("POST /v3/b", record, key("X-Collection-Id", collection), http.StatusForbidden, scores)
		other := d.binIn(collection, true)
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			d.askAPI(method+" /v3/b/"+other, record, key(), http.StatusUnauthorized)
		}
	}

	// Outside its collection, the key has the rights of a stranger.
	public := d.binIn(flags, false)
	d.askAPI("GET /v3/b/"+public, "", key(), http.StatusOK)
	d.askAPI("DELETE /v3/b/"+public, "", key(), http.StatusUnauthorized)
	d.setSettings(`{"jsonbin":{"public_update":false}}`)
	d.askAPI("PUT /v3/b/"+public, record, key(), http.StatusUnauthorized)

	const rights = `{"bins":{"create":true,"read":true,"update":true,"delete":true}`
	d.askAPI("PUT /v3/a/"+k.ID, rights+"}", d.masterHeader(), http.StatusOK, `"collectionId":"`+scores)
	d.askAPI("PUT /v3/a/"+k.ID, rights+`,"collectionId":"`+flags+`"}`, d.masterHeader(), http.StatusBadRequest, "cannot be changed")

	orphan := d.binIn(scores, true)
	d.askAPI("DELETE /v3/c/"+scores, "", d.masterHeader(), http.StatusOK)
	d.askAPI("GET /v3/b/"+orphan, "", key(), http.StatusUnauthorized)
	d.askAPI("POST /v3/b", record, key(), http.StatusForbidden)
	d.askAPI("POST /v3/b", record, key("X-Collection-Id", scores), http.StatusBadRequest, "Collection not found")
}

// TestRestrictionIsNeverDropped asks for restricted keys in the ways that would otherwise give a key with more rights.
func TestRestrictionIsNeverDropped(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	collection := `"collection":"` + d.newCollection("scores") + `"`
	owner, operator := bearerHeader(d.keys["hashbin"]), bearerHeader(d.n.AdminToken())
	ofOperator := "POST /api/admin/accounts/" + d.account + "/apikeys"

	for _, row := range []struct {
		line, members string
		header        []string
		field         string
	}{
		{"POST /api/auth/apikeys", `"api":"hashbin-upload"`, owner, "api"},
		{"POST /api/auth/apikeys", collection, owner, "api"},
		{"POST /api/auth/credentials", `"scopes":["upload"]`, owner, "scopes"},
		{"POST /api/auth/credentials", `"api":"jsonbin-access",` + collection, owner, "api"},
		{"POST /api/auth/credentials", `"api":"jsonbin-collection"`, owner, "collection"},
		{"POST /api/auth/credentials", `"api":"jsonbin-collection","collection":"0123456789abcdef01234567"`, owner, "collection"},
		{ofOperator, `"scopes":["upload"]`, operator, "scopes"},
		{ofOperator, `"api":"jsonbin",` + collection, operator, "api"},
	} {
		d.askAPI(row.line, `{"name":"wide",`+row.members+`}`, row.header, http.StatusBadRequest, `"field":"`+row.field+`"`)
	}
	header := d.masterHeader("X-Key-Name", "wide", "X-Collection-Id", d.newCollection("flags"))
	d.askAPI("POST /v3/a", `{"bins":{"create":true,"read":true,"update":true,"delete":true}}`, header, http.StatusBadRequest, "collectionId")

	d.askAPI("GET /api/auth/credentials", "", owner, http.StatusOK, "!wide")
}

func TestRestrictedKeysWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	d := newDesk(t, func(c *node.Config) { c.Level = new(meta.Level7) })
	collection := d.newCollection("scores")

	for _, members := range []string{`"api":"hashbin-upload"`, `"api":"jsonbin-collection","collection":"` + collection + `"`} {
		d.askAPI("POST /api/auth/credentials", `{"name":"k",`+members+`}`, bearerHeader(d.keys["hashbin"]), http.StatusServiceUnavailable, "upgrade_unfinished")
	}
	body := `{"bins":{"create":true,"read":true,"update":true,"delete":true},"collectionId":"` + collection + `"}`
	d.askAPI("POST /v3/a", body, d.masterHeader("X-Key-Name", "k"), http.StatusBadRequest, "upgraded")

	d.openTab("/dashboard/keys", d.login("hashbin")).shows(http.StatusOK, "Permissions for bins", "!Limit to one collection")
}

func TestRestrictedKeysOnPages(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	collection := d.newCollection("scores")
	cookie := d.login("hashbin")
	d.openTab("/dashboard/bins", cookie).shows(http.StatusOK, collection)

	form := d.openTab("/dashboard/keys", cookie).shows(http.StatusOK, "Limit to one collection")
	form.press("Create key", "name", "wide", "api", "jsonbin", "collection", collection).shows(http.StatusBadRequest, "A collection applies only")
	form.press("Create key", "name", "ci", "api", meta.APIUpload).shows(http.StatusOK, "upload only")
	form.press("Create key", "name", "web", "api", "access", "collection", collection).shows(http.StatusOK, "only the collection "+collection)
	d.openTab("/admin/accounts/"+d.account, d.asOperator()).shows(http.StatusOK, "HashBin: upload only", "only the collection "+collection)
	d.askAPI("GET /api/auth/credentials", "", bearerHeader(d.keys["hashbin"]), http.StatusOK, `"hashbin_upload_key"`, `"collection":"`+collection)

	for says, k := range map[string]createdKey{
		"an upload-only key":         d.ownKey(`{"api":"hashbin-upload","name":"k"}`),
		"restricted to a collection": d.collectionKey(collection, `"read"`),
	} {
		a := d.post("/login", url.Values{"key": {k.Key}}.Encode(), "")
		if a.status != http.StatusForbidden || a.header.Get("Set-Cookie") != "" || !strings.Contains(a.body, says) {
			t.Errorf("a login with a key that is %s: %d %s", says, a.status, mainText(a))
		}
	}
}
