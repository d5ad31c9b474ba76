package site

import (
	"fmt"
	"html/template"
	"strings"

	"rsc.io/qr"
)

// Ready holds the data of the box that an author sees after creating a paste, a file or a short link. The box
// shows the URL to share, and facts such as when the content expires.
type Ready struct {
	Title   string // "": the page has a heading of its own
	Advice  string // what to do with the link; may be empty
	Link    string // absolute URL
	Facts   []string
	Burns   bool        // the first reader erases it
	Expires int64       // Unix milliseconds; 0: never
	Delete  *DeleteForm // nil: the page has its own delete form
	// Encrypted is true for a paste that was encrypted in the browser. The server does not know the key, so Link
	// lacks it. If the page's own URL contains the key, the page's JavaScript appends it to the link.
	Encrypted bool
	// Later is a URL with which the author can delete the content later. Only authors without an account need it.
	Later string
	Files string // path of the author's list of files; "": the author has no account
	Home  string // path of the form for new pastes; "": the card does not offer it
}

// quiet is the width of the white border around a QR code, counted in the code's small squares ("modules").
const quiet = 4

// qrCode returns a QR code as a drawing. It returns "" if the text is too long for one.
func qrCode(text string) template.HTML {
	code, err := qr.Encode(text, qr.M)
	if err != nil {
		return ""
	}
	var black strings.Builder
	for y := range code.Size {
		for x := 0; x < code.Size; x++ {
			from := x
			for code.Black(x, y) { // false beyond the edge
				x++
			}
			if x > from {
				fmt.Fprintf(&black, "M%d %dh%dv1H%dz", from+quiet, y+quiet, x-from, from+quiet)
			}
		}
	}
	size := code.Size + 2*quiet
	return template.HTML(fmt.Sprintf(`<svg class="qr" viewBox="0 0 %d %d" role="img" aria-label="QR code of the link" shape-rendering="crispEdges">`+ //nolint:gosec // numbers only
		`<path fill="#fff" d="M0 0h%dv%dH0z"/><path fill="#000" d="%s"/></svg>`, size, size, size, size, black.String()))
}
