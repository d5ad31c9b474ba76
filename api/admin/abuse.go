package admin

import (
	"context"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/api/web/naming"
	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// detailsJSON describes, for the operator's abuse endpoints, what a URL on this site points to: a
// paste, a short link or uploaded content. Members that do not apply are null.
type detailsJSON struct {
	Link    string  `json:"link"` // path
	Kind    string  `json:"kind"`
	CID     *string `json:"cid"`
	Target  *string `json:"target"` // only for short links
	Name    *string `json:"name"`
	Account *string `json:"account_id"` // null: anonymous, or content that several accounts may have uploaded
	Created *string `json:"created"`
	Expires *string `json:"expires"` // null: never
	Private bool    `json:"private"`
	Blocked bool    `json:"blocked"`
}

func renderItemDetails(s meta.ItemDetails) detailsJSON {
	out := detailsJSON{
		Link: abuse.ItemPath(s.Item), Kind: s.Item.Kind.String(), Target: web.OrNull(s.Destination), Name: web.OrNull(s.Name),
		Account: web.OrNull(s.Account), Created: rest.FormatTimeOrNull(s.Created), Expires: rest.FormatTimeOrNull(s.Expires), Private: s.Private, Blocked: s.Blocked,
	}
	if s.Destination == "" {
		out.CID = new(s.CID.String())
	}
	return out
}

// takeDown blocks the content or short link at the URL in the request's "link". If "block" is false, it unblocks it.
func (d *dialect) takeDown(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	link, reason, block := in.StringMember("link"), in.StringMember("reason"), in.BoolMember("block")
	of, err := requiredMember("admin.takeDown", in, link, "link")
	if err != nil {
		return err
	}
	decision, err := d.s.Abuse.Block(r.Context(), c, of, rest.ValueOr(block, true), rest.ValueOr(reason, ""))
	if err != nil {
		return err
	}
	web.RecordOf(r).Unchanged = !decision.Recorded
	return rest.RespondJSON(w, http.StatusOK, struct {
		detailsJSON

		Unchanged   bool `json:"unchanged,omitempty"`
		ContentGone bool `json:"content_gone,omitempty"`
	}{renderItemDetails(decision.ItemDetails), !decision.Recorded, decision.Now.Gone})
}

// listReports lists the links that were reported for abuse and wait for the operator's decision.
// With the query parameter "link" it lists only that link.
func (d *dialect) listReports(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	limit, at, err := web.ParsePaging(r.URL.Query(), rest.PageDefault, rest.PageMax)
	if err != nil {
		return err
	}
	var page state.Page[meta.Waiting]
	var encrypted encryptedJSON
	if link := r.URL.Query().Get("link"); link != "" {
		page.Items = make([]meta.Waiting, 1)
		if page.Items[0], err = d.s.Abuse.ReportsOf(r.Context(), c, link); err == nil {
			encrypted, err = d.reviewEncrypted(r.Context(), c, page.Items[0].Item)
		}
	} else {
		page, err = d.s.Abuse.Reports(r.Context(), c, limit, at)
	}
	if err != nil {
		return err
	}
	type report struct {
		At      string  `json:"at"`
		Reason  string  `json:"reason"`
		Contact *string `json:"contact"`
	}
	type reported struct {
		detailsJSON
		encryptedJSON

		Hidden  bool     `json:"hidden"`
		Reports []report `json:"reports"` // the oldest first
	}
	out := struct {
		Reported []reported `json:"reported"`
		Next     *string    `json:"next_cursor"`
	}{Reported: make([]reported, 0, len(page.Items)), Next: web.OrNull(page.Next)}
	for _, item := range page.Items {
		one := reported{detailsJSON: renderItemDetails(item.Details), encryptedJSON: encrypted, Hidden: item.Hidden}
		for _, by := range item.Reports {
			one.Reports = append(one.Reports, report{rest.FormatTime(by.Time), by.Reason, web.OrNull(by.Contact)})
		}
		out.Reported = append(out.Reported, one)
	}
	return rest.RespondJSON(w, http.StatusOK, out)
}

// encryptedJSON describes an encrypted object, whose CID leads only to ciphertext. It is empty for other items.
type encryptedJSON struct {
	Encryption string `json:"encryption,omitempty"`
	Preview    string `json:"preview,omitempty"` // the beginning of a text
}

func (d *dialect) reviewEncrypted(ctx context.Context, c accounts.Caller, item meta.Item) (encryptedJSON, error) {
	const previewMax = 1024
	if item.Kind != meta.ItemObject {
		return encryptedJSON{}, nil
	}
	var n objects.Name
	n.Bucket, n.Key, n.Version = item.Object()
	mode, head, err := d.s.Objects.ReviewEncrypted(ctx, c, n, previewMax)
	return encryptedJSON{
		Encryption: map[meta.EncryptionMode]string{meta.WithClusterKey: "SSE-S3", meta.WithClientKey: "SSE-C"}[mode],
		Preview:    string(naming.Preview(head, "", len(head) == previewMax)),
	}, err
}

func (d *dialect) dismissReports(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	link, err := requiredMember("admin.dismissReports", in, in.StringMember("link"), "link")
	if err != nil {
		return err
	}
	details, err := d.s.Abuse.Dismiss(r.Context(), c, link, "")
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, renderItemDetails(details))
}

func (d *dialect) blockContent(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCIDToChange(r, p)
	if err != nil {
		return err
	}
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	block, reason := in.BoolMember("block"), in.StringMember("reason")
	if err := in.Err(); err != nil {
		return err
	}
	res, err := d.s.Content.BlockContent(r.Context(), c, cid, "", rest.ValueOr(block, true), rest.ValueOr(reason, ""))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		CID     string `json:"cid"`
		Blocked bool   `json:"blocked"`
	}{res.CID.String(), res.Blocked})
}

func (d *dialect) listTakedowns(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	type entry struct {
		CID     *string `json:"cid"`
		Target  *string `json:"target"` // the URL, if the entry is about short links; null if it is about content
		Blocked bool    `json:"blocked"`
		Reason  string  `json:"reason"`
		At      string  `json:"at"`
		Index   uint64  `json:"index"`
	}
	all, next, err := rest.ReadPage(r, func(limit int, at string) (state.Page[meta.Takedown], error) {
		return d.s.Content.Takedowns(r.Context(), c, limit, at)
	}, func(t meta.Takedown) entry {
		e := entry{Target: web.OrNull(t.Destination), Blocked: t.Block, Reason: t.Reason, At: rest.FormatTime(t.Time), Index: t.Index}
		if t.Destination == "" {
			e.CID = new(t.CID.String())
		}
		return e
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Takedowns []entry `json:"takedowns"`
		Next      *string `json:"next_cursor"`
	}{all, next})
}
