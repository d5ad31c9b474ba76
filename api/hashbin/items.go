package hashbin

import (
	"math"
	"net/http"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/transfer"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// getQuota responds with the account's quotas and the price. A client uses them to check whether an import will fit.
func (d *dialect) getQuota(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	quotas, err := d.s.Transfer.Quotas(r.Context(), c)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Account string           `json:"account_id"`
		Quotas  []rest.QuotaJSON `json:"quotas"`
		Price   int64            `json:"price_cents_per_gib_month"`
	}{c.Account, rest.RenderQuotas(quotas), d.s.Settings().PriceCentsPerGiB})
}

func (d *dialect) listItems(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	page, err := d.s.Transfer.Items(r.Context(), c, transfer.Kind(p.ByName("kind")), r.URL.Query().Get("cursor"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Items []transfer.Item `json:"items"`
		Next  *string         `json:"next_cursor"`
	}{append([]transfer.Item{}, page.Items...), web.OrNull(page.Next)})
}

func (d *dialect) readItem(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	text := r.URL.Query().Get("version")
	version, ok := web.ParseUint(text, math.MaxInt32)
	if text != "" && !ok {
		return storage.Invalid("hashbin.readItem", errcode.InvalidParameter, "version", "a non-negative integer")
	}
	content, err := d.s.Transfer.Content(r.Context(), c, transfer.Kind(p.ByName("kind")), p.ByName("id"), version)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // it was only read
	w.Header().Set("Content-Type", rawType)
	w.Header().Set("Cache-Control", "no-store")
	web.SetContentPolicy(w.Header(), web.OnSite)
	return web.ServeContent(w, r, content, time.Time{})
}
