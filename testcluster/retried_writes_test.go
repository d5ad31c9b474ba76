//go:build !quick

package testcluster_test

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"ringbin/testcluster"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// retrier sends writes with the keys of three APIs.
type retrier struct {
	t    *testing.T
	c    *testcluster.Cluster
	keys map[testcluster.API]testcluster.Key
}

func newRetrier(t *testing.T) *retrier {
	t.Helper()
	r := &retrier{t: t, c: testcluster.Start(t, 3, testcluster.Options{}), keys: map[testcluster.API]testcluster.Key{}}
	for _, api := range []testcluster.API{testcluster.Paste69, testcluster.JSONBin, testcluster.PasteWizard} {
		r.keys[api] = r.c.Key(api)
	}
	return r
}

// retriedWrite is a request such as "POST /p". It is anonymous if api is empty.
type retriedWrite struct {
	api           testcluster.API
	request, body string
	header        map[string]string
}

func (r *retrier) send(node int, key string, w retriedWrite) client.Answer {
	r.t.Helper()
	header := map[string]string{"Content-Type": "application/json"}
	switch secret := r.keys[w.api].Secret; {
	case w.api == testcluster.JSONBin:
		header["X-Master-Key"] = secret
	case secret != "":
		header["Authorization"] = "Bearer " + secret
	}
	if key != "" {
		header["Idempotency-Key"] = key
	}
	maps.Copy(header, w.header)

	cl := r.c.Client(node, "")
	cl.Patience = testenv.Scale(30 * time.Second)
	method, path, _ := strings.Cut(w.request, " ")
	a, err := cl.Do(method, path, header, strings.NewReader(w.body))
	if err != nil {
		r.t.Errorf("%s: %v", w.request, err)
	}
	a.Body = []byte(strings.ReplaceAll(string(a.Body), r.c.Addr(node), "NODE"))
	return a
}

func (r *retrier) expect(status int, key string, w retriedWrite) client.Answer {
	r.t.Helper()
	a := r.send(2, key, w)
	if a.Status != status {
		r.t.Fatalf("%s: %d %s, want %d", w.request, a.Status, a.Body, status)
	}
	return a
}

var firstID = regexp.MustCompile(`"(?:id|hash|record)":"(\w+)"`)

// race sends a write twice through each node concurrently, and then again. It returns the first id in the response.
func (r *retrier) race(key string, w retriedWrite) string {
	r.t.Helper()
	answers := make([]client.Answer, 2*r.c.Len())
	var attempts sync.WaitGroup
	for i := range answers {
		attempts.Go(func() { answers[i] = r.send(i%r.c.Len(), key, w) })
	}
	attempts.Wait()
	last := r.expect(http.StatusOK, key, w)

	carriedOut := 0
	for _, a := range append(answers, last) {
		if a.Status != http.StatusOK || string(a.Body) != string(last.Body) || a.Header.Get("ETag") != last.Header.Get("ETag") {
			r.t.Fatalf("%s: one attempt gets %d %s, and another %s", w.request, a.Status, a.Body, last.Body)
		}
		if a.Header.Get("Idempotency-Replayed") != "true" {
			carriedOut++
		}
	}
	if carriedOut != 1 {
		r.t.Errorf("%s was carried out %d times", w.request, carriedOut)
	}
	if m := firstID.FindSubmatch(last.Body); m != nil {
		return string(m[1])
	}
	return ""
}

// once races a write, and checks that its key is refused for the same request with "one" replaced by "two", or 1 by 2.
func (r *retrier) once(api testcluster.API, request, body string, header ...string) string {
	r.t.Helper()
	change := strings.NewReplacer("one", "two", `"1d"`, `"2d"`, "true", "false")
	w, other := retriedWrite{api, request, body, map[string]string{}}, retriedWrite{api, request, change.Replace(body), map[string]string{}}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		w.header[name], other.header[name] = value, change.Replace(value)
	}

	key := uuid.NewString()
	id := r.race(key, w)
	if other.body != w.body || !maps.Equal(other.header, w.header) {
		r.expect(http.StatusUnprocessableEntity, key, other)
	}
	return id
}

func TestRetriedWritesTakeEffectOnce(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	r := newRetrier(t)
	const pastes, bins, notes = testcluster.Paste69, testcluster.JSONBin, testcluster.PasteWizard
	r.c.Configure(`{"paste69":{"rates":{"write_addr":{"per_second":0},"write_key":{"per_second":0}}}}`)
	long := strings.Repeat("x", 200)

	r.once("", "POST /p", `{"content":"one"}`)
	r.once("", "PUT /a.txt", "one")
	paste := r.once(pastes, "POST /p", `{"content":"`+long+`","private":true}`)
	r.once(pastes, "PUT /p/"+paste+"/expire", `{"expires_in":"1d"}`)
	r.once(pastes, "POST /u", `{"url":"https://example.com/one","ending":"chosen"}`)
	link := r.once(pastes, "POST /u", `{"url":"https://example.com/","expires_in":"1d"}`)
	r.once(pastes, "PUT /u/"+link, `{"title":"one"}`)
	r.once(pastes, "PUT /u/"+link+"/expire", `{"expires_in":"1d"}`)

	note := r.once(notes, "POST /api/v1/paste_create.php", `{"content":"a","password":"one"}`)
	r.once(notes, "POST /api/v1/paste_create.php", `{"content":"a","highlight":true}`)
	r.once(notes, "POST /api/v1/paste_edit.php", `{"hash":"`+note+`","content":"one"}`)

	collection := r.once(bins, "POST /v3/c", "", "X-Collection-Name: one")
	r.once(bins, "PUT /v3/c/"+collection+"/meta/name", "", "X-Collection-Name: only one")
	doc := r.once(bins, "POST /v3/s", `{"title":"one"}`, "X-Schema-Doc-Name: a")
	r.once(bins, "PUT /v3/s/"+doc, `{"title":"only one"}`, "X-Schema-Doc-Name: b")
	r.once(bins, "PUT /v3/s/"+doc+"/meta/name", "", "X-Schema-Doc-Name: one")
	r.once(bins, "PUT /v3/c/"+collection+"/schemadoc/add", "", "X-Schema-Doc-Id: "+doc)
	bin := "/v3/b/" + r.once(bins, "POST /v3/b", `{"a":"one"}`, "X-Collection-Id: "+collection, "X-Bin-Name: a")
	r.once(bins, "PUT /v3/c/"+collection+"/schemadoc/remove", "")
	r.once(bins, "PUT "+bin, `{"one":"`+long+`"}`, `If-Match: "1"`, "X-Bin-Versioning: true")
	r.once(bins, "PUT "+bin+"/meta/name", "", "X-Bin-Name: one")
	r.once(bins, "PUT "+bin+"/meta/privacy", "", "X-Bin-Private: false")
	r.once("", "PUT "+bin, `["one"]`)
	r.once(bins, "DELETE "+bin+"/versions", "", "X-Preserve-Latest: true")
	form := "--b\r\nContent-Disposition: form-data; name=xlbin; filename=a\r\n\r\n[\"one\"]\r\n--b--\r\n"
	r.once(bins, "POST /v3/xl/b", form, "Content-Type: multipart/form-data; boundary=b")

	if etag := r.expect(http.StatusOK, "", retriedWrite{request: "GET " + bin}).Header.Get("ETag"); etag != `"6"` {
		t.Errorf("after five changes, the bin has the ETag %s", etag)
	}
	if n := r.c.Node(2).Service().Pastes.Stats(); n.Pastes != 3 || n.Links != 2 {
		t.Errorf("%d pastes and %d links", n.Pastes, n.Links)
	}
	r.checkNothingRevives()
	r.checkClientsStayApart(bin)
	r.checkRetryNeedsNoQuota()
}

func (r *retrier) checkNothingRevives() {
	r.t.Helper()
	secret := retriedWrite{api: testcluster.PasteWizard, request: "POST /api/v1/paste_create.php", body: `{"content":"1234","burn_after_read":1}`}
	hash := r.race("burn", secret)
	read := retriedWrite{api: testcluster.PasteWizard, request: "GET /api/v1/raw.php?hash=" + hash}
	r.expect(http.StatusOK, "", read)
	if again := r.expect(http.StatusOK, "burn", secret); !strings.Contains(string(again.Body), hash) {
		r.t.Errorf("the retry of the burned paste %s gets %s", hash, again.Body)
	}
	r.expect(http.StatusGone, "", read)

	paste := retriedWrite{api: testcluster.Paste69, request: "POST /p", body: `{"content":"a"}`}
	id := r.race("deleted", paste)
	var made struct {
		Data struct {
			DeleteURL string `json:"delete_url"`
		}
	}
	if err := r.expect(http.StatusOK, "deleted", paste).JSON(&made); err != nil {
		r.t.Fatal(err)
	}
	r.expect(http.StatusOK, "", retriedWrite{request: "DELETE " + made.Data.DeleteURL})
	if again := r.expect(http.StatusOK, "deleted", paste); !strings.Contains(string(again.Body), id) {
		r.t.Errorf("the retry of the deleted paste %s gets %s", id, again.Body)
	}
	r.expect(http.StatusNotFound, "", retriedWrite{request: "GET /raw/" + id})
}

func (r *retrier) checkClientsStayApart(publicBin string) {
	r.t.Helper()
	var second struct{ Key string }
	call(r.t, r.c.Operator(0), http.MethodPost, "/api/admin/accounts/"+r.keys[testcluster.Paste69].Account+"/apikeys", `{"name":"b","api":"paste69"}`, &second)
	paste, key := retriedWrite{request: "POST /p", body: `{"content":"the same"}`}, uuid.NewString()
	ids := map[string]bool{r.race(key, paste): true}
	for _, secret := range []string{r.keys[testcluster.Paste69].Secret, second.Key, r.c.Key(testcluster.Paste69).Secret} {
		paste.header = map[string]string{"Authorization": "Bearer " + secret}
		ids[r.race(key, paste)] = true
	}
	if len(ids) != 4 {
		r.t.Errorf("four clients with one Idempotency-Key have the pastes %v", ids)
	}

	r.expect(http.StatusBadRequest, "1", retriedWrite{request: "POST /p?key=a", body: paste.body})
	r.expect(http.StatusBadRequest, "1", retriedWrite{request: "PUT " + publicBin, body: "[1]", header: map[string]string{"X-Master-Key": "wrong"}})
}

func (r *retrier) checkRetryNeedsNoQuota() {
	r.t.Helper()
	const quota = 8 << 10
	key := r.c.Key(testcluster.Paste69)
	var account struct{}
	call(r.t, r.c.Operator(0), http.MethodPatch, "/api/admin/accounts/"+key.Account, fmt.Sprintf(`{"quota_bytes":%d}`, quota), &account)
	paste := retriedWrite{request: "PUT /a.txt", body: strings.Repeat("q", quota), header: map[string]string{"Authorization": "Bearer " + key.Secret}}
	r.expect(http.StatusOK, "fills", paste)
	r.expect(http.StatusForbidden, "another", paste)
	r.expect(http.StatusOK, "fills", paste)
}
