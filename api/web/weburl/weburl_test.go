package weburl

import (
	"errors"
	"strings"
	"testing"

	"ringbin/storage"
)

// textOf returns what a client reads of an error.
func textOf(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok {
		return e.Text
	}
	return ""
}

func TestRead(t *testing.T) {
	t.Parallel()
	long := "http://a/" + strings.Repeat("b", Max-9)
	for text, want := range map[string]string{
		"http://a": "", "https://a.example/b?c#d": "", "HTTP://A:8080/": "", "https://user:pw@host/": "", "http://[::1]:80/": "", "https://例え.jp/ä": "", long: "",
		"http://a/%20b%C3%a4?c=\ufffd":        "",
		" http://a/ ":                         "http://a/",
		"\u200bhttp://a\r\n":                  "http://a",
		"http://a/b c":                        "http://a/b%20c",
		"http://a/b\u00a0c?d e#f g":           "http://a/b%C2%A0c?d%20e#f%20g",
		"https://a/Fort Worth?a=1":            "https://a/Fort%20Worth?a=1",
		"https://a/100%":                      "https://a/100%25",
		"https://a/sale-100%-off?%4&%zz&%41%": "https://a/sale-100%25-off?%254&%25zz&%41%25",
		"example.com":                         "https://example.com",
		"www.example.com:8443/x y?z=http://b": "https://www.example.com:8443/x%20y?z=http://b",
		"例え.jp#a":                             "https://例え.jp#a",
	} {
		if want == "" {
			want = text
		}
		if got, err := Normalize(text); got != want || err != nil {
			t.Errorf("%.60q is %.60q, %v, want %.60q", text, got, err, want)
		}
	}
	for _, s := range []string{
		"x", "/a", "//a/b", "ftp://a", "javascript:alert(1)", "javascript:a.b", "http:a", "http:///a", "http://:80/", "http://a b", "http://a b/c", "http://a%/", "http://a/\tb", "http://a/\x7fb",
		"http://a/\nhttp://b/", "http://a:99999/", "http://a:0/", "http://a:x/", "data:text/html,x", "http://a/\xff",
		"me@example.com", "1.2.3", "10.0.0.1/x", "a.b=c.d", "example.com:x/", "Hello.you there",
	} {
		if _, err := Normalize(s); textOf(err) != "Invalid URL. Must be a valid absolute HTTP(S) URL" {
			t.Errorf("%.60q: %v", s, err)
		}
	}
	if _, err := Normalize(long + "b"); textOf(err) != "The URL has 8193 bytes, and the limit is 8192" {
		t.Error(err)
	}
	if _, err := Normalize(" \n"); textOf(err) != "URL cannot be empty" {
		t.Error(err)
	}
}

func TestRefuseOwn(t *testing.T) {
	t.Parallel()
	bases := []string{"https://H.example/prefix", "http://10.0.0.1:8080", "https://h.example", "not a base"}
	for _, s := range []string{
		"https://h.example/u/abc123", "http://h.example/u/abc123/", "https://H.EXAMPLE./u/abc123?x#y", "https://h.example:443/%75/abc123",
		"https://h.example/prefix/u/ABCDEF", "http://10.0.0.1:8080/u/abc123", "https://h.example/u/abc12-",
	} {
		if err := RejectOwnShortLink(s, bases...); textOf(err) != "URL must not point to a short link of this server" {
			t.Error(s, err)
		}
	}
	for _, s := range []string{
		"https://other.example/u/abc123", "https://h.example/abc12345", "https://h.example/u/",
		"http://10.0.0.1/u/abc123", "https://h.example:8443/u/abc123", "https://h.example/u/abc123/stats",
	} {
		if err := RejectOwnShortLink(s, bases...); err != nil {
			t.Error(s, err)
		}
	}
}

func TestASCII(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"https://example.org/a?b=%20#c":         "https://example.org/a?b=%20#c",
		"https://tübingen.example/straße":       "https://xn--tbingen-n2a.example/stra%C3%9Fe",
		"http://me:pw@BÜCHER.example:8080/":     "http://me:pw@xn--bcher-kva.example:8080/",
		"https://例え.jp/":                        "https://xn--r8jz45g.jp/",
		"http://[::1]:80/ä":                     "http://[::1]:80/%C3%A4",
		"https://example.com/a?b=%20&c=[]'\"#x": "https://example.com/a?b=%20&c=[]'\"#x",
		"https://example.com/\r\nX":             "https://example.com/%0D%0AX",
	} {
		if got := ToASCII(target); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}
