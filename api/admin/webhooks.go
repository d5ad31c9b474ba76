package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
)

// webhookJSON describes a webhook to which the cluster posts S3 event notifications. Its token is never shown.
type webhookJSON struct {
	Name       string   `json:"name"`
	URL        string   `json:"url"`
	Token      bool     `json:"token"`              // whether the target has a token
	Waiting    int64    `json:"waiting"`            // events that it has not accepted yet
	Lost       int64    `json:"lost"`               // events that it never got
	Paused     bool     `json:"paused,omitempty"`   // since a restore
	Accounts   []string `json:"accounts,omitempty"` // that may use it; empty: all
	Overtaking bool     `json:"overtaking,omitempty"`
}

func (d *dialect) listWebhooks(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, err := d.s.Operations.Webhooks(r.Context(), c)
	if err != nil {
		return err
	}
	webhooks := make([]webhookJSON, len(all))
	for i, t := range all {
		webhooks[i] = webhookJSON{t.Name, t.URL, len(t.Sealed) > 0, t.Waiting, t.Lost, t.Paused, t.Accounts, t.Overtaking}
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]any{"targets": webhooks})
}

func (d *dialect) setWebhook(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	to, token := in.StringMember("url"), in.StringMember("token")
	options := operations.WebhookOptions{Accounts: in.StringListMember("accounts"), Overtaking: in.BoolMember("overtaking")}
	address, err := requiredMember("admin.setWebhook", in, to, "url")
	if err != nil {
		return err
	}
	if err := d.s.Operations.SetWebhook(r.Context(), c, p.ByName("name"), address, rest.ValueOr(token, ""), options); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]string{"name": p.ByName("name"), "url": address})
}

func (d *dialect) removeWebhook(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	if err := d.s.Operations.RemoveWebhook(r.Context(), c, p.ByName("name")); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]any{"name": p.ByName("name"), "removed": true})
}

type resumedJSON struct {
	Targets []string `json:"resumed"`
	Digest  bool     `json:"digest_resumed,omitempty"`
}

func (d *dialect) resumeWebhooks(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	digest, err := d.s.Operations.IsDigestPaused(r.Context(), c)
	if err != nil {
		return err
	}
	names, err := d.s.Operations.ResumeEvents(r.Context(), c)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, resumedJSON{Targets: append([]string{}, names...), Digest: digest})
}
