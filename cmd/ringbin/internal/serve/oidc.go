package serve

import (
	"github.com/spf13/pflag"

	"ringbin/node/openid"
)

// addOIDCFlags adds the options for logins through OpenID Connect.
func addOIDCFlags(f *pflag.FlagSet, c *openid.Config) {
	f.StringVar(&c.Issuer, "oidc-issuer", "", "URL of the OpenID Connect provider; without one, users log in with keys")
	f.StringVar(&c.ClientID, "oidc-client-id", "", "ringbin's client id at the provider")
	f.StringVar(&c.ClientSecretFile, "oidc-client-secret-file", "", "file with ringbin's client secret")
	f.StringVar(&c.Name, "oidc-name", "", "name of the provider on the login pages; default: the host of oidc-issuer")
	f.StringSliceVar(&c.Scopes, "oidc-scopes", []string{"profile", "email"}, "scopes to request besides openid")
	f.StringVar(&c.FirstLogin, "oidc-first-login", openid.FirstMatch, "how to handle a user's first login: refuse, match (the account with the verified email address), or create (match, or else create an account)")
	f.StringVar(&c.RolesClaim, "oidc-roles-claim", "groups", "claim that holds the user's roles; use dots for nested objects")
	f.StringVar(&c.UserRole, "oidc-user-role", "", "role required to log in to an account; default: none")
	f.StringVar(&c.AdminRole, "oidc-admin-role", "", "role that grants PasteWizard administration")
	f.StringVar(&c.OperatorRole, "oidc-operator-role", "", "role that grants access to the operator's pages; default: only the admin token does")
}
