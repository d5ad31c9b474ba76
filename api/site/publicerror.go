package site

import (
	"embed"
	"io"
	"net/http"
	"sync"

	"ringbin/api/web"
	"ringbin/node"
)

// problemPages has only the error page, for the APIs that have no pages of their own.
var problemPages = sync.OnceValues(func() (*Pages, error) { return ParseTemplates(embed.FS{}, "", nil) })

// ShowPublicError is [Pages.ShowError] for an API without pages.
func ShowPublicError(w http.ResponseWriter, r *http.Request, s *node.Service, problem Problem, err error) error {
	pages, parseErr := problemPages()
	if parseErr != nil {
		return parseErr
	}

	cfg, settings := s.Config(), s.Settings()
	at := Site{Base: BaseAddress(r, cfg, cfg.PasteBaseURL).Base, Contact: settings.Contact, Offer: OfferOf(settings)}
	return pages.ShowError(w, r, at, problem, err)
}

// unframedHead precedes the error page where it has no layout.
const unframedHead = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>The link does not work</title>
`

// ShowUnframedError responds with the error page without the layout. It is for hosts and ports that serve only buckets,
// where the layout's links and assets would be users' objects.
func ShowUnframedError(w http.ResponseWriter, problem Problem) error {
	pages, err := problemPages()
	if err != nil {
		return err
	}
	sheet, err := pages.sheets["problem"]()
	if err != nil {
		return err
	}

	problem.RequestID = w.Header().Get("X-Request-Id")
	text, err := web.Render(func(out io.Writer) error { return sheet.ExecuteTemplate(out, "main", problem) })
	if err != nil {
		return err
	}

	SetPageHeaders(w.Header())
	w.WriteHeader(problem.Status)
	_, _ = io.WriteString(w, unframedHead) // fails only if the client is gone
	_ = text.Send(w)
	return nil
}
