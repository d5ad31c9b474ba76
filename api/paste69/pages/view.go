package pages

import (
	"cmp"
	"context"
	"html/template"
	"net/url"

	"ringbin/api/site"
	"ringbin/api/site/deletion"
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

// renderView decides how a paste is shown, and renders its content.
func (p *Pages) renderView(ctx context.Context, page Paste) viewPage {
	v := viewPage{Paste: page, Kind: displayKind(page)}
	if v.Kind != "text" {
		return v
	}
	text := highlight.NormalizeText(page.Text)
	v.Truncated = page.Size > TextMax // page.Text may be longer or shorter, because it was converted to UTF-8
	v.Markdown = !v.Truncated && isMarkdown(page) && len(text) <= markdownMax
	if v.Markdown && page.Rendered {
		if prose, rendered := p.prose.Render(ctx, text); rendered {
			v.Kind, v.Prose = "rendered", prose
			return v
		}
	}
	hint := highlight.Hint{Filename: page.Filename, Extension: page.Extension, MediaType: page.MediaType, Source: page.ID}
	v.Listing = p.code.RenderListing(ctx, text, hint)
	return v
}

// linkPreview returns the link preview that chat apps show for the paste. It returns nil for pastes that not
// everybody can read.
func (v viewPage) linkPreview() *site.Preview {
	if v.Private || v.Kind == "encrypted" {
		return nil
	}
	p := &site.Preview{Link: v.Link(), Text: cmp.Or(site.Excerpt(v.Text), v.MediaType+", "+site.FormatSize(v.Size))}
	if v.Kind == "image" {
		p.Image = v.Link() + "?raw" // not v.Raw(), because robots.txt disallows /raw/
	}
	return p
}

// DuplicateURL returns the link to the form for new pastes, pre-filled with this paste, or "" if the paste can't be
// duplicated. A private paste requires its owner's login, because the form does not accept an API key in the URL.
func (v viewPage) DuplicateURL() string {
	if v.Kind != "text" && v.Kind != "rendered" || v.Size > site.DraftMax || v.Private && !v.Mine {
		return ""
	}
	return v.Path("/?from=" + v.ID)
}

// displayKind returns how a paste's page displays it, such as "text", "image" or "none". For content that is
// not text, it goes by the stored media type and not by the bytes, because the browser does the same.
func displayKind(page Paste) string {
	kind, media := site.MediaKind(page.MediaType)
	if page.MediaType == "application/pdf" {
		kind, media = "pdf", true
	}
	switch {
	case encrypted.IsEncrypted(page.Text):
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

// dottedExtension returns the paste's file extension with its dot, such as ".txt", or "" if the paste has none.
func (page Paste) dottedExtension() string {
	if page.Extension == "" {
		return ""
	}
	return "." + page.Extension
}

// routePath returns a path of the paste: the prefix `word`, such as "/raw/", then the id and the extension.
func (page Paste) routePath(word string) string {
	return word + page.ID + page.dottedExtension()
}

// routeURL returns the link to one of the paste's routes. If the paste is private, it adds the API key of the request.
func (page Paste) routeURL(route string, query url.Values) string {
	if page.Private && page.QueryKey != "" {
		query.Set("api_key", page.QueryKey)
	}
	if len(query) == 0 {
		return page.Path(route)
	}
	return page.Path(route) + "?" + query.Encode()
}

// RawURL returns the link to the paste's raw content.
func (page Paste) RawURL() string { return page.routeURL(page.routePath("/raw/"), url.Values{}) }

// DownloadURL returns the link to the paste as a file.
func (page Paste) DownloadURL() string {
	return page.routeURL(page.routePath("/download/"), url.Values{})
}

// SourceURL returns the link to the page that shows the text without rendering it.
func (page Paste) SourceURL() string { return page.routeURL(page.routePath("/"), url.Values{}) }

// RenderedURL returns the link to the page with the text rendered.
func (page Paste) RenderedURL() string {
	return page.routeURL(page.routePath("/"), url.Values{"view": {"rendered"}})
}

// Link returns the absolute URL of the paste.
func (page Paste) Link() string { return page.URL(page.routePath("/")) }

// ReadyCard returns the "Your paste is ready" card, which shows the author of a new paste the link to share.
func (page Paste) ReadyCard() site.Ready {
	route := "/delete/" + page.ID + "/" + page.DeleteKey
	card := site.Ready{
		Title: "Your paste is ready", Link: page.Link(), Home: page.Path("/"),
		Facts: []string{"Anyone with the link can read it"}, Expires: page.Expires,
		Delete: deletion.FinalForm(deletion.Quote(page.Filename), page.Path(route)), // undo keeps nothing that a delete link removes
	}
	if encrypted.IsEncrypted(page.Text) {
		card.Encrypted, card.Facts[0] = true, "Only the complete link opens it, and a lost link cannot be recovered"
	} else if page.Rendered {
		card.Link += "?view=rendered"
	}
	if page.Private {
		card.Facts[0] = "Only you can read it, when you are logged in"
	}
	if page.Owned {
		card.Files = page.Path(site.DashboardPath + "/files")
	} else {
		card.Later = page.URL(route)
	}
	return card
}
