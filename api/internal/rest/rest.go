// Package rest holds the conventions that the HashBin API and the admin API share: JSON responses,
// pagination, idempotency keys, credentials, and the handlers for an account's keys.
package rest

import (
	"net/http"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node/fairshare"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Number of items on a page of a list.
const (
	PageDefault = 50
	PageMax     = 100
)

// RespondJSON sends v as JSON that caches must not store.
func RespondJSON(w http.ResponseWriter, status int, v any) error {
	w.Header().Set("Cache-Control", "no-store")
	return web.WriteJSON(w, status, v)
}

// ReadPage returns one page of a list, and the cursor of the next page. It calls the function `read`
// with the limit and the cursor from the query, and converts each item with the function `show`.
// It reserves memory for the response.
func ReadPage[T, J any](r *http.Request, read func(limit int, cursor string) (state.Page[T], error), show func(T) J) (items []J, next *string, err error) {
	limit, at, err := web.ParsePaging(r.URL.Query(), PageDefault, PageMax)
	if err != nil {
		return nil, nil, err
	}
	const copies = 3 // the items, the encoder's buffer and the response
	items, err = fairshare.Load(r.Context(), "rest.ReadPage", func(m *fairshare.Meter) ([]J, error) {
		page, err := read(limit, at)
		if err != nil {
			return nil, err
		}
		shown := make([]J, len(page.Items))
		for i, item := range page.Items {
			if shown[i] = show(item); !m.Add(int64(copies * len(web.EncodeJSON(shown[i])))) {
				break
			}
		}
		next = web.OrNull(page.Next)
		return shown, nil
	})
	return items, next, err
}

// FormatTime formats Unix milliseconds as RFC 3339, in UTC and whole seconds.
func FormatTime(ms int64) string {
	return time.UnixMilli(ms).UTC().Truncate(time.Second).Format(time.RFC3339)
}

// FormatTimeOrNull is like [FormatTime], but returns nil for 0.
func FormatTimeOrNull(ms int64) *string {
	if ms == 0 {
		return nil
	}
	return new(FormatTime(ms))
}

// ValueOr returns the value of an optional JSON member: *v, or the fallback `another` if v is nil.
func ValueOr[T any](v *T, another T) T {
	if v == nil {
		return another
	}
	return *v
}

// ParseIdempotency reads the Idempotency-Key. It returns nil if the request has none. Two requests with
// the same key count as the same request if method, path, query and body are equal.
func ParseIdempotency(r *http.Request, body string) (*state.Idempotency, error) {
	key, sent, ok := web.IdempotencyKey(r.Header)
	if !ok {
		return nil, storage.Invalid("rest.ParseIdempotency", errcode.InvalidHeader, "Idempotency-Key", "1 to 255 printable ASCII characters")
	}
	if !sent {
		return nil, nil // most requests have none
	}
	return &state.Idempotency{Key: key, Request: r.Method + " " + r.URL.EscapedPath() + "?" + r.URL.RawQuery + "\n" + body}, nil
}

// MarkReplayed sets the header Idempotency-Replayed if the argument `was` is true. The header shows the
// client that this answer belongs to an earlier request with the same Idempotency-Key.
func MarkReplayed(w http.ResponseWriter, was bool) {
	if was {
		w.Header().Set("Idempotency-Replayed", "true")
	}
}

// PathCID reads the CID in the path.
func PathCID(p httprouter.Params) (storage.CID, error) {
	cid, err := storage.ParseCID(p.ByName("cid"))
	if err != nil {
		e := storage.Invalid("rest.PathCID", errcode.InvalidCID, "cid", "")
		if reason, ok := err.(storage.CIDError); ok { //nolint:errorlint // ParseCID never wraps it
			e.Details["cid"] = string(reason)
		}
		return cid, e
	}
	return cid, nil
}

// PathCIDToChange is [PathCID] for a write. It returns KindPrecondition if If-Match or If-None-Match fails. The ETag of
// content is its CID, which never changes, so the check needs no transaction.
func PathCIDToChange(r *http.Request, p httprouter.Params) (storage.CID, error) {
	cid, err := PathCID(p)
	if err != nil {
		return cid, err
	}
	return cid, web.CheckConditions(r.Header, cid.String(), time.Time{})
}
