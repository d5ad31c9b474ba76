package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func (d *dialect) getSettings(w http.ResponseWriter, _ *http.Request, _ httprouter.Params, _ accounts.Caller) error {
	return d.writeSettings(w, d.s.Settings())
}

func (d *dialect) writeSettings(w http.ResponseWriter, s meta.Settings) error {
	if s.CORSOrigins == nil {
		s.CORSOrigins = []string{}
	}
	return rest.Respond(w, http.StatusOK, s)
}

func (d *dialect) setSettings(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	patch := meta.SettingsPatch{
		MaxUploadBytes: in.Int("max_upload_bytes"), PriceCentsPerGiB: in.Int("price_cents_per_gib_month"),
		RateKeyPerMinute: in.Int("rate_limit_key_per_minute"), RateIPPerMinute: in.Int("rate_limit_ip_per_minute"),
		CORSOrigins: in.Strings("cors_origins"), AdminAPI: in.Bool("admin_api"),
		QuotaBytes: in.Int("quota_bytes"), AnonymousQuotaBytes: in.Int("anonymous_quota_bytes"),
		Copies: toInt(in.Int("copies")), VoterTarget: toInt(in.Int("voter_target")),
		DeletionGraceSeconds: in.Int("deletion_grace_seconds"), ClockProofSeconds: in.Int("clock_proof_seconds"),
		Paste69:       web.Decode[meta.Paste69Patch](in, "paste69"),
		JSONBin:       web.Decode[meta.JSONBinPatch](in, "jsonbin"),
		PasteWizard:   web.Decode[meta.PasteWizardPatch](in, "pastewizard"),
		ConcurrentKey: in.Int("concurrent_requests_key"), ConcurrentIP: in.Int("concurrent_requests_ip"),
		FreeQuotaBytes: in.Int("free_quota_bytes"), AnonymousDailyBytes: in.Int("anonymous_daily_bytes"), UnlimitedOK: in.Bool("unlimited_ok"),
		HideAfterReports: in.Int("hide_after_reports"), HashBin: web.Decode[meta.HashBinPatch](in, "hashbin"),
		S3: web.Decode[meta.S3Patch](in, "s3"), Contact: in.String("contact"),
	}
	if err := in.Err(); err != nil {
		return err
	}
	if unknown := in.Unasked(); unknown != "" {
		return storage.Invalid("admin.setSettings", "invalid_parameter", unknown, "is not a setting")
	}
	s, err := d.s.SetSettings(r.Context(), c, patch)
	if err != nil {
		return err
	}
	return d.writeSettings(w, s)
}

// toInt converts an optional setting from int64 to int. To avoid overflow it clamps the value to [-1,
// 1<<30]. Neither bound is a valid setting, so validation still rejects a value that was clamped.
func toInt(v *int64) *int {
	if v == nil {
		return nil
	}
	n := int(min(max(*v, -1), 1<<30))
	return &n
}
