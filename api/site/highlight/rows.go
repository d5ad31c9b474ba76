package highlight

import (
	"fmt"
	"html/template"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/chroma/v2"

	"ringbin/api/site/internal/direction"
)

// uncoloured are the token types that get no colour of their own. Errors are among them: if a
// lexer does not understand a text, the text is not necessarily wrong.
var uncoloured = []chroma.TokenType{chroma.Text, chroma.TextWhitespace, chroma.Name, chroma.Other, chroma.Error, chroma.None}

// cssClass returns the short class name of a token type, or the class name of its category if the
// type has none. It returns "" for types without colour.
func cssClass(t chroma.TokenType) string {
	if slices.Contains(uncoloured, t) {
		return ""
	}
	for _, kind := range []chroma.TokenType{t, t.SubCategory(), t.Category()} {
		if class := chroma.StandardTypes[kind]; class != "" {
			return class
		}
	}
	return ""
}

// renderRows renders tokens as lines of HTML. If numbered is true, each line is a span with the id L<n>, and begins with its
// line number as a link to that id. Lines keep their newline, so that text copied from the page equals the source.
func renderRows(tokens []chroma.Token, numbered bool) template.HTML {
	var b strings.Builder
	line := 0
	open := func() {
		line++
		if numbered {
			fmt.Fprintf(&b, `<span class="row" id="L%d"><a class="lno" href="#L%d">%d</a><span class="tx">`, line, line, line)
		}
	}
	shut := func() {
		if numbered {
			b.WriteString("</span></span>")
		}
	}
	open()
	pending := false // a line has ended and the next has not begun. No line begins after the last line end
	for _, token := range tokens {
		class := cssClass(token.Type)
		for part := range strings.SplitAfterSeq(token.Value, "\n") {
			if part == "" {
				continue
			}
			if pending {
				shut()
				open()
			}
			writeToken(&b, class, part)
			pending = strings.HasSuffix(part, "\n")
		}
	}
	shut()
	return template.HTML(revealBidiControls(b.String())) //nolint:gosec // every token went through writeToken, which escapes
}

// directionsMax is how many bidirectional control characters revealBidiControls marks up in one text.
// Without a limit, a text made only of such characters would produce a huge page.
const directionsMax = 10_000

// revealBidiControls exposes Unicode's invisible bidirectional control characters, which can make code look
// different from what a compiler reads. It wraps each in a span, whose style shows the code point and
// confines the character's effect. After directionsMax such characters, it replaces the rest by U+FFFD.
func revealBidiControls(rows string) string {
	const first = '\xe2' // the first UTF-8 byte of each of these characters
	var b strings.Builder
	marked := 0
	for {
		at := strings.IndexByte(rows, first)
		if at < 0 {
			if b.Len() == 0 {
				return rows
			}
			b.WriteString(rows)
			return b.String()
		}
		r, size := utf8.DecodeRuneInString(rows[at:])
		b.WriteString(rows[:at])
		switch {
		case !direction.IsControl(r):
			b.WriteString(rows[at : at+size])
		case marked == directionsMax:
			b.WriteRune(utf8.RuneError)
		default:
			marked++
			fmt.Fprintf(&b, `<span class="turn" title="U+%X">%c</span>`, r, r)
		}
		rows = rows[at+size:]
	}
}

func writeToken(b *strings.Builder, class, text string) {
	if class == "" || strings.TrimSpace(text) == "" {
		template.HTMLEscape(writer{b}, []byte(text))
		return
	}
	b.WriteString(`<span class="` + class + `">`)
	template.HTMLEscape(writer{b}, []byte(text))
	b.WriteString("</span>")
}

// writer adapts a strings.Builder to io.Writer.
type writer struct{ b *strings.Builder }

func (w writer) Write(p []byte) (int, error) { return w.b.Write(p) }
