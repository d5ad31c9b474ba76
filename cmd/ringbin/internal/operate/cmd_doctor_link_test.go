package operate

import "testing"

func TestWrongLink(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ asked, link, want string }{
		{"https://a.example", "https://a.example/healthz", ""},
		{"https://A.example:443/prefix", "https://a.example/healthz", ""},
		{"https://a.example", "", ""},
		{"http://10.0.0.1:8080", "https://10.0.0.1:8080/healthz", ""},
		{"https://name:secret@a.example", "http://a.example/healthz", "visitors of https://a.example get links to http://a.example"},
		{"https://a.example:8443", "https://a.example/healthz", "visitors of https://a.example:8443 get links to https://a.example"},
	} {
		if got := checkLinkOrigin(c.asked, c.link); got != c.want {
			t.Errorf("%s with the link %q: %q, want %q", c.asked, c.link, got, c.want)
		}
	}
}
