package fields

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"ringbin/storage"
)

func TestUTF8(t *testing.T) {
	t.Parallel()
	const text = `{"a":"é€😀"}`
	units := utf16.Encode([]rune("\ufeff" + text))
	var little, big []byte
	for _, u := range units {
		little = append(little, byte(u), byte(u>>8))
		big = append(big, byte(u>>8), byte(u))
	}
	for name, sent := range map[string][]byte{
		"plain": []byte(text), "marked": []byte("\ufeff" + text), "little endian": little, "big endian": big,
	} {
		if got := StripBOM(sent); string(got) != text {
			t.Errorf("%s: %q", name, got)
		}
		got, err := io.ReadAll(JSONToUTF8(iotest.OneByteReader(bytes.NewReader(sent)), ""))
		if err != nil || string(got) != text {
			t.Errorf("%s, in pieces: %q, %v", name, got, err)
		}
	}
	if got := StripBOM([]byte("\xff\x00")); string(got) != "\xff\x00" {
		t.Errorf("other bytes were changed: %q", got)
	}
}

// A JSON text is read by the charset that its sender names, or in UTF-8.
func TestJSONText(t *testing.T) {
	t.Parallel()
	const text = `{"name":"Jos\u00e9","é":"€ à"}`
	const latin = "{\"name\":\"Jos\\u00e9\",\"\xe9\":\"\x80 \xe0\"}"
	for _, c := range []struct{ sent, contentType, want string }{
		{text, "", text},
		{text, "application/json; charset=utf-8", text},
		{text, "application/json; charset=ISO-8859-1", text}, // some programs name it, and send UTF-8
		{text, "application/json; charset=unknown", text},
		{latin, "application/json; charset=ISO-8859-1", text},
		{latin, `application/json; charset="windows-1252"`, text},
		{"{\"a\":\"\xe9", "application/json; charset=latin1", `{"a":"é`}, // at the end nothing follows that could decide
		{latin, "application/json", ""},
		{latin, "application/json; charset=utf-8", ""},
		{latin, "application/json; charset=unknown", ""},
	} {
		for name, r := range map[string]io.Reader{
			"at once": strings.NewReader(c.sent), "in pieces": iotest.OneByteReader(strings.NewReader(c.sent)),
		} {
			got, err := io.ReadAll(JSONToUTF8(r, c.contentType))
			if c.want != "" && (err != nil || string(got) != c.want) {
				t.Errorf("%q as %s, %s: %q, %v", c.sent, c.contentType, name, got, err)
			}
			if e, ok := errors.AsType[*storage.Error](err); c.want == "" && (!ok || !strings.Contains(e.Text, "charset=windows-1252")) {
				t.Errorf("%q as %s, %s: %q, %v", c.sent, c.contentType, name, got, err)
			}
		}
	}
}

func TestDecode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ sent, contentType, want string }{
		{"é", "text/plain; charset=latin1", "é"},
		{"\xe9", "text/plain; charset=latin1", "é"},
		{"\xe9", "text/plain", "\xe9"},
		{"\xe9", `text/plain; charset="ISO_8859-1:1987"`, "é"},
		{"\x82\xa0", "text/plain; charset='Shift_JIS'", "あ"},
		{"\x82\xa0", "text/plain; charset=cp932", "\x82\xa0"},
		{"\xe9", "text/plain; charset=cp850", "\xe9"},
		{"\xe9", "text/plain; charset=utf-8", "\xe9"},
	} {
		if got := DecodeCharset(c.sent, Charset(c.contentType)); got != c.want {
			t.Errorf("%q as %s is %q", c.sent, c.contentType, got)
		}
	}
}

func TestCharset(t *testing.T) {
	t.Parallel()
	for contentType, want := range map[string]string{
		"": "", "text/plain": "", "text/plain; charset=": "", "text/plain; name=a b": "",
		"text/plain;charset=UTF8": "utf-8", `text/plain; Charset = "Latin1" ;`: "latin1", "text/plain; charset=cp932": "cp932",
		"text/plain; name=a b; charset=gbk": unreadableCharset, `text/plain; charset="a b"`: unreadableCharset,
	} {
		if got := Charset(contentType); got != want {
			t.Errorf("%q declares %q, want %q", contentType, got, want)
		}
	}
}
