package hashbin

import (
	"net/http"
	"net/url"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *dialect) retention() content.Retention { return d.s.Content.Retention() }

// includesExpired reports whether a list is to include the expired uploads that can still be extended.
func includesExpired(r *http.Request) (bool, error) {
	text, sent, err := queryParameter(r, "include_expired")
	if err != nil {
		return false, err
	}
	if sent && text != "true" && text != "false" {
		return false, storage.Invalid("hashbin.includesExpired", errcode.InvalidParameter, "include_expired", "true or false")
	}
	return text == "true", nil
}

// listExpiring lists the caller's uploads, the earliest expiry first.
func (d *dialect) listExpiring(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	expired, err := includesExpired(r)
	if err != nil {
		return err
	}
	return respondWithItems(w, r, func(limit int, cursor string) (state.Page[meta.Reference], error) {
		return d.retention().ByExpiry(r.Context(), c, meta.UploadQuery{Cursor: cursor, Limit: limit, Expired: expired})
	})
}

// conditionalDays is another name for an extension's "days". The commands of 1.4.0 send it with conditions.
const conditionalDays = "conditional_days"

// requestedExtension returns the extension that a request describes. Its conditions can be in the query too, as those
// of an upload are.
func requestedExtension(cid storage.CID, in *web.Object, query url.Values) (content.Extension, error) {
	var faults headerFaults
	costMax := content.LowerLimit(in.IntMember(costMaxName), parseCostMax(query[costMaxName], &faults))
	if err := faults.err(); err != nil {
		return content.Extension{}, err
	}

	expiries := query["if_expires"]
	if text := in.StringMember("if_expires"); text != nil {
		expiries = append(expiries, *text)
	}
	days, err := requestedExtraDays(in)
	if err != nil {
		return content.Extension{}, err
	}

	ifExpires, err := parseIfExpires(expiries)
	return content.Extension{CID: cid, Days: days, CostMax: costMax, IfExpires: ifExpires}, err
}

// parseIfExpires returns the moment that all values of if_expires name, or 0 if there are none.
func parseIfExpires(values []string) (int64, error) {
	const op = "hashbin.parseIfExpires"
	var millis int64
	for _, text := range values {
		expires, err := time.Parse(time.RFC3339, text)
		if err != nil || expires.Unix() < 1 {
			return 0, storage.Invalid(op, errcode.InvalidParameter, "if_expires", "the upload's expiry, such as 2027-11-20T06:34:30Z")
		}
		if millis != 0 && millis != expires.UnixMilli() {
			return 0, storage.Invalid(op, errcode.InvalidParameter, "if_expires", "one value, in the body or in the query")
		}
		millis = expires.UnixMilli()
	}
	return millis, nil
}

func (d *dialect) getRenewal(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	ref, err := d.retention().Upload(r.Context(), c, cid)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, newOwnItemJSON(ref))
}

func (d *dialect) chooseRenewal(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	days := in.IntMember("days")
	if err := in.Err(); err != nil {
		return err
	}
	if in.Has(costMaxName) || r.URL.Query().Has(costMaxName) {
		return storage.Invalid("hashbin.chooseRenewal", errcode.InvalidParameter, costMaxName, "absent, because each renewal is charged at that day's price")
	}
	if days == nil || *days < 1 || *days > retentionMax {
		return storage.Invalid("hashbin.chooseRenewal", errcode.InvalidParameter, "days", "a positive multiple of 30, at most 36480")
	}
	return d.setRenewal(w, r, p, c, int(*days))
}

func (d *dialect) revokeRenewal(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return d.setRenewal(w, r, p, c, 0)
}

func (d *dialect) setRenewal(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller, days int) error {
	cid, err := rest.PathCIDToChange(r, p)
	if err != nil {
		return err
	}
	ref, err := d.retention().SetRenewal(r.Context(), c, cid, days)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, newOwnItemJSON(ref))
}
