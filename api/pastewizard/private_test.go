package pastewizard_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/testenv"
)

// To strangers, a private note is answered like one that does not exist: with the same
// status, headers and body, on each path and for each method.
func TestPrivateNoteIsAnsweredLikeNone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := dialect.NewFixture(t, nil)
	r.Call(t, http.MethodPatch, "/api/admin/settings", r.Node.AdminToken(), `{"paste69":{"rates":{
		"read_addr":{"per_second":0,"burst":0},"write_addr":{"per_second":0,"burst":0},"wrong_secrets_per_minute":0}}}`)
	owner := newAccount(t, r, "owner@example.com", "John Doe")
	token := newToken(t, r, owner, `"read","write"`)
	stranger := newAccount(t, r, "other@example.com", "Jane")
	other := newToken(t, r, stranger, `"read","write"`)
	login := func(account string) string {
		a := r.Send(t, dialogue.Request{Method: http.MethodPost, Target: "/login", Header: []string{
			"Content-Type: application/x-www-form-urlencoded",
		}, Body: "key=" + newKey(t, r, account)})
		cookie, _, _ := strings.Cut(a.Header.Get("Set-Cookie"), ";")
		return cookie
	}

	type ids struct{ hash, code string }
	create := func(more string) ids {
		a := r.Send(t, dialogue.Request{Method: http.MethodPost, Target: "/api/v1/paste_create.php", Header: []string{
			"Authorization: Bearer " + token, "Content-Type: application/json",
		}, Body: `{"content":"x","privacy":"private"` + more + `}`})
		short := a.JSONMember(t, "short_url")
		return ids{a.JSONMember(t, "hash"), short[strings.LastIndexByte(short, '/')+1:]}
	}
	private := []ids{create(``), create(`,"password":"pw"`), create(`,"burn_after_read":1`)}
	// A page's link to the login has its path, so the ids must have the same lengths.
	unknown := ids{strings.Repeat("U", len(private[0].hash)), strings.Repeat("V", len(private[0].code))}

	answer := func(q dialogue.Request, of ids) string {
		named := strings.NewReplacer("HASH", of.hash, "CODE", of.code)
		q.Target, q.Body = named.Replace(q.Target), named.Replace(q.Body)
		q.Header = append([]string{"X-Request-Id: same"}, q.Header...)
		a := r.Send(t, q)
		for _, name := range []string{"Date", "Ratelimit-Remaining", "Ratelimit-Reset"} {
			a.Header.Del(name)
		}
		return strings.NewReplacer(of.hash, "HASH", of.code, "CODE").Replace(fmt.Sprintf("%d %v %s", a.Status, a.Header, a.Body))
	}
	for _, who := range [][]string{
		nil, {"Accept: text/html"}, {"Authorization: Bearer " + other}, {"Cookie: " + login(stranger), "Accept: text/html"},
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodOptions} {
			for _, target := range []string{
				"/p/HASH", "/s/CODE", "/HASH", "/raw/HASH", "/p/HASH/raw", "/api/v1/paste.php?hash=HASH", "/api/v1/raw.php?hash=HASH&password=pw",
				"/api/v1/paste_edit.php", "/api/v1/paste_delete.php",
			} {
				q := dialogue.Request{Method: method, Target: target, Header: who}
				if method == http.MethodPost {
					q.Header = append([]string{"Content-Type: application/x-www-form-urlencoded"}, who...)
					q.Body = "hash=HASH&password=pw&title=t&confirm=1"
				}
				want := answer(q, unknown)
				for _, id := range private {
					if got := answer(q, id); got != want {
						t.Errorf("%s %s by %q: a private note is %s\nan unknown one is %s", method, target, who, got, want)
					}
				}
			}
		}
	}
	owned := "Cookie: " + login(owner)
	if a := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/s/" + private[0].code, Header: []string{owned}}); a.Status != http.StatusFound {
		t.Errorf("the owner's short URL: %d", a.Status)
	}
	if a := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/p/" + private[0].hash, Header: []string{owned}}); a.Status != http.StatusOK {
		t.Errorf("the owner's page: %d", a.Status)
	}
}
