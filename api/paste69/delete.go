package paste69

import (
	"net/http"
	"strings"

	"ringbin/api/paste69/pages"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// linkIDLength is the length of a generated short link id. Paste ids never have this length, unless
// the paste was imported.
const linkIDLength = 6

// isShortLink reports whether the id in the URL path names a short link rather than a paste. Generated link ids are
// recognized by their length. Other ids could be either a custom link id or a paste id, so they count as links only
// under /u/.
func (c *call) isShortLink() bool {
	if len(c.pasteID()) == linkIDLength {
		return !c.service().Pastes.OwnsPaste(c.caller, c.pasteID())
	}
	if !strings.HasPrefix(c.r.URL.Path, "/u/") {
		return false
	}
	_, err := c.service().Pastes.Link(c.r.Context(), c.pasteID())
	return err == nil
}

// deletePasteOrLink deletes a paste or a short link.
func (c *call) deletePasteOrLink() error {
	if c.isShortLink() {
		return c.deleteLink()
	}
	return c.deletePaste()
}

func (c *call) deletePaste() error {
	if err := c.checkPasteConditions(c.callerForDeletion()); err != nil {
		return err
	}
	err := c.service().Pastes.DeletePaste(c.r.Context(), c.callerForDeletion(), c.pasteID(), c.deleteKeyFromRequest())
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noPaste)); err != nil {
		return err
	}
	return c.respondDeleted("Paste deleted successfully", false)
}

func (c *call) deleteLink() error {
	if err := c.checkLinkConditions(); err != nil {
		return err
	}
	err := c.service().Pastes.DeleteLink(c.r.Context(), c.callerForDeletion(), c.pasteID(), c.deleteKeyFromRequest())
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noLink)); err != nil {
		return err
	}
	return c.respondDeleted("URL deleted successfully", true)
}

// callerForDeletion returns the identity under which a deletion runs. If the URL path has a delete key, that
// identity is anonymous, and any API key is ignored.
func (c *call) callerForDeletion() accounts.Caller {
	if c.params.ByName("key") != "" {
		return accounts.Caller{}
	}
	return c.caller
}

func (c *call) respondDeleted(message string, link bool) error {
	if c.r.Method == http.MethodPost && isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Deleted{Site: c.siteData(), ID: c.pasteID(), Link: link})
	}
	return c.respondWithMessage(message)
}

// serveDeleteConfirmation shows a page that names the paste or short link behind a delete URL, and asks for
// confirmation. It never deletes, because bots open the links in chat messages and emails. Clients other than browsers
// get an error.
func (c *call) serveDeleteConfirmation() error {
	if c.isShortLink() {
		return c.confirmLinkDeletion()
	}
	return c.confirmPasteDeletion()
}

func (c *call) confirmPasteDeletion() error {
	p, err := c.service().Pastes.CheckPasteKey(c.r.Context(), c.pasteID(), c.deleteKeyFromRequest())
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noPaste)); err != nil {
		return err
	}
	return c.showConfirmPage(pages.Confirm{ID: p.ID, Name: p.Filename, Size: p.CID.Size(), Created: p.Created, Expires: p.Expires})
}

func (c *call) confirmLinkDeletion() error {
	l, err := c.service().Pastes.CheckLinkKey(c.r.Context(), c.pasteID(), c.deleteKeyFromRequest())
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noLink)); err != nil {
		return err
	}
	return c.showConfirmPage(pages.Confirm{ID: l.ID, Link: true, Name: l.Destination, Created: l.Created, Expires: l.Expires})
}

func (c *call) showConfirmPage(page pages.Confirm) error {
	if isBrowser(c.r) {
		page.Site, page.DeleteKey = c.siteData(), c.deleteKeyFromRequest()
		return c.d.pages.Show(c.w, c.r, page)
	}
	c.w.Header().Set("Allow", "DELETE, POST")
	return &storage.Error{Op: "paste69.serveDeleteConfirmation", Kind: storage.KindInvalid, Text: textNotDeleted, Err: web.ErrMethodNotAllowed}
}
