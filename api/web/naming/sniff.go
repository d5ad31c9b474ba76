package naming

import (
	"strings"

	"github.com/gabriel-vasile/mimetype"
)

// unknownType is the media type of content that is not recognized.
const unknownType = "application/octet-stream"

// sniffMax is how many bytes of the content are used to detect its type.
const sniffMax = 3072

// sniffed is the type that was detected from the first bytes.
type sniffed struct {
	mediaType string // without parameters
	extension string // "" for none
	text      bool
}

// sniffMediaType detects the media type of content from its first bytes, `head`. If the caller knows that the content
// is text (isText), sniffMediaType never returns a binary type: a text may happen to begin like an executable.
func sniffMediaType(head []byte, isText bool) sniffed {
	// Set the library's process-wide read limit to the number of bytes that we pass it. It takes input
	// shorter than its limit to be a complete file, and would then not recognise truncated JSON as JSON.
	mimetype.SetLimit(sniffMax)
	found := mimetype.Detect(head[:min(len(head), sniffMax)])
	s := sniffed{extension: found.Extension()}
	s.mediaType, _, _ = strings.Cut(found.String(), ";")
	for m := found; m != nil; m = m.Parent() {
		s.text = s.text || m.Is("text/plain")
	}
	if isText && !s.text {
		return sniffed{mediaType: "text/plain", text: true}
	}
	return s
}
