package api

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/node"
	"ringbin/storage"
)

// settingsDesk is a bucket that is configured both in the dashboard and by an S3 client.
type settingsDesk struct {
	bucketDesk

	key map[string]string
}

func newSettingsDesk(t *testing.T, edits ...func(*node.Config)) settingsDesk {
	t.Helper()
	return withS3Client(newBucketDesk(t, edits...))
}

func withS3Client(b bucketDesk) settingsDesk {
	return settingsDesk{b, b.operator("/api/admin/accounts/"+b.account+"/apikeys", `{"name":"backup","api":"s3"}`)}
}

// s3 sends a signed request, and returns the body of the response. Only a GET may fail.
func (b settingsDesk) s3(method, path, body string) string {
	b.t.Helper()
	a := b.sendS3(method, "/photos"+path, body)
	if method != http.MethodGet && a.status >= http.StatusBadRequest {
		b.t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
	}
	return a.body
}

// sendS3 sends a signed request. `header` alternates names and values.
func (b settingsDesk) sendS3(method, path, body string, header ...string) response {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.base+path, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	sum := md5.Sum([]byte(body))
	r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	r.Close = true
	resp, err := http.DefaultTransport.RoundTrip(signer.SignV4(*r, b.key["id"], b.key["key"], "", s3.Region))
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return response{status: resp.StatusCode, header: resp.Header, body: string(text)}
}

func (b settingsDesk) setLifecycle(rules ...string) {
	b.t.Helper()
	b.s3(http.MethodPut, "?lifecycle", "<LifecycleConfiguration>"+strings.Join(rules, "")+"</LifecycleConfiguration>")
}

// expiryAfterTwoDays returns the label of a new object under a rule of two days. It expires at the midnight after them,
// and pages round to the nearest day.
func expiryAfterTwoDays() string {
	if time.Now().UTC().Hour() < 12 {
		return "expires in 3 days"
	}
	return "expires in 2 days"
}

func expiryRule(id, prefix string, days int) string {
	return fmt.Sprintf("<Rule><ID>%s</ID><Prefix>%s</Prefix><Status>Enabled</Status><Expiration><Days>%d</Days></Expiration></Rule>", id, prefix, days)
}

// editLinks returns the paths of the forms for the bucket's rules of one kind, "lifecycle" or "cors".
func (b settingsDesk) editLinks(kind string) []string {
	return regexp.MustCompile(b.page+"/"+kind+`\?rule=[\w-]+`).FindAllString(b.get(b.page+"/settings", b.cookie).body, -1)
}

func (d *desk) setSettings(patch string) {
	d.t.Helper()
	if a := request(d.t, http.MethodPatch, d.base+"/api/admin/settings", patch, "X-Admin-Token", d.n.AdminToken()); a.status != http.StatusOK {
		d.t.Fatal(a.status, a.body)
	}
}

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// wantText checks the visible text of a page. A part that begins with "!" must be absent.
func (d *desk) wantText(a response, parts ...string) {
	d.t.Helper()
	text := strings.Join(strings.Fields(html.UnescapeString(htmlTag.ReplaceAllString(a.body, " "))), " ")
	for _, part := range parts {
		if absent, ok := strings.CutPrefix(part, "!"); strings.Contains(text, absent) == ok {
			d.t.Errorf("want %q in: %s", part, text)
		}
	}
}

func (b bucketDesk) shows(path string, parts ...string) {
	b.t.Helper()
	b.wantText(b.get(path, b.cookie), parts...)
}

// A form changes only what the user edited, and fails if its rule has changed since the page was loaded.
func TestLifecycleFormsKeepOtherRules(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	const versions = "<Rule><ID>versions</ID><Filter><Prefix>v/</Prefix></Filter><Status>Disabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>" +
		"<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload>" +
		"<NoncurrentVersionExpiration><NoncurrentDays>9</NoncurrentDays><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule>"
	want := func(rules ...string) {
		t.Helper()
		if got := b.s3(http.MethodGet, "?lifecycle", ""); !strings.Contains(got, `">`+strings.Join(rules, "")+"</LifecycleConfiguration>") {
			t.Errorf("the rules are %s, want %s", got, rules)
		}
	}
	b.setLifecycle(expiryRule("logs", " a&#xA;b", 30), versions)
	b.shows(b.page+"/settings", "Objects expire 30 days after", "versions disabled", "deleted 9 days after they were replaced, except for the newest 3", "aborted after 2 days")
	links := b.editLinks("lifecycle")

	b.setLifecycle(expiryRule("new", "n/", 5), expiryRule("logs", " a&#xA;b", 30), versions)
	b.fill(http.StatusSeeOther, links[0], "do", "save", "id", "logs", "prefix", " ab", "days", " 60 ") // as a browser sends the prefix
	want(expiryRule("new", "n/", 5), expiryRule("logs", " a&#xA;b", 60), versions)

	stale := b.fill(http.StatusConflict, links[0], "do", "save", "id", "logs", "days", "77", "was_days", site.Fingerprint("30"))
	if b.wantText(stale, "was changed to “60” after you opened this page"); !strings.Contains(stale.body, `value="77"`) {
		t.Errorf("the input is lost: %s", stale.body)
	}
	b.fill(http.StatusConflict, links[0], "do", "delete", "term_rule", "older")
	for message, fields := range map[string][]string{
		"“Expire objects after” must be":           {"days", "0"},
		"“Delete old versions after” must be":      {"old_days", "0", "old_kept", "3"},
		"“Smaller than” must be":                   {"days", "1", "less", "1 MB"},
		"“Expire objects on” must not be combined": {"days", "1", "date", "2999-01-01"},
		"key must be 1 to 128":                     {"days", "1", "tag_value1", "a"},
		"with tags or sizes cannot abort":          {"upload_days", "1", "greater", "5"},
		"“Abort incomplete uploads after” must be": {"upload_days", "9999"},
		"“Name” must":                              {"id", "new", "days", "1"},
		"“Prefix” must be UTF-8":                   {"prefix", "a\x01", "days", "1"},
		"The rule has no action":                   {"prefix", "a"},
		"already removes expired delete markers":   {"days", "1", "markers", "1"},
		"A bucket can have 100 lifecycle rules":    {"days", "1", "prefix", strings.Repeat("a", 5000)},
	} {
		b.wantText(b.fill(http.StatusBadRequest, b.page+"/lifecycle", append(fields, "do", "save")...), message)
	}
	for _, path := range []string{"/settings", "/lifecycle", "/cors"} {
		if other := b.login("paste69"); b.get(b.page+path, other).status != http.StatusForbidden || b.post(b.page+path, "do=save&days=1&origins=*&methods=GET", other).status < http.StatusBadRequest {
			t.Errorf("%s is open to a key for pastes", path)
		}
	}
	want(expiryRule("new", "n/", 5), expiryRule("logs", " a&#xA;b", 60), versions)

	b.fill(http.StatusSeeOther, b.editLinks("lifecycle")[1], "do", "delete")
	want(expiryRule("new", "n/", 5), versions)
}

// Of the rules that are added concurrently, each is either stored or rejected.
func TestConcurrentRuleFormsLoseNothing(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, kind := range []string{"lifecycle", "cors"} {
		var saved atomic.Int64
		var all sync.WaitGroup
		for i := range 12 {
			all.Go(func() {
				form := fmt.Sprintf("do=save&days=%d&origins=https://%d.example&methods=GET", 9+i, i)
				switch a := b.post(b.page+"/"+kind, form, b.cookie); a.status {
				case http.StatusSeeOther:
					saved.Add(1)
				case http.StatusConflict:
				default:
					t.Errorf("%s: %d %s", kind, a.status, a.body)
				}
			})
		}
		all.Wait()
		if stored := len(settingsDesk{bucketDesk: b}.editLinks(kind)); stored == 0 || int64(stored) != saved.Load() {
			t.Errorf("%s: %d rules were saved, and %d are stored", kind, saved.Load(), stored)
		}
	}
}

var confirmField = regexp.MustCompile(`name="confirm" value="(\w+)"`)

// A rule that deletes existing data is saved only after a confirmation of that very rule.
func TestLifecycleRuleNeedsConfirmation(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	b := newSettingsDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	form := b.page + "/lifecycle"
	b.put("logs/old", "12345")
	b.put("keep", "x")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("keep", "y")
	ahead.Store(int64(5 * 24 * time.Hour))
	b.cookie = b.login("hashbin")
	b.put("logs/new", "123")

	asked := b.fill(http.StatusOK, form, "do", "save", "prefix", "logs/", "days", "2")
	b.wantText(asked, "will delete existing objects", "1 object (5 bytes) will expire immediately", "1 object (3 bytes) will expire later")
	token := confirmField.FindStringSubmatch(asked.body)[1]
	b.wantText(b.fill(http.StatusOK, form, "do", "save", "days", "2", "confirm", token), "all objects in the bucket")
	b.wantText(b.fill(http.StatusOK, form, "do", "save", "old_days", "30"), "applies to 1 old version (1 byte)", "!will expire")
	if got := b.s3(http.MethodGet, "?lifecycle", ""); strings.Contains(got, "<Rule>") {
		t.Fatalf("saved without a confirmation: %s", got)
	}

	b.fill(http.StatusSeeOther, form, "do", "save", "prefix", "empty/", "days", "1")
	b.fill(http.StatusSeeOther, form, "do", "save", "days", "1", "disabled", "1")
	b.fill(http.StatusOK, b.editLinks("lifecycle")[1], "do", "save", "days", "1") // enabling it
	b.fill(http.StatusSeeOther, form, "do", "save", "prefix", "logs/", "days", "2", "confirm", token)
	b.fill(http.StatusSeeOther, b.editLinks("lifecycle")[2], "do", "save", "prefix", "logs/", "days", "3") // a longer life deletes nothing sooner
	b.has("logs/new", "123")
	b.has("keep", "y")
}

func TestCORSForms(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	const odd = "<CORSRule><ID>app</ID><AllowedOrigin>https://app.example</AllowedOrigin><AllowedMethod>PUT</AllowedMethod><AllowedMethod>GET</AllowedMethod>" +
		"<AllowedHeader>a, b</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>60</MaxAgeSeconds></CORSRule>"
	const added = "<CORSRule><AllowedOrigin>https://a.example</AllowedOrigin><AllowedOrigin>https://*.b.example</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
	want := func(rules string) {
		t.Helper()
		if got := b.s3(http.MethodGet, "?cors", ""); !strings.Contains(got, `">`+rules+"</CORSConfiguration>") {
			t.Errorf("the rules are %s, want %s", got, rules)
		}
	}
	b.s3(http.MethodPut, "?cors", "<CORSConfiguration>"+odd+odd+"</CORSConfiguration>")
	b.fill(http.StatusSeeOther, b.page+"/cors", "do", "save", "origins", "https://a.example\r\nhttps://*.b.example\r\n", "methods", "GET")
	links := b.editLinks("cors")
	edit := "do=save&id=app&origins=https://app.example&methods=GET&methods=PUT&headers=a,+b&exposed=ETag&max_age=90"
	if a := b.post(links[1], edit, b.cookie); a.status != http.StatusSeeOther {
		t.Fatal(a.status, a.body)
	}
	edited := odd + strings.Replace(odd, "60", "90", 1) + added
	want(edited)
	b.fill(http.StatusConflict, links[1], "do", "delete")
	b.wantText(b.fill(http.StatusBadRequest, links[0], "do", "save", "origins", "https://typed.example"), "“Allowed methods” must", "https://typed.example")
	b.wantText(b.fill(http.StatusBadRequest, links[0], "do", "save", "origins", "**", "methods", "GET"), "“Allowed origins” must")
	for _, typo := range []string{"a.example", "https://a.example/app"} {
		b.wantText(b.fill(http.StatusBadRequest, links[0], "do", "save", "origins", typo, "methods", "GET"), "which no browser sends")
	}
	want(edited)
	for _, link := range b.editLinks("cors") {
		b.fill(http.StatusSeeOther, link, "do", "delete")
	}
	if got := b.s3(http.MethodGet, "?cors", ""); !strings.Contains(got, "NoSuchCORSConfiguration") {
		t.Errorf("after deleting all rules: %s", got)
	}
}

func TestCORSFormStoresWhatBrowsersSend(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/cors", "do", "save", "methods", "GET", "headers", `["content-type"]`,
		"origins", "[\r\n\"https://App.Example:443/\",\r\nhttp://[::1]:80 https://bücher.example:8443 app://Host\r\n]")
	const want = "<AllowedOrigin>https://app.example</AllowedOrigin><AllowedOrigin>http://[::1]</AllowedOrigin>" +
		"<AllowedOrigin>https://xn--bcher-kva.example:8443</AllowedOrigin><AllowedOrigin>app://Host</AllowedOrigin>" +
		"<AllowedMethod>GET</AllowedMethod><AllowedHeader>content-type</AllowedHeader>"
	if got := b.s3(http.MethodGet, "?cors", ""); !strings.Contains(got, "<CORSRule>"+want+"</CORSRule>") {
		t.Errorf("the rules are %s", got)
	}
	b.wantText(b.fill(http.StatusBadRequest, b.page+"/cors", "do", "save", "origins", "https://a.example?x", "methods", "GET"), "which no browser sends")
}

// The pages show the quota that an upload would reach first.
func TestPagesShowEffectiveQuota(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	settings := b.page + "/settings"
	b.setSettings(`{"free_quota_bytes":1048576}`)
	b.put("a", strings.Repeat("a", 256<<10))
	b.shows("/dashboard", "256 KiB of 1 MiB", "!no quota")
	b.shows(b.page, "768 KiB available of your account’s 1 MiB quota")

	b.wantText(b.fill(http.StatusBadRequest, settings, "do", "quota", "quota", "lots"), "Invalid quota: enter a size")
	b.wantText(b.fill(http.StatusBadRequest, settings, "do", "quota", "quota", "50"), "add a unit, as in 50GiB")
	b.fill(http.StatusSeeOther, settings, "do", "quota", "quota", "300 KiB")
	b.shows(b.page, "44 KiB available of this bucket’s 300 KiB quota")
	b.wantText(b.fill(http.StatusConflict, settings, "do", "quota", "quota", "1GiB", "was_quota", site.Fingerprint("")), "The quota was changed to “300KiB” after you opened this page")
	b.fill(http.StatusSeeOther, settings, "do", "quota", "quota", "1GiB", "was_quota", site.Fingerprint("300KiB"))
	b.shows(b.page, "768 KiB available of your account’s")
	b.fill(http.StatusSeeOther, settings, "do", "quota", "quota", "", "was_quota", site.Fingerprint("1GiB"))

	b.setSettings(`{"free_quota_bytes":0}`)
	b.shows("/dashboard", "no quota")
	b.shows(b.page, "!available of")
}

func TestPagesShowBucketStateAndExpiry(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	lists := func(parts ...string) {
		t.Helper()
		b.shows("/dashboard", parts...)
		b.shows("/dashboard/buckets", parts...)
	}
	lists("photos", "!public", "!versioned", "!locked", "!expiring")
	b.fill(http.StatusSeeOther, b.page+"?folder=site/", "do", "share")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "locks")
	b.setLifecycle(expiryRule("short", "tmp/", 2), expiryRule("nested", "tmp/a", 3), expiryRule("long", "year/", 365))
	lists("photos partly public versioned locked expiring")
	b.shows(b.page, "partly public versioned locked expiring", "begin with tmp/ after 2 days")
	b.s3(http.MethodPut, "?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls>"+
		"<BlockPublicPolicy>true</BlockPublicPolicy><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
	lists("photos versioned locked expiring")

	for _, key := range []string{"tmp/a", "tmp/b", "year/a", "other"} {
		b.s3(http.MethodPut, "/"+key, "text")
	}
	b.s3(http.MethodPut, "/tmp/a?tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>&lt;b&gt;</Value></Tag></TagSet></Tagging>")
	b.shows("/dashboard", "Expires within a week 2 Review", "tmp/a object in photos", "tmp/b", "!year/a")
	b.shows(b.page+"?folder=tmp/", expiryAfterTwoDays(), "!365")
	b.shows(b.page+"/file?key=tmp/a", "by lifecycle rule short", fmt.Sprintf("ETag %x", md5.Sum([]byte("text"))), "Tags team=<b>")
	b.shows(b.page+"/file?key=other", "Expires never", "Tags none")
}

// With billing off, the pages mention money only to an account that has some.
func TestBillingDisappearsWhenOff(t *testing.T) {
	t.Parallel()
	rich := newBucketDesk(t)
	other := *rich.desk
	other.account = rich.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	other.keys = rich.operator("/api/admin/accounts/"+other.account+"/apikeys", `{"name":"laptop"}`)
	poor := bucketDesk{desk: &other, cookie: other.login("key")}
	poor.shows("/dashboard", "Billing", "Balance $0.00")
	poor.shows("/dashboard/upload", "Prices", "Upload and pay")

	rich.setSettings(`{"price_cents_per_gib_month":0}`)
	content := strings.Repeat("uploaded ", 20)
	if a := request(t, http.MethodPost, rich.base+"/api/content?retention_months=1", content, "Authorization", "Bearer "+other.keys["key"], "Content-Type", "text/plain"); a.status >= http.StatusBadRequest {
		t.Fatal(a.status, a.body)
	}
	for _, path := range []string{"", "/upload", "/files", "/files/upload/" + storage.SumCID([]byte(content)).String(), "/keys"} {
		poor.shows("/dashboard"+path, "Bob", "!Billing", "!alance", "!$0", "!pay", "!rice")
	}
	poor.shows("/", "Bob", "!$0")
	poor.shows("/api_keys.php", "Bob", "!Billing", "!$0")
	rich.shows("/dashboard", "Billing", "Balance $12.48 billing is off")
	rich.shows("/dashboard/money", "Billing is turned off", "Deposit", "!prices")
}

func TestKeyPagesIdentifyKeys(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	id := b.key["id"]
	b.shows("/dashboard", "laptop full access")
	b.shows("/dashboard/keys", "Access key ID: "+id, "Key ID: key_", "!"+b.key["key"])
	b.shows("/dashboard/keys/"+id, "Access key ID "+id, "Revoke “backup”?", "will lose access", "!"+b.key["key"])
	b.wantText(b.fill(http.StatusBadRequest, "/dashboard/keys", "do", "create", "api", "access", "name", "n", "days", "30"), "cannot expire")
	b.wantText(b.fill(http.StatusBadRequest, "/dashboard/keys", "do", "create", "api", "hashbin", "name", "n", "scopes", "read"), "only to keys for buckets")
}
