package openid

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"ringbin/storage/errcode"
)

// subjectMax is the size in bytes of the longest subject that the standard allows.
const subjectMax = 255

// Person is somebody whom the provider has authenticated. Only Subject identifies the person: names and addresses
// change. The other texts are unchecked, and may be empty.
type Person struct {
	Subject       string
	Name          string
	Email         string
	EmailVerified bool
	Roles         []string

	// RolesErr and EmailErr are set if the ID token lacks these claims and the UserInfo request has failed. Their code is
	// errcode.ProviderDown for an outage, and errcode.ProviderUnusable for a refusal. The caller decides whether the login needs the claims.
	RolesErr, EmailErr error
}

// HasRole reports whether the person has a role. Nobody has the role "".
func (p Person) HasRole(role string) bool { return role != "" && slices.Contains(p.Roles, role) }

// personFromTokens verifies the ID token and returns the person that it describes. Many providers leave the
// email address or the roles out of that token. personFromTokens then asks the UserInfo endpoint for them.
func (p *Provider) personFromTokens(ctx context.Context, found *oidc.Provider, requests *watched, tokens *oauth2.Token, a Attempt) (Person, error) {
	subject, signed, err := p.verifyIDToken(ctx, found, tokens, a.Nonce)
	if err != nil {
		return Person{}, err
	}
	var asked claims
	var failed error
	lacksRoles := (a.NeedsRoles || p.UserRole+p.AdminRole+p.OperatorRole != "") && signed.lookup(p.RolesClaim) == nil
	lacksMail := signed["email"] == nil || signed.emailVerified() == nil
	if (lacksRoles || lacksMail) && found.UserInfoEndpoint() != "" {
		if asked, failed = fetchUserInfo(ctx, found, requests, tokens); failed == nil && asked.stringClaim("sub") != subject {
			return Person{}, errors.New("the UserInfo endpoint returned a different subject than the ID token")
		}
	}
	who := Person{
		Subject: subject, Roles: signed.stringValues(p.RolesClaim),
		Name: cmp.Or(signed.stringClaim("name"), asked.stringClaim("name"), signed.stringClaim("preferred_username"), asked.stringClaim("preferred_username")),
	}
	if lacksRoles {
		who.Roles, who.RolesErr = asked.stringValues(p.RolesClaim), failed
	}
	mail := signed // an address and its verification must come from the same response
	if lacksMail {
		if who.EmailErr = failed; asked["email"] != nil {
			mail = asked
		}
	}
	who.Email, who.EmailVerified = mail.stringClaim("email"), mail.emailVerified() == true || mail.emailVerified() == "true"
	return who, nil
}

// fetchUserInfo returns the claims of the UserInfo endpoint. Its errors have the codes errcode.ProviderDown and errcode.ProviderUnusable.
func fetchUserInfo(ctx context.Context, found *oidc.Provider, requests *watched, tokens *oauth2.Token) (asked claims, err error) {
	info, err := found.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err == nil {
		err = info.Claims(&asked)
	}
	if err == nil {
		return asked, nil
	}
	code := errcode.ProviderUnusable
	if requests.down.Load() || ctx.Err() != nil {
		code = errcode.ProviderDown
	}
	return nil, loginError("openid.fetchUserInfo", code, fmt.Errorf("UserInfo endpoint: %w", err))
}

// verifyIDToken checks signature, issuer, audience, expiry and nonce of the ID token.
func (p *Provider) verifyIDToken(ctx context.Context, found *oidc.Provider, tokens *oauth2.Token, nonce string) (subject string, signed claims, err error) {
	raw, _ := tokens.Extra("id_token").(string)
	if raw == "" {
		return "", nil, errors.New("the token endpoint returns no ID token")
	}
	token, err := found.Verifier(&oidc.Config{ClientID: p.ClientID, Now: p.now}).Verify(ctx, raw)
	if err == nil {
		err = token.Claims(&signed)
	}
	switch party := signed.stringClaim("azp"); {
	case err != nil:
		return "", nil, fmt.Errorf("ID token: %w", err)
	case subtle.ConstantTimeCompare([]byte(token.Nonce), []byte(nonce)) != 1:
		return "", nil, errors.New("the ID token has the nonce of another login")
	case party != "" && party != p.ClientID:
		return "", nil, fmt.Errorf("the ID token was issued to the client %q", party)
	case token.Subject == "" || len(token.Subject) > subjectMax || strings.ContainsRune(token.Subject, 0):
		return "", nil, errors.New("the ID token has no subject of 1 to 255 bytes")
	}
	return token.Subject, signed, nil
}

// claims is the decoded JSON of an ID token or of a UserInfo response.
type claims map[string]any

func (c claims) stringClaim(name string) string {
	text, _ := c[name].(string)
	return text
}

// emailVerified returns the claim that says whether the email address is verified, or nil. Entra ID never sends
// email_verified; its xms_edov states that the owner of the address's domain is verified.
func (c claims) emailVerified() any {
	if stated := c["email_verified"]; stated != nil {
		return stated
	}
	return c["xms_edov"]
}

// lookup returns the named claim, or nil. If no claim has the whole name, lookup treats it as a dotted path
// into nested objects.
func (c claims) lookup(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	first, rest, nested := strings.Cut(name, ".")
	inner, ok := c[first].(map[string]any)
	if !nested || !ok {
		return nil
	}
	return claims(inner).lookup(rest)
}

// stringValues returns the values of a claim that is a string, an object, or a list of these. The values of an object,
// as Zitadel sends it, are the names of its members, except those that are false or null.
func (c claims) stringValues(name string) (all []string) {
	value := c.lookup(name)
	list, ok := value.([]any)
	if !ok {
		list = []any{value}
	}
	for _, v := range list {
		switch v := v.(type) {
		case string:
			all = append(all, v)
		case map[string]any:
			names := slices.Sorted(maps.Keys(v))
			all = append(all, slices.DeleteFunc(names, func(name string) bool { return v[name] == nil || v[name] == false })...)
		}
	}
	return all
}
