package paste69

import (
	"net/http"
	"strings"

	"ringbin/api/paste69/pages"
	"ringbin/api/web"
	"ringbin/node/accounts"
	"ringbin/storage"
)

// linkIDLength is the length of a short link's id, unless its owner chose it. Only imported pastes have
// ids of this length.
const linkIDLength = 6

// isLink reports whether the id in the path belongs to a short link and not to a paste. A link's custom
// id may look like a paste's id, so such an id counts as a link only in paths that begin with /u/.
func (c *call) isLink() bool {
	if len(c.pasteID()) == linkIDLength {
		return !c.service().Pastes.OwnsPaste(c.caller, c.pasteID())
	}
	if !strings.HasPrefix(c.r.URL.Path, "/u/") {
		return false
	}
	_, err := c.service().Pastes.Link(c.r.Context(), c.pasteID())
	return err == nil
}

// delete deletes a paste or a short link.
func (c *call) delete() error {
	if c.isLink() {
		return c.deleteLink()
	}
	return c.deletePaste()
}

func (c *call) deletePaste() error {
	err := c.service().Pastes.DeletePaste(c.r.Context(), c.deleter(), c.pasteID(), c.deleteKey())
	if err := c.byDeleteKey(c.named(err, noPaste)); err != nil {
		return err
	}
	return c.deleted("Paste deleted successfully", false)
}

func (c *call) deleteLink() error {
	err := c.service().Pastes.DeleteLink(c.r.Context(), c.deleter(), c.pasteID(), c.deleteKey())
	if err := c.byDeleteKey(c.named(err, noLink)); err != nil {
		return err
	}
	return c.deleted("URL deleted successfully", true)
}

// deleter returns the caller for a deletion. If the path has a delete key, the API key is ignored
// and the caller is anonymous.
func (c *call) deleter() accounts.Caller {
	if c.params.ByName("key") != "" {
		return accounts.Caller{}
	}
	return c.caller
}

func (c *call) deleted(message string, link bool) error {
	if c.r.Method == http.MethodPost && isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Deleted{Site: c.site(), ID: c.pasteID(), Link: link})
	}
	return c.done(message)
}

// confirm shows a page that names the paste or short link behind a delete URL, and asks for confirmation. It never
// deletes, because bots open the links in chat messages and emails. Clients other than browsers get an error.
func (c *call) confirm() error {
	if c.isLink() {
		return c.confirmLink()
	}
	return c.confirmPaste()
}

func (c *call) confirmPaste() error {
	p, err := c.service().Pastes.CheckPasteKey(c.r.Context(), c.pasteID(), c.deleteKey())
	if err := c.byDeleteKey(c.named(err, noPaste)); err != nil {
		return err
	}
	return c.askToConfirm(pages.Confirm{ID: p.ID, Name: p.Filename, Size: p.CID.Size(), Created: p.Created, Expires: p.Expires})
}

func (c *call) confirmLink() error {
	l, err := c.service().Pastes.CheckLinkKey(c.r.Context(), c.pasteID(), c.deleteKey())
	if err := c.byDeleteKey(c.named(err, noLink)); err != nil {
		return err
	}
	return c.askToConfirm(pages.Confirm{ID: l.ID, Link: true, Name: l.Target, Created: l.Created, Expires: l.Expires})
}

func (c *call) askToConfirm(page pages.Confirm) error {
	if isBrowser(c.r) {
		page.Site, page.DeleteKey = c.site(), c.deleteKey()
		return c.d.pages.Show(c.w, c.r, page)
	}
	c.w.Header().Set("Allow", "DELETE, POST")
	return &storage.Error{Op: "paste69.confirm", Kind: storage.KindInvalid, Text: textNotDeleted, Err: web.ErrMethodNotAllowed}
}
