package accounts

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/mailbox"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// LoginLinkPath is the page that a login link opens. The token is in the query, which no log contains.
const LoginLinkPath = "/login/link"

// codeProviderOnly is the error code for a login link on a server that requires a role at its provider.
const codeProviderOnly = "provider_only"

// EmailLoginMode returns the setting email_login, or off if this node does not mail links.
func (s *Service) EmailLoginMode() meta.EmailLogin {
	if s.CheckEmailLogin() != nil {
		return meta.EmailLoginOff
	}
	return s.state.Settings().EmailLogin
}

// CheckEmailLogin returns why visitors cannot request a login link from this node, or nil.
func (s *Service) CheckEmailLogin() error {
	const op = "accounts.CheckEmailLogin"
	if !s.state.Settings().EmailLogin.IsOn() {
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.EmailLoginOff}
	}
	if s.requiresProviderRole() {
		return &storage.Error{
			Op: op, Kind: storage.KindForbidden, Code: codeProviderOnly,
			Text: "Login by email is not available, because this server requires a role at its provider (oidc-user-role). Log in through the provider",
		}
	}
	if !s.CanMail() {
		return &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.NoMailServer,
			Text: "This node has no mail server. Ask the operator for a login link, or to set the option smtp-host",
		}
	}
	_, err := s.loginLinkPrefix(op, s.siteURL())
	return err
}

// requiresProviderRole reports whether only people with a role at the provider may open an account. An account has no
// identity before its first login, so a visitor's link would admit a person who lacks the role.
func (s *Service) requiresProviderRole() bool { return s.provider != nil && s.provider.UserRole != "" }

// loginLinkPrefix returns a login link without its token.
func (s *Service) loginLinkPrefix(op, site string) (string, error) {
	base := strings.TrimRight(site, "/")
	if !s.plainHTTP && !keepsLoginCookie(base) {
		return "", &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.NoSiteURL,
			Text: "Login links need the site's HTTPS address. The operator must set the node's option paste-base-url, such as https://files.example.com, or plain-http on a trusted network",
		}
	}
	return base + LoginLinkPath + "?token=", nil
}

// keepsLoginCookie reports whether browsers accept a Secure cookie from a site.
func keepsLoginCookie(site string) bool {
	u, err := url.Parse(site)
	if err != nil {
		return false
	}
	if u.Scheme == "https" {
		return true
	}
	if addr, err := netip.ParseAddr(u.Hostname()); err == nil {
		return addr.IsLoopback()
	}
	return strings.HasSuffix("."+strings.ToLower(u.Hostname()), ".localhost")
}

// RequestLoginLink mails a link that opens the account of an address, or creates it. It does the same work for every
// address, so neither its result nor its duration reveals an account. Only the link's page says what it opens.
// `page` is the page to open after the login, or "".
func (s *Service) RequestLoginLink(ctx context.Context, client netip.Addr, email, page string) error {
	const op = "accounts.RequestLoginLink"
	if err := s.CheckEmailLogin(); err != nil {
		return err
	}
	prefix, err := s.loginLinkPrefix(op, s.siteURL())
	if err != nil {
		return err
	}

	if err := checkMailbox(op, email); err != nil {
		return err
	}
	to := mailbox.Address(email)
	if email, err = s.readEmail(op, email); err != nil {
		return err
	}

	token, hash := newLinkToken()
	link := prefix + token
	if page != "" {
		link += "&to=" + url.QueryEscape(page)
	}

	body := fmt.Sprintf(`A login link for this email address was requested at %s.

Open this link to continue. It works once and expires in 24 hours:

%s

Do not forward the link, because it gives full access to your account.
If you did not request it, you can ignore this email.
`, hostOf(prefix), link)

	return s.mailLinkToVisitor(ctx, mailedLink{
		letter: message{To: to, Subject: "Your login link", Body: body},
		token:  hash,
		request: func(tentative bool) meta.Command {
			return meta.RequestLogin{Email: email, Token: hash, Expires: s.state.Now() + tokenLife.Milliseconds(), Tentative: tentative}
		},
		// The limit is counted apart from key requests. A stranger who uses it up has then mailed the owner a valid link.
		allowance: "login " + to,
		client:    client,
	})
}

// PendingLogin returns the account that a token would open, or the refusal of [meta.RedeemLogin]. For a sign-up, the
// account has only its Email. It does not use up the token.
func (s *Service) PendingLogin(ctx context.Context, token string) (meta.Account, error) {
	if !isWellFormedToken(token) {
		return meta.Account{}, &storage.Error{Op: "accounts.PendingLogin", Kind: storage.KindNotFound, Code: errcode.LoginLinkInvalid}
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return meta.Account{}, err
	}
	return s.state.Applied.PendingLogin(sha256.Sum256([]byte(token)), s.state.Now())
}

// RedeemLoginLink uses up a token, and returns the cookie of a session with full access.
func (s *Service) RedeemLoginLink(ctx context.Context, token string) (cookie string, err error) {
	account, err := s.PendingLogin(ctx, token)
	if err != nil {
		return "", err
	}

	cookie = ids.Random(sessionSymbols)
	redeem := meta.RedeemLogin{
		Token: sha256.Sum256([]byte(token)), Session: sha256.Sum256([]byte(cookie)), Expires: s.state.Now() + sessionLife.Milliseconds(),
		NewAccount: ids.New("user"), Name: nameFromEmail(account.Email), KeyID: ids.New("key"),
	}
	_, _ = rand.Read(redeem.KeyHash[:]) // never fails
	session, err := state.Submit[meta.Session](ctx, s.state, Caller{}, redeem)
	if err != nil {
		return "", err
	}

	audit.From(ctx).Identify(audit.Identity{Account: session.Account, Key: session.Key})
	return cookie, nil
}

func nameFromEmail(email string) string {
	local, _, _ := strings.Cut(email, "@")
	return sanitizeName(local)
}
