// Package markdown renders Markdown as GitHub does, to HTML that is safe to embed in a page. It has two
// safeguards: documents that would take too long are not rendered, and a sanitiser removes everything that
// prose does not need.
package markdown

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"html/template"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/alecthomas/chroma/v2"
	"github.com/microcosm-cc/bluemonday"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	extast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/renderer/html"
	mdtext "github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"

	"ringbin/api/site/highlight"
	"ringbin/api/site/internal/direction"
)

// headingPrefix starts the ids of a document's headings, so that they never equal
// ids of the page around it.
const headingPrefix = "md-"

// Limits of a document. The parser can't be cancelled, and a few kilobytes can keep it busy for minutes. Its
// time grows faster than linearly with the inline syntax characters ("marks") in a paragraph. It recurses for
// each level of nesting, and pads every table row to the width of the header row. Documents that people write
// are far below these limits.
const (
	nestingMax    = 64     // blocks that one line opens
	marksMax      = 4_096  // in one paragraph
	cellsMax      = 30_000 // of all tables
	referencesMax = 2_000  // links that are defined by name
	colouredMax   = 20_000 // coloured tokens of all code; the rest is plain
)

// Renderer renders documents. A document may contain HTML, so the sanitiser checks
// the whole output, and it alone decides what reaches a page.
type Renderer struct{ code *highlight.Highlighter }

// New returns a Renderer that colours code blocks with the given highlighter and shares its time budget.
func New(code *highlight.Highlighter) *Renderer { return &Renderer{code: code} }

// policy is built on first use, because its patterns take a megabyte of memory.
var policy = sync.OnceValue(prosePolicy)

// prosePolicy allows the elements of prose. It removes images, because loading them would reveal the page's
// readers to the image's host. It also removes styles, forms, and all ids except the ids of headings.
func prosePolicy() *bluemonday.Policy {
	p := bluemonday.NewPolicy()
	p.AllowElements("h1", "h2", "h3", "h4", "h5", "h6", "p", "br", "hr", "blockquote", "pre", "code", "em", "strong",
		"b", "i", "u", "s", "del", "ins", "sub", "sup", "kbd", "samp", "var", "mark", "small", "abbr", "q", "cite",
		"ul", "ol", "li", "dl", "dt", "dd", "details", "summary", "div", "span",
		"table", "thead", "tbody", "tfoot", "tr", "th", "td", "caption")
	p.AllowAttrs("dir").Matching(regexp.MustCompile(`^(auto|ltr|rtl)$`)).Globally()
	p.AllowAttrs("start").Matching(bluemonday.Integer).OnElements("ol")
	p.AllowAttrs("align").Matching(regexp.MustCompile(`^(left|center|right)$`)).OnElements("p", "div", "h1", "h2", "h3", "th", "td")
	p.AllowAttrs("id").Matching(regexp.MustCompile(`^`+headingPrefix+`[\pL\pN_-]{1,100}$`)).OnElements("h1", "h2", "h3", "h4", "h5", "h6")
	p.AllowAttrs("class").Matching(tokenClassPattern()).OnElements("span")
	p.AllowAttrs("title").Matching(regexp.MustCompile(`^U\+20[26][0-9A-E]$`)).OnElements("span") // labels bidi controls
	p.AllowAttrs("class").Matching(regexp.MustCompile(`^code$`)).OnElements("pre")
	p.AllowAttrs("tabindex").Matching(regexp.MustCompile(`^0$`)).OnElements("pre")      // the keyboard can scroll it
	p.AllowAttrs("type").Matching(regexp.MustCompile(`^checkbox$`)).OnElements("input") // task lists
	p.AllowAttrs("aria-label").Matching(regexp.MustCompile(`^(done|to do)$`)).OnElements("input")
	p.AllowAttrs("checked", "disabled").Matching(regexp.MustCompile(`^$`)).OnElements("input")
	p.AllowAttrs("href").OnElements("a")
	p.AllowURLSchemes("http", "https", "mailto")
	p.RequireParseableURLs(true)
	p.AllowRelativeURLs(true)
	p.RequireNoFollowOnLinks(true)
	p.RequireNoReferrerOnLinks(true)
	p.AddTargetBlankToFullyQualifiedLinks(true) // adds noopener, too
	return p
}

// tokenClassPattern returns a pattern that matches only the CSS classes for syntax highlighting. This keeps a
// document from using the classes of the page's layout.
func tokenClassPattern() *regexp.Regexp {
	classes := []string{"turn"}
	for _, class := range chroma.StandardTypes {
		if class != "" {
			classes = append(classes, regexp.QuoteMeta(class))
		}
	}
	slices.Sort(classes)
	return regexp.MustCompile(`^(?:` + strings.Join(classes, "|") + `)$`)
}

// Render returns the document as HTML that is safe in a page. rendered is false if
// the document is above the limits, or if the server is too busy.
func (m *Renderer) Render(ctx context.Context, source string) (prose template.HTML, rendered bool) {
	m.code.RunWithBudget(ctx, func(ctx context.Context) {
		if !isCheapToRender(source) {
			return
		}
		var dirty bytes.Buffer
		err := newConverter(ctx).Convert([]byte(source), &dirty, parser.WithContext(parser.NewContext(parser.WithIDs(headings{}))))
		if err == nil {
			prose = template.HTML(policy().SanitizeReader(&dirty).String()) //nolint:gosec // the sanitiser's output
			rendered = true
		}
	})
	return prose, rendered
}

// isCheapToRender reports whether a Markdown document is simple enough to render at an acceptable cost.
func isCheapToRender(source string) bool {
	return strings.Count(source, "]:") <= referencesMax && maxNestingDepth(source) <= nestingMax &&
		maxTableCells(source) <= cellsMax && maxInlineMarkers([]byte(source)) <= marksMax
}

// marker matches the start of a quote or of a list item at the beginning of a line.
var marker = regexp.MustCompile(`^[ \t]*(?:>|(?:[-+*]|[0-9]{1,9}[.)])(?:[ \t]|$))`)

// maxNestingDepth returns the largest number of block quotes and list items that a single line opens, as in "> >
// - x". It ignores nesting by indentation, which limits itself: n levels take about n² bytes of source.
func maxNestingDepth(source string) int {
	deepest := 0
	for line := range strings.Lines(source) {
		depth := 0
		for at := marker.FindStringIndex(line); at != nil && depth <= nestingMax; at = marker.FindStringIndex(line) {
			line = line[at[1]:]
			depth++
		}
		deepest = max(deepest, depth)
	}
	return deepest
}

// maxTableCells returns an upper bound for the number of table cells in a document. It treats each run of non-empty
// lines as a table, with as many columns as the largest number of "|" characters in any of those lines.
func maxTableCells(source string) int {
	all, lines, bars := 0, 0, 0
	for line := range strings.Lines(source) {
		if strings.TrimSpace(line) == "" {
			lines, bars = 0, 0
			continue
		}
		all -= lines * bars
		lines++
		bars = max(bars, strings.Count(line, "|"))
		all += lines * bars
	}
	return all
}

// maxInlineMarkers returns the largest number of inline syntax characters, such as * or [, in any one paragraph. It
// parses only the block structure, which takes linear time.
func maxInlineMarkers(source []byte) int {
	blockParser := parser.NewParser(parser.WithBlockParsers(parser.DefaultBlockParsers()...), parser.WithParagraphTransformers(
		util.Prioritized(parser.LinkReferenceParagraphTransformer, 100),
		util.Prioritized(extension.NewTableParagraphTransformer(), 200)))
	maximum := 0
	_ = ast.Walk(blockParser.Parse(mdtext.NewReader(source)), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering || n.Type() == ast.TypeInline || n.IsRaw() {
			return ast.WalkContinue, nil
		}
		count := 0
		for _, segment := range n.Lines().Sliced(0, n.Lines().Len()) {
			for _, c := range segment.Value(source) {
				if strings.IndexByte("*_~[]()<>!\"'`&\\:@", c) >= 0 {
					count++
				}
			}
		}
		maximum = max(maximum, count)
		return ast.WalkContinue, nil
	})
	return maximum
}

func newConverter(ctx context.Context) goldmark.Markdown {
	return goldmark.New(
		goldmark.WithExtensions(extension.Linkify, extension.Strikethrough, extension.TaskList,
			extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
		goldmark.WithParserOptions(parser.WithAutoHeadingID(),
			parser.WithASTTransformers(util.Prioritized(fragments{}, 100), util.Prioritized(directions{}, 200))),
		goldmark.WithRendererOptions(html.WithUnsafe(), // the sanitiser runs afterwards
			renderer.WithNodeRenderers(util.Prioritized(&blocks{ctx, colouredMax}, 100))),
	)
}

// headings creates the ids of one document's headings. It counts duplicates, to give each a numeric suffix.
type headings map[string]int

// Generate returns the id for a heading's text.
func (h headings) Generate(value []byte, _ ast.NodeKind) []byte {
	slug := headingSlug(string(value))
	h[slug]++
	if n := h[slug]; n > 1 {
		slug += "-" + strconv.Itoa(n-1)
	}
	return []byte(headingPrefix + slug)
}

// Put does nothing: documents can't set ids themselves.
func (h headings) Put([]byte) {}

// headingSlug turns a heading into an id as GitHub does: in lower case, with hyphens for
// spaces.
func headingSlug(words string) string {
	slug := strings.Map(func(c rune) rune {
		switch {
		case c == ' ', c == '-':
			return '-'
		case c == '_', unicode.IsLetter(c), unicode.IsNumber(c):
			return unicode.ToLower(c)
		}
		return -1
	}, strings.TrimSpace(words))
	if runes := []rune(slug); len(runes) > 80 {
		slug = string(runes[:80])
	}
	return cmp.Or(slug, "heading")
}

// fragments adds headingPrefix to links within the document (#name), so that they match the prefixed heading ids.
type fragments struct{}

// Transform changes the links of a document.
func (fragments) Transform(document *ast.Document, _ mdtext.Reader, _ parser.Context) {
	_ = ast.Walk(document, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // the walker returns no error
		link, isLink := n.(*ast.Link)
		if fragment, found := bytes.CutPrefix(linkDestination(link, isLink), []byte("#")); found && entering {
			link.Destination = []byte("#" + headingPrefix + strings.ToLower(string(fragment)))
		}
		return ast.WalkContinue, nil
	})
}

// directions lets the text of each top-level block decide its direction, which also moves bullets, columns and the bar
// of a quote to the right side.
type directions struct{}

// Transform marks the blocks of a document that has right-to-left text.
func (directions) Transform(document *ast.Document, source mdtext.Reader, _ parser.Context) {
	if !direction.HasRightToLeft(string(source.Source())) {
		return
	}
	for block := document.FirstChild(); block != nil; block = block.NextSibling() {
		block.SetAttributeString("dir", []byte("auto"))
	}
}

func linkDestination(link *ast.Link, isLink bool) []byte {
	if !isLink {
		return nil
	}
	return link.Destination
}

// blocks is a Markdown node renderer that highlights code blocks, and renders images as links.
type blocks struct {
	ctx  context.Context // of one document
	left int             // how many more tokens may be coloured
}

// RegisterFuncs registers the renderers of code, images and tasks.
func (b *blocks) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindFencedCodeBlock, b.renderFencedCode)
	r.Register(ast.KindCodeBlock, b.renderFencedCode)
	r.Register(ast.KindImage, b.renderImage)
	r.Register(extast.KindTaskCheckBox, renderCheckbox)
}

// renderCheckbox renders the checkbox of a task list item, with a label for screen readers.
func renderCheckbox(w util.BufWriter, _ []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	if !entering {
		return ast.WalkContinue, nil
	}
	box := `<input disabled="" type="checkbox" aria-label="to do"> `
	if t, ok := n.(*extast.TaskCheckBox); ok && t.IsChecked {
		box = `<input checked="" disabled="" type="checkbox" aria-label="done"> `
	}
	_, err := w.WriteString(box)
	return ast.WalkContinue, err
}

func (b *blocks) renderFencedCode(w util.BufWriter, source []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	if !entering {
		return ast.WalkContinue, nil
	}
	code := string(n.Lines().Value(source))
	language := ""
	if block, isFenced := n.(*ast.FencedCodeBlock); isFenced {
		language = string(block.Language(source))
	}
	block, coloured := highlight.RenderBlock(b.ctx, language, code, b.left)
	b.left -= coloured
	_, err := fmt.Fprintf(w, `<pre class="code" tabindex="0"><code>%s</code></pre>`, block)
	return ast.WalkContinue, err
}

func (b *blocks) renderImage(w util.BufWriter, _ []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	image, isImage := n.(*ast.Image)
	for above := n.Parent(); above != nil; above = above.Parent() {
		if above.Kind() == ast.KindLink {
			return ast.WalkContinue, nil // HTML has no links inside links, so only the text is shown
		}
	}
	var err error
	switch {
	case isImage && entering:
		_, err = fmt.Fprintf(w, `<a href="%s">Image: `, util.EscapeHTML(util.URLEscape(image.Destination, true)))
	case isImage:
		_, err = w.WriteString("</a>")
	}
	return ast.WalkContinue, err
}
