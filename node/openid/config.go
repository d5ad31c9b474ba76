package openid

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"ringbin/node/optionfile"
)

// Values of [Config].FirstLogin. They decide how a person gets an account at their first OpenID Connect login.
const (
	FirstRefuse = "refuse" // only by linking the identity while logged in with a key
	FirstMatch  = "match"  // also by a verified email address that matches an account
	FirstCreate = "create" // as with FirstMatch, but a new account is created if none matches
)

// Limits of the options, in bytes.
const (
	issuerMax = 255
	secretMax = 8 << 10
)

// Config describes the OpenID Connect provider, and the rights that its role claims grant. An empty
// Issuer turns OpenID Connect off.
type Config struct {
	Issuer           string
	ClientID         string
	ClientSecretFile string   // read for each login, so that a new secret needs no restart
	Name             string   // shown on the login buttons; "": the host of Issuer
	Scopes           []string // requested in addition to openid; nil: profile and email
	FirstLogin       string   // "": FirstMatch

	RolesClaim   string // name of the claim that lists a person's roles; "": groups
	UserRole     string // needed to log in to an account; "": no role is needed
	AdminRole    string // makes an administrator of PasteWizard; "": the provider makes none
	OperatorRole string // needed to log in as the operator; "": the provider logs in no operator
}

func (c Config) withDefaults() Config {
	if u, err := url.Parse(c.Issuer); err == nil {
		c.Name = cmp.Or(c.Name, u.Hostname())
	}
	if c.Scopes == nil {
		c.Scopes = []string{"profile", "email"}
	}
	c.FirstLogin, c.RolesClaim = cmp.Or(c.FirstLogin, FirstMatch), cmp.Or(c.RolesClaim, "groups")
	return c
}

// Fault returns the name of the first invalid option and a description of valid values, or two empty strings. It does
// not contact the provider: a node starts while the provider is down.
func (c Config) Fault() (field, want string) {
	u, err := url.Parse(c.Issuer)
	switch {
	case c.Issuer == "" && c.ClientID+c.ClientSecretFile+c.UserRole+c.AdminRole+c.OperatorRole == "":
		return "", ""
	case c.Issuer == "":
		return "oidc-issuer", "required with the other options for OpenID Connect"
	case err != nil || !isSecureURL(u) || u.User != nil || strings.ContainsAny(c.Issuer, "?# ") || len(c.Issuer) > issuerMax:
		return "oidc-issuer", "an https URL without query, such as https://id.example.com; http only on loopback"
	case strings.Contains(c.Issuer, "/.well-known/"):
		return "oidc-issuer", "the URL without /.well-known/openid-configuration"
	case c.ClientID == "":
		return "oidc-client-id", "required with oidc-issuer: ringbin's client id at the provider"
	case c.ClientSecretFile == "":
		return "oidc-client-secret-file", "required with oidc-issuer: a file with ringbin's client secret"
	case !slices.Contains([]string{"", FirstRefuse, FirstMatch, FirstCreate}, c.FirstLogin):
		return "oidc-first-login", "refuse, match or create"
	}
	if _, err := c.readSecret(); err != nil {
		return "oidc-client-secret-file", err.Error()
	}
	return "", ""
}

// isSecureURL reports whether requests to a URL are safe from eavesdropping and tampering: the URL
// uses HTTPS, or HTTP to a loopback address.
func isSecureURL(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	local := u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
	return u.Scheme == "https" && u.Hostname() != "" || u.Scheme == "http" && local
}

// readSecret reads the client secret.
func (c Config) readSecret() (string, error) {
	text, err := optionfile.ReadLine(c.ClientSecretFile)
	if err != nil {
		return "", fmt.Errorf("the client secret can't be read: %w", err)
	}
	secret := strings.TrimSpace(text)
	if secret == "" || len(secret) > secretMax {
		return "", errors.New(c.ClientSecretFile + " must contain only the client secret, on one line")
	}
	return secret, nil
}
