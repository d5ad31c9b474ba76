package testcluster

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// ownRequest is a request that the journal does not record. A hidden one imitates a wrong charge, because the journal
// does not even see it.
type ownRequest struct {
	method, path, body string
	hidden             bool
}

func (o ownRequest) send(c *Cluster, key string) {
	req, err := http.NewRequest(o.method, c.URLs()[0]+o.path, strings.NewReader(o.body))
	c.require(err == nil, "%v", err)
	req.Header.Set("Authorization", "Bearer "+key)
	if o.path == "/api/content" {
		req.Header.Set("X-Retention-Days", "60")
		req.Header.Set("X-Content-Hash", storage.SumCID([]byte(o.body)).String())
	}
	if o.hidden {
		req.Header.Set(client.BuiltInHeader, "1")
	}
	resp, err := c.Transport().RoundTrip(req)
	c.require(err == nil, "%v", err)
	defer func() { _ = resp.Body.Close() }()
	c.require(resp.StatusCode < 300, "%s %s: %s", o.method, o.path, resp.Status)
}

func TestSimLedgerCheckWithOwnClient(t *testing.T) {
	testenv.Long(t)
	same, other := strings.Repeat("a", 100), strings.Repeat("b", 100)
	path := "/api/content/" + storage.SumCID([]byte(same)).String()
	upload := func(body string, hidden bool) ownRequest { return ownRequest{"POST", "/api/content", body, hidden} }
	unnamed := func(body string) ownRequest {
		return ownRequest{"POST", "/api/content?retention_months=2", body, false}
	}
	for name, test := range map[string]struct {
		requests []ownRequest
		wrong    bool
	}{
		"other content":                       {requests: []ownRequest{upload(other, false)}},
		"same content":                        {requests: []ownRequest{upload(same, false)}},
		"same content without its CID":        {requests: []ownRequest{unnamed(same)}},
		"double charge beside a plain upload": {requests: []ownRequest{unnamed(other), upload(same, true)}, wrong: true},
		"extension":                           {requests: []ownRequest{{method: "POST", path: path + "/extend", body: `{"days":30}`}}},
		"deletion":                            {requests: []ownRequest{{method: "DELETE", path: path}}},
		"charge without a request":            {requests: []ownRequest{upload(other, true)}, wrong: true},
		"double charge":                       {requests: []ownRequest{upload(same, true)}, wrong: true},
		"double charge beside an own upload":  {requests: []ownRequest{upload(other, false), upload(same, true)}, wrong: true},
	} {
		t.Run(name, func(t *testing.T) {
			failures, _ := recordSimulated(t, func(r *recorder) {
				c := Start(r, 1, Options{})
				_, key := c.Account(1000)
				upload(other, false).send(c, c.Key(HashBin).Secret) // another account's client excuses nothing
				_, err := c.PutUntil(r.Context(), 0, key, []byte(same), 30)
				c.require(err == nil, "%v", err)
				for _, request := range test.requests {
					request.send(c, key)
				}
			})
			if test.wrong && !strings.HasPrefix(failures, "I7, I8") || !test.wrong && failures != "" {
				t.Errorf("the checks say %q", failures)
			}
		})
	}
}

func TestSimKeyOfEachAPI(t *testing.T) {
	Simulate(t, 1, func(t *testing.T) { //nolint:thelper // the body of a test
		c := Start(t, 1, Options{})
		for of, request := range map[API]ownRequest{
			HashBin:     {method: "GET", path: "/api/balance"},
			Paste69:     {method: "POST", path: "/u", body: `{"url":"https://example.com"}`},
			JSONBin:     {method: "POST", path: "/v3/b", body: `{"a":1}`},
			PasteWizard: {method: "POST", path: "/api/v1/paste_create.php", body: `{"content":"text"}`},
			S3:          {method: "PUT", path: "/photos"},
		} {
			key := c.Key(of)
			cl, header := c.Client(0, key.Secret), map[string]string{"Content-Type": "application/json"}
			switch of {
			case S3:
				cl.KeyID = key.ID
			case JSONBin:
				cl.Key, header["X-Master-Key"] = "", key.Secret
			}
			if a, err := cl.Do(request.method, request.path, header, strings.NewReader(request.body)); err != nil || a.Status >= 300 {
				t.Errorf("%s: %v %d %s", of, err, a.Status, a.Body)
			}
		}
	})
}

func TestSimFailurePrintsSeedAndFaults(t *testing.T) {
	testenv.Long(t)
	want := regexp.MustCompile(`failed with seed 42\nto repeat it: with Chaos.Seed = 42, .*-run '\^TestSimFailure.*\nfaults in order:\n` +
		` +1\. .* Stop\(0\)\n +2\. .* Restart\(0\)\n(.* fails\n)?.* kill, node 0, \w+\n$`)
	for failure, step := range map[string]func(context.Context) error{
		"an assertion":              func(context.Context) error { return nil },
		"Workloads[0]: lost":        func(context.Context) error { return errors.New("lost") },
		"Workloads[0]: panic: lost": func(context.Context) error { panic("lost") },
	} {
		failures, log := recordSimulated(t, func(r *recorder) {
			c := Start(r, 1, Options{})
			c.Stop(0)
			c.Restart(0)
			c.WaitReady()
			c.RunChaos(Chaos{Seed: 42, Only: []string{"kill"}, Workloads: []func(context.Context) error{step}})
			r.Fatal("an assertion")
		})
		if first, rest, _ := strings.Cut(failures, "\n"); !strings.Contains(first, failure) || strings.Contains(rest, failure) || !want.MatchString(log) {
			t.Errorf("want the failure %q with its seed and faults, got:\n%s\n%s", failure, failures, log)
		}
	}
}
