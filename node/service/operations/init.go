package operations

import (
	"context"

	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Initialized is the result of [Service.Init].
type Initialized struct {
	meta.InitResult

	Warnings []string    // ways in which uninvited people can still get an account on a private server
	Missing  []SetupStep // what a public service still lacks
}

// Init creates the first account of a new cluster, as [accounts.Service.Init] describes. It also changes the
// settings to those of a private server, or with a.Public lets visitors request keys by mail.
func (s *Service) Init(ctx context.Context, c accounts.Caller, a accounts.FirstAccount) (done Initialized, err error) {
	var settings meta.SettingsPatch
	if !a.Public {
		done.Warnings = s.config.signUpWarnings()
		settings = privateSettings()
		// The health warning about the missing quota stays on while anyone can sign up.
		settings.UnlimitedOK = new(len(done.Warnings) == 0)
	}
	if a.Public && s.fsm.Level() >= meta.Level8 {
		settings.Paste69 = &meta.Paste69Patch{KeysMode: new(meta.KeysModeMail)}
	}
	if origins := s.config.CORSOrigins; origins != nil {
		settings.CORSOrigins = &origins
	}

	done.InitResult, err = s.accounts.Init(ctx, c, a, settings, s.config.ExtraScopes)
	if err != nil || !a.Public {
		return done, err
	}

	done.Missing, err = s.missingSetupSteps(done.Account)
	return done, err
}

// privateKeysMax is the setting keys_max of a private server.
const privateKeysMax = 500

// privateSettings returns the changes that make a cluster a private server. The limits for clients without a key stay,
// because anybody who can reach the server can still send requests.
func privateSettings() meta.SettingsPatch {
	return meta.SettingsPatch{
		PriceCentsPerGiB: new(int64(0)),
		FreeQuotaBytes:   new(int64(0)),
		KeysMax:          new(int64(privateKeysMax)),
		Paste69:          &meta.Paste69Patch{AnonymousUploads: new(false), KeysMode: new(meta.KeysModeClosed)},
		JSONBin:          &meta.JSONBinPatch{PublicUpdate: new(false)},
		PasteWizard:      &meta.PasteWizardPatch{RateLimitDefault: new(int64(0))},
	}
}

// signUpWarnings describes the options of this node with which people can create their own accounts. No setting
// overrides them.
func (c Config) signUpWarnings() (warnings []string) {
	const limit = `, and accounts have no quota. Remove that option, or run "ringbin settings set free_quota_bytes=SIZE"`
	if c.OIDC.Issuer != "" && c.OIDC.FirstLogin == openid.FirstCreate {
		warnings = append(warnings, "oidc-first-login is create, so users of the identity provider get an account when they log in"+limit)
	}
	return warnings
}
