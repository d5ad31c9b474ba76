package pastewizard

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// show returns a value as text. JSON other than text is in brackets; text that is
// not UTF-8 is "bad".
func show(v value) string {
	switch {
	case v.kind == valueAbsent:
		return "nothing"
	case v.kind == valueOther:
		return "[" + string(v.raw) + "]"
	case v.bad:
		return "bad"
	}
	return v.text
}

func TestParseBody(t *testing.T) {
	t.Parallel()
	const parts = "--x\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\na\r\n--x\r\n" +
		"Content-Disposition: form-data; name=content; filename=b.txt\r\nContent-Type: text/x-c\r\n\r\n\r\nb\r\n\r\n--x\r\n" +
		"Content-Disposition: form-data; name=\"title\"\r\n\r\nagain\r\n--x--\r\n"
	for _, tt := range []struct {
		name, contentType, body string
		want                    map[fieldName]string
		fault                   string
	}{
		{name: "nothing at all", want: map[fieldName]string{}},
		{name: "no type", body: "a", fault: unsupportedType},
		{name: "another type", contentType: "text/plain", fault: unsupportedType},
		{name: "no type that can be", contentType: "json", body: "{}", fault: unsupportedType},

		{
			name: "an object", contentType: "application/json", body: ` {"title": "a\/b\u00e9", "content": null, "limit": 7, "scopes": ["read"]} `,
			want: map[fieldName]string{"title": "a/bé", "content": "nothing", "limit": "[7]", "scopes": `[["read"]]`},
		},
		{name: "a type with parameters", contentType: "Application/JSON; charset=latin1", body: `{"title":"é"}`, want: map[fieldName]string{"title": "é"}},
		{name: "the last member counts", contentType: "application/json", body: `{"title":"a","title":"b"}`, want: map[fieldName]string{"title": "b"}},
		{name: "other members", contentType: "application/json", body: `{"x":{"title":1},"Title":"a"}`, want: map[fieldName]string{"": "a"}},
		{name: "no UTF-8", contentType: "application/json", body: "{\"title\":\"\xff\",\"content\":\"a\"}", want: map[fieldName]string{"title": "bad", "content": "a"}},
		{name: "half a pair", contentType: "application/json", body: `{"title":"\ud83d\ude00","content":"\ude00\ud83d"}`, want: map[fieldName]string{"title": "😀", "content": "bad"}},
		{name: "a long value that is no text", contentType: "application/json", body: `{"title":[` + strings.Repeat(" ", rawMax) + `]}`, want: map[fieldName]string{"title": "[]"}},
		{name: "empty JSON", contentType: "application/json", fault: "Invalid JSON: it is empty"},
		{name: "a list", contentType: "application/json", body: `[]`, fault: "Invalid JSON: it must be an object, which starts with {"},
		{name: "null", contentType: "application/json", body: `null`, fault: "Invalid JSON: it must be an object, which starts with {"},
		{name: "half an object", contentType: "application/json", body: `{"title":"a"`, fault: "Invalid JSON: it ends before all quotes and brackets are closed"},
		{name: "two objects", contentType: "application/json", body: `{}{}`, fault: "Invalid JSON: line 1, column 3 has an unexpected '{'"},

		{
			name: "a form", contentType: "application/x-www-form-urlencoded; charset=x", body: "title=a+b%2B%C3%A9&content=&x=y&title=again",
			want: map[fieldName]string{"title": "a b+é", "content": ""},
		},
		{
			name: "signs that are themselves", contentType: "application/x-www-form-urlencoded", body: "content=100%;%4&&title&hash=a=b%zz%",
			want: map[fieldName]string{"content": "100%;%4", "title": "", "hash": "a=b%zz%"},
		},
		{name: "a form in Latin-1", contentType: "application/x-www-form-urlencoded; charset=latin1", body: "title=%e9", want: map[fieldName]string{"title": "é"}},
		{name: "a form that is not UTF-8", contentType: "application/x-www-form-urlencoded", body: "title=%ff", want: map[fieldName]string{"title": "bad"}},
		{name: "an empty form", contentType: "application/x-www-form-urlencoded", want: map[fieldName]string{}},

		{name: "parts", contentType: `multipart/form-data; boundary="x"`, body: parts, want: map[fieldName]string{"title": "a", "content": "\r\nb\r\n"}},
		{name: "no boundary", contentType: "multipart/form-data", body: parts, fault: unsupportedType + ": the header Content-Type must be multipart/form-data with one boundary"},
		{name: "another boundary", contentType: "multipart/form-data; boundary=y", body: parts, fault: unsupportedType + ": the header Content-Type must be multipart/form-data with the boundary that precedes each part of the body"},
		{name: "the charset of a form", contentType: typeForm, body: "title=%F0&_charset_=koi8-r", want: map[fieldName]string{"title": "П"}},
		{
			name: "the charset of parts", contentType: "multipart/form-data; boundary=\"=x=\"", want: map[fieldName]string{"title": "П"},
			body: "--=x=\r\nContent-Disposition: form-data; name=title\r\n\r\n\xf0\r\n--=x=\r\nContent-Disposition: form-data; name=_charset_\r\n\r\nkoi8-r\r\n--=x=--",
		},
		{name: "parts without an end", contentType: "multipart/form-data; boundary=x", body: strings.TrimSuffix(parts, "--x--\r\n"), fault: unsupportedType},
		{
			name: "too many parts", contentType: "multipart/form-data; boundary=x",
			body:  strings.Repeat("--x\r\nContent-Disposition: form-data; name=y\r\n\r\n\r\n", 1001) + "--x--\r\n",
			fault: "Invalid request body: a form can have at most 1000 parts. Send fewer in one request",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			all, err := parseBody(tt.contentType, []byte(tt.body))
			if tt.fault != "" {
				if status, message := errorResponse(err); err == nil || status != http.StatusBadRequest || message != tt.fault {
					t.Fatalf("%v and %v, want %s", all, err, tt.fault)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			got := map[fieldName]string{}
			for name, v := range all {
				got[name] = show(v)
			}
			if d := cmp.Diff(tt.want, got); d != "" {
				t.Error(d)
			}
		})
	}
}

// Unknown field names take no memory.
func TestUnknownNamesAreForgotten(t *testing.T) {
	t.Parallel()
	var members, pieces []string
	for i := range 1000 {
		members = append(members, fmt.Sprintf(`"n%d":%d`, i, i))
		pieces = append(pieces, fmt.Sprintf("n%d=%d", i, i))
	}
	all, err := parseJSON([]byte("{" + strings.Join(members, ",") + "}"))
	if err != nil || len(all) > 1 {
		t.Errorf("%d of JSON, %v", len(all), err)
	}
	if all := parseForm(strings.Join(pieces, "&")); len(all) > 0 {
		t.Errorf("%d of a form", len(all))
	}
}

// TestReadBody: errors of a body have the messages of the contract.
func TestReadBody(t *testing.T) {
	t.Parallel()
	post := func(body io.Reader) *http.Request {
		return httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", body)
	}
	_, release, err := readBody(post(strings.NewReader("aa")), 1, 100)
	release()
	if _, message := errorResponse(err); storage.KindOf(err) != storage.KindTooLarge || message != tooLarge {
		t.Error(err)
	}
	broken := post(iotest.TimeoutReader(strings.NewReader("{}")))
	broken.Header.Set("Content-Type", "application/json")
	if _, _, err := readBody(broken, 100, 100); err == nil {
		t.Error("a body that broke off was read")
	} else if _, message := errorResponse(err); !strings.HasPrefix(message, invalidJSON+": ") {
		t.Error(message)
	}
	latin := post(strings.NewReader("{\"title\":\"\xe9\"}"))
	latin.Header.Set("Content-Type", "application/json")
	if _, _, err := readBody(latin, 100, 100); err == nil {
		t.Error("Latin-1 was taken for UTF-8")
	} else if _, message := errorResponse(err); !strings.Contains(message, "charset=windows-1252") {
		t.Error(message)
	}
	const size = 1 << 20
	ctx, _ := fairshare.New(2*size, 2*size).WithReservation(t.Context())
	_, release, err = readBody(post(strings.NewReader(strings.Repeat("a", size))).WithContext(ctx), size, size)
	release()
	if storage.CodeOf(err) != errcode.ExceedsMemory {
		t.Error("memory for parsing was not reserved:", err)
	}
}

func FuzzParseBody(f *testing.F) {
	for _, seed := range []string{
		`{"title":"a","content":"b\u00e9\ud800","limit":7,"scopes":["read"],"x":{}}`, `{"a":1}{}`, "{\"title\":\"\xff\"}", `{"title":"\\u\ud83d\ude00\""}`,
		`{"content":"\ud83d\u0041"}`, `{"content":"\ud83d\\dc00"}`, `{"content":"\uD83D\uDE00"}`,
		"title=a+b%41&content=%zz;&&=", "%", "a=%4", "--x\r\nContent-Disposition: form-data; name=title\r\n\r\na\r\n--x--\r\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, contentType := range []string{"application/json", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x"} {
			all, err := parseBody(contentType, body)
			if err != nil {
				if storage.KindOf(err) != storage.KindInvalid {
					t.Fatalf("%s: %v", contentType, err)
				}
				continue
			}
			for name, v := range all {
				if v.kind == valueText && !v.bad && !utf8.ValidString(v.text) {
					t.Fatalf("%s: %s is %q", contentType, name, v.text)
				}
			}
			switch contentType {
			case "application/json":
				checkJSON(t, body, all)
			case "application/x-www-form-urlencoded":
				checkForm(t, string(body), all)
			}
			_ = all.newParser().parseNewNote(1 << 10)
			_, _ = all.newParser().parseNoteEdit(1 << 10)
			_ = all.newParser().parseScopes()
			_ = all.newParser().parseLogQuery()
		}
	})
}

// checkJSON compares fields with the result of encoding/json, which replaces
// invalid characters by U+FFFD. A text was valid if its result has no more of them
// than the body.
func checkJSON(t *testing.T, body []byte, all fields) {
	t.Helper()
	var want map[string]any
	if err := json.Unmarshal(body, &want); err != nil {
		t.Fatalf("%q was taken, and is %v", body, err)
	}
	var spelled map[string]json.RawMessage
	if err := json.Unmarshal(body, &spelled); err != nil {
		t.Fatal(err)
	}
	for name, v := range all {
		text, isText := want[string(name)].(string)
		if name == "" || v.kind != valueText && !isText {
			continue
		}
		raw := strings.ToLower(string(spelled[string(name)]))
		replaced := strings.Count(text, "\uFFFD") - strings.Count(raw, "\uFFFD")
		if !utf8.Valid(spelled[string(name)]) {
			replaced = 1
		} else {
			replaced -= strings.Count(strings.ReplaceAll(raw, `\\`, ""), `\ufffd`)
		}
		if v.text != text || v.bad != (replaced > 0) {
			t.Fatalf("%s of %q is %q (bad: %t), want %q (%d replaced)", name, body, v.text, v.bad, text, replaced)
		}
	}
}

// checkForm compares fields with the result of net/url, if that accepts the body.
func checkForm(t *testing.T, body string, all fields) {
	t.Helper()
	want, err := url.ParseQuery(body)
	if err != nil {
		return // net/url refuses more than parseForm
	}
	got := url.Values{}
	for name, v := range all {
		got.Set(string(name), v.text)
	}
	known := url.Values{}
	for _, name := range fieldNames {
		if want.Has(name) {
			known.Set(name, want.Get(name))
		}
	}
	if got.Encode() != known.Encode() {
		t.Fatalf("%q is %v, want %v", body, got, known)
	}
}

// The same fields give the same result in JSON, in a URL-encoded form and in a
// multipart form.
func TestFormsOfABodyAreAlike(t *testing.T) {
	t.Parallel()
	sent := map[string]string{
		"title": "a & b", "content": "x\r\ny;%41+\"\\ \u2028é", "language": "c++", "privacy": "unlisted", "expiry": "1w", "password": "pass word",
		"highlight": "1", "burn_after_read": "1", "token": "pw_x",
	}
	asJSON, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	form := url.Values{}
	var parts bytes.Buffer
	multi := multipart.NewWriter(&parts)
	for name, v := range maps.All(sent) {
		form.Set(name, v)
		if err := multi.WriteField(name, v); err != nil {
			t.Fatal(err)
		}
	}
	if err := multi.Close(); err != nil {
		t.Fatal(err)
	}
	want, err := parseBody("application/json", asJSON)
	if err != nil || len(want) != len(sent) {
		t.Fatal(want, err)
	}
	for contentType, body := range map[string]string{
		"application/x-www-form-urlencoded": form.Encode(), multi.FormDataContentType(): parts.String(),
	} {
		got, err := parseBody(contentType, []byte(body))
		if d := cmp.Diff(want, got, cmp.AllowUnexported(value{})); err != nil || d != "" {
			t.Errorf("%s: %v %s", contentType, err, d)
		}
	}
}

func TestUnknownCharsetsAreNamed(t *testing.T) {
	t.Parallel()
	const part = "--b\r\nContent-Disposition: form-data; name=content\r\nContent-Type: text/plain; charset=cp932\r\n\r\n\x95\x5c\r\n--b--\r\n"
	for contentType, body := range map[string]string{typeParts + "; boundary=b": part, typeForm: "_charset_=latin-1&title=caf%E9"} {
		_, err := parseBody(contentType, []byte(body))
		if e, ok := errors.AsType[*storage.Error](err); !ok || !strings.Contains(e.Text, "a charset that browsers know") {
			t.Errorf("%s: %v", contentType, err)
		}
	}
}
