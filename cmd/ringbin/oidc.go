package main

import (
	"github.com/spf13/pflag"

	"ringbin/node/openid"
)

// addProviderFlags adds the options for logins through OpenID Connect.
func addProviderFlags(f *pflag.FlagSet, c *openid.Config) {
	f.StringVar(&c.Issuer, "oidc-issuer", "", "URL of the OpenID Connect provider that people log in with; without one they log in with keys")
	f.StringVar(&c.ClientID, "oidc-client-id", "", "id of ringbin at the provider")
	f.StringVar(&c.ClientSecretFile, "oidc-client-secret-file", "", "file with the secret of ringbin at the provider")
	f.StringVar(&c.Name, "oidc-name", "", "name of the provider on the login pages; default: the host of oidc-issuer")
	f.StringSliceVar(&c.Scopes, "oidc-scopes", []string{"profile", "email"}, "scopes to request besides openid")
	f.StringVar(&c.FirstLogin, "oidc-first-login", openid.FirstMatch, "for a person who is not connected yet: refuse, match (the account with the verified mail address), or create (match, or else a new account)")
	f.StringVar(&c.RolesClaim, "oidc-roles-claim", "groups", "claim with a person's roles; dots lead into objects")
	f.StringVar(&c.UserRole, "oidc-user-role", "", "role that a person needs to log in to an account; default: none is needed")
	f.StringVar(&c.AdminRole, "oidc-admin-role", "", "role that makes an administrator of PasteWizard")
	f.StringVar(&c.OperatorRole, "oidc-operator-role", "", "role that opens the operator's pages; default: only the token opens them")
}
