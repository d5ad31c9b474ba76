package fields

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"ringbin/api/web/rawjson"
)

// pair is a field as it was read.
type pair struct{ name, value string }

// The standard library's decoder accepts the same bodies and decodes the same
// strings.
func FuzzJSONFields(f *testing.F) {
	for _, s := range []string{
		`{}`, `{"a":"b"}`, ` {"a" : "\u00e9\n\ud83d\ude00\ud800x\udc00","b":[1,-0.5e+7,{"c":[]}],"d":true,"e":null,"f":false} `,
		`{"a":01}`, `{"a":"x`, `{"a":1,}`, `[]`, `{"a":"\x"}`, "{\"a\":\"\x01\"}", `{"a":"b"}x`, `{"a":-}`, `{"a":[1,]}`, `{"a":{"b":1,}}`,
		"{}\x00", `{"a":1.}`, `{"a":1e}`, `{"":""}`, `{"\u0061":"\ud800\u0041"}`, "{\"a\":\"\ufffd\"}", "\ufeff{}",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var members map[string]json.RawMessage
		plain := StripBOM(body)
		want := utf8.Valid(plain) && json.Unmarshal(plain, &members) == nil && members != nil
		if bytes.Count(plain, []byte("["))+bytes.Count(plain, []byte("{")) > rawjson.DepthMax {
			return
		}
		list, got := readJSON(bytes.NewReader(body))
		if got != want {
			t.Fatalf("%q is JSON: %v, want %v", body, got, want)
		}
		if again, ok := readJSON(iotest.OneByteReader(bytes.NewReader(body))); ok != got || len(again) != len(list) {
			t.Fatalf("%q depends on its chunks", body)
		}
		last := map[string]string{}
		for _, p := range list {
			last[p.name] = p.value
		}
		for name, raw := range members {
			var text string
			if len(name) > nameMax || raw[0] != '"' || json.Unmarshal(raw, &text) != nil {
				continue
			}
			if given, ok := last[name]; !ok || given != text && !strings.Contains(string(plain), "null") {
				t.Fatalf("%q: %q is %q, want %q", body, name, given, text)
			}
		}
	})
}

func readJSON(r io.Reader) ([]pair, bool) {
	src := NewJSONReader(r, "")
	var list []pair
	for {
		f, err := src.Next()
		if err == io.EOF { //nolint:errorlint // bare, by contract
			return list, true
		}
		if err != nil {
			return nil, false
		}
		value, err := io.ReadAll(f.Value)
		if err != nil {
			return nil, false
		}
		list = append(list, pair{f.Name, string(value)})
	}
}

// The standard library reads the same fields from every form that we accept.
func FuzzFormFields(f *testing.F) {
	for _, s := range []string{"a=b", "a=b&&c=%41+d", "a", "=", "a=%", "a=%4", "&", "a==b=", "a=\xff%00", "a=b&a=c"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		src := NewFormReader(iotest.HalfReader(bytes.NewReader(body)))
		got := url.Values{}
		for {
			f, err := src.Next()
			if err == io.EOF { //nolint:errorlint // bare, by contract
				break
			}
			if err != nil {
				return
			}
			value, err := io.ReadAll(f.Value)
			if err != nil {
				return
			}
			got.Add(f.Name, string(value))
		}
		want, err := url.ParseQuery(string(body))
		if bytes.Contains(body, []byte(";")) {
			return // which url.ParseQuery refuses
		}
		if err != nil || got.Encode() != want.Encode() {
			t.Fatalf("%q is %q, want %q, %v", body, got, want, err)
		}
	})
}

// Values can be read in pieces of any size.
func TestTextReaderInSmallReads(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2, 3, 4, 5, 7} {
		src := NewJSONReader(strings.NewReader(`{"a":"\u20acx\ud83d\ude00é"}`), "")
		f, err := src.Next()
		if err != nil {
			t.Fatal(err)
		}
		var got []byte
		p := make([]byte, size)
		for err == nil {
			var n int
			n, err = f.Value.Read(p)
			got = append(got, p[:n]...)
		}
		if string(got) != "€x\U0001f600é" || !errors.Is(err, io.EOF) {
			t.Errorf("in reads of %d: %q, %v", size, got, err)
		}
	}
}
