package fields

import (
	"bufio"
	"encoding/xml"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/transform"
)

// xmlFields reads the children of an XML document's root as fields. Each child holds text only. The
// document may be UTF-8 or UTF-16, with or without a byte order mark, or in the encoding that it
// declares. Names must have no namespace prefix. A DOCTYPE is rejected, so only XML's five
// predefined entities exist.
type xmlFields struct {
	decoder *xml.Decoder
	source  *xmlSource
	begun   bool // a token was read
	root    string
	ended   bool   // the root's end tag was read
	child   string // the field that is being read; "" between fields
	text    []byte // decoded text of that field which Read has not returned yet
}

// NewXMLReader reads the children of an XML document's root.
func NewXMLReader(r io.Reader) Reader {
	body, isUTF16 := decodeUTF16(bufio.NewReaderSize(r, scanBuffer))
	body, isDecoded := decodeDeclaredEncoding(body)
	if mark, _ := body.Peek(len(byteOrderMark)); string(mark) == byteOrderMark {
		_, _ = body.Discard(len(byteOrderMark))
	}
	x := &xmlFields{source: &xmlSource{Reader: body, cutAfter: textMax}}
	x.decoder = xml.NewDecoder(x.source)
	x.decoder.CharsetReader = func(label string, input io.Reader) (io.Reader, error) {
		if isDecoded || isUTF16 && strings.HasPrefix(strings.ToLower(label), "utf-16") {
			return input, nil // in UTF-8 already
		}
		return nil, malformedError("XML", "encoding")
	}
	return x
}

const byteOrderMark = "\ufeff"

// decodeUTF16 turns a document in UTF-16 into UTF-8. The first character shows the byte order. It
// is a byte order mark or a <.
func decodeUTF16(r *bufio.Reader) (decoded *bufio.Reader, isUTF16 bool) {
	first, _ := r.Peek(2)
	label := map[string]string{
		"\xfe\xff": "utf-16be", "\x00<": "utf-16be",
		"\xff\xfe": "utf-16le", "<\x00": "utf-16le",
	}[string(first)]
	if label == "" {
		return r, false
	}
	text, err := charset.NewReaderLabel(label, r)
	if err != nil {
		panic(err) // not reached: the library knows the names of both encodings
	}
	return bufio.NewReaderSize(text, scanBuffer), true
}

// namedEncoding matches an XML declaration and captures the name of its encoding.
var namedEncoding = regexp.MustCompile(`^<\?xml[^>]*\sencoding\s*=\s*["']([\w.:-]+)["']`)

// declarationMax is how many bytes are searched for the name of an encoding.
const declarationMax = 256

// decodeDeclaredEncoding converts a document to UTF-8 if it declares an 8-bit encoding, such as ISO-8859-1.
func decodeDeclaredEncoding(r *bufio.Reader) (decoded *bufio.Reader, isDecoded bool) {
	head, _ := r.Peek(declarationMax)
	name := namedEncoding.FindSubmatch(head)
	if name == nil || strings.HasPrefix(strings.ToLower(string(name[1])), "utf") {
		return r, false
	}
	named := encodingByLabel(string(name[1]))
	if named == nil {
		return r, false
	}
	return bufio.NewReaderSize(transform.NewReader(r, &sender{named: named.NewDecoder()}), scanBuffer), true
}

// Next returns the root's next child.
func (x *xmlFields) Next() (*Field, error) {
	if err := discardValue(x); err != nil {
		return nil, err
	}
	for {
		token, err := x.readToken()
		if err == io.EOF && !x.ended { //nolint:errorlint // never wrapped
			return nil, malformedError("XML", "ends too early")
		}
		if err != nil {
			return nil, err
		}
		switch token := token.(type) {
		case xml.StartElement:
			switch {
			case x.ended:
				return nil, malformedError("XML", "two roots")
			case x.root != "":
				x.child = token.Name.Local
				return &Field{Name: x.child, Value: x}, nil
			}
			x.root = token.Name.Local
		case xml.EndElement:
			if x.ended || token.Name.Local != x.root {
				return nil, malformedError("XML", "a mismatched end tag for the root element")
			}
			x.ended = true
		case xml.CharData:
			if strings.Trim(string(token), " \t\r\n") != "" {
				return nil, malformedError("XML", "text outside the fields")
			}
		}
	}
}

// Read reads the value of the current field.
func (x *xmlFields) Read(p []byte) (int, error) {
	for len(x.text) == 0 {
		if x.child == "" {
			return 0, io.EOF
		}
		token, err := x.readToken()
		if err == io.EOF { //nolint:errorlint // never wrapped
			err = malformedError("XML", "ends too early")
		}
		if err != nil {
			return 0, err
		}
		switch token := token.(type) {
		case xml.StartElement:
			return 0, malformedError("XML", "an element inside a field")
		case xml.EndElement:
			if token.Name.Local != x.child {
				return 0, malformedError("XML", "a mismatched end tag for a field")
			}
			x.child = ""
		case xml.CharData:
			x.text = token
		}
	}
	n := copy(p, x.text)
	x.text = x.text[n:]
	return n, nil
}

// Limits of a start tag.
const (
	attributesMax = 64
	attributeMax  = 4 << 10 // bytes of a value
)

// readToken reads the next XML token. It rejects a DOCTYPE, a misplaced XML declaration, and tags that have a
// namespace prefix or exceed the limits. At the end of the body it returns io.EOF, unwrapped.
func (x *xmlFields) readToken() (xml.Token, error) {
	x.source.beginToken()
	token, err := x.decoder.RawToken()
	if err != nil {
		return nil, x.source.explainError(err)
	}
	switch token := token.(type) {
	case xml.Directive:
		return nil, malformedError("XML", "a document type")
	case xml.ProcInst:
		if x.begun && strings.EqualFold(token.Target, "xml") {
			return nil, malformedError("XML", "a declaration that is not at the start")
		}
	case xml.StartElement:
		if token.Name.Space != "" || len(token.Name.Local) > nameMax || len(token.Attr) > attributesMax {
			return nil, malformedError("XML", "a name with a prefix, a long name or too many attributes")
		}
		for _, a := range token.Attr {
			if len(a.Value) > attributeMax {
				return nil, malformedError("XML", "an attribute that is too long")
			}
		}
	}
	x.begun = true
	return token, nil
}

// Limits of the tokens that the decoder keeps in memory.
const (
	textMax  = 32 << 10 // bytes after which text is cut in two
	tokenMax = 1 << 20  // bytes of a token that can't be cut: a tag, a comment
)

// xmlSource feeds a document to the XML decoder, byte by byte. The decoder buffers each token in memory, and one
// text token may hold a whole uploaded file. So xmlSource splits long text into several tokens: it inserts an
// empty comment, or closes and reopens a CDATA section.
type xmlSource struct {
	*bufio.Reader

	cutAfter  int
	kind      xmlKind
	consumed  int    // bytes of the current token
	last      byte   // the byte that was read last
	reference bool   // between & and ;
	inserted  string // bytes to return before the rest of the body
	err       error  // what ended the body
}

// xmlKind is what kind of token the decoder is reading.
type xmlKind uint8

const (
	xmlText    xmlKind = iota
	xmlLiteral         // a CDATA section
	xmlMarkup          // anything else
)

const cdataOpen = "<![CDATA["

// beginToken resets the per-token state before the decoder reads the next XML token. It keeps the state if the
// decoder has already read that token's opening <, which happens because a < is what ends a run of text.
func (s *xmlSource) beginToken() {
	if s.kind == xmlText || s.consumed > 1 {
		s.kind, s.consumed = xmlText, 0
	}
}

// ReadByte returns the next byte for the decoder.
func (s *xmlSource) ReadByte() (byte, error) {
	if s.consumed >= tokenMax {
		s.err = malformedError("XML", "a token above 1 MiB")
		return 0, s.err
	}
	s.splitLongText()
	b, err := s.nextByte()
	if err != nil {
		s.err = err
		return 0, err
	}
	s.consumed++
	s.last = b
	if s.kind != xmlText {
		return b, nil
	}
	switch b {
	case '<':
		s.kind, s.consumed = xmlMarkup, 1
		if s.nextIs(cdataOpen[1:]) {
			s.kind = xmlLiteral
		}
	case '&':
		s.reference = true
		s.err = s.checkCharReference()
	case ';':
		s.reference = false
	}
	return b, s.err
}

func (s *xmlSource) nextByte() (byte, error) {
	if s.inserted == "" {
		return s.Reader.ReadByte()
	}
	b := s.inserted[0]
	s.inserted = s.inserted[1:]
	return b, nil
}

func (s *xmlSource) nextIs(text string) bool {
	if s.inserted != "" {
		return strings.HasPrefix(s.inserted, text)
	}
	next, _ := s.Peek(len(text))
	return string(next) == text
}

// splitLongText splits a long text token at the current position. It never splits a UTF-8 character, a
// reference such as &amp;, a CRLF or a ]]>.
func (s *xmlSource) splitLongText() {
	if s.consumed < s.cutAfter || s.inserted != "" || s.reference ||
		s.last == '\r' && s.nextIs("\n") || s.last == ']' && (s.nextIs(">") || s.nextIs("]>")) {
		return
	}
	if next, _ := s.Peek(1); len(next) == 0 || !utf8.RuneStart(next[0]) {
		return
	}
	switch {
	case s.kind == xmlText:
		s.inserted = "<!---->"
	case s.kind == xmlLiteral && s.consumed > len(cdataOpen):
		s.inserted = "]]>" + cdataOpen
	}
}

// referenceMax is the maximum length of an entity or character reference, between & and ;.
const referenceMax = 16

// checkCharReference rejects a character reference to half a surrogate pair, which the decoder would
// replace by U+FFFD.
func (s *xmlSource) checkCharReference() error {
	next, _ := s.Peek(referenceMax + 1)
	name, _, ended := strings.Cut(string(next), ";")
	if !ended {
		return malformedError("XML", "a reference that is too long")
	}
	digits, base := strings.TrimPrefix(name, "#"), 10
	if hex, found := strings.CutPrefix(digits, "x"); found {
		digits, base = hex, 16
	}
	if n, err := strconv.ParseUint(digits, base, 21); err == nil && utf16.IsSurrogate(rune(n)) {
		return malformedError("XML", "half a surrogate pair")
	}
	return nil
}

// explainError returns the error to report when the decoder fails. It returns io.EOF and errors of
// reading the body unchanged. It replaces the decoder's own errors, because they quote the body,
// which may hold a secret.
func (s *xmlSource) explainError(err error) error {
	switch {
	case err == io.EOF: //nolint:errorlint // not wrapped after the last token
		return err
	case s.err != nil && s.err != io.EOF: //nolint:errorlint // as above
		return s.err
	}
	return malformedError("XML", "not well-formed")
}
