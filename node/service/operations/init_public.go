package operations

import (
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/node/openid"
	"ringbin/storage/meta"
	"ringbin/storage/quantity"
)

// SetupStep is something that a public service still lacks.
type SetupStep struct {
	Code    string `json:"code"`
	Text    string `json:"text"`
	Command string `json:"command"` // the arguments of the ringbin command that supplies it; "": it needs a node option
}

// modestFreeQuota is the largest free quota that does not count as undercutting the price.
const modestFreeQuota = 100 << 20

// publicSetup is what decides whether a visitor can become a customer.
type publicSetup struct {
	config          Config // of this node only
	settings        meta.Settings
	first           meta.Account
	hasPaymentToken bool
}

// missingSetupSteps needs no quorum, so that init cannot fail for lack of one after it has taken effect.
func (s *Service) missingSetupSteps(firstAccount string) ([]SetupStep, error) {
	first, _, err := s.fsm.Account(firstAccount)
	if err != nil {
		return nil, err
	}
	tokens, err := s.fsm.PaymentTokens()
	if err != nil {
		return nil, err
	}

	setup := publicSetup{config: s.config, settings: s.state.Settings(), first: first, hasPaymentToken: len(tokens) > 0}
	return setup.missingSteps(), nil
}

func (p publicSetup) missingSteps() (steps []SetupStep) {
	addIf := func(isMissing bool, code, text, command string) {
		if isMissing {
			steps = append(steps, SetupStep{code, text, command})
		}
	}
	s := p.settings

	providerOnly := p.config.OIDC.UserRole != ""
	providerSignsUp := p.config.OIDC.Issuer != "" && p.config.OIDC.FirstLogin == openid.FirstCreate
	hasPublicURL := strings.HasPrefix(strings.ToLower(p.config.PasteBaseURL), "https://")
	addIf(!hasPublicURL, "public_url",
		"A public HTTPS URL for login links. Set the option paste-base-url on every node.", "")
	addIf(p.config.SMTPHost == "", "mail_server",
		"A mail server for sign-up and warnings. Set the options smtp-host and smtp-from on every node.", "")
	addIf(providerOnly && !providerSignsUp, "sign_up",
		"Sign-up. oidc-user-role rules out links by email, so set oidc-first-login to create on every node.", "")
	addIf(s.EmailLogin != meta.EmailLoginSignUp && !providerOnly && !providerSignsUp, "sign_up",
		"Sign-up, which needs the mail server.", "settings set email_login=signup")
	addIf(!s.ExpiryDigest, "expiry_digest",
		"Warnings before content expires, which need the mail server.", "settings set expiry_digest=true")

	isBillingOn := s.PriceCentsPerGiB > 0
	addIf(isBillingOn && s.PaymentURL == "", "payment_url",
		"A payment page, where customers add funds.", "settings set payment_url=URL")
	addIf(isBillingOn && !p.hasPaymentToken, "payment_token",
		"A token for the script that records payments.", "admin payment-token create shop")
	addIf(isBillingOn && p.first.BalanceCents == 0, "balance",
		`A balance for your own account, without which "ringbin put" fails.`, "account deposit "+p.first.ID+" --amount-cents 1000 --reference first-credit")

	lowerQuota := "settings set free_quota_bytes=" + quantity.FormatSize(modestFreeQuota)
	freeBytes := s.FreeQuotaBytes
	isQuotaLower := s.QuotaBytes != 0 && s.QuotaBytes < freeBytes
	if freeBytes == 0 || isQuotaLower {
		freeBytes = s.QuotaBytes
	}
	addIf(freeBytes == 0, "free_quota",
		"A free quota: each account can store any amount in S3 without paying.", lowerQuota)
	addIf(isBillingOn && freeBytes > modestFreeQuota, "free_quota",
		"A smaller free quota: each account can keep "+humanize.IBytes(uint64(freeBytes))+" in S3 without paying.", lowerQuota)

	addIf(s.TermsURL == "", "terms_url", "Your terms of service.", "settings set terms_url=URL")
	addIf(s.Contact == "", "contact", "A contact for customers and abuse reports.", "settings set contact=EMAIL")
	return steps
}
