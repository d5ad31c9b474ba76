//go:build !quick

package testcluster

import (
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/api/chaos"
	apiclient "ringbin/api/client"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// watchedClient is a client of one account whose requests pass a relay with a journal.
type watchedClient struct {
	t       *testing.T
	c       *Cluster
	relay   *chaos.Relay
	account string
	key     string
	link    client.Link
	header  map[string]string
}

// send sends a request that suffers a fault, or none for "".
func (w *watchedClient) send(fault chaos.Fault, request, body string) string {
	w.t.Helper()
	w.relay.Heal()
	if fault != "" {
		w.relay.Inject(1, fault)
	}

	method, path, _ := strings.Cut(request, " ")
	cl := w.c.Client(0, w.key)
	cl.Link = w.link
	a, err := cl.Do(method, path, w.header, strings.NewReader(body))
	if succeeded := err == nil && a.Status < http.StatusMultipleChoices; succeeded != (fault == "") {
		w.t.Fatalf("%s with the fault %q: %v %d %s", request, fault, err, a.Status, a.Body)
	}
	return string(a.Body)
}

// create returns the id of a new item.
func (w *watchedClient) create(request, body string) string {
	w.t.Helper()
	return regexp.MustCompile(`"(?:id|hash|cid)":"([^"]+)"`).FindStringSubmatch(w.send("", request, body))[1]
}

// use switches to a new key of the account.
func (w *watchedClient) use(of API) {
	w.t.Helper()
	a, err := w.c.Operator(0).Do(http.MethodPost, "/api/admin/accounts/"+w.account+"/apikeys", nil, strings.NewReader(keyRequests[of]))
	var made struct{ Key string }
	if err != nil || a.JSON(&made) != nil {
		w.t.Fatal(err, string(a.Body))
	}

	w.key = made.Key
	if of == JSONBin {
		w.key, w.header["X-Master-Key"] = "", made.Key
	}
}

func TestSimVerdict(t *testing.T) {
	testenv.Long(t)
	const (
		text    = `{"content":"text","language":"plaintext"}`
		secret  = `{"content":"text","language":"plaintext","burn_after_read":1}`
		upload  = "POST /api/content?retention_months=1"
		newNote = "POST /api/v1/paste_create.php"
	)
	content := strings.Repeat("a", 100)
	contentPath := "/api/content/" + storage.SumCID([]byte(content)).String()
	twice := func(of API, request, body string) func(*watchedClient) {
		return func(w *watchedClient) {
			w.use(of)
			w.send(chaos.ResponseLost, request, body)
			w.send("", request, body)
		}
	}
	updateTwice := func(method string) func(*watchedClient) {
		return func(w *watchedClient) {
			w.use(JSONBin)
			w.header["X-Bin-Versioning"] = "true"
			update := method + " /v3/b/" + w.create("POST /v3/b", text)
			w.send(chaos.ResponseLost, update, secret)
			w.send("", update, secret)
		}
	}
	beginResumable := func(w *watchedClient) (path string) {
		w.header = map[string]string{"Tus-Resumable": "1.0.0", "Upload-Length": "100", "X-Retention-Days": "30"}
		path = "/api/uploads/" + w.create("POST /api/uploads", "")
		w.header = map[string]string{"Tus-Resumable": "1.0.0", "Upload-Offset": "0", "Content-Type": "application/offset+octet-stream"}
		return path
	}

	cases := map[string]struct {
		run  func(w *watchedClient)
		want string // matches the findings, one on each line
	}{
		"paste twice":  {twice(Paste69, "POST /p", text), `^paste \w+ exists, but[^\n]*$`},
		"file twice":   {twice(Paste69, "PUT /notes.txt", "text"), `^paste \w+ exists, but[^\n]*$`},
		"link twice":   {twice(Paste69, "POST /u", `{"url":"https://example.com"}`), `^link \w+ exists, but[^\n]*$`},
		"secret twice": {twice(PasteWizard, newNote, secret), `^PasteWizard paste \w+ exists, but[^\n]*$`},
		"bin twice":    {twice(JSONBin, "POST /v3/b", text), `^bin \w+ exists, but[^\n]*$`},
		"upload twice": {twice(HashBin, upload, content), `^upload_payment for \S+ charged 1 times \(1 cents\), acknowledged 0 times \(0 cents\)$`},
		"anonymous paste twice": {func(w *watchedClient) {
			w.key = ""
			w.send(chaos.ResponseCut, "POST /p", text)
			w.send("", "POST /documents", "text")
		}, `^paste \w+ exists, but[^\n]*$`},
		"version twice": {updateTwice("PUT"), `^bin \w+ has 2 new versions after 1 acknowledged updates$`},
		"patch twice":   {updateTwice("PATCH"), `^bin \w+ has 2 new versions after 1 acknowledged updates$`},
		"extension twice": {func(w *watchedClient) {
			w.send("", upload, content)
			twice(HashBin, "POST "+contentPath+"/extend", `{"days":30}`)(w)
		}, `^cid_extension for \S+ charged 2 times \(2 cents\), acknowledged 1 times \(1 cents\)$`},
		"extension with a key": {func(w *watchedClient) {
			w.send("", upload, content)
			w.header["Idempotency-Key"] = "1"
			twice(HashBin, "POST "+contentPath+"/extend", `{"days":30}`)(w)
		}, `^$`},
		"resumed upload": {func(w *watchedClient) {
			path := beginResumable(w)
			w.send(chaos.ResponseLost, "PATCH "+path, content)
			w.send("", "HEAD "+path, "")
		}, `^$`},
		"abandoned upload": {func(w *watchedClient) {
			path := beginResumable(w)
			w.send("", "PATCH "+path, content[:10])
			w.send("", "HEAD "+path, "")
		}, `^the client gave up the resumable upload /api/uploads/[^\n]*$`},
		"canceled upload": {func(w *watchedClient) {
			path := beginResumable(w)
			w.send(chaos.RequestRefused, "PATCH "+path, content)
			w.send("", "DELETE "+path, "")
		}, `^$`},
		"no retry of a delete": {func(w *watchedClient) {
			w.send("", upload, content)
			w.header["Idempotency-Key"] = "1"
			w.send(chaos.RequestRefused, "DELETE "+contentPath, "")
		}, `^the client gave up DELETE /api/content/\S+ with the Idempotency-Key "1"[^\n]*$`},
		"retried delete": {func(w *watchedClient) {
			w.send("", upload, content)
			w.header["Idempotency-Key"] = "1"
			w.send(chaos.ResponseLost, "DELETE "+contentPath, "")
			w.send("", "DELETE "+contentPath, "")
		}, `^$`},
		"no retry of an edit": {func(w *watchedClient) {
			w.use(PasteWizard)
			edit := `{"hash":"` + w.create(newNote, text) + `","content":"new"}`
			w.header["Idempotency-Key"] = "1"
			w.send(chaos.RequestRefused, "POST /api/v1/paste_edit.php", edit)
		}, `^the client gave up POST /api/v1/paste_edit.php with the Idempotency-Key "1"[^\n]*$`},
		"no retry": {func(w *watchedClient) {
			w.header["Idempotency-Key"] = "1"
			w.send(chaos.RequestRefused, upload, content)
		}, `^the client gave up POST /api/content with the Idempotency-Key "1"[^\n]*$`},
		"deleted and burned": {func(w *watchedClient) {
			w.send("", upload, content)
			w.send("", "DELETE "+contentPath, "")
			w.use(Paste69)
			w.send(chaos.ResponseLost, "DELETE /p/"+w.create("POST /p", text), "")
			w.use(PasteWizard)
			w.send("", "POST /api/v1/paste_delete.php", `{"hash":"`+w.create(newNote, text)+`"}`)
			w.send("", "GET /api/v1/raw.php?hash="+w.create(newNote, secret), "")
			w.create(newNote, secret)
		}, `^$`},
		"lost": {func(w *watchedClient) {
			vanish := func(request, body string) { // the journal does not see it
				w.link = client.LinkSound
				w.send("", request, body)
				w.link = client.LinkBreaking
			}
			vanish("DELETE /api/content/"+w.create(upload, content+"b"), "")
			w.use(Paste69)
			vanish("DELETE /p/"+w.create("POST /p", text), "")
			w.use(PasteWizard)
			vanish("POST /api/v1/paste_delete.php", `{"hash":"`+w.create(newNote, text)+`"}`)
			w.use(JSONBin)
			vanish("DELETE /v3/b/"+w.create("POST /v3/b", text), "")
		}, `^content .* does not exist\npaste .* does not exist\nPasteWizard paste .* does not exist\nbin .* does not exist$`},
	}

	Simulate(t, 1, func(t *testing.T) { //nolint:thelper // the body of a test
		c := Start(t, 1, Options{})
		for name, test := range cases {
			if got := judge(t, c, test.run); !regexp.MustCompile(test.want).MatchString(got) {
				t.Errorf("%s: the findings are %q", name, got)
			}
		}
	})
}

// judge runs a client on an account that already has a paste and a charge, and returns the findings.
func judge(t *testing.T, c *Cluster, run func(*watchedClient)) string {
	t.Helper()
	journal, key := chaos.NewJournal(), c.Key(HashBin)
	c.ForgetAccount(key.Secret)
	w := &watchedClient{t: t, c: c, relay: chaos.NewRelay(1, journal), account: key.Account, key: key.Secret}
	w.header = map[string]string{"Content-Type": "application/json"}
	c.breakingRelay.Store(w.relay)
	w.send("", "POST /api/content?retention_months=1", strings.Repeat("old", 100))
	w.use(Paste69)
	w.send("", "POST /p", `{"content":"old"}`)

	account, err := apiclient.New(c.URLs(), key.Secret, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	account = account.Through(func(http.RoundTripper) http.RoundTripper { return c.Transport() })
	if err := journal.SetBaseline(t.Context(), account); err != nil {
		t.Fatal(err)
	}

	w.key, w.link = key.Secret, client.LinkBreaking
	run(w)
	verdict, err := journal.Check(t.Context(), account)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(verdict.Findings(), "\n")
}

// TestSimLinkFaultsHitOwnClients checks that each fault reaches a client that knows only the nodes' usual addresses.
func TestSimLinkFaultsHitOwnClients(t *testing.T) {
	testenv.Long(t)
	Simulate(t, 1, func(t *testing.T) { //nolint:thelper // the body of a test
		c := Start(t, 1, Options{})
		app := &http.Client{Transport: c.Transport(), Timeout: 5 * time.Second}
		failures := func() (count int) {
			for range 30 {
				resp, err := app.Post(c.URLs()[0]+"/api/payments/calculate", "application/json", strings.NewReader(`{"size_bytes":100,"retention_months":1}`))
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body)
					_ = resp.Body.Close()
				}
				if err != nil || resp.StatusCode != http.StatusOK {
					count++
				}
			}
			return count
		}

		for _, f := range clientLinkFaults() {
			mend := f.do(&faultSite{c: c, r: rand.New(rand.NewPCG(1, 1))})
			during := failures()
			c.Account(1) // the test's own preparations are spared
			mend()
			if after := failures(); during == 0 || after > 0 {
				t.Errorf("%s: %d requests failed during the fault, and %d afterwards", f.Name, during, after)
			}
		}
	})
}
