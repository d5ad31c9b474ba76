package paste69

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/api/paste69/internal/fetch"
	"ringbin/api/web/fields"
	"ringbin/node/service/pastes"
	"ringbin/node/service/spool"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// sent is a create request.
type sent struct {
	query, contentType, body string
	headers                  map[string]string
}

// parsedPaste is the paste that results from it.
type parsedPaste struct {
	Content, URL, Name, Extension, Type string
	UTF8, Private                       bool
	Charset                             string
	Expiry                              pastes.Expiry
	Fault                               string
}

const testLimit = 2 << 20

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// textOf returns what a client reads of an error.
func textOf(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok {
		return errorTexts.MessageFor(e)
	}
	if err != nil {
		return "not a storage.Error: " + err.Error()
	}
	return ""
}

func at(now time.Time) func() time.Time { return func() time.Time { return now } }

// take creates a paste as package node does: it reads the content to its end, and then
// the remaining fields. chunks sets the size of reads from the body.
func take(t *testing.T, s sent, chunks func(io.Reader) io.Reader) parsedPaste {
	t.Helper()
	target := "/p"
	if s.query != "" {
		target += "?" + s.query
	}
	r := httptest.NewRequest(http.MethodPost, target, chunks(strings.NewReader(s.body)))
	r.ContentLength = -1
	if s.contentType != "" {
		r.Header.Set("Content-Type", s.contentType)
	}
	for name, value := range s.headers {
		r.Header.Set(name, value)
	}
	dir := t.TempDir()
	got, err := takeRequest(r, createOptions{Limit: testLimit, Keep: keepIn(t, dir), Now: at(noon)})
	if err != nil {
		if storage.KindOf(err) == storage.KindInternal || errors.Is(err, io.EOF) {
			t.Errorf("%.100q: %v", s.body, err)
		}
		got = parsedPaste{Fault: textOf(err)}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v", left, err)
	}
	return got
}

func takeRequest(r *http.Request, o createOptions) (parsedPaste, error) {
	c, err := openUpload(r, o)
	if err != nil {
		return parsedPaste{}, err
	}
	defer c.close()
	if c.FetchURL() != "" {
		c.useFetchedContent(fetch.File{Body: io.NopCloser(strings.NewReader("fetched")), Name: "dir/from.url"})
	}
	content, err := io.ReadAll(c)
	if err != nil {
		return parsedPaste{}, err
	}
	p, err := c.readTrailingFields(content[:min(len(content), 3072)])
	if err != nil {
		return parsedPaste{}, err
	}
	return parsedPaste{
		Content: string(content), URL: c.FetchURL(), Name: p.Filename, Extension: p.Extension, Type: p.MediaType,
		UTF8: p.UTF8, Charset: p.Charset, Private: p.Private, Expiry: p.Expiry,
	}, nil
}

func whole(r io.Reader) io.Reader { return r }

const (
	urlencoded = "application/x-www-form-urlencoded"
	jsonType   = "application/json"
	partsType  = "multipart/form-data; boundary=B"
)

// parts writes a multipart body: each part is "name: value", or "name; filename=…: value".
func parts(list ...string) string {
	var b strings.Builder
	for _, p := range list {
		name, value, _ := strings.Cut(p, ": ")
		name, params, _ := strings.Cut(name, "; ")
		if params != "" {
			params = "; " + params
		}
		fmt.Fprintf(&b, "--B\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n", name, params, value)
	}
	return b.String() + "--B--\r\n"
}

// gzipped are the headers of a body that packed has made.
var gzipped = map[string]string{"Content-Encoding": "gzip"}

func compressed(content string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	if _, err := io.WriteString(z, content); err != nil {
		panic(err) // a strings.Builder takes everything
	}
	if err := z.Close(); err != nil {
		panic(err)
	}
	return b.String()
}

func text(content string) parsedPaste {
	return parsedPaste{Content: content, Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true}
}

const otherCharset = "The JSON is not in UTF-8. If it is in Windows-1252 (Latin-1), send Content-Type: application/json; charset=windows-1252. " +
	"Name any other charset as browsers do, such as shift_jis"

func fault(message string) parsedPaste { return parsedPaste{Fault: message} }

var hourly = pastes.Expiry{Seconds: 3600}

var createTests = []struct {
	name string
	sent sent
	want parsedPaste
}{
	// Raw bodies.
	{"raw", sent{contentType: "text/plain", body: "hello"}, text("hello")},
	{"raw, no type", sent{body: "hello"}, text("hello")},
	{"raw, blank type", sent{contentType: " ", body: "hello"}, text("hello")},
	{"raw, a type that is none", sent{contentType: "foo", body: `{"content":"x"}`}, parsedPaste{Content: `{"content":"x"}`, Name: "paste.json", Extension: "json", Type: "application/json", UTF8: true}},
	{"raw, +json", sent{contentType: "application/problem+json", body: `{"content":"x"}`}, parsedPaste{Content: `{"content":"x"}`, Name: "paste.json", Extension: "json", Type: "application/json", UTF8: true}},
	{"raw, empty", sent{contentType: "text/plain"}, fault("Empty file")},
	{"raw, empty, no type", sent{}, fault("Empty file")},
	{"raw, binary", sent{contentType: "image/png", body: "\x00\xff\x01"}, parsedPaste{Content: "\x00\xff\x01", Name: "paste", Type: "application/octet-stream"}},
	{
		"raw, headers",
		sent{contentType: "text/plain", body: "x", headers: map[string]string{
			"X-Filename": "a.py", "X-Expires-In": "1h", "X-Private": "YES", "X-Extension": ".RB",
		}},
		parsedPaste{Content: "x", Name: "a.py", Extension: "rb", Type: "text/plain", UTF8: true, Private: true, Expiry: hourly},
	},
	{
		"raw, query beats header",
		sent{contentType: "text/plain", body: "x", query: "filename=q.c&ext=d&expires=1h&private=0", headers: map[string]string{
			"X-Filename": "a.py", "X-Expires-In": "60min", "X-Private": "yes", "X-Extension": "rb",
		}},
		parsedPaste{Content: "x", Name: "q.c", Extension: "d", Type: "text/plain", UTF8: true, Expiry: hourly},
	},
	{"raw, bad expiry before the body", sent{contentType: "text/plain", query: "expires_in=90"}, fault("Invalid expiration format")},
	{"raw, bad private", sent{contentType: "text/plain", body: "x", query: "private=maybe"}, fault("Invalid value for private")},
	{"raw, empty private", sent{contentType: "text/plain", body: "x", query: "private"}, fault("Invalid value for private")},
	{"raw, empty expiry", sent{contentType: "text/plain", body: "x", query: "expires_in=&expires_at=&expires=1h"}, parsedPaste{Content: "x", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Expiry: hourly}},
	{"raw, repeated name", sent{contentType: "text/plain", body: "x", query: "filename=&filename=1&filename=2"}, parsedPaste{Content: "x", Name: "1", Extension: "txt", Type: "text/plain", UTF8: true}},
	{"raw, query and header differ", sent{contentType: "text/plain", body: "x", query: "expires_at=2027-01-01", headers: map[string]string{"X-Expires-In": "1h"}}, fault("Give either expires_in or expires_at")},
	{"raw, url in the query is none", sent{contentType: "text/plain", body: "x", query: "url=https://e.example/"}, text("x")},
	{"raw, content in the query", sent{contentType: "text/plain", query: "content=hello"}, text("hello")},
	{"raw, content in the query, too", sent{contentType: "text/plain", body: "x", query: "content=hello"}, fault("Give only one of file, content or url")},
	{"raw, past", sent{contentType: "text/plain", body: "x", query: "expires_at=2026-03-04"}, fault("Expiration time must be in the future")},
	{"gzip", sent{contentType: "text/plain", body: compressed("hello"), headers: gzipped}, text("hello")},
	{"gzip, json", sent{contentType: jsonType, body: compressed(`{"content":"Hello World"}`), headers: gzipped}, text("Hello World")},
	{"gzip, text that is called json", sent{contentType: jsonType, body: compressed("some text"), headers: gzipped}, fault("Invalid request body: after decompression, it does not match its Content-Type")},
	{"gzip, parts", sent{contentType: partsType, body: compressed(parts("content: x")), headers: gzipped}, text("x")},
	{"gzip, a form or a file", sent{contentType: urlencoded, body: compressed("no form"), headers: gzipped}, text("no form")},
	{"gzip, empty", sent{contentType: "text/plain", headers: gzipped}, fault("Empty file")},
	{"gzip, at the limit", sent{contentType: "text/plain", body: compressed(strings.Repeat("x", testLimit)), headers: gzipped}, text(strings.Repeat("x", testLimit))},
	{"gzip, above the limit", sent{contentType: "text/plain", body: compressed(strings.Repeat("x", testLimit+1)), headers: gzipped}, fault("Request Entity Too Large")},
	{"gzip, a bomb in a form", sent{contentType: partsType, body: compressed(parts("other: "+strings.Repeat("x", testLimit+framingMax), "content: x")), headers: gzipped}, fault("Request Entity Too Large")},
	{"gzip, broken off", sent{contentType: "text/plain", body: compressed("hello")[:20], headers: gzipped}, fault("Invalid request body")},
	{"gzip, none", sent{contentType: "text/plain", body: "this is no gzip", headers: gzipped}, fault("The body is not gzip, as its Content-Encoding says")},
	{"brotli", sent{contentType: "text/plain", body: "x", headers: map[string]string{"Content-Encoding": "br"}}, fault("Content-Encoding must be gzip, or be left out")},
	{"identity", sent{contentType: "text/plain", body: "x", headers: map[string]string{"Content-Encoding": "Identity"}}, text("x")},
	{"raw, above the limit", sent{contentType: "text/plain", body: strings.Repeat("x", testLimit+1)}, fault("Request Entity Too Large")},
	{"raw, at the limit", sent{contentType: "text/plain", body: strings.Repeat("x", testLimit)}, text(strings.Repeat("x", testLimit))},

	// Multipart.
	{"parts", sent{contentType: partsType, body: parts("file; filename=\"a.go\": package a")}, parsedPaste{Content: "package a", Name: "a.go", Extension: "go", Type: "text/plain", UTF8: true}},
	{
		"parts, options on both sides",
		sent{contentType: partsType, query: "filename=q&expires_in=2h", body: parts("expires_in: 1h", "file; filename=\"a.go\": x", "private: on", "filename: b.md")},
		parsedPaste{Content: "x", Name: "b.md", Extension: "md", Type: "text/markdown", UTF8: true, Private: true, Expiry: hourly},
	},
	{"parts, headers name nothing", sent{contentType: partsType, body: parts("content: x"), headers: map[string]string{"X-Filename": "a.py"}}, text("x")},
	{"parts, content", sent{contentType: partsType, body: parts("content: x", "ext: c")}, parsedPaste{Content: "x", Name: "paste.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"parts, extension beats ext", sent{contentType: partsType, body: parts("content: x", "ext: c", "extension: d")}, parsedPaste{Content: "x", Name: "paste.d", Extension: "d", Type: "text/plain", UTF8: true}},
	{"parts, body's ext beats the query's extension", sent{contentType: partsType, query: "extension=d", body: parts("content: x", "ext: c")}, parsedPaste{Content: "x", Name: "paste.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"parts, the first content counts", sent{contentType: partsType, body: parts("content: ", "content: x", "content: y")}, text("x")},
	{"parts, blank file input", sent{contentType: partsType, body: parts("file; filename=\"\": ", "content: x", "expires_at: ")}, text("x")},
	{"parts, blank file input last", sent{contentType: partsType, body: parts("content: x", "file; filename=\"\": ")}, text("x")},
	{"parts, empty file", sent{contentType: partsType, body: parts("file; filename=\"a\": ")}, fault("Empty file")},
	{"parts, no file", sent{contentType: partsType, body: parts("expires_in: 1h", "content: ", "url: ")}, fault("No file provided")},
	{"parts, none", sent{contentType: partsType, body: "--B--\r\n"}, fault("No file provided")},
	{"parts, two files", sent{contentType: partsType, body: parts("file; filename=\"a\": x", "file; filename=\"b\": y")}, fault("Only one file per request")},
	{"parts, file and content", sent{contentType: partsType, body: parts("file; filename=\"a\": x", "content: y")}, fault("Give only one of file, content or url")},
	{"parts, content and file", sent{contentType: partsType, body: parts("content: y", "file; filename=\"a\": x")}, fault("Give only one of file, content or url")},
	{"parts, url and file", sent{contentType: partsType, body: parts("url: https://e.example", "file; filename=\"a\": x")}, fault("Give only one of file, content or url")},
	{"parts, file and url", sent{contentType: partsType, body: parts("file; filename=\"a\": x", "url: https://e.example")}, fault("Give only one of file, content or url")},
	{"parts, file and query's content", sent{contentType: partsType, query: "content=q", body: parts("file; filename=\"a\": x")}, fault("Give only one of file, content or url")},
	{"parts, content beats query's", sent{contentType: partsType, query: "content=q", body: parts("content: x")}, text("x")},
	{"parts, url", sent{contentType: partsType, body: parts("url: https://e.example", "private: 1")}, parsedPaste{Content: "fetched", URL: "https://e.example", Name: "from.url", Extension: "url", Type: "text/plain", UTF8: true, Private: true}},
	{"parts, api_key before", sent{contentType: partsType, body: parts("api_key: k", "content: x")}, fault("api_key must be a header or query parameter")},
	{"parts, api_key after", sent{contentType: partsType, body: parts("content: x", "api_key: k")}, fault("api_key must be a header or query parameter")},
	{"parts, unknown ones", sent{contentType: partsType, body: parts("a: "+strings.Repeat("b", fields.ValueMax+1), "content: x", "title: t")}, text("x")},
	{"parts, a field that is too long", sent{contentType: partsType, body: parts("filename: "+strings.Repeat("b", fields.ValueMax+1), "content: x")}, fault(`Invalid request body: the field "filename" can have at most 64 KiB. Shorten it`)},
	{"parts, very many", sent{contentType: partsType, body: parts(append(manyParts(10_000), "content: x")...)}, fault("Invalid request body: a form can have at most 1000 parts. Send fewer in one request")},
	{"parts, huge headers", sent{contentType: partsType, body: parts("content; filename=\"" + strings.Repeat("a", 1<<20) + "\": x")}, fault("Invalid request body: the headers of a form's part can have at most 64 KiB. Shorten them")},
	{"parts, no boundary", sent{contentType: "multipart/form-data", body: parts("content: x")}, fault("Invalid request body: the header Content-Type must be multipart/form-data with one boundary")},
	{"parts, other boundary", sent{contentType: "multipart/form-data; boundary=C", body: parts("content: x")}, fault("Invalid request body: the header Content-Type must be multipart/form-data with the boundary that precedes each part of the body")},
	{"parts, broken off", sent{contentType: partsType, body: strings.TrimSuffix(parts("file; filename=\"a\": x"), "--B--\r\n")}, fault("Invalid request body")},
	{"parts, broken off in a part", sent{contentType: partsType, body: strings.TrimSuffix(parts("file; filename=\"a\": x"), "\r\n--B--\r\n")}, fault("Invalid request body")},
	{"parts, empty body", sent{contentType: partsType}, fault("Invalid request body")},
	{"parts, other multipart", sent{contentType: "multipart/mixed; boundary=B", body: "x"}, text("x")},
	{"parts, both expiries", sent{contentType: partsType, query: "expires_at=2027-01-01", body: parts("content: x", "expires_in: 1h")}, fault("Give either expires_in or expires_at")},
	{"parts, unlike", sent{contentType: partsType, query: "expires=2h", body: parts("content: x", "expires_in: 1h")}, fault("Give either expires_in or expires_at")},
	{"parts, alike", sent{contentType: partsType, query: "expires=60m", body: parts("content: x", "expires_in: 1h")}, parsedPaste{Content: "x", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Expiry: hourly}},

	// JSON.
	{"json", sent{contentType: jsonType, body: `{"content":"Hello World"}`}, text("Hello World")},
	{"json, parameters and case", sent{contentType: "Application/JSON; charset=utf-8", body: ` { "content" : "a\u0041\n\ud83d\ude00\ud800" } `}, text("aA\n\U0001f600\ufffd")},
	{
		"json, all",
		sent{contentType: jsonType, body: `{"expires_in":"1h","unknown":{"a":[1,2.5e-3,{}],"b":[]},"content":"x","private":true,"filename":"f.md","extension":null}`},
		parsedPaste{Content: "x", Name: "f.md", Extension: "md", Type: "text/markdown", UTF8: true, Private: true, Expiry: hourly},
	},
	{"json, null is absent", sent{contentType: jsonType, body: `{"content":null,"url":null,"api_key":null,"private":null,"content":"x","content":"y"}`}, text("x")},
	{"json, empty is absent", sent{contentType: jsonType, body: `{"content":"","url":""}`}, fault("No file provided")},
	{"json, nothing", sent{contentType: jsonType, body: `{}`}, fault("No file provided")},
	{"json, both", sent{contentType: jsonType, body: `{"content":"x","url":"https://e.example"}`}, fault("Give only one of file, content or url")},
	{"json, both, turned round", sent{contentType: jsonType, body: `{"url":"https://e.example","content":"x"}`}, fault("Give only one of file, content or url")},
	{"json, file is no field", sent{contentType: jsonType, body: `{"file":"y","content":"x"}`}, text("x")},
	{"json, api_key", sent{contentType: jsonType, body: `{"content":"x","api_key":"k"}`}, fault("api_key must be a header or query parameter")},
	{"json, private as text", sent{contentType: jsonType, body: `{"content":"x","private":"No"}`}, text("x")},
	{"json, private as number", sent{contentType: jsonType, body: `{"content":"x","private":1}`}, fault("Invalid value for private")},
	{"json, expiry as number", sent{contentType: jsonType, body: `{"content":"x","expires_in":3600}`}, fault("Invalid expiration format")},
	{"json, expiry as list", sent{contentType: jsonType, body: `{"content":"x","expires_at":[]}`}, fault("Invalid expiration format")},
	{"json, content as number", sent{contentType: jsonType, body: `{"content":5}`}, fault("Invalid request body")},
	{"json, url as bool", sent{contentType: jsonType, body: `{"content":"x","url":true}`}, fault("Invalid request body")},
	{"json, filename as bool", sent{contentType: jsonType, body: `{"content":"x","filename":true}`}, fault("Invalid request body")},
	{"json, list", sent{contentType: jsonType, body: `[]`}, fault("Invalid request body")},
	{"json, empty", sent{contentType: jsonType}, fault("Invalid request body")},
	{"json, cut off", sent{contentType: jsonType, body: `{"content":"x"`}, fault("Invalid request body")},
	{"json, cut off inside", sent{contentType: jsonType, body: `{"content":"x`}, fault("Invalid request body")},
	{"json, text behind", sent{contentType: jsonType, body: `{"content":"x"}{}`}, fault("Invalid request body")},
	{"json, not UTF-8", sent{contentType: jsonType, body: "{\"content\":\"\xe9\"}"}, fault(otherCharset)},
	{"json, Latin-1", sent{contentType: jsonType + "; charset=iso-8859-1", body: "{\"content\":\"\xe9\"}"}, text("é")},
	{"xml, Latin-1", sent{contentType: "text/xml", body: "<?xml version='1.0' encoding='ISO-8859-1'?><p><content>\xe9</content></p>"}, text("é")},
	{"json, nested too deep", sent{contentType: jsonType, body: `{"a":` + strings.Repeat("[", 100_000)}, fault("Invalid request body: JSON with fields can be nested at most 1000 levels deep. Remove the nested members")},
	{"json, escapes count as sent", sent{contentType: jsonType, body: `{"content":"` + strings.Repeat(`\u0041`, (testLimit+framingMax)/6) + `"}`}, fault("Request Entity Too Large")},
	{"json, many MiB", sent{contentType: jsonType, body: `{"content":"` + strings.Repeat(`\n`, testLimit/2) + `"}`}, text(strings.Repeat("\n", testLimit/2))},
	{"json, very many members", sent{contentType: jsonType, body: `{` + strings.Repeat(`"a":1,`, 10_000) + `"content":"x"}`}, text("x")},

	// JSON with a file name.
	{"json file", namedJSON(`{"id":7,"content":"x"}`), rawJSON(`{"id":7,"content":"x"}`)},
	{"json file, null", namedJSON(`{"content":"x","id":null}`), rawJSON(`{"content":"x","id":null}`)},
	{"json file, twice", namedJSON(`{"content":"x","content":"y"}`), rawJSON(`{"content":"x","content":"y"}`)},
	{"json file, object as content", namedJSON(`{"content":{"a":1}}`), rawJSON(`{"content":{"a":1}}`)},
	{"json file, package.json", namedJSON(`{"name":"a","private":true}`), rawJSON(`{"name":"a","private":true}`)},
	{"json file, list", namedJSON(` [1, 2]`), rawJSON(` [1, 2]`)},
	{"json file, name in the headers", sent{contentType: jsonType, body: `{"a":1}`, headers: map[string]string{"X-Filename": "paste.json"}}, rawJSON(`{"a":1}`)},
	{"json file, extension", sent{contentType: jsonType, body: `{"a":1}`, query: "ext=json"}, rawJSON(`{"a":1}`)},
	{"json form, extension", sent{contentType: jsonType, body: `{"content":"x","a":1}`, query: "ext=txt"}, text("x")},
	{"json form, named", sent{contentType: jsonType, body: `{"content":"x","url":null}`, query: "filename=paste.txt"}, text("x")},
	{"json form, named, unknown option", sent{contentType: jsonType, body: `{"content":"x","language":"go"}`, query: "filename=paste.txt"}, text("x")},
	{
		"json form, named, unknown option and private",
		sent{contentType: jsonType, body: `{"content":"x","title":"t","private":true}`, query: "filename=paste.txt"},
		parsedPaste{Content: "x", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Private: true},
	},
	{
		"json file, another name and no content",
		sent{contentType: jsonType, body: `{"a":1}`, query: "filename=paste.txt"},
		parsedPaste{Content: `{"a":1}`, Name: "paste.txt", Extension: "txt", Type: "application/json", UTF8: true},
	},
	{"json form, private with a mistake", namedJSON(`{"content":"x","private":true,"title":"t"}`), fault(textUnknownMember)},
	{"json form, key", namedJSON(`{"content":"x","api_key":"k"}`), fault(textAPIKey)},
	{"json form, malformed", namedJSON(`{"content":"a "b"","private":true}`), fault(textMalformedJSON)},

	// Declared charsets.
	{"charset, raw", sent{contentType: "text/plain; charset=koi8-r", body: "\xf0\xd2\xc9"}, koi8("paste.txt")},
	{"charset, form", sent{contentType: urlencoded + "; charset=koi8-r", body: "content=%F0%D2%C9&filename=%F0.txt"}, koi8("П.txt")},
	{"charset, field of a form", sent{contentType: urlencoded, body: "content=%F0%D2%C9&_charset_=KOI8-R"}, koi8("paste.txt")},
	{"charset, field of parts", sent{contentType: partsType, body: parts("filename: \xf0.txt", "content: \xf0\xd2\xc9", "_charset_: koi8-r")}, koi8("П.txt")},
	{"charset, part", sent{contentType: partsType + "; charset=utf-8", body: parts("file; filename=a.txt\r\nContent-Type:text/plain;charset=koi8-r: \xf0\xd2\xc9")}, koi8("a.txt")},
	{"charset, unknown for a name", sent{contentType: urlencoded + "; charset=cp932", body: "content=x&filename=%82%A0"}, fault(textUnknownCharset)},
	{"charset, unknown for a part's name", sent{contentType: partsType, body: parts("file; filename=\"\x82\xa0\": x", "_charset_: cp932")}, fault(textUnknownCharset)},

	// JSON without a type.
	{"bare json", sent{body: " \n{\"content\":\"x\",\"expires\":\"1h\"}"}, parsedPaste{Content: "x", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Expiry: hourly}},
	{"bare json, unknown member", sent{body: `{"content":"x","a":1}`}, rawJSON(`{"content":"x","a":1}`)},
	{"bare json, api_key", sent{body: `{"content":"x","api_key":"k"}`}, fault(textUndeclaredJSON)},
	{"bare json, no content", sent{body: `{"private":true}`}, rawJSON(`{"private":true}`)},
	{"bare json, empty content", sent{body: `{"content":""}`}, rawJSON(`{"content":""}`)},
	{"bare json, content as number", sent{body: `{"content":1}`}, rawJSON(`{"content":1}`)},
	{"bare json, name in the query", sent{body: `{"content":"x"}`, query: "ext=json"}, rawJSON(`{"content":"x"}`)},
	{"bare json, name in the headers", sent{body: `{"content":"x"}`, headers: map[string]string{"X-Filename": "paste.json"}}, rawJSON(`{"content":"x"}`)},
	{"bare json, url", sent{body: `{"url":"https://e.example"}`}, parsedPaste{Content: "fetched", URL: "https://e.example", Name: "from.url", Extension: "url", Type: "text/plain", UTF8: true}},
	{"bare json, bad expiry", sent{body: `{"content":"x","expires_in":"soon"}`}, fault("Invalid expiration format")},
	{"bare json, at the limit of the test", sent{body: `{"content":"` + strings.Repeat("x", jsonTestMax-14) + `"}`}, text(strings.Repeat("x", jsonTestMax-14))},
	{"bare json, above it", sent{body: `{"content":"` + strings.Repeat("x", jsonTestMax-13) + `"}`}, rawJSON(`{"content":"` + strings.Repeat("x", jsonTestMax-13) + `"}`)},
	{"bare json, text behind", sent{body: `{"content":"x"} x`}, text(`{"content":"x"} x`)},

	// Forms.
	{"form", sent{contentType: urlencoded, body: "content=hello+w%C3%B6rld%0a&expires_in=1h&&private=off"}, parsedPaste{Content: "hello wörld\n", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Expiry: hourly}},
	{"form, unescaped", sent{contentType: urlencoded, body: "content=a = b\r\nc&filename=a b.c"}, parsedPaste{Content: "a = b\r\nc", Name: "a b.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"form, content last", sent{contentType: urlencoded, body: "filename=a.c&content=x"}, parsedPaste{Content: "x", Name: "a.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"form, a file", sent{contentType: urlencoded, body: "hello world\n"}, text("hello world\n")},
	{"form, a file with headers", sent{contentType: urlencoded, body: "hello\n", headers: map[string]string{"X-Filename": "h.c"}}, parsedPaste{Content: "hello\n", Name: "h.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"form, unknown name", sent{contentType: urlencoded, body: "content=x&a=b"}, text("content=x&a=b")},
	{"form, title is no field of create", sent{contentType: urlencoded, body: "content=x&title=b"}, text("content=x&title=b")},
	{"form, file is no field of it", sent{contentType: urlencoded, body: "file=x"}, text("file=x")},
	{"form, repeated name", sent{contentType: urlencoded, body: "content=x&content=y"}, text("content=x&content=y")},
	{"form, no =", sent{contentType: urlencoded, body: "content=x&private"}, text("content=x&private")},
	{"form, bad escape", sent{contentType: urlencoded, body: "content=100%&private=0"}, text("content=100%&private=0")},
	{"form, bad escape and a protection", sent{contentType: urlencoded, body: "content=100%&private=1"}, fault(textUnknownField)},
	{"form, an alias and a protection", sent{contentType: urlencoded, body: "text=x&private=true"}, fault(textUnknownField)},
	{"form, an alias alone", sent{contentType: urlencoded, body: "text=x"}, text("text=x")},
	{"private JSON from curl -d", sent{contentType: urlencoded, body: `{"content":"x","private":true}`}, fault(textUndeclaredJSON)},
	{"expiring JSON from fetch", sent{contentType: "text/plain;charset=UTF-8", body: ` {"expires_in":"1h","content":"x"}`}, fault(textUndeclaredJSON)},
	{"named JSON with a password", sent{query: "filename=a.txt", contentType: urlencoded, body: `{"content":"x","title":"t","password":"p"}`}, fault(textUndeclaredJSON)},
	{"a long private JSON", sent{contentType: "text/plain", body: `{"content":"` + strings.Repeat("x", smallMax) + `","private":true}`}, fault(textUndeclaredJSON)},
	{"undeclared JSON without a protection", sent{contentType: urlencoded, body: `{"content":"x","private":false}`}, storedJSON(`{"content":"x","private":false}`)},
	{"undeclared JSON without content", sent{contentType: "text/plain", body: `{"url":"x","private":true}`}, storedJSON(`{"url":"x","private":true}`)},
	{"private JSON with an alias", sent{contentType: "text/plain", body: `{"text":"x","private":true}`}, fault(textUndeclaredJSON)},
	{"a private form as text", sent{contentType: "text/plain", body: "content=x&private=true&title=t"}, fault(textUnknownField)},
	{"options after a file", sent{contentType: urlencoded, body: strings.Repeat("A=1\n", smallMax) + "&private=true&ext=env"}, fault(textStrayOptions)},
	{"options before a file", sent{contentType: urlencoded, body: "ext=env&expires_in=7 days&A=1\nB=2\n"}, fault(textStrayOptions)},
	{"options within a file", sent{contentType: urlencoded, body: "see\n/p?a=b&private=true\n"}, text("see\n/p?a=b&private=true\n")},
	{"a file that is one setting", sent{contentType: "text/plain", body: "private=true"}, text("private=true")},
	{"a setting with an ampersand", sent{contentType: urlencoded, body: "DB_PASSWORD=a&b\n"}, text("DB_PASSWORD=a&b\n")},
	{"multipart with another type", sent{contentType: urlencoded, body: "--b\r\nContent-Disposition: form-data; name=\"private\"\r\n\r\ntrue\r\n--b--"}, fault(textMislabeled)},
	{"JSON without quotes", sent{contentType: urlencoded, body: "{content:x,private:true}"}, fault(textMislabeled)},
	{"JSON with single quotes", sent{contentType: "text/plain", body: "{'content': 'x', 'expires_in': '1h'}"}, fault(textMislabeled)},
	{"another object without quotes", sent{contentType: "text/plain", body: "{name:x,private:true}"}, text("{name:x,private:true}")},
	{"a signed URL", sent{contentType: urlencoded, body: "/a?private=1&sig=b&expires=1800000000"}, text("/a?private=1&sig=b&expires=1800000000")},
	{"a connection string", sent{contentType: urlencoded, body: "jdbc:mysql://db/a?user=b&password=c"}, text("jdbc:mysql://db/a?user=b&password=c")},
	{"an OAuth redirect", sent{contentType: "text/plain", body: "see https://a.example/#token=b&expires_in=3600"}, text("see https://a.example/#token=b&expires_in=3600")},
	{"privacy after a URL", sent{contentType: urlencoded, body: "https://a.example/?sig=b&private=true&password=c"}, fault(textStrayOptions)},
	{"an expiry after a URL and a newline", sent{contentType: urlencoded, body: "https://a.example/?sig=b\n&expires_in=1h"}, fault(textStrayOptions)},
	{"form, bad escape at the end", sent{contentType: urlencoded, body: "content=%f"}, text("content=%f")},
	{"form, escaped name", sent{contentType: urlencoded, body: "%63ontent=x"}, text("x")},
	{"form, api_key", sent{contentType: urlencoded, body: "content=x&api_key=k"}, fault("api_key must be a header or query parameter")},
	{"form, no content", sent{contentType: urlencoded, body: "expires_in=1h"}, fault("No file provided")},
	{"form, empty", sent{contentType: urlencoded}, fault("Empty file")},
	{"form, only &", sent{contentType: urlencoded, body: "&&"}, text("&&")},
	{"form, both", sent{contentType: urlencoded, body: "content=x&url=https://e.example"}, fault("Give only one of file, content or url")},
	{"form, large", sent{contentType: urlencoded, body: "content=" + strings.Repeat("x", 1<<20) + "&ext=c"}, parsedPaste{Content: strings.Repeat("x", 1<<20), Name: "paste.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"form, large file", sent{contentType: urlencoded, body: "content=" + strings.Repeat("x", 1<<20) + "&c"}, text("content=" + strings.Repeat("x", 1<<20) + "&c")},
	{"form, too large", sent{contentType: urlencoded, body: "content=" + strings.Repeat("x", testLimit+framingMax)}, fault("Request Entity Too Large")},
	{"form, large file is too large", sent{contentType: urlencoded, body: strings.Repeat("x", testLimit+1)}, fault("Request Entity Too Large")},
	{"form, very many fields", sent{contentType: urlencoded, body: strings.Repeat("a=b&", 10_000)}, text(strings.Repeat("a=b&", 10_000))},

	// XML.
	{"xml", sent{contentType: "application/xml", body: `<?xml version="1.0" encoding="UTF-8"?><paste><content>a &lt;b&gt; &#x41;<![CDATA[<&>]]></content><expires_in>1h</expires_in></paste>`}, parsedPaste{Content: "a <b> A<&>", Name: "paste.txt", Extension: "txt", Type: "text/plain", UTF8: true, Expiry: hourly}},
	{"xml, text/xml", sent{contentType: "text/xml; charset=utf-8", body: "<r b='c'>\n <filename>x.c</filename> <!-- no --> <content>x</content>\r\n</r >\n"}, parsedPaste{Content: "x", Name: "x.c", Extension: "c", Type: "text/plain", UTF8: true}},
	{"xml, a document", sent{contentType: "text/xml", body: `<note><to>x</to></note>`}, text(`<note><to>x</to></note>`)},
	{"xml, no content", sent{contentType: "text/xml", body: `<r><filename>x</filename></r>`}, text(`<r><filename>x</filename></r>`)},
	{"xml, twice", sent{contentType: "text/xml", body: `<r><content>x</content><content>y</content></r>`}, text(`<r><content>x</content><content>y</content></r>`)},
	{"xml, nested", sent{contentType: "text/xml", body: `<r><content>x<b/></content></r>`}, text(`<r><content>x<b/></content></r>`)},
	{"xml, other encoding", sent{contentType: "text/xml", body: `<?xml version="1.0" encoding="other"?><r><content>x</content></r>`}, text("x")},
	{"xml, byte order mark", sent{contentType: "text/xml", body: "\ufeff<r><content>x</content></r>"}, text("x")},
	{"xml, UTF-16", sent{contentType: "text/xml", body: inUTF16("\ufeff<?xml version='1.0' encoding='utf-16'?><r><content>é</content></r>")}, text("é")},
	{"xml, UTF-16, a document", sent{contentType: "text/xml", body: inUTF16("\ufeff<note/>")}, parsedPaste{Content: inUTF16("\ufeff<note/>"), Name: "paste.txt", Extension: "txt", Type: "text/plain"}},
	{"xml, empty content", sent{contentType: "text/xml", body: `<r><content/></r>`}, fault("No file provided")},
	{"xml, private", sent{contentType: "text/xml", body: `<r><content>x</content><private>perhaps</private></r>`}, fault("Invalid value for private")},
	{"xml, empty", sent{contentType: "text/xml"}, fault("Empty file")},
	{"xml, at the limit", sent{contentType: "text/xml", body: "<r><content>" + strings.Repeat("x", fields.XMLMax-26) + "</content></r>"}, text(strings.Repeat("x", fields.XMLMax-26))},
	{"xml, above it", sent{contentType: "text/xml", body: "<r><content>" + strings.Repeat("x", fields.XMLMax-25) + "</content></r>"}, fault(textXMLTooLarge)},
	{"xml, a large document", sent{contentType: "text/xml", body: largeXML}, text(largeXML)},
	{"xml, a document that begins like a form", sent{contentType: "text/xml", body: lateXML}, text(lateXML)},
}

var (
	largeXML = "<urlset>" + strings.Repeat("<url><loc>x</loc></url>", fields.XMLMax/20) + "</urlset>"
	lateXML  = "<r><content>" + strings.Repeat("x", 2*smallMax) + "</content><other/></r>"
)

const textUnknownCharset = "Invalid request body: the header Content-Type must be one with a charset that browsers know, such as utf-8 or shift_jis, " +
	"and so must a field _charset_"

func inUTF16(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

func manyParts(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = "a: b"
	}
	return list
}

func koi8(name string) parsedPaste {
	return parsedPaste{Content: "\xf0\xd2\xc9", Name: name, Extension: "txt", Type: "text/plain", Charset: "koi8-r"}
}

func namedJSON(body string) sent {
	return sent{contentType: jsonType, query: "filename=paste.json", body: body}
}

func rawJSON(content string) parsedPaste {
	return parsedPaste{Content: content, Name: "paste.json", Extension: "json", Type: "application/json", UTF8: true}
}

func storedJSON(content string) parsedPaste {
	return parsedPaste{Content: content, Name: "paste.json", Extension: "json", Type: "application/json", UTF8: true}
}

func TestCreate(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, tt := range createTests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got := take(t, tt.sent, whole)
			compareParsed(t, "whole", got, tt.want)
			for name, chunks := range map[string]func(io.Reader) io.Reader{"halves": iotest.HalfReader, "end with data": iotest.DataErrReader, "bytes": iotest.OneByteReader} {
				if name == "bytes" && len(tt.sent.body) > 64<<10 {
					continue // slow, and the same
				}
				compareParsed(t, name, take(t, tt.sent, chunks), tt.want)
			}
		})
	}
}

func compareParsed(t *testing.T, chunks string, got, want parsedPaste) {
	t.Helper()
	if got == want {
		return
	}
	short := func(s parsedPaste) parsedPaste {
		if len(s.Content) > 200 {
			s.Content = fmt.Sprintf("%s… (%d bytes)", s.Content[:100], len(s.Content))
		}
		return s
	}
	t.Errorf("%s:\n got %+v\nwant %+v", chunks, short(got), short(want))
}

// A body that breaks off is an error in every form. Its first part never becomes a
// paste.
func TestCreateBrokenOff(t *testing.T) {
	t.Parallel()
	for _, s := range []sent{
		{contentType: "text/plain", body: "hello"},
		{body: "hello"},
		{body: `{"content":"x"}`},
		{contentType: jsonType, body: `{"content":"x"}`},
		{contentType: urlencoded, body: "content=x"},
		{contentType: urlencoded, body: "x"},
		{contentType: "text/xml", body: "<a><content>x</content></a>"},
		{contentType: partsType, body: strings.TrimSuffix(parts("content: x"), "--\r\n")},
	} {
		for _, err := range []error{io.ErrUnexpectedEOF, os.ErrDeadlineExceeded} {
			got := take(t, s, func(r io.Reader) io.Reader { return io.MultiReader(r, iotest.ErrReader(err)) })
			if got != fault("Invalid request body") {
				t.Errorf("%s %q: %+v", s.contentType, s.body, got)
			}
		}
	}
}

// A request with a Content-Length above the limit is refused before its body is read.
func TestCreateDeclaredTooLarge(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequest(http.MethodPost, "/p", iotest.ErrReader(errors.New("was read")))
	r.ContentLength = testLimit + framingMax + 1
	_, err := openUpload(r, createOptions{Limit: testLimit, Keep: keepIn(t, t.TempDir()), Now: at(noon)})
	if storage.KindOf(err) != storage.KindTooLarge {
		t.Error(err)
	}
}

// A body that can't be kept on disk is a fault of the server, and not of the body.
func TestCreateWithoutDisk(t *testing.T) {
	t.Parallel()
	const size = 17 << 20 // more than the spool keeps in memory
	r := httptest.NewRequest(http.MethodPost, "/p", strings.NewReader("content="+strings.Repeat("x", size)))
	r.Header.Set("Content-Type", urlencoded)
	dir := t.TempDir()
	o := createOptions{Limit: size, Keep: keepIn(t, dir), Now: at(noon)}
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := takeRequest(r, o); err == nil || storage.KindOf(err) == storage.KindInvalid {
		t.Error(err)
	}
}

// The content is passed on while it arrives. Before anybody reads it, only the buffers
// are filled.
func TestCreateStreams(t *testing.T) {
	t.Parallel()
	for contentType, start := range map[string]string{
		"text/plain": "", jsonType: `{"content":"`, partsType: "--B\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n",
	} {
		body := &countingReader{r: io.MultiReader(strings.NewReader(start), endless{})}
		r := httptest.NewRequest(http.MethodPost, "/p", body)
		r.ContentLength = -1
		r.Header.Set("Content-Type", contentType)
		c, err := openUpload(r, createOptions{Limit: testLimit, Keep: keepIn(t, t.TempDir()), Now: at(noon)})
		if err != nil {
			t.Fatal(err)
		}
		if body.n > 128<<10 {
			t.Errorf("%s: %d bytes were read ahead", contentType, body.n)
		}
		if n, err := io.Copy(io.Discard, c); storage.KindOf(err) != storage.KindTooLarge || n > testLimit+64<<10 {
			t.Errorf("%s: %d, %v", contentType, n, err)
		}
		c.close()
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}

type countingReader struct {
	r io.Reader
	n int
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += n
	return n, err
}

// FuzzCreate checks that every body gives a paste or a client's error, and that the
// size of its chunks has no effect.
func FuzzCreate(f *testing.F) {
	keep := keepIn(f, f.TempDir())
	for _, tt := range createTests {
		if len(tt.sent.body) < 4<<10 {
			f.Add(tt.sent.contentType, tt.sent.query, []byte(tt.sent.body))
		}
	}
	f.Fuzz(func(t *testing.T, contentType, query string, body []byte) {
		run := func(chunks func(io.Reader) io.Reader) (parsedPaste, storage.Kind) {
			r := httptest.NewRequest(http.MethodPost, "/p", chunks(bytes.NewReader(body)))
			r.ContentLength = -1
			r.URL.RawQuery = query
			r.Header.Set("Content-Type", contentType)
			got, err := takeRequest(r, createOptions{Limit: 1 << 20, Keep: keep, Now: at(noon)})
			if err != nil {
				if storage.KindOf(err) != storage.KindInvalid || errors.Is(err, io.EOF) {
					t.Fatal(err)
				}
				return parsedPaste{Fault: textOf(err)}, storage.KindOf(err)
			}
			return got, 0
		}
		got, kind := run(whole)
		for _, chunks := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader} {
			if again, otherKind := run(chunks); again != got || otherKind != kind {
				t.Fatalf("in chunks %+v, %v; whole %+v, %v", again, otherKind, got, kind)
			}
		}
	})
}

// anyVolume is never full.
type anyVolume struct{}

func (anyVolume) FreeBytes() (free, total int64, err error) { return 1 << 40, 1 << 40, nil }

func (anyVolume) FloorBytes() int64 { return 0 }

// keepIn returns createOptions.Keep with files in dir.
func keepIn(tb testing.TB, dir string) func(io.Reader) *spool.TwiceRead {
	tb.Helper()
	s, err := spool.Open(vfs.Default, dir, anyVolume{}, 32<<20, slog.New(slog.DiscardHandler))
	if err != nil {
		tb.Fatal(err)
	}
	return func(body io.Reader) *spool.TwiceRead { return s.NewTwiceRead(context.Background(), body) }
}
