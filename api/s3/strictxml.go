package s3

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of an XML document besides its size, which depends on the operation. The nesting depth is limited by
// the document's schema: the deepest, NotificationConfiguration, has six levels.
const (
	xmlNodesMax      = 200_000  // elements, attributes, texts and comments; 10,000 indented parts with checksums fit
	xmlTokenBytesMax = 32 << 10 // of one tag, text or comment
)

// schemaInstance is the XML namespace of attributes such as xsi:type.
const schemaInstance = "http://www.w3.org/2001/XMLSchema-instance"

// unsupportedElements lists, by parent, the elements that S3 defines and this server does not implement. They get
// 501, whereas an element that S3 does not define either is a mistake and gets 400.
var unsupportedElements = map[string][]string{
	"Expiration":                  {"ExpiredObjectAllVersions"},
	"LifecycleConfiguration":      {"ExpiryUpdatedAt"},
	"NoncurrentVersionExpiration": {"MaxNoncurrentVersions"},
	"NotificationConfiguration":   {"CloudFunctionConfiguration", "EventBridgeConfiguration", "LambdaFunctionConfiguration", "TopicConfiguration"},
	"Rule":                        {"AllVersionsExpiration", "DelMarkerExpiration", "NoncurrentVersionTransition", "Transition"},
	"VersioningConfiguration":     {"ExcludeFolders", "ExcludedPrefixes"},
}

// ignoredElements lists, by parent, elements that clients send and that cannot change what a request deletes or grants.
// Each has the type of its content.
var ignoredElements = map[string]*schema{
	// Where and how Amazon would store the bucket.
	"CreateBucketConfiguration": xmlSchemaForType(reflect.TypeFor[struct {
		Bucket       struct{ DataRedundancy, Type string }
		Location     struct{ Name, Type string }
		StorageClass string
	}]()),
	// The rest of a listing's entry, sent back to DeleteObjects. The conditions are ETag, LastModifiedTime and Size.
	"Object": xmlSchemaForType(reflect.TypeFor[struct {
		ChecksumType, IsLatest, LastModified, StorageClass string

		ChecksumAlgorithm []string
		Owner             owner
		RestoreStatus     struct{ IsRestoreInProgress, RestoreExpiryDate string }
	}]()),
	// Checksums that this server does not store. The part's ETag, which is its MD5, is verified.
	"Part": xmlSchemaForType(reflect.TypeFor[struct {
		ChecksumMD5, ChecksumXXHASH3, ChecksumXXHASH64, ChecksumXXHASH128 string
	}]()),
}

// decodeXML decodes a client's document into the struct that v points to. Unlike xml.Unmarshal it rejects
// whatever the struct has no field for, except ignoredElements, because an ignored element or text could widen what
// a document deletes or grants. It stops when ctx is cancelled.
//
// For a document without any element, the error wraps io.EOF.
func decodeXML(ctx context.Context, text []byte, v any) error {
	source := &xmlSource{Reader: bytes.NewReader(bytes.TrimPrefix(text, []byte("\uFEFF")))}
	tokens := &strictTokens{cancelled: ctx.Err, source: source, decoder: xml.NewDecoder(source), root: xmlSchemaForType(reflect.TypeOf(v))}
	err := xml.NewTokenDecoder(tokens).Decode(v)
	if err == nil {
		err = tokens.checkTrailing()
	}
	if err == nil || storage.CodeOf(err) != "" {
		return err
	}
	return &storage.Error{Op: "s3.decodeXML", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Err: err}
}

// schema describes what an element may contain: either text or child elements.
type schema struct {
	children map[string]*schema // nil if the element contains text
	repeats  bool               // the element may occur several times in its parent
}

// xmlSchemaForType derives a schema from the type that encoding/xml decodes an element into.
func xmlSchemaForType(t reflect.Type) *schema {
	s := &schema{}
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		s.repeats = s.repeats || t.Kind() == reflect.Slice
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return s
	}
	s.children = map[string]*schema{}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("xml"), ",")
		if f.Anonymous || f.Name == "XMLName" || strings.HasPrefix(options, "attr") {
			continue
		}
		parent, path := s, strings.Split(cmp.Or(name, f.Name), ">")
		for _, step := range path[:len(path)-1] {
			if parent.children[step] == nil {
				parent.children[step] = &schema{children: map[string]*schema{}}
			}
			parent = parent.children[step]
		}
		parent.children[path[len(path)-1]] = xmlSchemaForType(f.Type)
	}
	return s
}

// xmlSource fails when a token exceeds xmlTokenBytesMax. The decoder collects all attributes of a tag before it
// returns the token, so that limit can only be enforced on its input.
type xmlSource struct {
	*bytes.Reader

	tokenBytes int
}

// ReadByte implements io.ByteReader, which is the only way in which xml.Decoder reads.
func (s *xmlSource) ReadByte() (byte, error) {
	if s.tokenBytes++; s.tokenBytes > xmlTokenBytesMax {
		return 0, malformedXMLError(fmt.Sprintf("A tag, text or comment in the XML document exceeds %d KiB", xmlTokenBytesMax>>10))
	}
	return s.Reader.ReadByte()
}

// strictTokens passes on the tokens of a document, and fails at the first that violates the schema or a limit.
type strictTokens struct {
	cancelled func() error
	source    *xmlSource
	decoder   *xml.Decoder
	root      *schema // nil once the root element has started
	open      []openElement
	nodes     int
}

type openElement struct {
	name   string
	schema *schema
	seen   []*schema // the children so far that must not repeat
}

// Token implements xml.TokenReader.
func (s *strictTokens) Token() (xml.Token, error) {
	if err := s.cancelled(); err != nil {
		return nil, &storage.Error{Op: "s3.Token", Kind: storage.KindUnavailable, Code: errcode.IncompleteBody, Err: err}
	}
	s.source.tokenBytes = 0
	token, err := s.decoder.Token()
	if err != nil {
		return nil, err
	}
	switch t := token.(type) {
	case xml.EndElement:
		s.open = s.open[:len(s.open)-1]
		return token, nil
	case xml.StartElement:
		s.nodes += len(t.Attr)
		err = s.enterElement(t.Name.Local)
		if err == nil {
			err = checkAttributes(t)
		}
	case xml.CharData:
		err = s.checkText(t)
	case xml.Directive:
		err = malformedXMLError("The XML document must not have a DOCTYPE or any other declaration")
	}
	if s.nodes++; s.nodes > xmlNodesMax {
		err = malformedXMLError(fmt.Sprintf("The XML document has more than %d elements, attributes and texts", xmlNodesMax))
	}
	if err != nil {
		return nil, err
	}
	return token, nil
}

// checkTrailing checks what follows the root element.
func (s *strictTokens) checkTrailing() error {
	for {
		if _, err := s.Token(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// enterElement opens an element, if its parent allows it. The decoder itself checks the name of the root.
func (s *strictTokens) enterElement(name string) error {
	if len(s.open) == 0 {
		if s.root == nil {
			return malformedXMLError(fmt.Sprintf("Unexpected element %.64s after the end of the XML document", name))
		}
		s.open, s.root = append(s.open, openElement{name: name, schema: s.root}), nil
		return nil
	}
	parent := &s.open[len(s.open)-1]
	child := parent.schema.children[name]
	if ignored := ignoredElements[parent.name]; child == nil && ignored != nil {
		child = ignored.children[name]
	}
	switch {
	case child == nil && slices.Contains(unsupportedElements[parent.name], name):
		return unsupportedError(name + " in " + parent.name)
	case child == nil:
		return malformedXMLError(fmt.Sprintf("Unknown element %.64s in %s, which takes %s", name, parent.name, parent.schema.describeContent()))
	case slices.Contains(parent.seen, child):
		return malformedXMLError(fmt.Sprintf("Repeated element %s in %s: it may occur only once", name, parent.name))
	case !child.repeats:
		parent.seen = append(parent.seen, child)
	}
	s.open = append(s.open, openElement{name: name, schema: child})
	return nil
}

// describeContent describes what an element may contain, for error messages.
func (s *schema) describeContent() string {
	if s.children == nil {
		return "only text"
	}
	return "only these elements: " + strings.Join(slices.Sorted(maps.Keys(s.children)), ", ")
}

func (s *strictTokens) checkText(text []byte) error {
	text = bytes.Trim(text, " \t\r\n")
	if len(text) == 0 {
		return nil
	}
	if len(s.open) == 0 {
		return malformedXMLError("The body must be an XML document, but has text outside the root element")
	}
	if in := s.open[len(s.open)-1]; in.schema.children != nil {
		return malformedXMLError(fmt.Sprintf("Unexpected text %.64q in %s, which takes %s", text, in.name, in.schema.describeContent()))
	}
	return nil
}

// checkAttributes allows only namespace declarations and type annotations. S3 has no other attributes.
func checkAttributes(e xml.StartElement) error {
	for _, a := range e.Attr {
		if n := a.Name; n.Local != "xmlns" && n.Local != "type" && n.Space != "xmlns" && n.Space != schemaInstance {
			return malformedXMLError(fmt.Sprintf("Unknown attribute %.64s of %.64s: values belong in elements", n.Local, e.Name.Local))
		}
	}
	return nil
}
