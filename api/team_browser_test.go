package api

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/node/openid"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// teamRoom is a browser on a private server, in which people take turns to log in through the provider.
type teamRoom struct {
	*reader

	office office
}

const teamPage = "/dashboard/buckets/team"

func (r teamRoom) enter(name string, roles ...string) {
	r.t.Helper()
	// Only UserInfo has the roles, and no option of the node asks for them.
	g := grant{token: claims{"sub": name, "name": name, "email": name + "@team.example", "email_verified": true}, info: claims{"roles": roles}}
	r.office.p.change(nil, map[string]http.HandlerFunc{"/auth": func(w http.ResponseWriter, req *http.Request) {
		query := r.office.p.authorize(r.t, r.office.p.URL+req.URL.String(), g)
		http.Redirect(w, req, r.base+"/login/oidc/callback?"+query.Encode(), http.StatusSeeOther)
	}})
	r.open(asUser)
	r.until("the dashboard of "+name, `location.pathname === "/dashboard" && document.querySelector(".foot")`)
}

// sees opens a page, and checks its text. It must lack the parts that begin with "!".
func (r teamRoom) sees(name, path string, parts ...string) {
	r.t.Helper()
	r.step("team-"+name, chromedp.Navigate(r.base+path))
	text := r.eval(`document.querySelector("main").textContent`)
	for _, part := range parts {
		if part, absent := strings.CutPrefix(part, "!"); strings.Contains(text, part) == absent {
			r.t.Errorf("%s: wrong about %q in %s", name, part, text)
		}
	}
}

func (r teamRoom) submit(actions ...chromedp.Action[chromedp.Void]) {
	r.t.Helper()
	r.eval(`window.former = true`)
	r.do("submit", actions...)
	r.until("the next page", `!window.former && document.querySelector(".foot")`)
}

// cannot sends forms that the page does not offer.
func (r teamRoom) cannot(forms ...string) {
	r.t.Helper()
	r.open(teamPage) // whose scripts may send requests
	for _, form := range forms {
		path, body, _ := strings.Cut(form, " ")
		r.eval(fmt.Sprintf(`(window.got = 0, fetch(%q, {method: "POST", body: new URLSearchParams(%q)}).then((a) => { window.got = a.status; }), 0)`, teamPage+path, body))
		if r.until(form, "window.got"); r.eval("window.got") != "403" {
			r.t.Errorf("%s: %s", form, r.eval("window.got"))
		}
	}
}

func (r teamRoom) upload(name string) {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), name)
	if err := os.WriteFile(file, []byte("the text of "+name), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.open(teamPage)
	r.submit(chromedp.SetUploadFiles(`#upload [name=file]`, []string{file}))
}

func TestTeamInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		t.Run(screen.Name, func(t *testing.T) {
			t.Parallel()
			p := newProvider(t)
			r := teamRoom{reader: newReader(t, p.options(t, openid.Config{RolesClaim: "roles", FirstLogin: openid.FirstCreate}))}
			r.office = office{desk: r.desk, p: p}
			r.office.patch("/api/admin/settings", `{"rate_limit_ip_per_minute":0,"price_cents_per_gib_month":0,"paste69":{"anonymous_uploads":false,"keys_mode":"closed"}}`)
			r.operator("/api/admin/groups", `{"name":"staff","role":"employees"}`)
			r.do("choose the screen", browser.Emulate(screen))
			r.share()
			r.work()
			r.ownerLeaves()
			for _, complaint := range r.complaints.Take() {
				if !strings.Contains(complaint, "status of 403") {
					t.Error(complaint)
				}
			}
		})
	}
}

func (r teamRoom) share() {
	for _, name := range []string{"writer", "reader", "owner"} {
		r.enter(name)
	}
	r.open("/dashboard/buckets")
	r.submit(chromedp.SendKeys("#name", "team\r"))
	r.upload("plan.txt")
	r.open(teamPage + "/settings")
	r.submit(chromedp.Click("[value=keep]"))
	r.submit(chromedp.SendKeys("#who", "The Writer <writer@team.example>, reader@team.example group:staff\r"))
	r.submit(chromedp.Click(`[aria-label="Allow writing for writer@team.example"]`))
	r.sees("people", teamPage+"/settings", "writer@team.example can write", "reader@team.example can read", "group:staff can read")
	r.sees("keys", "/dashboard/keys")
	if got := r.eval(`document.querySelector("[name=api]").value + " " + document.querySelectorAll(".sub a")[1].text`); !strings.Contains(got, "s3 Buckets") {
		r.t.Error("the first kind of key and the first tab are", got)
	}
}

func (r teamRoom) work() {
	const erase, deletion = "/versions do=erase&key=plan.txt&version=null", " do=drop&pick=plan.txt"
	r.enter("writer")
	r.sees("overview", "/dashboard", "shared with you")
	r.upload("work.txt")
	r.sees("writer", teamPage, "work.txt", "belongs to owner@team.example", "!Settings", "!private")
	r.submit(chromedp.Click(`[aria-label="Select plan.txt"]`), chromedp.Click("[value=review]"))
	r.submit(chromedp.Click("[value=drop]"))
	r.sees("versions", teamPage+"/versions", "deleted", "!Delete permanently")
	r.submit(chromedp.Click("[value=restore]"))
	r.cannot(erase, " do=open", "/settings do=replace", "/settings do=add&role=write&who=group:staff", "/settings do=remove&who=reader@team.example")

	r.enter("reader")
	r.sees("file", teamPage+"/file?key=plan.txt", "the text of plan.txt")
	r.sees("reader", teamPage, "read only", "work.txt", "!Upload", "!Delete…")
	r.cannot(erase, deletion, " do=folder&name=new")
	r.submit(chromedp.Click("details.card summary"), chromedp.Click("[value=leave]"))
	r.sees("left", teamPage, "!plan.txt")

	r.enter("colleague", "employees")
	r.sees("group", teamPage, "plan.txt", "!Leave")
	r.cannot(deletion)
	r.enter("colleague")
	r.sees("no-role", "/dashboard/buckets", "No buckets yet")
}

func (r teamRoom) ownerLeaves() {
	const deletion = "/admin/accounts/owner@team.example/delete"
	r.enter("colleague", "employees")
	r.open("/admin/login")
	r.submit(chromedp.SendKeys("[name=token]", r.n.AdminToken()+"\r"))
	r.sees("reach", "/admin/accounts/colleague@team.example", "team can read", "group:staff")
	r.sees("bucket", "/admin/buckets/team", "account: colleague@team.example", "!private")
	r.sees("warning", deletion, "lose the files in them: team")
	r.submit(chromedp.SendKeys("#typed", "owner@team.example"), chromedp.Click(`button[value="delete"]`))
	r.sees("deletion", teamPage, "is being deleted")
	r.operator("/api/admin/buckets/team/transfer", `{"account":"writer@team.example"}`)
	r.sees("stays", teamPage, "plan.txt", "work.txt", "belongs to writer@team.example", "!is being deleted")
}
