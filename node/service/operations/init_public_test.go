package operations

import (
	"strings"
	"testing"

	"ringbin/node/openid"
	"ringbin/storage/meta"
)

func TestMissingSetupSteps(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		want   string
		change func(*publicSetup)
	}{
		{"", func(*publicSetup) {}},
		{"public_url", func(p *publicSetup) { p.config.PasteBaseURL = "http://a.example" }},
		{"sign_up", func(p *publicSetup) { p.settings.EmailLogin = meta.EmailLoginOnly }},
		{"", func(p *publicSetup) {
			p.settings.EmailLogin = ""
			p.config.OIDC = openid.Config{Issuer: "https://id.example", FirstLogin: openid.FirstCreate}
		}},
		{"payment_url", func(p *publicSetup) { p.settings.PaymentURL = "" }},
		{"payment_token", func(p *publicSetup) { p.hasPaymentToken = false }},
		{"balance", func(p *publicSetup) { p.first.BalanceCents = 0 }},
		{"free_quota", func(p *publicSetup) { p.settings.FreeQuotaBytes++ }},
		{"", func(p *publicSetup) { p.settings.FreeQuotaBytes, p.settings.QuotaBytes = 0, 1<<20 }},
		{"public_url mail_server sign_up expiry_digest free_quota terms_url contact", func(p *publicSetup) { *p = publicSetup{} }},
	} {
		setup := publicSetup{
			config: Config{PasteBaseURL: "https://a.example", SMTPHost: "mail.example"},
			settings: meta.Settings{
				PriceCentsPerGiB: 3, FreeQuotaBytes: modestFreeQuota, EmailLogin: meta.EmailLoginSignUp, ExpiryDigest: true,
				PaymentURL: "https://a.example/pay", TermsURL: "https://a.example/terms", Contact: "ann@a.example",
			},
			first: meta.Account{BalanceCents: 1}, hasPaymentToken: true,
		}
		tt.change(&setup)

		var codes []string
		for _, step := range setup.missingSteps() {
			codes = append(codes, step.Code)
		}
		if got := strings.Join(codes, " "); got != tt.want {
			t.Errorf("case %d: got %q, want %q", i, got, tt.want)
		}
	}
}
