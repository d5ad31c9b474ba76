package dashboard

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/encrypted"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/notes"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// item is an item of a user (paste, note, upload, short link or bin), in the common form that lists show.
type item struct {
	Kind    string // such as kindPaste; also used in the URL path of its page
	What    string // the kind as a label for users, such as "short link"
	Name    string
	Link    string // absolute URL to share; "": nobody else can open it
	More    string // path of its page on the dashboard
	Size    int64  // bytes; 0: it has none
	Views   int64
	Uses    string // such as "5 views"
	Private bool
	Created int64
	Expires int64 // 0: never
	Burns   bool  // its first reader deletes it

	// These are only for uploads.
	Folder    string // path of its folder's page, or ""
	RenewDays int    // 0: it is not renewed automatically
	Unpaid    bool   // the balance has not covered its renewal
	Expired   bool
	Deadline  int64 // estimated end of its grace period; 0: unknown
}

// Action returns the label of the link to the item's page.
func (t item) Action() string {
	if t.Kind == kindObject {
		return "View"
	}
	if t.Expired {
		return "Extend"
	}
	return "Edit"
}

// IsShareable reports whether a list may offer the link for copying. That of an encrypted paste would lack its key,
// and a list can tell such a paste only by its name.
func (t item) IsShareable() bool {
	mayBeEncrypted := (t.Kind == kindPaste || t.Kind == kindNote) && t.Name == encrypted.Name
	return t.Link != "" && !mayBeEncrypted
}

// Badge returns the short label, such as "LINK" or "PDF", that shows the item's type in a list.
func (t item) Badge() string {
	switch t.Kind {
	case kindLink:
		return "LINK"
	case kindBin:
		return "JSON"
	case kindNote:
		return extensionBadge(t.Name, "TXT")
	}
	return extensionBadge(t.Name, "FILE")
}

// badgeMax is the maximum length of a badge, the short file type label (such as "PDF") beside an item in a list.
const badgeMax = 4

// extensionBadge returns the extension of a file name in capitals. If the extension is missing or too
// long, it returns the argument `otherwise`.
func extensionBadge(name, otherwise string) string {
	extension := strings.TrimPrefix(path.Ext(name), ".")
	if extension == "" || len(extension) > badgeMax {
		return otherwise
	}
	return strings.ToUpper(extension)
}

// Kinds of items that a user can own. They are the values of thing.Kind.
const (
	kindPaste  = "paste"
	kindNote   = "note"
	kindUpload = "upload"
	kindLink   = "link"
	kindBin    = "bin"
	kindObject = "object"
)

func pasteItem(v *forms.Visit, p meta.Paste) item {
	tail := p.ID
	if p.Extension != "" {
		tail += "." + p.Extension
	}
	return item{
		Kind: kindPaste, What: "paste", Name: p.Filename, Link: v.URL("/" + tail), More: "/dashboard/files/paste/" + p.ID, Size: p.CID.Size(),
		Views: p.Views, Uses: site.Pluralize(p.Views, "view", "views"), Private: p.Private, Created: p.Created, Expires: p.Expires,
	}
}

func noteItem(v *forms.Visit, n meta.Note) item {
	what, uses := "paste", site.Pluralize(n.Views, "view", "views")
	if n.Password != "" {
		what = "password-protected secret"
	}
	if n.Burn {
		what, uses = "secret", "burn after reading"
	}
	return item{
		Kind: kindNote, What: what, Name: cmp.Or(n.Title, "Paste "+n.Hash), Link: v.URL("/p/" + n.Hash), More: "/dashboard/files/note/" + n.Hash, Size: notes.TextSize(n),
		Views: n.Views, Uses: uses, Private: n.Privacy == meta.PrivacyPrivate, Created: n.Created, Expires: n.Expires, Burns: n.Burn,
	}
}

func uploadItem(v *forms.Visit, r meta.Reference) item {
	cid := r.CID.String()
	unnamed := cmp.Or(r.ContentType, "content") + " " + cid[:min(len(cid), 10)] + "…"
	t := item{
		Kind: kindUpload, What: "upload", Name: cmp.Or(r.Filename, unnamed), Link: uploadLink(v, r.CID, r.Filename),
		More: "/dashboard/files/upload/" + cid, Size: r.CID.Size(), Created: r.Uploaded, Expires: r.Expires,
		RenewDays: r.RenewDays, Unpaid: r.RenewalUnpaid, Expired: r.Expired,
	}
	if r.Expired {
		t.Link = ""
	}
	if folder := path.Dir(r.Filename); folder != "." {
		t.Folder = uploadFolderPath(folder)
	}
	return t
}

// uploadLink returns the URL to share. It carries the name to save the file under, because the node tells no reader
// what an owner has named the content.
func uploadLink(v *forms.Visit, cid storage.CID, filename string) string {
	link := v.URL("/" + cid.String())
	if filename == "" {
		return link
	}
	return link + "?" + url.Values{"filename": {path.Base(filename)}}.Encode()
}

func linkItem(v *forms.Visit, l meta.Link) item {
	return item{
		Kind: kindLink, What: "short link", Name: cmp.Or(l.Title, withoutScheme(l.Destination)), Link: v.URL("/u/" + l.ID), More: "/dashboard/links/" + l.ID,
		Uses: site.Pluralize(l.Clicks, "click", "clicks"), Created: l.Created, Expires: l.Expires,
	}
}

func binItem(v *forms.Visit, b meta.Bin) item {
	uses := "no old versions"
	if b.Versions > 0 {
		uses = site.Pluralize(b.Versions, "old version", "old versions")
	}
	return item{
		Kind: kindBin, What: "JSON bin", Name: cmp.Or(b.Name, "Bin "+b.ID), Link: v.URL("/v3/b/" + b.ID + "/latest"), More: "/dashboard/bins/" + b.ID,
		Uses: uses, Private: b.Private, Created: b.Created,
	}
}

// toItems converts items to the dashboard's common list entry type, item, by calling the function `of` on each.
func toItems[T any](v *forms.Visit, items []T, of func(*forms.Visit, T) item) []item {
	all := make([]item, len(items))
	for i, item := range items {
		all[i] = of(v, item)
	}
	return all
}

// accountItems converts items of several kinds.
func accountItems(v *forms.Visit, all meta.AccountItems) []item {
	return slices.Concat(toItems(v, all.Pastes, pasteItem), toItems(v, all.Links, linkItem), toItems(v, all.Notes, noteItem), toItems(v, all.Bins, binItem))
}

// uploadsMax is how many of an account's newest uploads are searched, or sorted by anything but their age and expiry.
const uploadsMax = 1000

// listUploads returns at least `wanted` of the caller's newest uploads, or all. `more` reports that it has omitted some.
func (d *Dashboard) listUploads(v *forms.Visit, wanted int) (all []item, more bool, err error) {
	if !v.Caller.May(accounts.Spend) {
		return nil, false, nil
	}
	all, err = lists.Read(v.R.Context(), func() (all []item, err error) {
		all, more, err = d.readUploads(v, wanted)
		return all, err
	}, func(i item) int { return len(i.Name) })
	return all, more, err
}

func (d *Dashboard) readUploads(v *forms.Visit, wanted int) (all []item, more bool, err error) {
	for cursor := ""; len(all) < wanted; {
		page, err := d.s.Content.References(v.R.Context(), v.Caller, state.PageMax, cursor)
		if err != nil {
			return nil, false, err
		}
		all = append(all, toItems(v, page.Items, uploadItem)...)
		if cursor = page.Next; cursor == "" {
			return all, false, nil
		}
	}
	return all, true, nil
}

// newestItems returns the n most recently created items, the newest first.
func newestItems(all []item, n int) []item {
	sorted := slices.SortedFunc(slices.Values(all), func(a, b item) int { return cmp.Compare(b.Created, a.Created) })
	return sorted[:min(n, len(sorted))]
}

// itemsExpiringBy returns the items that expire at or before the time `until`, the earliest first.
func itemsExpiringBy(all []item, until int64) []item {
	soon := slices.DeleteFunc(slices.Clone(all), func(t item) bool { return t.Expires == 0 || t.Expires > until })
	slices.SortFunc(soon, func(a, b item) int { return cmp.Compare(a.Expires, b.Expires) })
	return soon
}

// rows is the input of the template that renders a table of items.
type rows struct {
	Visit *forms.Visit
	Items []item
}
