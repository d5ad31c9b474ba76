package pages

import (
	"cmp"
	"context"
	"html/template"
	"net/url"

	"ringbin/api/site"
	"ringbin/api/site/highlight"
	"ringbin/api/web/encrypted"
)

// TextMax is how many bytes of a paste's text a page shows. The page links to the
// rest.
const TextMax = 4 << 20

// markdownMax is the size of the largest Markdown document that is rendered. Larger
// ones are shown as source.
const markdownMax = 1 << 20

// viewPage is the input of a paste's template: the page, and its content as HTML.
type viewPage struct {
	Paste
	highlight.Listing

	Kind      string        // "text", "rendered", "encrypted", "image", "audio", "video", "pdf", "private" (media that the page can't load) or "none"
	Prose     template.HTML // Markdown, sanitised
	Truncated bool          // Text is only the start of the content
	Markdown  bool          // can be rendered, so the page shows the tabs
}

// viewOf decides how a paste is shown, and renders its content.
func (p *Pages) viewOf(ctx context.Context, page Paste) viewPage {
	v := viewPage{Paste: page, Kind: kindOf(page)}
	if v.Kind != "text" {
		return v
	}
	text := highlight.Text(page.Text)
	v.Truncated = page.Size > TextMax // page.Text may be longer or shorter, because it was converted to UTF-8
	v.Markdown = !v.Truncated && isMarkdown(page) && len(text) <= markdownMax
	if v.Markdown && page.Rendered {
		if prose, rendered := p.prose.Render(ctx, text); rendered {
			v.Kind, v.Prose = "rendered", prose
			return v
		}
	}
	v.Listing = p.code.List(ctx, text, highlight.Hint{Filename: page.Filename, Extension: page.Extension, MediaType: page.MediaType})
	return v
}

// preview returns the link preview that chat apps show for the paste. It returns nil for pastes that not
// everybody can read.
func (v viewPage) preview() *site.Preview {
	if v.Private || v.Kind == "encrypted" {
		return nil
	}
	p := &site.Preview{Link: v.Link(), Text: cmp.Or(site.Excerpt(v.Text), v.MediaType+", "+site.Size(v.Size))}
	if v.Kind == "image" {
		p.Image = v.Link() + "?raw" // not v.Raw(), because robots.txt disallows /raw/
	}
	return p
}

// Duplicate returns the link to the form for new pastes, pre-filled with this paste, or "" if the paste can't be
// duplicated. A private paste requires its owner's login, because the form does not accept an API key in the URL.
func (v viewPage) Duplicate() string {
	if v.Kind != "text" && v.Kind != "rendered" || v.Size > site.DraftMax || v.Private && !v.Mine {
		return ""
	}
	return v.Path("/?from=" + v.ID)
}

// kindOf returns how a paste's page displays it, such as "text", "image" or "none". For content that is
// not text, it goes by the stored media type and not by the bytes, because the browser does the same.
func kindOf(page Paste) string {
	kind, media := site.MediaKind(page.MediaType)
	if page.MediaType == "application/pdf" {
		kind, media = "pdf", true
	}
	switch {
	case encrypted.Is(page.Text):
		return "encrypted"
	case page.Text != nil:
		return "text"
	case media && page.Private && page.Visitor.Name == "":
		return "private" // an API key in a link would stay in the browser's history
	case media:
		return kind
	}
	return "none"
}

func isMarkdown(page Paste) bool {
	return page.MediaType == "text/markdown" || page.Extension == "md" || page.Extension == "markdown"
}

// suffix returns the paste's file extension with its dot, such as ".txt", or "" if the paste has none.
func (page Paste) suffix() string {
	if page.Extension == "" {
		return ""
	}
	return "." + page.Extension
}

// route returns a path of the paste: the prefix `word`, such as "/raw/", then the id and the extension.
func (page Paste) route(word string) string {
	return word + page.ID + page.suffix()
}

// own returns the link to one of the paste's routes. If the paste is private, it adds the API key of the request.
func (page Paste) own(route string, query url.Values) string {
	if page.Private && page.QueryKey != "" {
		query.Set("api_key", page.QueryKey)
	}
	if len(query) == 0 {
		return page.Path(route)
	}
	return page.Path(route) + "?" + query.Encode()
}

// Raw returns the link to the paste's raw content.
func (page Paste) Raw() string { return page.own(page.route("/raw/"), url.Values{}) }

// Download returns the link to the paste as a file.
func (page Paste) Download() string { return page.own(page.route("/download/"), url.Values{}) }

// Source returns the link to the page that shows the text without rendering it.
func (page Paste) Source() string { return page.own(page.route("/"), url.Values{}) }

// Rendering returns the link to the page with the text rendered.
func (page Paste) Rendering() string {
	return page.own(page.route("/"), url.Values{"view": {"rendered"}})
}

// Link returns the absolute URL of the paste.
func (page Paste) Link() string { return page.URL(page.route("/")) }

// Ready returns the "Your paste is ready" card, which shows the author of a new paste the link to share.
func (page Paste) Ready() site.Ready {
	route := "/delete/" + page.ID + "/" + page.DeleteKey
	card := site.Ready{
		Title: "Your paste is ready", Link: page.Link(), Delete: page.Path(route), Home: page.Path("/"),
		Facts: []string{"Anyone with the link can read it"}, Expires: page.Expires,
	}
	if encrypted.Is(page.Text) {
		card.Encrypted, card.Facts[0] = true, "Only the complete link opens it, and a lost link cannot be recovered"
	} else if page.Rendered {
		card.Link += "?view=rendered"
	}
	if page.Private {
		card.Facts[0] = "Only you can read it, after a login"
	}
	if page.Owned {
		card.Files = page.Path(site.DashboardPath + "/files")
	} else {
		card.Later = page.URL(route)
	}
	return card
}
