package hashbin

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// queryParameter returns a query parameter, or an error if it is repeated or badly escaped. In a read, URL.Query would
// silently drop the latter.
func queryParameter(r *http.Request, name string) (text string, sent bool, err error) {
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if key, _ = url.QueryUnescape(key); key != name {
			continue
		}
		if text, err = url.QueryUnescape(value); err != nil || sent {
			return "", false, storage.Invalid("hashbin.queryParameter", errcode.InvalidParameter, name, web.OneEscapedValue)
		}
		sent = true
	}
	return text, sent, nil
}

// namedJSON holds the extra members of the response to an upload that was stored under a filename.
type namedJSON struct {
	Filename string `json:"filename,omitempty"`
	Former   string `json:"former_cid,omitempty"` // the content that had the filename before
}

func newNamedJSON(got meta.UploadResult) namedJSON {
	n := namedJSON{Filename: got.Filename}
	if got.Former != nil {
		n.Former = got.Former.String()
	}
	return n
}

// ownItemJSON is an upload as its owner sees it in a list. Only the owner's lists contain filenames.
type ownItemJSON struct {
	itemJSON

	Filename string `json:"filename,omitempty"`
	More     bool   `json:"more_filenames,omitempty"`

	RenewalDays   int  `json:"renewal_days,omitempty"`
	RenewalUnpaid bool `json:"renewal_unpaid,omitempty"`
	KeptWhileLost bool `json:"kept_while_lost,omitempty"`
}

func newOwnItemJSON(ref meta.Reference) ownItemJSON {
	item := newItemJSON(ref.CID, ref.Uploaded, ref.Expires, ref.ContentType)
	if ref.Expired {
		item.Status = "expired"
	}
	return ownItemJSON{item, ref.Filename, ref.MoreFilenames, ref.RenewDays, ref.RenewalUnpaid, ref.KeptWhileLost}
}

// respondWithItems responds with one page of the list of the caller's uploads.
func respondWithItems(w http.ResponseWriter, r *http.Request, read func(limit int, cursor string) (state.Page[meta.Reference], error)) error {
	items, next, err := rest.ReadPage(r, read, newOwnItemJSON)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Items []ownItemJSON `json:"items"`
		Next  *string       `json:"next_cursor"`
	}{items, next})
}

// listFiles lists the caller's uploads by filename.
func (d *dialect) listFiles(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	prefix, _, err := queryParameter(r, "prefix")
	if err != nil {
		return err
	}
	expired, err := includesExpired(r)
	if err != nil {
		return err
	}
	return respondWithItems(w, r, func(limit int, cursor string) (state.Page[meta.Reference], error) {
		return d.retention().Files(r.Context(), c, meta.UploadQuery{Prefix: prefix, Cursor: cursor, Limit: limit, Expired: expired})
	})
}
