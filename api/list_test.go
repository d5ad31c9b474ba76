package api

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

var listedName = regexp.MustCompile(`class="badge" aria-hidden="true">(\w+)</span><div><a href="[^"]+">([^< ]+)`)

// listed returns the badge and the first word of the name of each row of a list.
func (d *desk) listed(query, cookie string) (rows []string) {
	d.t.Helper()
	a := d.get("/dashboard/files?"+query, cookie)
	if a.status != http.StatusOK {
		d.t.Fatalf("%s: %d %s", query, a.status, a.body)
	}
	for _, m := range listedName.FindAllStringSubmatch(a.body, -1) {
		rows = append(rows, m[1]+" "+m[2])
	}
	return rows
}

// One list has pastes, secrets and uploads. Search and order cover all of them, and the kind is a filter.
func TestOneListForAllKinds(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	d.compose(ann, "filename", "plan.md", "content", strings.Repeat("p", 300), "expires_in", "7d")
	d.compose(ann, "filename", "door-plan", "content", strings.Repeat("s", 100), "burn", "1", "expires_in", "1h")
	d.compose(ann, "filename", "zoo.backup", "content", strings.Repeat("z", 400), "expires_in", "never")
	request(t, http.MethodPost, d.base+"/api/content?retention_months=1", strings.Repeat("u", 200), "Authorization", "Bearer "+d.keys["hashbin"], "Content-Type", "text/csv")
	const paste, secret, zoo, upload = "MD plan.md", "TXT door-plan", "FILE zoo.backup", "FILE text/csv"
	for query, want := range map[string][]string{
		"sort=size":             {zoo, paste, upload, secret},
		"sort=expires_at":       {secret, paste, upload, zoo},
		"sort=filename":         {secret, paste, upload, zoo},
		"sort=size&q=PLAN":      {paste, secret},
		"q=csv":                 {upload},
		"q=csv&kind=upload":     {upload},
		"q=plan&kind=upload":    nil,
		"kind=upload":           {upload},
		"kind=note":             {secret},
		"kind=paste&sort=size":  {zoo, paste},
		"kind=other&sort=size":  {zoo, paste, upload, secret},
		"page=9223372036854775": nil,
	} {
		if got := d.listed(query, ann); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	if got := d.listed("sort=size", d.login("paste69")); !slices.Equal(got, []string{zoo, paste, secret}) {
		t.Errorf("a login that can't pay sees %q", got)
	}
}

// The pages of the list of all kinds have each thing once, also if many have the same size and second.
func TestPagesOfAllKinds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	d.set(`{"paste69":{"rates":{"write_key":{"per_second":0,"burst":0}}}}`)
	ann := d.login("hashbin")
	var want []string
	for i := range 60 {
		name := fmt.Sprintf("f%02d.txt", i)
		d.compose(ann, "filename", name, "content", "text", "burn", strings.Repeat("1", i%2))
		want = append(want, "TXT "+name)
	}
	for _, sort := range []string{"", "size", "views"} {
		first := d.listed("sort="+sort, ann)
		got := slices.Sorted(slices.Values(append(d.listed("page=2&sort="+sort, ann), first...)))
		if len(first) != 50 || !slices.Equal(got, want) {
			t.Errorf("sorted by %q, the first page has %d rows, and both have %q", sort, len(first), got)
		}
	}
}

// set changes settings.
func (d *desk) set(patch string) {
	d.t.Helper()
	if a := request(d.t, http.MethodPatch, d.base+"/api/admin/settings", patch, "X-Admin-Token", d.n.AdminToken()); a.status != http.StatusOK {
		d.t.Fatal(a.status, a.body)
	}
}
