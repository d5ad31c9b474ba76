package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// host is a cluster of one node, with an account that has a key of each API.
type host struct {
	t                *testing.T
	url, token       string
	account          string
	keys             map[string]string // by API; for s3 the id and the secret
	user, asOperator []string          // options of commands
}

func startHost(t *testing.T, cents int64) *host {
	t.Helper()
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, c *node.Config) { c.S3Domain = "s3.example.net" }})
	return hostOf(t, c, cents)
}

// hostOf returns a running cluster with a new account.
func hostOf(t *testing.T, c *testcluster.Cluster, cents int64) *host {
	t.Helper()
	h := &host{t: t, url: "http://" + c.Addr(0), token: c.AdminToken()}
	h.asOperator = []string{"--url=" + h.url, "--admin-token=" + h.token}
	h.operate("settings", "set", "rate_limit_ip_per_minute=0", "paste69.rates.write_key.per_second=0", "paste69.rates.read_key.per_second=0", "paste69.rates.read_addr.per_second=0")
	return h.withAccount("ada", cents)
}

// withAccount returns the same cluster with another account.
func (h *host) withAccount(name string, cents int64) *host {
	return h.withKeysOf(h.operate("account", "create", "--email="+name+"@example.com", "--name="+name, fmt.Sprint("--balance-cents=", cents)))
}

// withKeysOf returns the same cluster with new keys for an account.
func (h *host) withKeysOf(account string) *host {
	h = new(*h)
	h.account = account
	h.keys = map[string]string{"pastewizard": h.operate("key", "create", "--account="+h.account, "--api=pastewizard", "--rate-limit=0")}
	for _, api := range []string{"hashbin", "paste69", "jsonbin", "s3"} {
		h.keys[api] = h.operate("key", "create", "--account="+h.account, "--api="+api, "--name=test")
	}
	h.user = []string{"--url=" + h.url, "--key=" + h.keys["hashbin"]}
	return h
}

func (h *host) operate(args ...string) string {
	h.t.Helper()
	return ringbin(h.t, "", append(args, h.asOperator...)...)
}

// hostResponse is a response of a host.
type hostResponse struct {
	Status int
	Header http.Header
	Body   string
}

// ask sends a request with the key of an API, or with none. header has names and values in turn.
func (h *host) ask(api, request, body string, header ...string) hostResponse {
	h.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(h.t.Context(), method, h.url+path, strings.NewReader(body))
	if err != nil {
		h.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	switch api {
	case "":
	case "jsonbin":
		r.Header.Set("X-Master-Key", h.keys[api])
	case "s3":
		id, secret, _ := strings.Cut(h.keys[api], " ")
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		r = signer.SignV4(*r, id, secret, "", "ringbin")
	default:
		r.Header.Set("Authorization", "Bearer "+h.keys[api])
	}
	resp, err := http.DefaultTransport.RoundTrip(r) // follows no redirect
	if err != nil {
		h.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		h.t.Fatal(err)
	}
	return hostResponse{resp.StatusCode, resp.Header, string(text)}
}

// must is ask for a request that has to succeed. It returns a function that finds a member of the response.
func (h *host) must(api, request, body string, header ...string) func(path ...string) string {
	h.t.Helper()
	a := h.ask(api, request, body, header...)
	if a.Status >= http.StatusMultipleChoices {
		h.t.Fatalf("%s: %d %s", request, a.Status, a.Body)
	}
	return func(path ...string) string {
		var v any
		_ = json.Unmarshal([]byte(a.Body), &v)
		for _, name := range path {
			object, _ := v.(map[string]any)
			v = object[name]
		}
		return strings.TrimPrefix(fmt.Sprint(v), h.url)
	}
}

func (h *host) putFile(name, content string) {
	h.t.Helper()
	h.must("hashbin", "POST /api/content?retention_months=2&filename="+url.QueryEscape(name), content, "Content-Type", "text/plain")
}

// runTransfer runs a command that moves, and returns its report and its message. It must end with the exit code.
func runTransfer(t *testing.T, code int, options []string, args ...string) (r transfer.Report, message string) {
	t.Helper()
	var out, problems bytes.Buffer
	args = append(append([]string{"account", "--output=json"}, args...), options...)
	if got := run(streams{in: strings.NewReader(""), out: &out, err: &problems}, args); got != code {
		t.Fatalf("%q exits with %d, want %d: %s\n%.3000s", args[2:4], got, code, problems.String(), out.String())
	}
	if out.Len() > 0 {
		if err := json.Unmarshal(out.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
	}
	return r, problems.String()
}

// imports imports a directory with the account's key and the operator's token.
func (h *host) imports(code int, dir string, args ...string) (transfer.Report, string) {
	h.t.Helper()
	return runTransfer(h.t, code, h.user, append([]string{"import", dir, "--admin-token=" + h.token}, args...)...)
}

// fetch fetches the account's items of one API into a directory.
func (h *host) fetch(api, dir string, args ...string) transfer.Report {
	h.t.Helper()
	r, _ := runTransfer(h.t, exitcode.OK, args, "fetch", api, dir, "--from="+h.url, "--from-key-file="+fileWith(h.t, h.keys[api]), "--per-minute=0")
	return r
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// totals returns the numbers of items that were copied, unchanged and left out.
func totals(r transfer.Report) (sum [3]int) {
	for _, c := range r.Kinds {
		sum = [3]int{sum[0] + c.Copied, sum[1] + c.Unchanged, sum[2] + c.LeftOut}
	}
	return sum
}

func same(t *testing.T, what string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%.2000s", what, diff)
	}
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q is not in %q", want, text)
	}
}

// tree returns the files below a folder by their paths, and empty folders with a slash at the end.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if inside, _ := os.ReadDir(filepath.Join(dir, path)); d.IsDir() {
			if len(inside) == 0 {
				all[path+"/"] = ""
			}
			return nil
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		all[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// link is a request that must get the same response from both hosts.
type link struct{ api, request string }

// sameResponses sends each request to two hosts.
func sameResponses(t *testing.T, from, to *host, links []link) {
	t.Helper()
	for _, l := range links {
		var both [2]hostResponse
		for i, h := range []*host{from, to} {
			a := h.ask(l.api, l.request, "")
			both[i] = hostResponse{a.Status, http.Header{}, strings.ReplaceAll(a.Body, h.account, "ACCOUNT")}
			for name, values := range a.Header {
				if strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "X-Amz-Meta") || strings.HasPrefix(name, "X-Amz-Object") || name == "Location" {
					both[i].Header[name] = []string{strings.TrimPrefix(values[0], h.url)}
				}
			}
		}
		if both[0].Status >= http.StatusBadRequest {
			t.Fatalf("%s on the old host: %+v", l.request, both[0])
		}
		same(t, l.request, both[1], both[0])
	}
}

// long returns a text that is too long for a CID to contain it.
func long(text string) string { return text + strings.Repeat(" and so on", 10) }

// addPastes makes n pastes and n links.
func (h *host) addPastes(n int) (links []link) {
	for i := range n {
		content, name, key := long(fmt.Sprint("paste ", i)), fmt.Sprintf("Größe %d.md", i), ""
		if i%2 == 1 {
			content, name, key = "\x00\xff\r\n"+content, "data.bin", "paste69"
		}
		paste := h.must("paste69", fmt.Sprintf("POST /p?filename=%s&private=%t", url.QueryEscape(name), key != ""), content, "Content-Type", "application/octet-stream")
		short := h.must("paste69", "POST /u", fmt.Sprintf("url=https://example.org/%d", i))
		for _, member := range []string{"url", "raw_url", "download_url"} {
			links = append(links, link{key, "GET " + paste(member)})
		}
		links = append(links, link{"", "GET " + short("short_url")})
	}
	return links
}

// addBins makes more bins than a page of a list has, with versions, a collection and its schema.
func (h *host) addBins() (links []link, xl string) {
	const kind, isJSON = "Content-Type", "application/json"
	collection := h.must("jsonbin", "POST /v3/c", "", "X-Collection-Name", "people")("record")
	for i := range 12 {
		id := h.must("jsonbin", "POST /v3/b", fmt.Sprintf(`{"n": %d.50}`, i), kind, isJSON, "X-Collection-Id", collection, "X-Bin-Name", "n")("metadata", "id")
		links = append(links, link{"jsonbin", "GET /v3/b/" + id})
	}
	// The schema comes after bins that it would refuse.
	schema := h.must("jsonbin", "POST /v3/s", `{"required":["name"]}`, kind, isJSON, "X-Schema-Doc-Name", "person")("metadata", "id")
	h.must("jsonbin", "PUT /v3/c/"+collection+"/schemadoc/add", "", "X-Schema-Doc-Id", schema)
	open := h.must("jsonbin", "POST /v3/b", `["base"]`, kind, isJSON, "X-Bin-Private", "false")("metadata", "id")
	h.must("jsonbin", "PUT /v3/b/"+open, `["`+long("first")+`"]`, kind, isJSON)
	h.must("jsonbin", "PUT /v3/b/"+open, `["second"]`, kind, isJSON)
	form := "--b\r\nContent-Disposition: form-data; name=\"xlbin\"; filename=\"a.json\"\r\n\r\n[\"" + long("xl") + "\"]\r\n--b--\r\n"
	xl = h.must("jsonbin", "POST /v3/xl/b", form, kind, "multipart/form-data; boundary=b")("metadata", "id")
	for _, path := range []string{"c", "s/" + schema, "c/" + collection + "/bins", "xl/b/" + xl} {
		links = append(links, link{"jsonbin", "GET /v3/" + path})
	}
	for _, version := range []string{"", "/1", "/latest", "/versions/count"} {
		links = append(links, link{"", "GET /v3/b/" + open + version})
	}
	return links, xl
}

func (h *host) addNote(fields string) (hash, short string) {
	note := h.must("pastewizard", "POST /api/v1/paste_create.php", fields, "Content-Type", "application/x-www-form-urlencoded")
	return note("hash"), note("short_url")
}

// addBuckets makes a public bucket with odd keys and settings, and one with versions and locks.
func (h *host) addBuckets() (links []link) {
	h.must("s3", "PUT /photos", "", "X-Amz-Acl", "public-read")
	for _, key := range []string{"a", "a/b", "A", "../up", "empty/", "two  words+%&?.txt", "line\nbreak", strings.Repeat("ü", 200)} {
		path, content := "/photos/"+s3utils.EncodePath(key), key
		if key == "empty/" {
			content = ""
		}
		h.must("s3", "PUT "+path, content, "Content-Type", "image/x-test", "X-Amz-Meta-Mtime", "1700000000", "X-Amz-Tagging", "team=a%20b")
		links = append(links, link{"s3", "GET " + path}, link{"s3", "GET " + path + "?tagging"})
	}
	h.must("s3", "PUT /photos/secret", "mine", "X-Amz-Acl", "private")
	h.must("s3", "PUT /photos?cors", `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`)
	h.must("s3", "PUT /photos?lifecycle", `<LifecycleConfiguration><Rule><ID>r</ID><Filter><Prefix>logs/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>3</Days></Expiration></Rule></LifecycleConfiguration>`)
	h.must("s3", "PUT /photos?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/open/*"}]}`)
	h.must("s3", "PUT /kept", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	h.must("s3", "PUT /kept/doc", "first")
	h.must("s3", "DELETE /kept/doc", "")
	h.must("s3", "PUT /kept/doc", "third", "X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	h.must("s3", "PUT /kept/open", "for all", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /kept?object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>2</Days></DefaultRetention></Rule></ObjectLockConfiguration>`)
	for _, path := range []string{
		"photos?cors", "photos?lifecycle", "photos?policy", "photos?acl", "photos/secret?acl", "photos/a?acl",
		"kept?versioning", "kept?object-lock", "kept/doc", "kept/open?acl",
	} {
		links = append(links, link{"s3", "GET /" + path})
	}
	return links
}

// TestExportAndImport moves an account with every kind of item to another cluster.
func TestExportAndImport(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 100), startHost(t, 10), t.TempDir()
	files := map[string]string{"trip/cat.txt": long("cat"), "trip/copy.txt": long("cat"), "short": "hi", "nothing": "", "trip/empty/": ""}
	for name, content := range files {
		from.putFile(name, content)
	}
	unnamed := from.must("hashbin", "POST /api/content?retention_months=1", long("no name"))("cid")
	links, _ := from.addBins()
	links = append(links, link{"", "GET /" + unnamed})
	pastes := from.addPastes(2)
	links = append(append(links, pastes...), from.addBuckets()...)
	locked, short := from.addNote("content=behind+a+password&password=sesame&title=Plan")
	burns, _ := from.addNote("content=once&burn_after_read=1")
	links = append(links, link{"", "GET " + short}, link{"pastewizard", "GET /api/v1/raw.php?hash=" + locked})
	deleteURL := from.must("paste69", "POST /p", "to be deleted", "Content-Type", "text/plain")("delete_url")

	exported, _ := runTransfer(t, exitcode.Failed, from.user, "export", dir)
	same(t, "left out", exported.LeftOut, []transfer.LeftOut{{Kind: "note", ID: burns, Reason: "burn-after-read notes cannot be exported"}})
	same(t, "the note that burns", from.ask("pastewizard", "GET /api/v1/raw.php?hash="+burns, "").Body, "once")
	files[unnamed] = long("no name")
	same(t, "files", tree(t, filepath.Join(dir, "files")), files)
	contains(t, tree(t, dir)["ledger.json"], `"amount_cents": 100`)
	items := totals(exported)[0]
	again, _ := runTransfer(t, exitcode.OK, from.user, "export", dir)
	same(t, "second export", totals(again), [3]int{0, items, 0})

	imported, _ := to.imports(exitcode.OK, dir)
	same(t, "import", totals(imported), [3]int{items, 0, 0})
	sameResponses(t, from, to, links)
	same(t, "a stranger at the password", to.ask("", "GET /p/"+locked, "").Status, http.StatusForbidden)
	same(t, "the old password", to.ask("", "POST /p/"+locked, "password=sesame", "Content-Type", "application/x-www-form-urlencoded").Status, http.StatusSeeOther)
	same(t, "a private paste", to.ask("", pastes[len(pastes)-2].request, "").Status, http.StatusNotFound)
	contains(t, to.ask("s3", "GET /kept?versions", "").Body, "<DeleteMarker>")
	imported, _ = to.imports(exitcode.OK, dir)
	same(t, "second import", totals(imported), [3]int{0, items, 0})
	same(t, "balance after two files", ringbin(t, "", append([]string{"balance"}, to.user...)...), "$0.08")
	if keys := ringbin(t, "", append([]string{"key", "list", "--all"}, to.user...)...); strings.Contains(keys, "Export") {
		t.Errorf("a key of the import is left:\n%s", keys)
	}

	// An import undoes no deletion and no change on the new host.
	to.must("", "DELETE "+deleteURL, "")
	to.putFile("short", "newer")
	to.must("s3", "PUT /photos/a", "b")
	imported, _ = to.imports(exitcode.Failed, dir)
	same(t, "import after changes", totals(imported), [3]int{0, items - 3, 3})

	// An old version does not take the place of a newest one that the directory lacks.
	index := slices.DeleteFunc(strings.SplitAfter(tree(t, dir)["items.jsonl"], "\n"), func(line string) bool { return strings.Contains(line, `"buckets/kept/doc"`) })
	if err := os.WriteFile(filepath.Join(dir, "items.jsonl"), []byte("\ufeff"+strings.Join(index, "\r\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	items--
	imported, _ = to.imports(exitcode.Failed, dir)
	contains(t, fmt.Sprint(imported.LeftOut), "the directory lacks its newest version")

	// Another account gets the files, and no id or bucket of the first one.
	other := to.withAccount("bob", 10)
	imported, _ = other.imports(exitcode.Failed, dir)
	same(t, "import for another account", totals(imported), [3]int{len(files), 0, items - len(files)})
}

// TestImportChecksFirst: an import that can't finish stores nothing, and names the way on.
func TestImportChecksFirst(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 100), startHost(t, 0), t.TempDir()
	from.putFile("a.txt", long("a"))
	from.putFile("b.txt", long("b"))
	links := from.addPastes(2)
	runTransfer(t, exitcode.OK, from.user, "export", dir)

	to.operate("settings", "set", "free_quota_bytes=2KiB")
	_, message := to.imports(exitcode.Refused, dir)
	contains(t, message, `free_quota_bytes has 2 items left, but the migration needs 4. The operator can raise it with "ringbin account quota `+to.account+` --set 1GiB"`)
	_, message = runTransfer(t, exitcode.Refused, to.user, "quota", "--bytes=1MiB")
	contains(t, message, "free_quota_bytes has 2.0 KiB left, but the migration needs 1.0 MiB")
	to.operate("account", "quota", to.account, "--set=1GiB")
	_, message = to.imports(exitcode.Refused, dir)
	contains(t, message, "the files cost $0.02, and the balance is $0.00")
	to.operate("account", "deposit", to.account, "--amount-cents=2", "--reference=move")
	report, _ := to.imports(exitcode.OK, dir, "--dry-run")
	contains(t, report.Remarks[0], "would add 6 items")
	same(t, "a link so far", to.ask("", links[0].request, "").Status, http.StatusNotFound)

	// Without the operator, only files move. A damaged one does not.
	if err := os.WriteFile(filepath.Join(dir, "files", "b.txt"), []byte(long("c")), 0o600); err != nil {
		t.Fatal(err)
	}
	report, _ = runTransfer(t, exitcode.Failed, to.user, "import", dir)
	same(t, "import of a user", totals(report), [3]int{1, 0, 5})
	contains(t, report.LeftOut[0].Reason, "files/b.txt has changed since the export")
	contains(t, report.LeftOut[1].Reason, "keeping its id requires the admin token")
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	report, _ = to.imports(exitcode.OK, dir)
	same(t, "import after another export", totals(report), [3]int{5, 1, 0})

	_, message = runTransfer(t, exitcode.Usage, to.user, "export", dir)
	contains(t, message, "contains an export of another account")
	_, message = runTransfer(t, exitcode.Usage, to.user, "export", filepath.Join(dir, "files"))
	contains(t, message, "it is not an export")
}

// TestFetchFromRingbin reads a cluster through the APIs of the hosted services.
func TestFetchFromRingbin(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to := startHost(t, 0), startHost(t, 0)
	links, xl := from.addBins()
	links = append(links, from.addPastes(2)...)
	plain, short := from.addNote("content=echo+1%0D%0A&language=php")
	locked, _ := from.addNote("content=behind+a+password&password=sesame")
	burns, _ := from.addNote("content=once&burn_after_read=1")
	links = append(links, link{"", "GET " + short}, link{"pastewizard", "GET /api/v1/raw.php?hash=" + plain})
	hashes := "\ufeff# my pastes\r\n" + from.url + "/p/" + plain + "\r\n" + locked + "\r\n\r\n" + burns + "\r\n"
	for api, args := range map[string][]string{
		"jsonbin": {"--ids=" + fileWith(t, xl)}, "paste69": nil, "pastewizard": {"--ids=" + fileWith(t, hashes)},
	} {
		dir := t.TempDir()
		first := totals(from.fetch(api, dir, args...))
		same(t, "second fetch of "+api, totals(from.fetch(api, dir, args...)), [3]int{0, first[0], 0})
		imported, _ := to.imports(exitcode.OK, dir)
		same(t, "import of "+api, totals(imported), first)
	}
	sameResponses(t, from, to, links)
	same(t, "a stranger at the note with a password", to.ask("", "GET /p/"+locked, "").Status, http.StatusNotFound)
	same(t, "first reader", to.ask("pastewizard", "GET /api/v1/raw.php?hash="+burns, "").Body, "once")
	same(t, "second reader", to.ask("pastewizard", "GET /api/v1/raw.php?hash="+burns, "").Status, http.StatusGone)
}

// TestMoveManyFiles: 10,000 files in folders, and an object in parts, are equal after an export and an import.
func TestMoveManyFiles(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, first, second := startHost(t, 10_000), startHost(t, 10_000), t.TempDir(), t.TempDir()
	want := map[string]string{}
	for i := range 10_000 {
		name := fmt.Sprintf("year %d/month-%d/ü%d.txt", i%7, i%31, i)
		want["files/"+name] = strings.Repeat(name, i%50)
		from.putFile(name, want["files/"+name])
	}
	from.must("s3", "PUT /many", "")
	for i := range 1001 { // more than a page of a list
		key := fmt.Sprintf("folder %d/%d", i%7, i)
		if want["buckets/many/"+key] = key; i == 0 {
			want["buckets/many/"+key] = strings.Repeat("in two parts", 3<<19)
		}
		from.must("s3", "PUT /many/"+s3utils.EncodePath(key), want["buckets/many/"+key])
	}
	runTransfer(t, exitcode.OK, from.user, "export", first)
	imported, _ := to.imports(exitcode.OK, first)
	same(t, "import", totals(imported), [3]int{len(want) + 1, 0, 0})
	imported, _ = to.imports(exitcode.OK, first)
	same(t, "second import", totals(imported), [3]int{0, len(want) + 1, 0})
	runTransfer(t, exitcode.OK, to.user, "export", second)
	got := tree(t, second)
	for _, own := range []string{"account.json", "items.jsonl", "ledger.json", "left-out.json"} {
		delete(got, own)
	}
	same(t, "files of the new cluster", got, want)
}

// TestMoveManyLinks: every old link of 1,000 pastes and 1,000 short links gives the same bytes on the new host,
// whether they were fetched or exported.
func TestMoveManyLinks(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, second, third, fetched, exported := startHost(t, 0), startHost(t, 0), startHost(t, 0), t.TempDir(), t.TempDir()
	links := from.addPastes(1000)
	from.fetch("paste69", fetched)
	second.imports(exitcode.OK, fetched)
	runTransfer(t, exitcode.OK, second.user, "export", exported)
	imported, _ := third.imports(exitcode.OK, exported)
	same(t, "import", totals(imported), [3]int{2000, 0, 0})
	sameResponses(t, from, second, links)
	sameResponses(t, from, third, links)
}
