package fields

import (
	"bytes"
	"encoding/binary"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"ringbin/storage"
)

var anyForm = Test{Names: []string{"a", "b"}, Enough: func(_, _ Set) bool { return true }}

// readXML returns the fields of a body, whether it is a form, and the message if it is refused.
func readXML(t *testing.T, body string) (list []pair, isForm bool, refusal string) {
	t.Helper()
	src, err := anyForm.ParseXML([]byte(body))
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindInvalid {
		return nil, false, e.Text
	}
	if err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	for src != nil {
		f, err := src.Next()
		if err == io.EOF { //nolint:errorlint // bare, by contract
			break
		}
		value, err := io.ReadAll(f.Value)
		if err != nil {
			t.Fatalf("%q: %v", body, err)
		}
		list = append(list, pair{f.Name, string(value)})
	}
	return list, src != nil, ""
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func declaring(encoding, value string) string {
	return "<?xml version='1.0' encoding='" + encoding + "'?><r><a>" + value + "</a></r>"
}

func TestXMLFields(t *testing.T) {
	t.Parallel()
	for body, want := range map[string][]pair{
		`<r/>`:                         nil,
		`<r><a>1</a><b/></r>`:          {{"a", "1"}, {"b", ""}},
		"<r><a>x\r\ny\rz&#13;</a></r>": {{"a", "x\ny\nz\r"}},
		`<r><a>]] ]><![CDATA[]]]]><![CDATA[>]]></a></r>`:                 {{"a", "]] ]>]]>"}},
		`<r><a>a<!-- x -->b<?p?>c</a></r>`:                               {{"a", "abc"}},
		`<?xml version='1.0' standalone="yes"?><r x:y = "z"><a/></r >`:   {{"a", ""}},
		`<r><a>&amp;&apos;&quot;&gt;&#x1F600;</a></r>`:                   {{"a", "&'\">\U0001f600"}},
		"<r><a>\ufffd</a></r>":                                           {{"a", "\ufffd"}},
		"<r><a>&#xFFFD;</a></r>":                                         {{"a", "\ufffd"}},
		"\ufeff<r><a>1</a></r>":                                          {{"a", "1"}},
		"\n" + declaring("UTF-8", "é"):                                   {{"a", "é"}},
		declaring("ISO-8859-1", "\xe9"):                                  {{"a", "é"}},
		declaring("windows-1252", "é"):                                   {{"a", "é"}},
		declaring("utf-16", "é"):                                         {{"a", "é"}}, // as the StringWriter of .NET declares it
		inUTF16(binary.LittleEndian, "\ufeff"+declaring("UTF-16", "é😀")): {{"a", "é😀"}},
		inUTF16(binary.BigEndian, "\ufeff<r><a>é😀</a></r>"):              {{"a", "é😀"}},
	} {
		if got, isForm, refusal := readXML(t, body); !isForm || !slices.Equal(got, want) {
			t.Errorf("%q is %q, %q; want %q", body, got, refusal, want)
		}
	}
}

func TestMalformedXMLIsRefused(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		"", "x", "<r>", "<r><a></r>", "<r><a></b></r>", "<r/><r/>", "<r/>x", "x<r/>", "</r>", "<r><a>]]></a></r>", "<r><a>&x;</a></r>",
		"<r><a>&#-1;</a></r>", "<r><a>&</a></r>", "<r><a b></a></r>", "<r><a b=c></a></r>", "<r><p:a/></r>", "<r><a>\x01</a></r>",
		"<r>x<a/></r>", "<!DOCTYPE r><r/>", "<r><!-- -- --></r>", "<r><![CDATA[x]]></r>", "<r><a><b/></a></r>",
		"<r>" + strings.Repeat("<a/>", PartsMax+1) + "</r>",
	} {
		if got, isForm, refusal := readXML(t, body); isForm || !strings.Contains(refusal, "Close every element") {
			t.Errorf("%.60q is %q, %q", body, got, refusal)
		}
	}
}

func TestUndecodableXMLIsRefused(t *testing.T) {
	t.Parallel()
	for body, cause := range map[string]string{
		inUTF16(binary.LittleEndian, "<r><a>1</a></r>"): "without a byte order mark",
		inUTF16(binary.BigEndian, "<r><a>1</a></r>"):    "without a byte order mark",
		"<r><a>\xe9</a></r>":                            "not in UTF-8",
		declaring("utf-8", "\xe9"):                      "not in UTF-8",
		declaring("cp850", "\x82"):                      "not in UTF-8",
		declaring("shift_jis", "\x81"):                  "invalid character",
		"<r><a>&#xD83D;&#xDE00;</a></r>":                "invalid character",
	} {
		if got, _, refusal := readXML(t, body); !strings.Contains(refusal, cause) {
			t.Errorf("%q is %q, %q; want a refusal with %q", body, got, refusal, cause)
		}
	}
}

// FuzzXMLFields checks that xml.Unmarshal reads the same fields from every form that we accept.
func FuzzXMLFields(f *testing.F) {
	for _, s := range []string{
		`<r><a>x</a></r>`, `<?xml version="1.0" encoding="utf-8"?><!-- c --><r a="b" xmlns:c='d'><a>a&lt;&#65;&#x42;<![CDATA[<x>]]]]>]]</a><b/></r><?pi x?>`,
		"<r>\r\n<a>a\rb\r\nc&#13;\n</a></r>\n", `<r><a>a<?p q?>b<!-- c -->d</a></r>`, "\ufeff<r/>", `<r><a>x</a ></r ><x/>`, `<r><a>]]]]&gt;]</a></r>`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		got, isForm, _ := readXML(t, string(body))
		if !isForm || !utf8.Valid(body) {
			return
		}
		var root struct {
			Fields []struct {
				XMLName xml.Name
				Text    string `xml:",chardata"`
			} `xml:",any"`
		}
		decoder := xml.NewDecoder(bytes.NewReader(body))
		decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil }
		err := decoder.Decode(&root)
		var want []pair
		for _, f := range root.Fields {
			want = append(want, pair{f.XMLName.Local, f.Text})
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q is %q, want %q, %v", body, got, want, err)
		}
	})
}
