package site

import (
	"strings"

	"ringbin/api/site/highlight"
)

// Preview is the summary that chat apps show for a link to a page. A page has one only if anybody with the link
// may read the page.
type Preview struct {
	Link  string // absolute URL
	Text  string
	Image string // absolute URL; may be empty
}

// excerptMax is how many bytes of a text a preview shows at most.
const excerptMax = 200

// Excerpt returns the beginning of a text in one line.
func Excerpt(text []byte) string {
	line := strings.Join(strings.Fields(highlight.NormalizeText(text[:min(len(text), excerptMax)])), " ")
	if line != "" && len(text) > excerptMax {
		line += "…"
	}
	return line
}
