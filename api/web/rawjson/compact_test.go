package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
)

func nested(open, inner, closing string, times int) string {
	return strings.Repeat(open, times) + inner + strings.Repeat(closing, times)
}

func TestCompact(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ body, want string }{
		{"{ }", "{}"},
		{" [ 1 , 2.50 , 1E+05 , -0 ]\n", "[1,2.50,1E+05,-0]"},
		{`{"b" : 1, "a":2 ,"b":3}`, `{"b":1,"a":2,"b":3}`},
		{`["\u0041\/ \t", "a b", "` + "\u2028" + `<&>"]`, `["\u0041\/ \t","a b","` + "\u2028" + `<&>"]`},
		{"[123456789012345678901234567890.000]", "[123456789012345678901234567890.000]"},
		{`["\ud800"]`, `["\ud800"]`},
		{nested("[", "", "]", DepthMax), nested("[", "", "]", DepthMax)},
		{nested(`{"a":`, "[]", "}", DepthMax-1), nested(`{"a":`, "[]", "}", DepthMax-1)},
		{"[" + strings.Repeat(`"[{",`, DepthMax) + "[]]", "[" + strings.Repeat(`"[{",`, DepthMax) + "[]]"},
	} {
		got, ok := Compact([]byte(tt.body))
		if !ok || string(got) != tt.want {
			t.Errorf("%.60q: %.60q %t", tt.body, got, ok)
		}
	}
	for _, body := range []string{
		"", " ", `"test"`, "7", "null", "true", "{", "[1,]", `{"a":1,}`, "{a:1}", "[1] 2", "[01]", "[1.]", "[+1]", "['a']", "[NaN]",
		"\ufeff[]", "[\"\xff\"]", "{\"\xc0\x80\":1}", "[\"a\nb\"]", "// x\n[]", nested("[", "", "]", DepthMax+1), nested("[", "", "]", DepthMax*100),
	} {
		if got, ok := Compact([]byte(body)); ok {
			t.Errorf("%.60q became %.60q", body, got)
		}
	}
}

// FuzzCompact lets the standard library read a text before and after: the tokens
// must be the same, with the same spelling, and nothing may be between them.
func FuzzCompact(f *testing.F) {
	for _, seed := range []string{`{"a" : [1, 2.0e5, "x\ny"], "a": null}`, `[ ]`, "[\t{ } ]", `"x"`, "[1,\r\n-0.0]", "{\"\\u0061 b\":\"c  d\"}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		got, ok := Compact(body)
		if !ok {
			return
		}
		if again, ok := Compact(got); !ok || !bytes.Equal(again, got) {
			t.Fatalf("%q is not compact", got)
		}
		if a, b := tokens(t, body), tokens(t, got); a != b {
			t.Fatalf("%q became %q: %s and %s", body, got, a, b)
		}
		checkText(t, got, Span{0, len(got)})
	})
}

// tokens lists the tokens of JSON as they are spelled.
func tokens(t *testing.T, text []byte) string {
	t.Helper()
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	var b strings.Builder
	at := int64(0)
	for {
		_, err := dec.Token()
		if errors.Is(err, io.EOF) {
			return b.String()
		}
		if err != nil {
			t.Fatal(err)
		}
		end := dec.InputOffset()
		b.WriteString(strings.Trim(string(text[at:end]), " \t\r\n,:") + "\n")
		at = end
	}
}

// checkText checks that the children of each value, with the punctuation between
// them, make up its whole text.
func checkText(t *testing.T, text []byte, v Span) {
	t.Helper()
	if end := ValueEnd(text, v.Start); end != v.End {
		t.Fatalf("%q ends at %d and not at %d", text, v.End, end)
	}
	if !IsContainer(text[v.Start]) {
		return
	}
	var b bytes.Buffer
	for c := range Children(text, v) {
		if c.Index > 0 {
			b.WriteByte(',')
		}
		if c.Name != nil {
			b.Write(c.Name)
			b.WriteByte(':')
		}
		b.Write(text[c.Start:c.End])
		checkText(t, text, c.Span)
	}
	if got := string(text[v.Start+1 : v.End-1]); b.String() != got {
		t.Fatalf("%q was walked as %q", got, b.String())
	}
}
