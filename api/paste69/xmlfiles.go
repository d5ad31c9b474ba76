package paste69

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"golang.org/x/net/html"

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

// detectXML is detectFormat for XML. A body that is meant as fields, but can't be read as such, is refused, because
// storing it as a file would publish it. Its first [fields.XMLMax] bytes decide.
func (c *upload) detectXML(ctx context.Context, body io.Reader) (fields.Reader, io.Reader, error) {
	const headMax = fields.XMLMax + 1 // one more byte shows that the body is too large for fields
	var head []byte
	_, raw, err := c.splitFormFromRaw(body, func(r io.Reader) (_ bool, err error) {
		head, err = web.ReadReserved(ctx, io.LimitReader(r, headMax), min(c.length, headMax), headMax, fields.XMLCost)
		return false, err
	}, nil)
	if err != nil {
		return nil, nil, err
	}

	form, err := parseXMLFields(head)
	if form != nil {
		return form, nil, nil
	}
	if outlineXML(head).isFields() {
		return nil, nil, err
	}
	return nil, raw, nil
}

// parseXMLFields returns the fields of an upload, or else why the body has none.
func parseXMLFields(body []byte) (fields.Reader, error) {
	if len(body) > fields.XMLMax {
		return nil, &storage.Error{Op: "paste69.parseXMLFields", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Text: textXMLTooLarge}
	}

	form, err := createXMLTest.ParseXML(body)
	if form == nil && err == nil {
		return nil, badRequestError(errcode.InvalidBody, textUnknownElement, nil)
	}
	return form, err
}

// isProtectedXML reports whether a body is XML with content and a protection, judged by its two ends.
func isProtectedXML(head, end []byte) bool {
	if !bytes.HasPrefix(bytes.TrimLeft(head, beforeText), []byte("<")) {
		return false
	}
	o := outlineXML(slices.Concat(head, end))
	return o.seen[contentField] && o.hasProtection
}

// xmlOutline describes the children of a document's root.
type xmlOutline struct {
	seen             fields.Set // those that are named like fields
	hasForeign       bool       // a child is unknown or repeated, or has children
	hasProtection    bool       // a child requests any protection, or is a key
	hasOwnProtection bool       // the same, with the name of a field of this API
	isCutOff         bool       // the document ends within its root, maybe before its protections
}

// isFields reports whether a document is meant as the fields of an upload. Configuration files have a URL and a
// password too, so beside a URL only the protections of this API count.
func (o *xmlOutline) isFields() bool {
	if o.seen[contentField] {
		return !o.hasForeign || o.hasProtection || o.isCutOff
	}
	return o.seen[urlField] && (!o.hasForeign || o.hasOwnProtection)
}

// outlineXML reads the outline of a document, which may be malformed. It uses the tokenizer for HTML, because
// encoding/xml stops at the first mistake.
func outlineXML(text []byte) *xmlOutline {
	tokens := html.NewTokenizer(fields.ASCIICompatible(bytes.NewReader(text)))
	tokens.AllowCDATA(true)

	o := &xmlOutline{seen: fields.Set{}}
	inRoot := false
	for {
		kind, name := nextXMLToken(tokens)
		switch {
		case kind == html.ErrorToken:
			return o
		case kind == html.SelfClosingTagToken:
			o.add(name, "")
		case kind == html.EndTagToken:
			o.isCutOff = false
		case kind != html.StartTagToken:
		case inRoot || name == contentField: // fields may lack their root
			o.add(name, o.readChild(tokens, name))
			inRoot = true
		default:
			inRoot = true
			o.isCutOff = true // until the root's end tag
		}
	}
}

// nextXMLToken returns the kind of the next token, and its name in lower case if it is a tag.
func nextXMLToken(tokens *html.Tokenizer) (html.TokenType, string) {
	kind := tokens.Next()
	tokens.NextIsNotRawText() // in XML, elements such as title and script are ordinary ones
	name, _ := tokens.TagName()
	return kind, string(name)
}

// readChild reads up to the end of the root's child `name`, and returns the first text in it.
func (o *xmlOutline) readChild(tokens *html.Tokenizer, name string) (text string) {
	depth, holdsTags := 1, false
	for depth > 0 {
		kind, tag := nextXMLToken(tokens)
		switch {
		case kind == html.ErrorToken:
			o.isCutOff = true
			return text
		case kind == html.TextToken && text == "":
			text = string(bytes.TrimSpace(tokens.Text()))
		case kind == html.StartTagToken:
			holdsTags = true
			if tag == name {
				depth++
			}
		case kind == html.EndTagToken && (tag == name || !holdsTags): // a wrong end tag must not hide the next fields
			depth--
		case kind == html.EndTagToken, kind == html.SelfClosingTagToken:
			o.hasForeign = true
		}
	}
	return text
}

// add records a child of the root.
func (o *xmlOutline) add(name, text string) {
	local := name[strings.LastIndexByte(name, ':')+1:]
	isOwn := slices.Contains(createXMLTest.Names, local)
	isKnown := (isOwn && name == local) || fields.IsProtection(name)
	protects := fields.RequestsProtection(local, text) || local == apiKeyField

	o.hasForeign = o.hasForeign || !isKnown || o.seen[local]
	o.hasProtection = o.hasProtection || protects
	o.hasOwnProtection = o.hasOwnProtection || (protects && isOwn)
	if isOwn {
		o.seen[local] = true
	}
}
