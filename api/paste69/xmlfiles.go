package paste69

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

const textXMLTooLarge = "An XML body with the fields of an upload can have at most 1 MiB. " +
	"Send larger content as JSON or as a multipart form, or send a file as application/octet-stream"

const textUnknownElement = "The XML has an unknown or repeated element, so it would be stored as a file, without its privacy or expiry. " +
	"Remove that element, or send a file as application/octet-stream"

var createXMLTest = fields.Test{
	Names: append(slices.Clip(createFields), apiKeyField), Once: true,
	Enough: func(seen, _ fields.Set) bool { return seen[contentField] || seen[urlField] },
}

// detectXML is detectFormat for XML. The names of the root's children alone decide whether a body is a file, so fields
// that can't be decoded are refused and never published. Only fields are read into memory.
func (c *upload) detectXML(ctx context.Context, body io.Reader) (fields.Reader, io.Reader, error) {
	var outline xmlOutline
	_, body, err := c.splitFormFromRaw(body, func(r io.Reader) (bool, error) {
		outline = outlineXML(r)
		return false, nil
	}, nil)
	if err != nil || !outline.isFields() {
		return nil, body, err
	}

	text, err := web.ReadReserved(ctx, body, min(c.length, fields.XMLMax), fields.XMLMax, fields.XMLCost)
	if storage.CodeOf(err) == errcode.PayloadTooLarge {
		err = &storage.Error{Op: "paste69.detectXML", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Text: textXMLTooLarge}
	}
	if err != nil {
		return nil, nil, err
	}

	src, err := createXMLTest.ParseXML(text)
	if src == nil && err == nil {
		err = badRequestError(errcode.InvalidBody, textUnknownElement, nil)
	}
	return src, nil, err
}

// xmlOutline describes the children of a document's root.
type xmlOutline struct {
	hasContent, hasURL bool
	hasForeign         bool // a child is unknown or repeated, or has children
	hasProtection      bool // a child requests any protection, or is a key
	hasOwnProtection   bool // the same, with the name of a field of this API
	endsInContent      bool // the document is cut off, maybe before its protections
}

// isFields reports whether a document is meant as the fields of an upload. Configuration files have a URL and a
// password too, so beside a URL only the protections of this API count.
func (o xmlOutline) isFields() bool {
	if o.hasContent {
		return !o.hasForeign || o.hasProtection || o.endsInContent
	}
	return o.hasURL && (!o.hasForeign || o.hasOwnProtection)
}

// isProtectedXML reports whether a body is XML with content and a protection, judged by its two ends.
func isProtectedXML(head, end []byte) bool {
	if !bytes.HasPrefix(bytes.TrimLeft(head, beforeText), []byte("<")) {
		return false
	}
	o := outlineXML(bytes.NewReader(slices.Concat(head, end)))
	return o.hasContent && o.hasProtection
}

// outlineXML reads the outline of a document, which may be malformed and of any size. encoding/xml can't, because it
// stops at the first mistake and keeps each text in memory.
func outlineXML(body io.Reader) xmlOutline {
	tags := tagScanner{r: bufio.NewReader(fields.ASCIICompatible(body))}
	tags.next() // the root
	isRootless := string(tags.name) == contentField

	var o xmlOutline
	seen := fields.Set{}
	for n := 0; n < 2*fields.PartsMax && tags.next(); n++ {
		if tags.isEnd {
			continue
		}

		name := string(tags.name)
		local := strings.ToLower(name[strings.LastIndexByte(name, ':')+1:])
		value, isText := tags.peekText()
		isOwn := slices.Contains(createXMLTest.Names, local)
		isKnown := isOwn && name == local || fields.IsProtection(name)
		protects := fields.RequestsProtection(local, value) || local == apiKeyField

		o.hasContent = o.hasContent || local == contentField || isRootless && protects
		o.hasURL = o.hasURL || local == urlField
		o.hasForeign = o.hasForeign || !isKnown || seen[name]
		o.hasProtection = o.hasProtection || protects
		o.hasOwnProtection = o.hasOwnProtection || protects && isOwn
		seen[name] = true

		// Other text is not skipped, so that a wrong end tag does not hide the fields after it.
		if !tags.isEmpty && (name == contentField || !isText) {
			hasChildren, ended := tags.skipElement(name)
			o.hasForeign = o.hasForeign || hasChildren
			o.endsInContent = !ended && name == contentField
		}
	}
	return o
}

// tagScanner finds the tags of XML, and skips everything else.
type tagScanner struct {
	r              *bufio.Reader
	name           []byte // of the current tag, up to tagPeekMax bytes
	isEnd, isEmpty bool   // it is like </a>, or like <a/>
}

// tagPeekMax is how many bytes of a name or a value the outline looks at.
const tagPeekMax = 128

// next advances to the next tag. It returns false at the end of the document.
func (s *tagScanner) next() bool {
	for s.skipPast("<") {
		ahead, _ := s.r.Peek(tagPeekMax)
		switch {
		case bytes.HasPrefix(ahead, []byte("!--")):
			s.skipPast("-->")
		case bytes.HasPrefix(ahead, []byte("![CDATA[")):
			s.skipPast("]]>")
		default:
			ahead, s.isEnd = bytes.CutPrefix(ahead, []byte("/"))
			if end := bytes.IndexAny(ahead, " \t\r\n<>/!?"); end >= 0 {
				ahead = ahead[:end]
			}
			s.name = append(s.name[:0], ahead...)
			if len(s.name) > 0 && s.finishTag() {
				return true
			}
		}
	}
	return false
}

// finishTag reads the rest of a tag. It returns false if another tag begins first, so that this one was only text.
func (s *tagScanner) finishTag() bool {
	var quote, previous byte
	for {
		b, err := s.r.ReadByte()
		switch {
		case err != nil:
			return false
		case b == '<':
			_ = s.r.UnreadByte() // never fails after ReadByte
			return false
		case b == quote:
			quote = 0
		case quote == 0 && (b == '"' || b == '\''):
			quote = b
		case quote == 0 && b == '>':
			s.isEmpty = previous == '/'
			return true
		}
		previous = b
	}
}

// skipPast reads up to the end of a mark of at most three bytes, and reports whether it found one.
func (s *tagScanner) skipPast(mark string) bool {
	var last [3]byte
	for string(last[len(last)-len(mark):]) != mark {
		b, err := s.r.ReadByte()
		if err != nil {
			return false
		}
		last = [3]byte{last[1], last[2], b}
	}
	return true
}

// peekText returns the start of what the current element holds, and whether that begins with text and not with markup.
func (s *tagScanner) peekText() (value string, isText bool) {
	if s.isEmpty {
		return "", true
	}
	ahead, _ := s.r.Peek(tagPeekMax)
	ahead, _, isWhole := bytes.Cut(ahead, []byte("</"))
	value = strings.TrimSpace(string(ahead))
	if value == "" && !isWhole {
		return "<", false // unknown, so it must not count as empty
	}
	return value, !strings.HasPrefix(value, "<") || strings.HasPrefix(value, "<![CDATA[")
}

// skipElement reads up to the end tag of the current element, and reports whether it found one.
func (s *tagScanner) skipElement(name string) (hasChildren, ended bool) {
	depth := 1
	for s.next() {
		if string(s.name) == name && s.isEnd {
			depth--
		} else if string(s.name) == name && !s.isEmpty {
			depth++
		}
		if depth == 0 {
			return hasChildren, true
		}
		hasChildren = hasChildren || s.isEnd || s.isEmpty
	}
	return hasChildren, false
}
