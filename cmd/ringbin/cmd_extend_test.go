package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// extendRig has the folder "photos" with 13 names for 12 uploads of a cent each, which expire in 30, 60 and 90 days.
type extendRig struct {
	t        *testing.T
	cluster  *testcluster.Cluster
	key, url string
}

func newExtendRig(t *testing.T) extendRig {
	t.Helper()
	r := extendRig{t: t, cluster: testcluster.Start(t, 1, testcluster.Options{})}
	r.key, r.url = customer(t, r.cluster, 1)
	for _, days := range []string{"30", "60", "90"} {
		files := fileSet{}
		for i := range 4 {
			files[fmt.Sprint(days, "/", i)] = strings.Repeat(days, 100<<i)
		}
		if days == "30" {
			files["twin"] = files["30/0"]
		}
		r.run(exitcode.OK, "put", "--days", days, files.write(t))
	}
	return r
}

// run returns both outputs of a command.
func (r extendRig) run(want int, args ...string) string {
	r.t.Helper()
	code, out, problems := failing(append(args, r.key, r.url)...)
	if code != want {
		r.t.Fatalf("%q: exit code %d, want %d: %s%s", args, code, want, out, problems)
	}
	return out + problems
}

func (r extendRig) says(output string, parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		contains(r.t, output, part)
	}
}

func (r extendRig) setPrice(cents string) {
	ringbin(r.t, "", "settings", "set", "price_cents_per_gib_month="+cents, "--admin-token="+r.cluster.Node(0).AdminToken(), r.url)
}

// wantExtended checks that every upload was extended by 30 days, and paid for, exactly n times.
func (r extendRig) wantExtended(n int) {
	r.t.Helper()
	var files []contentJSON
	listed := ringbin(r.t, "", "ls", "--by-expiry", "--output=json", r.key, r.url)
	if err := json.Unmarshal([]byte(listed), &files); err != nil || len(files) != 13 {
		r.t.Fatal(files, err)
	}
	for i, m := range files {
		months := 1 + max(i-1, 0)/4 + n
		if kept := m.Expires.Sub(m.Uploaded); kept != time.Duration(months)*daysPerMonth*24*time.Hour {
			r.t.Errorf("%s is kept for %s, want %d months", m.Filename, kept, months)
		}
	}
	r.says(r.run(exitcode.OK, "balance", "--output=json"), fmt.Sprint(100000-12*(1+n)))
}

// through returns a rig whose requests pass a proxy. Once the node has made the nth extension, the proxy calls
// `happen`, and loses the response.
func (r extendRig) through(nth int32, happen func()) extendRig {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: r.cluster.Addr(0)})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	var extensions atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		// Otherwise the server closes the request's body with the first byte of the response, while the proxy may still read it.
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			r.t.Error(err)
		}
		if !strings.HasSuffix(req.URL.Path, "/extend") || extensions.Add(1) != nth {
			proxy.ServeHTTP(w, req)
			return
		}
		proxy.ServeHTTP(httptest.NewRecorder(), req)
		happen()
		panic(http.ErrAbortHandler)
	}))
	r.t.Cleanup(server.Close)
	r.url = "--url=" + server.URL
	return r
}

func TestExtendChargesWhatItShowsOnce(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newExtendRig(t)
	finish := func(output string) {
		t.Helper()
		advice := regexp.MustCompile(`--expires-before \S+`).FindString(output)
		args := append([]string{"extend", "photos", "--yes", "--quiet"}, strings.Fields(advice)...)
		r.says(r.run(exitcode.OK, args...), "for 30 more days", "may buy more days")
	}

	r.says(r.run(exitcode.Usage, "extend", "photos"), "$0.12 for 30 more days", "$999.88", "--yes")
	r.says(r.run(exitcode.OK, "extend", "photos", "--dry-run", "--yes"), "photos/90/3", "$0.12")
	r.wantExtended(0)

	t.Log("a response is lost")
	r.says(r.through(3, func() {}).run(exitcode.OK, "extend", "photos", "photos/twin", "--yes"), "extended 12 uploads for $0.12")
	r.wantExtended(1)

	t.Log("the user interrupts")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var output bytes.Buffer
	args := []string{"extend", "photos", "--yes", "--parallel=1", r.key, r.through(6, interrupt).url}
	if code := execute(ctx, streams{in: strings.NewReader(""), out: &output, err: &output}, args); code != exitcode.Interrupted {
		t.Fatal(code, output.String())
	}
	r.says(output.String(), "extended 5 of 12 uploads for $0.05; 1 more")
	finish(output.String())
	r.wantExtended(2)

	t.Log("another run extends a file first")
	racing := r.through(1, func() { r.run(exitcode.OK, "extend", "photos/twin", "--yes") })
	raced := racing.run(exitcode.Refused, "extend", "photos", "--yes")
	r.says(raced, "extended 11 of 12", "1 of 12 uploads were extended in the meantime")
	same(t, "advice to pay twice", strings.Contains(raced, "To try again"), false)
	r.wantExtended(3)

	t.Log("the price rises")
	stopped := r.through(1, func() { r.setPrice("1000000") }).run(exitcode.Refused, "extend", "photos", "--yes", "--parallel=1")
	r.says(stopped, "max_cost_exceeded")
	r.says(r.run(exitcode.OK, "extend", "photos", "--dry-run", "--days=300"), "$0.87") // 3 × (2 + 4 + 8 + 15)
	r.setPrice("3")
	finish(stopped)
	r.wantExtended(4)
}

func TestExtendRescuesAndRenews(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newExtendRig(t)
	plain := r.run(exitcode.OK, "ls")
	r.says(r.run(exitcode.OK, "extend", "photos/90", "--renew=on", "--days=60", "--yes"), "$0.04 every 60 days", "on for 4 uploads")
	r.run(exitcode.OK, "extend", "photos/90/0", "photos/60", "--renew=off")
	same(t, "renewals", strings.Count(r.run(exitcode.OK, "ls", "--by-expiry"), "renews for 60 days"), 3)
	same(t, "the list for scripts", r.run(exitcode.OK, "ls"), plain)
	r.wantExtended(0)

	r.run(exitcode.OK, "put", "--name=large", fileSet{"file": strings.Repeat("x", serialTransferBytes)}.write(t))
	r.setPrice("1000000")
	balance := r.run(exitcode.OK, "balance")
	r.says(r.run(exitcode.Refused, "extend", ".", "--days=3600", "--yes"), "nothing was extended")
	same(t, "the balance", r.run(exitcode.OK, "balance"), balance)

	r.cluster.SetClock(0, daysPerMonth*24*time.Hour+10*time.Minute)
	r.setPrice("3")
	for _, what := range []string{"photos/twin", storage.SumCID([]byte(strings.Repeat("30", 100))).String()} {
		r.says(r.run(exitcode.NotFound, "get", what), "has expired", "ringbin extend "+what)
		r.says(r.run(exitcode.NotFound, "stat", what), "has expired", "ringbin extend "+what)
	}
	r.says(r.run(exitcode.NotFound, "ls", "photos/30"), "ringbin extend photos/30")
	r.says(r.run(exitcode.NotFound, "extend", "main.go"), "ringbin extend $(ringbin cid main.go)")
	same(t, "expired names", strings.Count(r.run(exitcode.OK, "ls", "--by-expiry", "photos"), "expired; can be extended"), 5)
	r.says(r.run(exitcode.Refused, "extend", "photos", "--renew=on", "--yes"), "first extend it")
	r.says(r.run(exitcode.OK, "extend", "photos", "--yes"), "(4 expired)", "extended 12 uploads")
	r.says(r.run(exitcode.OK, "get", "photos/twin"), strings.Repeat("30", 100))
}

func TestPutAndRmKnowOfRenewals(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newExtendRig(t)
	r.run(exitcode.OK, "extend", "photos/90", "--renew=on", "--days=3600", "--yes")
	replaced := r.run(exitcode.OK, "put", "--days=90", fileSet{"90/0": "changed"}.write(t))
	r.says(replaced, "renewal stays on for 1 file")
	same(t, "renewals", strings.Count(r.run(exitcode.OK, "ls", "--by-expiry", "photos/90"), "renews for 3600 days"), 4)
	same(t, "renewals, with or without a name", strings.Count(r.run(exitcode.OK, "ls", "--by-expiry"), "renews for"), 4)

	large := fileSet{}
	for _, name := range []string{"a", "b", "c"} {
		large["30/"+name] = strings.Repeat(name, 1<<20)
	}
	r.run(exitcode.OK, "put", large.write(t))
	r.run(exitcode.OK, "extend", "photos/30/a", "photos/30/b", "photos/30/c", "--renew=on", "--days=3600", "--yes")
	r.cluster.Configure(`{"price_cents_per_gib_month":1000000,"clock_proof_seconds":1}`)
	r.cluster.SetClock(0, daysPerMonth*24*time.Hour+10*time.Minute)
	list := func() string { return r.run(exitcode.OK, "ls", "--by-expiry", "photos/30") }
	r.cluster.WaitFor("unpaid renewals", func() bool { return strings.Count(list(), "expired;") == 7 })
	same(t, "unpaid renewals", strings.Count(list(), "renews after a deposit"), 3)

	r.run(exitcode.OK, "rm", "photos/30/a", storage.SumCID([]byte(large["30/b"])).String())
	r.says(r.run(exitcode.OK, "rm", "-r", "photos/30"), "photos/30/c")
	same(t, "files that expired without renewal", strings.Count(list(), "photos/30/"), 4)

	r.run(exitcode.OK, "put", fileSet{"30/0/inner": "now a folder"}.write(t))
	r.run(exitcode.OK, "extend", "photos/30/0", "--renew=on", "--days=60", "--yes")
	r.says(r.run(exitcode.OK, "ls", "--by-expiry", "photos/30/0/"), "renews for 60 days")
}
