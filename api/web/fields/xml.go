package fields

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/charset"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// XMLMax is the size of the largest XML body that holds fields, in bytes. The decoder keeps each value in memory.
const XMLMax = 1 << 20

// XMLCost returns the memory that [Test.ParseXML] needs for a body. A tag with many attributes takes the most.
func XMLCost(size int64) int64 { return 25 * size }

// ParseXML returns the children of a document's root as fields, or nil if their names are not those of a form by the
// rules in t. It returns KindInvalid (invalid_body) with the cause if it can't decode them.
func (t Test) ParseXML(body []byte) (Reader, error) {
	text := StripBOM(body)
	children, err := decodeXML(text)
	syntax, isSyntax := errors.AsType[*xml.SyntaxError](err)
	switch {
	case bytes.Contains(text[:min(len(text), 2)], []byte{0}):
		return nil, undecodableXMLError("it is in UTF-32, or in UTF-16 without a byte order mark. " + sendUTF8)
	case errors.Is(err, errUnknownEncoding), isSyntax && syntax.Msg == "invalid UTF-8":
		return nil, undecodableXMLError("it is not in UTF-8, and does not declare an encoding that browsers know. " + sendUTF8)
	case isSyntax:
		return nil, undecodableXMLError("it is malformed in line " + strconv.Itoa(syntax.Line) + ". " + escapeXML)
	case err != nil:
		return nil, undecodableXMLError("it is not XML 1.0 without a DOCTYPE, with one root whose children have no prefix and hold only text. " + escapeXML)
	case children.haveReplacement() && !spellsReplacement(text):
		return nil, undecodableXMLError("it has an invalid character, such as a reference to half a surrogate pair. " + sendUTF8)
	}

	if outline := children; !t.IsForm(&outline) {
		return nil, nil
	}
	return &children, nil
}

// The remedies for XML that can't be decoded.
const (
	sendUTF8  = "Send it in UTF-8"
	escapeXML = "Close every element, write & as &amp; and < as &lt;, and use JSON for control characters"
)

func undecodableXMLError(causeAndRemedy string) error {
	return &storage.Error{
		Op: "fields.undecodableXMLError", Kind: storage.KindInvalid, Code: errcode.InvalidBody,
		Text: "The XML cannot be read, because " + causeAndRemedy + ", or send a file as application/octet-stream",
	}
}

var replacementReference = regexp.MustCompile(`(?i)&#(x0*fffd|0*65533);`)

// spellsReplacement reports whether a document itself has U+FFFD, which the decoders also put for what is invalid.
func spellsReplacement(text []byte) bool {
	return bytes.Contains(text, []byte("\ufffd")) || replacementReference.Match(text)
}

// xmlFields are the children of a document's root.
type xmlFields []xmlField

type xmlField struct {
	name string
	text []byte
}

// Next implements [Reader].
func (x *xmlFields) Next() (*Field, error) {
	if len(*x) == 0 {
		return nil, io.EOF
	}
	next := (*x)[0]
	*x = (*x)[1:]
	return &Field{Name: next.name, Value: bytes.NewReader(next.text)}, nil
}

func (x *xmlFields) haveReplacement() bool {
	return slices.ContainsFunc(*x, func(f xmlField) bool { return bytes.Contains(f.text, []byte("\ufffd")) })
}

var (
	errNotFields       = errors.New("not one root whose children hold only text")
	errUnknownEncoding = errors.New("unknown encoding")
)

// decodeXML returns the children of a document's root, or those before an error. The decoder's errors quote the
// document, which may hold a secret.
func decodeXML(text []byte) (xmlFields, error) {
	decoder := xml.NewDecoder(bytes.NewReader(text))
	// Valid UTF-8 overrules the declaration. XML forbids the escape character, which only ISO-2022-JP needs.
	isUTF8 := utf8.Valid(text) && !bytes.Contains(text, []byte("\x1b"))
	decoder.CharsetReader = func(label string, input io.Reader) (io.Reader, error) {
		if isUTF8 {
			return input, nil
		}
		if IsUnknownCharset(label) {
			return nil, errUnknownEncoding
		}
		return charset.NewReaderLabel(label, input)
	}

	var doc xmlDocument
	for {
		token, err := decoder.RawToken() // unlike Token, it keeps the prefixes of names
		if err == io.EOF && doc.ended {  //nolint:errorlint // never wrapped
			return doc.children, nil
		}
		if err != nil {
			return doc.children, err
		}
		if !doc.add(token) {
			return doc.children, errNotFields
		}
	}
}

// xmlDocument collects the fields of a document.
type xmlDocument struct {
	children xmlFields
	open     []xml.Name // the root, and the field that is being read
	ended    bool
}

// add reports whether a document of fields can have the token. It has no DOCTYPE, and no names with a prefix.
func (d *xmlDocument) add(token xml.Token) bool {
	inRoot := len(d.open) == 1
	inField := len(d.open) == 2

	switch token := token.(type) {
	case xml.StartElement:
		if inField || d.ended || token.Name.Space != "" || len(d.children) == PartsMax {
			return false
		}
		if inRoot {
			d.children = append(d.children, xmlField{name: token.Name.Local})
		}
		d.open = append(d.open, token.Name)
	case xml.EndElement:
		if len(d.open) == 0 || token.Name != d.open[len(d.open)-1] {
			return false
		}
		d.open = d.open[:len(d.open)-1]
		d.ended = inRoot
	case xml.CharData:
		if !inField {
			return strings.Trim(string(token), " \t\r\n") == ""
		}
		field := &d.children[len(d.children)-1]
		field.text = append(field.text, token...)
	case xml.Directive:
		return false
	}
	return true
}
