package operations

import (
	"context"
	"errors"
	"net/mail"
	"net/netip"
	"slices"
	"strings"

	"ringbin/node/health"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/printable"
	"ringbin/node/mailbox"
	"ringbin/node/origin"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// SetSettings changes settings for the whole cluster, and returns all settings.
// Only the operator may call it. It refuses a change of erasure_coding or s3.encryption as [Service.PlanSettings] does.
func (s *Service) SetSettings(ctx context.Context, c accounts.Caller, p meta.SettingsPatch) (meta.Settings, error) {
	if err := accounts.RequireOperator("operations.SetSettings", c); err != nil {
		return meta.Settings{}, err
	}

	p = withBareContact(p)
	if name := malformedSetting(p); name != "" {
		return meta.Settings{}, s.state.Settings().InvalidSettingError(p, name)
	}
	if err := s.checkMailSettings(ctx, p); err != nil {
		return meta.Settings{}, err
	}

	if needsPlan(p) {
		var err error
		p, err = s.preparePatch(ctx, c, p)
		if err != nil {
			return meta.Settings{}, err
		}
	}

	s.recordUndoChoice(ctx, p)
	all, err := state.Submit[meta.Settings](ctx, s.state, c, meta.SetSettings{Patch: p})
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Code == errcode.InvalidParameter {
		if _, known := meta.FindSetting(e.Field); known {
			err = s.state.Settings().InvalidSettingError(p, e.Field)
		}
	}

	if err == nil {
		s.warnOfUnusableOrigins(p)
	}
	return all, err
}

// withBareContact returns a patch whose contact has no display name, because pages make a mailto link of it.
func withBareContact(p meta.SettingsPatch) meta.SettingsPatch {
	if p.Contact == nil {
		return p
	}
	if address := mailbox.Address(*p.Contact); isEmailAddress(address) {
		p.Contact = &address
	}
	return p
}

// warnOfUnusableOrigins logs the entries that match no origin. They are not refused, because scripts may set them.
func (s *Service) warnOfUnusableOrigins(p meta.SettingsPatch) {
	lists := map[string]*[]string{"cors_origins": p.CORSOrigins}
	if p.Paste69 != nil {
		lists["paste69.cors_origins"] = p.Paste69.CORSOrigins
	}

	for name, entries := range lists {
		if entries == nil {
			continue
		}
		for _, entry := range *entries {
			if !origin.CanMatch(entry) {
				s.logger.Warn("a setting has an entry that is not an origin", "setting", name, "entry", entry,
					"do", "give each origin as its own entry, such as https://app.example, with at most one *")
			}
		}
	}
}

// needsPlan reports whether a patch names a setting whose change depends on more than its value.
func needsPlan(p meta.SettingsPatch) bool {
	return p.ErasureCoding != nil || wantedEncryption(p) != nil
}

// preparePatch plans a patch, and creates what it needs. The result omits planned settings that keep their value: they
// then need no feature level, and cannot undo a concurrent change unchecked.
func (s *Service) preparePatch(ctx context.Context, c accounts.Caller, p meta.SettingsPatch) (meta.SettingsPatch, error) {
	plan, err := s.PlanSettings(ctx, c, p)
	if err != nil {
		return p, err
	}

	if plan.ErasureCoding == nil {
		p.ErasureCoding = nil
	}

	switch to := wantedEncryption(p); {
	case to == nil:
	case plan.Encryption == nil:
		others := *p.S3
		others.Encryption = nil
		p.S3 = &others
	case to.IsOn():
		return p, s.prepareEncryption(ctx)
	}
	return p, nil
}

// SettingsPlan describes what a change of settings would do, beyond changing their values.
type SettingsPlan struct {
	ErasureCoding *health.CodingPlan `json:"erasure_coding,omitempty"` // nil: the scheme stays the same
	Encryption    *EncryptionPlan    `json:"encryption,omitempty"`     // nil: s3.encryption stays the same
	Grace         *GracePlan         `json:"deletion_grace,omitempty"` // nil: the grace period gets no shorter
	Copies        *CopiesPlan        `json:"copies,omitempty"`         // nil: content gets no fewer replicas
}

// PlanSettings returns the effects of a patch, or the error with which [Service.SetSettings] would refuse it. It changes
// nothing. Only the operator may call it.
func (s *Service) PlanSettings(ctx context.Context, c accounts.Caller, p meta.SettingsPatch) (plan SettingsPlan, err error) {
	if err := accounts.RequireOperator("operations.PlanSettings", c); err != nil {
		return plan, err
	}

	p = withBareContact(p)
	if name := malformedSetting(p); name != "" {
		return plan, s.state.Settings().InvalidSettingError(p, name)
	}

	if needsPlan(p) || p.DeletionGraceSeconds != nil || p.Copies != nil {
		if err := s.reads.CatchUp(ctx); err != nil { // another node may just have changed the setting
			return plan, err
		}
	}
	if err := s.checkMailSettings(ctx, p); err != nil {
		return plan, err
	}

	now := s.state.Settings()
	if err := now.CheckPatch(p); err != nil {
		return plan, err
	}

	if to := p.DeletionGraceSeconds; to != nil && *to < now.DeletionGraceSeconds {
		plan.Grace, err = s.planGrace(now.DeletionGraceSeconds, *to)
		if err != nil {
			return plan, err
		}
	}

	if p.Copies != nil {
		plan.Copies = s.planCopies(*p.Copies)
	}

	if to := wantedEncryption(p); to != nil && to.String() != now.S3.Encryption.String() {
		plan.Encryption, err = s.planEncryption(ctx, *to)
		if err != nil {
			return plan, err
		}
	}

	if p.ErasureCoding != nil && p.ErasureCoding.Scheme() != now.ErasureCoding.Scheme() {
		plan.ErasureCoding, err = s.planCoding(ctx, p)
	}
	return plan, err
}

// malformedSetting returns the name of a setting with an invalid network, URL or email address, or "". Apply does not
// check these, because it must not depend on a library's parser. It also accepts an empty scheme or encryption, which no operator means.
func malformedSetting(p meta.SettingsPatch) string {
	switch {
	case p.Paste69 != nil && hasMalformedNetwork(p.Paste69.FetchDeny):
		return "paste69.fetch_deny"
	case wantedKeysMode(p) != nil && !meta.IsKeysMode(*p.Paste69.KeysMode):
		return "paste69.keys_mode"
	case p.PasteWizard != nil && isMalformedBaseURL(p.PasteWizard.BaseURL):
		return "pastewizard.base_url"
	case isMalformedBaseURL(p.Contact) && !isEmailAddress(*p.Contact):
		return "contact"
	case isMalformedLink(p.PaymentURL), p.PaymentURL != nil && accounts.HasUnknownPlaceholder(*p.PaymentURL):
		return "payment_url"
	case isMalformedLink(p.TermsURL):
		return "terms_url"
	case p.ErasureCoding != nil && !p.ErasureCoding.IsValid():
		return "erasure_coding"
	case wantedEncryption(p) != nil && !p.S3.Encryption.IsValid():
		return "s3.encryption"
	}
	return ""
}

// hasMalformedNetwork reports whether a setting is changed to a list with an entry that is not a network.
func hasMalformedNetwork(networks *[]string) bool {
	if networks == nil {
		return false
	}
	return slices.ContainsFunc(*networks, func(network string) bool {
		_, err := netip.ParsePrefix(network)
		return err != nil
	})
}

// isMalformedBaseURL reports whether a setting is changed to something other than "" or a URL without a query.
func isMalformedBaseURL(text *string) bool {
	return text != nil && *text != "" && !addresses.IsBaseURL(*text)
}

// isMalformedLink reports whether a setting is changed to something other than "" or the URL of a web page, which may
// have a query and a fragment.
func isMalformedLink(link *string) bool {
	if link == nil || *link == "" {
		return false
	}

	page, _, _ := strings.Cut(*link, "#")
	page, _, _ = strings.Cut(page, "?")
	return !addresses.IsBaseURL(page) || strings.Contains(*link, " ") || printable.Text(*link) != *link
}

// DefaultSettings returns the settings that a new cluster would get on the current members' disks.
func (s *Service) DefaultSettings() meta.Settings {
	return meta.NewClusterSettings(s.manager.SmallestVolume())
}

// ResetSettings gives the named settings their values in [Service.DefaultSettings], and returns all settings.
// Only the operator may call it.
func (s *Service) ResetSettings(ctx context.Context, c accounts.Caller, names []string) (meta.Settings, error) {
	p, err := s.state.Settings().ResetPatch(names, s.DefaultSettings())
	if err != nil {
		return meta.Settings{}, err
	}
	return s.SetSettings(ctx, c, p)
}

// isEmailAddress reports whether text is a bare email address, without a display name.
func isEmailAddress(text string) bool {
	a, err := mail.ParseAddress(text)
	return err == nil && a.Address == text
}
