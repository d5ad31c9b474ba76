package abuse

import (
	"net/netip"
	"strings"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestOpenFromItsLevel checks that pages link to the form only once all members of the
// cluster know reports.
func TestOpenFromItsLevel(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	s := New(Options{State: st})
	if s.Open() {
		t.Error("it is open at the released level")
	}
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.Level2})
	if !s.Open() {
		t.Error("it is shut at its level")
	}
}

// TestLinks checks that all links that the dialects hand out lead to their items.
func TestLinks(t *testing.T) {
	t.Parallel()
	const paste, note, link, code, bin = "abcd1234", "Ab3Xy9Qk", "abc123", "XYZ123", "665c6a0e4f3a2b1c0d9e8f7a"
	key := strings.Repeat("k", 32)
	cid := storage.SumCID([]byte(strings.Repeat("x", 100))).String()
	for want, links := range map[meta.Item][]string{
		{Kind: meta.ItemPaste, ID: paste}: {
			paste, "/" + paste, "/" + paste + ".txt", "/p/" + paste, "/p/" + paste + ".tar.gz?view=rendered#L10", "/p/" + paste + "/raw", "/p/" + paste + "/raw.txt",
			"/raw/" + paste + ".txt", "/p/" + paste + "/download.txt", "/download/" + paste, "/delete/" + paste + "/" + key, "/p/" + paste + "/" + key,
		},
		{Kind: meta.ItemNote, ID: note}:                 {"/p/" + note, "/api/v1/paste.php?hash=" + note, "/api/v1/raw.php?password=x&hash=" + note},
		{Kind: meta.ItemNote, ID: code}:                 {"/s/" + code},
		{Kind: meta.ItemLink, ID: link}:                 {link, "/u/" + link, "/u/" + link + "/stats", "/url/" + link + "/stats", "/u/" + link + "/" + key, "/delete/" + link + "/" + key},
		{Kind: meta.ItemLink, ID: "my-talk"}:            {"/u/my-talk", "/u/my-talk/stats", "/u/my-talk/" + key},
		{Kind: meta.ItemContent, ID: cid}:               {cid, "/" + cid, "/" + cid + ".png", "/api/content/" + cid, "/api/content/" + cid + "?download=true", "/api/content/" + cid + "/metadata"},
		{Kind: meta.ItemBin, ID: bin + "/0"}:            {bin, "/v3/b/" + bin, "/V3/B/" + strings.ToUpper(bin), "/v3/b/" + bin + "/versions/count", "/v3/b/" + bin + "/0", "/v3/xl/b/" + bin},
		{Kind: meta.ItemBin, ID: bin + "/17"}:           {"/v3/b/" + bin + "/17"},
		meta.BinItem(bin, meta.Latest):                  {"/v3/b/" + bin + "/latest"},
		{Kind: meta.ItemPaste, ID: "xAAAAAAA"}:          {"xAAAAAAA"},
		{Kind: meta.ItemContent, ID: "AAAAAAAFSGVsbG8"}: {"/AAAAAAAFSGVsbG8.html"},
	} {
		for _, l := range links {
			for _, base := range []string{"", "https://paste.example", "http://[::1]:8080/some/where", " https://user@bin.example"} {
				if !strings.HasPrefix(l, "/") && base != "" {
					continue
				}
				all := candidatesForLink(base+l, noneIssued)
				found := false
				for i, item := range all {
					found = found || item == want && (i == 0 || want.Kind == meta.ItemNote || want.Kind == meta.ItemLink)
				}
				if !found {
					t.Errorf("%s leads to %v, want %v", base+l, all, want)
				}
			}
		}
	}
	for _, l := range []string{"", "/", "https://paste.example/", "/docs", "/p/", "/u", "/u/a", "/v3/b/x", "%", "::", "/" + strings.Repeat("a/", LinkMax)} {
		if all := candidatesForLink(l, noneIssued); len(all) > 0 {
			t.Errorf("%q leads to %v", l, all)
		}
	}
}

// TestLinkTo checks that the link to an item leads to it.
func TestLinkTo(t *testing.T) {
	t.Parallel()
	for _, i := range []meta.Item{
		{Kind: meta.ItemPaste, ID: "abcd1234"},
		{Kind: meta.ItemLink, ID: "abc123"},
		{Kind: meta.ItemContent, ID: "AAAAAAAFSGVsbG8"},
		meta.BinItem("665c6a0e4f3a2b1c0d9e8f7a", 3),
	} {
		if all := candidatesForLink(ItemPath(i), noneIssued); len(all) == 0 || all[0] != i {
			t.Errorf("%s leads to %v", ItemPath(i), all)
		}
	}
}

// TestNetworks checks that one person can't report from many addresses.
func TestNetworks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"192.0.2.1", "::ffff:192.0.2.1", true},
		{"192.0.2.1", "192.0.2.2", false},
		{"2001:db8:1:2::1", "2001:db8:1:ffff::2", true},
		{"2001:db8:1::1", "2001:db8:2::1", false},
		{"fe80::1%a", "fe80::1%b", true},
	} {
		if got := reporterNetwork(netip.MustParseAddr(c.a)) == reporterNetwork(netip.MustParseAddr(c.b)); got != c.same {
			t.Errorf("%s and %s are one: %t", c.a, c.b, got)
		}
	}
}
