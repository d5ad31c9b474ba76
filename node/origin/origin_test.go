package origin

import (
	"strings"
	"testing"

	"golang.org/x/net/idna"
)

func TestMatches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		entry, sent string
		want        bool
	}{
		{"https://app.example/", "https://app.example", true},
		{` "HTTPS://App.Example:443/" `, "https://app.example", true},
		{"http://app.example:80", "http://app.example", true},
		{"https://app.example/index.html?a#b", "https://app.example", true},
		{"https://bücher.example:8443/", "https://xn--bcher-kva.example:8443", true},
		{"app.example", "https://app.example", true},
		{"localhost:3000/", "http://localhost:3000", true},
		{"http://[::1]:80/", "http://[::1]", true},
		{"moz-extension://AbC/", "moz-extension://AbC", true},
		{"https://*.app.example/", "https://a.app.example", true},
		{"null", "null", true},

		{"app.example", "http://app.example", false},
		{"https://app.example:80", "https://app.example", false},
		{"https://app.example/", "https://app.example:8443", false},
		{"https://app.example/", "https://app.example.other.example", false},
		{"https://app.example/*", "https://app.example.other.example", false},
		{"https://*.app.example", "https://otherapp.example", false},
		{"https://app.example@other.example", "https://other.example", false},
		{"", "null", false},
	} {
		if got := Matches(c.entry, c.sent); got != c.want {
			t.Errorf("%q matches %q: %t", c.entry, c.sent, got)
		}
		if c.want && !CanMatch(c.entry) {
			t.Errorf("%q is said to match nothing", c.entry)
		}
	}
}

func TestEntriesThatAreNotUnderstood(t *testing.T) {
	t.Parallel()
	for _, entry := range []string{"", "https://", "my app", "https://*.*.example", "https://ann@app.example", "https://a.example/;https://b.example"} {
		if CanMatch(entry) {
			t.Errorf("%q is said to be understood", entry)
		}
	}
}

func TestOverlongHostIsNotConverted(t *testing.T) {
	t.Parallel()
	const label = "bücher."
	longest := strings.Repeat(label, 253/len("xn--bcher-kva."))
	if ascii, ok := HostToASCII(idna.Punycode, longest); !ok || !strings.HasPrefix(ascii, "xn--bcher-kva.") {
		t.Errorf("a name that fits into DNS is %q, %t", ascii, ok)
	}

	overlong := strings.Repeat(label, hostMax/len(label)+1)
	if ascii, ok := HostToASCII(idna.Punycode, overlong); ok {
		t.Errorf("%d bytes were converted to %.30q", len(overlong), ascii)
	}
}
