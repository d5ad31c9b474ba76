package api

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/abuse"
	"ringbin/node/service/objects"
)

// showroom is a node with one of everything that a page can show, and a browser that is logged in both as the
// account and as the operator.
type showroom struct {
	*desk
	siteMap

	log       *journal
	cookie    string
	owner     string   // a login of the account alone
	neighbor  string   // the login of another account
	entrances []string // pages from which a crawl starts
	reporters byte
	bin       string // the id of a bin with old versions
}

// showroomSettings turn on every page that needs no other server, and lift the rate limits, which no crawler keeps.
const showroomSettings = `{"price_cents_per_gib_month":3,"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0,"keys_max":200,
	"jsonbin":{"requests_per_minute":0},"paste69":{"keys_mode":"log","rates":{"key_requests_per_hour":0,"wrong_secrets_per_minute":0,
	"read_addr":{"per_second":0,"burst":0},"read_key":{"per_second":0,"burst":0},
	"write_addr":{"per_second":0,"burst":0},"write_key":{"per_second":0,"burst":0}}}}`

func newShowroom(t *testing.T) *showroom {
	t.Helper()
	n, log := openNode(t)
	s := &showroom{desk: deskAt(t, n), siteMap: newSiteMap(n.Service()), log: log}
	connections := &http.Transport{DisableCompression: true}
	t.Cleanup(connections.CloseIdleConnections)
	s.client = connections

	s.setSettings(showroomSettings)
	s.owner = s.login("hashbin")
	s.logIn()
	s.furnish()
	return s
}

func (s *showroom) logIn() { s.cookie = s.login("hashbin") + "; " + s.asOperator() }

func (s *showroom) open(path string) walkedPage { return parsePage(s.openTab(path, s.cookie)) }

// submit sends a form that must work, and returns the page that follows.
func (s *showroom) submit(path string, fields ...string) openTab {
	s.t.Helper()
	values, _ := url.ParseQuery(encodePairs(fields))
	tab := openTab{d: s.desk, cookie: s.cookie}.send(path, values)
	if tab.status >= http.StatusBadRequest {
		s.t.Fatalf("%q: %s", fields, parsePage(tab).describe())
	}
	return tab
}

// call sends JSON to an API, which must accept it.
func (s *showroom) call(method, path, body string, header ...string) response {
	s.t.Helper()
	a := s.send(method, path, "application/json", body, "", append(header, "Accept", "application/json")...)
	if a.status >= http.StatusBadRequest {
		s.t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
	}
	return a
}

func (s *showroom) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *showroom) enterAt(links ...string) {
	for _, link := range links {
		s.entrances = append(s.entrances, strings.TrimPrefix(link, s.base))
	}
}

// furnish fills every optional field, so that a form which shows it is prefilled.
func (s *showroom) furnish() {
	s.enterAt("/dashboard", "/admin", "/submit", "/login", "/admin/login", "/admin/logout", "/api_keys.php", "/keys/request", "/report")
	s.furnishPastes()
	s.furnishLinks()
	s.furnishBins()
	s.furnishBuckets()
	s.furnishAccounts()
	s.furnishReports()
}

func (s *showroom) furnishPastes() {
	paste := s.call(http.MethodPost, "/p", `{"content":"text","filename":"a.md","expires_in":"2d"}`, "Authorization", "Bearer "+s.keys["paste69"])
	id, key := s.find(paste, `"id":"(\w+)"`), s.find(paste, `"delete_url":"[^"]*/(\w+)"`)
	s.enterAt("/"+id, "/share/"+id, "/p/"+id+"/"+key, "/delete/"+id+"/"+key)

	secret, _ := s.newNote(map[string]string{"title": "Plan", "content": "text", "expiry": "1d"})
	s.enterAt(secret)
	s.enterAt(s.paste(s.cookie, "content", "read once", "burn", "1"))

	for _, name := range []string{"renewed/a.txt", "unrenewed/b.txt"} {
		page := s.uploadNamed(name, strings.Repeat(name, 20), 1)
		if strings.HasPrefix(name, "renewed") {
			s.openTab(page, s.cookie).press("Turn on renewal")
		}
	}

	deleted := s.call(http.MethodPost, "/p", `{"content":"deleted"}`, "Authorization", "Bearer "+s.keys["paste69"])
	s.submit("/dashboard/files/paste/"+s.find(deleted, `"id":"(\w+)"`), "do", "delete")
}

func (s *showroom) furnishLinks() {
	body := `{"url":"https://example.com/","title":"Example","expires_in":"2d"}`
	link := s.call(http.MethodPost, "/u", body, "Authorization", "Bearer "+s.keys["paste69"])
	id, key := s.find(link, `"id":"(\w+)"`), s.find(link, `"delete_url":"[^"]*/(\w+)"`)
	s.enterAt("/url/"+id+"/stats", "/u/"+id+"/"+key)
}

func (s *showroom) furnishBins() {
	master := []string{"X-Master-Key", s.keys["master"]}
	collection := s.find(s.call(http.MethodPost, "/v3/c", "", append(master, "X-Collection-Name", "Games")...), `"record":"(\w+)"`)
	bin := s.call(http.MethodPost, "/v3/b", `{"a":1}`, append(master, "X-Bin-Name", "Scores", "X-Collection-Id", collection)...)
	s.bin = s.find(bin, `"id":"(\w+)"`)
	s.call(http.MethodPut, "/v3/b/"+s.bin, `{"a":2}`, append(master, "X-Bin-Versioning", "true")...)
}

func (s *showroom) putFile(bucket, key, text string) {
	s.t.Helper()
	s.putObject(s.owner, objects.Write{Bucket: bucket, Key: key}, text)
}

func (s *showroom) deleteFile(bucket, key string) {
	s.t.Helper()
	_, err := s.n.Service().Objects.Delete(s.t.Context(), s.caller(s.owner), objects.Name{Bucket: bucket, Key: key}, objects.Condition{})
	s.check(err)
}

func (s *showroom) furnishBuckets() {
	const buckets = "/dashboard/buckets"
	for _, name := range []string{"plain", "versioned", "locked", "vacant", "gone"} {
		s.submit(buckets, "do", "create", "name", name)
	}
	s.submit(buckets+"/gone", "do", "delete")
	s.submit(buckets+"/versioned/settings", "do", "keep")
	s.submit(buckets+"/locked/settings", "do", "keep")
	s.submit(buckets+"/locked/settings", "do", "locks")

	for _, key := range []string{"a.txt", "b.txt", "c.txt", "docs/d.txt", "old/e.txt"} {
		s.putFile("plain", key, "text")
	}
	s.deleteFile("plain", "old/e.txt")

	for _, key := range []string{"a.txt", "a.txt", "a.txt", "b.txt", "old/c.txt"} {
		s.putFile("versioned", key, time.Now().String())
	}
	s.deleteFile("versioned", "b.txt")
	s.deleteFile("versioned", "old/c.txt")

	s.putFile("locked", "a.txt", "text")
	s.openTab(buckets+"/locked/versions", s.cookie).press("Lock version", "until", dateInDays(2))
	s.putFile("locked", "unlocked.txt", "text")

	// No one rule can have every field.
	s.submit(buckets+"/plain/lifecycle", "do", "save", "id", "untagged", "prefix", "logs/", "old_days", "5")
	s.submit(buckets+"/vacant/lifecycle", "do", "save", "id", "tagged", "prefix", "logs/", "old_days", "5", "tag_key0", "k", "tag_value0", "v")
	s.openTab(buckets+"/plain/cors", s.cookie).send(buckets+"/plain/cors", url.Values{
		"do": {"save"}, "id": {"app"}, "origins": {"https://app.example"}, "methods": {"GET", "PUT"}, "headers": {"*"}, "exposed": {"ETag"}, "max_age": {"60"},
	})
	s.submit(buckets+"/plain/settings", "do", "quota", "quota", "1GiB")
}

func dateInDays(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }

// newOwner creates another account, and returns its id and a login.
func (s *showroom) newOwner(name string) (id, cookie string) {
	id = s.operator("/api/admin/accounts", `{"email":"`+name+`@example.com","name":"`+name+`"}`)["id"]
	s.keys[name] = s.operator("/api/admin/accounts/"+id+"/apikeys", `{"name":"laptop"}`)["key"]
	return id, s.login(name)
}

func (s *showroom) furnishAccounts() {
	account := "/admin/accounts/" + s.account
	s.submit(account, "do", "deposit", "amount", "5", "reference", "INV-1")
	s.submit("/dashboard/keys", "do", "create", "api", "s3", "name", "backup")
	s.submit("/dashboard/keys", "do", "create", "api", "hashbin", "name", "expiring", "days", "3")

	bob, cookie := s.newOwner("bob")
	s.neighbor = cookie
	s.post("/dashboard/buckets", "do=create&name=bobs", cookie)
	s.post("/dashboard/buckets/bobs/settings", "do=add&role=write&who=ann@example.com", cookie)
	s.submit("/dashboard/buckets/plain/settings", "do", "add", "role", "read", "who", "bob@example.com")
	s.enterAt(s.find(s.submit("/admin/accounts/"+bob, "do", "invite").response, `<code id="token">([^<]+)<`))

	leaving, _ := s.newOwner("eve")
	s.submit("/admin/accounts/"+leaving+"/delete", "do", "delete", "typed", "eve@example.com")

	s.submit("/keys/request", "email", "kim@example.com", "name", "Kim")
	s.enterAt(s.find(response{body: s.log.String()}, `(/keys/verify\?token=[\w.-]+)`))
}

func (s *showroom) reportLink(link string) {
	s.t.Helper()
	s.reporters++ // each address may send only a few
	from := netip.AddrFrom4([4]byte{192, 0, 2, s.reporters})
	_, err := s.n.Service().Abuse.Report(s.t.Context(), from, abuse.NewReport{Link: link, Reason: "spam"})
	s.check(err)
}

func (s *showroom) furnishReports() {
	for _, text := range []string{"to dismiss", "to take down"} {
		s.reportLink(s.paste("", "content", text))
	}
	s.submit("/admin/takedowns", "do", "block", "reason", "spam", "link", s.paste("", "content", "taken down"))
}
