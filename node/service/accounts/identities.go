package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/mailbox"
	"ringbin/node/openid"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// An OpenID Connect login ends like a login with a key or token: the browser gets a user's session cookie or
// the operator's cookie. While the person is at the provider, the browser holds the login's state, encrypted
// (see Ticket). So any node can finish the login, and unfinished logins store nothing in the cluster.

// TicketLife is how long a person may take to log in at the OpenID Connect provider.
const TicketLife = 15 * time.Minute

// loginTickets is the key derivation label from which [cluster.Trust] makes the keys that encrypt login tickets.
const loginTickets cluster.SealInfo = "ringbin/accounts/login-tickets/v1"

// Purpose says why a person logs in at the OpenID Connect provider.
type Purpose string

// The purposes of an OpenID Connect login.
const (
	AsUser     Purpose = "user"     // open a session
	AsOperator Purpose = "operator" // open the operator's pages
	ToConnect  Purpose = "connect"  // connect the identity with the account that is logged in
)

// Ticket is the state of an unfinished OpenID Connect login. The browser keeps it, encrypted.
type Ticket struct {
	Purpose Purpose `json:"purpose"`
	To      string  `json:"to"` // the page that follows the login

	Attempt openid.Attempt `json:"attempt"`
	Key     string         `json:"key,omitempty"` // for ToConnect: id of the key that the user logged in with
	Expires int64          `json:"ends"`          // Unix milliseconds
}

// ProviderName returns the name of the OpenID Connect provider, or "" if none can be used for the purpose p.
func (s *Service) ProviderName(p Purpose) string {
	if s.provider == nil || p == AsOperator && (s.provider.OperatorRole == "" || !s.state.Settings().AdminAPI) {
		return ""
	}
	return s.provider.Name
}

// requireProvider returns an error unless the caller may use the provider for the purpose p. Connecting a provider's
// identity to an account gives that person full access. So ToConnect requires the right to manage the account's keys.
func (s *Service) requireProvider(op string, c Caller, p Purpose) error {
	if s.ProviderName(p) == "" {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NoProvider}
	}
	if p != ToConnect {
		return nil
	}
	if c.Account == "" {
		return UnauthenticatedError(op, "session_missing")
	}
	if !c.ManagesKeys(c.Account) {
		return ScopeMissingError(op)
	}
	return nil
}

// BeginLogin begins a login through the provider, which will send the browser back to the URL callback. It returns
// the encrypted ticket, and the URL that the browser must open. Besides the errors of [openid.Provider.BeginLogin] it
// returns KindNotFound (no_provider).
func (s *Service) BeginLogin(ctx context.Context, c Caller, p Purpose, to, callback string) (sealed, location string, err error) {
	const op = "accounts.BeginLogin"
	if err := s.requireProvider(op, c, p); err != nil {
		return "", "", err
	}
	sealer, err := s.sealers(loginTickets)
	if err != nil {
		return "", "", err
	}
	t := Ticket{Purpose: p, To: to, Key: c.Key, Expires: s.state.Now() + TicketLife.Milliseconds()}
	if t.Attempt, location, err = s.provider.BeginLogin(ctx, callback); err != nil {
		return "", "", err
	}
	text, err := json.Marshal(t)
	if err != nil {
		return "", "", storage.E(op, storage.KindInternal, err)
	}
	return base64.RawURLEncoding.EncodeToString(sealer.Seal(text, []byte(s.provider.Issuer))), location, nil
}

// OpenTicket decrypts a ticket and checks it against the query of the provider's callback. It returns KindForbidden
// (login_stale) if the ticket is missing, damaged or expired, or belongs to another login.
func (s *Service) OpenTicket(sealed string, query url.Values) (t Ticket, err error) {
	const op = "accounts.OpenTicket"
	if err := s.requireProvider(op, Caller{}, AsUser); err != nil {
		return t, err
	}
	sealer, err := s.sealers(loginTickets)
	if err != nil {
		return t, err
	}
	raw, _ := base64.RawURLEncoding.DecodeString(sealed) // a damaged text does not decrypt
	text, _, damaged := sealer.Open(raw, []byte(s.provider.Issuer))
	if damaged != nil || json.Unmarshal(text, &t) != nil || !s.isLoginValid(t.Expires, TicketLife) || !t.Attempt.Answers(query) {
		return Ticket{}, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.LoginStale}
	}
	return t, nil
}

// FinishLogin completes an OpenID Connect login, given the ticket from [Service.OpenTicket]. It returns a user's
// or the operator's login cookie, and a name for the person. If t.Purpose is ToConnect, the caller must already
// be logged in, and the cookie is empty.
//
// It returns the errors of [openid.Provider.FinishLogin] and [meta.AdmitIdentity], and KindForbidden (role_missing).
// Logging in as the operator writes nothing, so it works even if the cluster has no quorum.
func (s *Service) FinishLogin(ctx context.Context, c Caller, t Ticket, query url.Values) (cookie, who string, err error) {
	const op = "accounts.FinishLogin"
	if t.Purpose != ToConnect {
		c = Caller{}
	} else if c.Key != t.Key { // somebody else has logged in since
		return "", "", UnauthenticatedError(op, "session_invalid")
	}
	if err := s.requireProvider(op, c, t.Purpose); err != nil {
		return "", "", err
	}
	var followed []string
	if t.Purpose != AsOperator {
		if followed, err = s.followedRoles(ctx); err != nil {
			return "", "", err
		}
	}
	t.Attempt.NeedsRoles = len(followed) > 0
	person, err := s.provider.FinishLogin(ctx, t.Attempt, query)
	if err != nil {
		return "", "", err
	}
	if person.RolesErr != nil && s.lacksRequiredRoleData(t.Purpose, person.RolesErr) {
		return "", "", person.RolesErr
	}
	if t.Purpose == AsOperator {
		return s.admitOperator(ctx, person)
	}
	key, err := s.keyForOIDCIdentity(ctx, c, person, followed)
	if err == nil && t.Purpose == AsUser {
		audit.From(ctx).Identify(keyIdentity(key, nil))
		_, cookie, err = s.openSessionAs(ctx, Caller{Account: key.Account, Key: key.ID})
	}
	return cookie, displayName(person), err
}

func (s *Service) admitOperator(ctx context.Context, person openid.Person) (cookie, who string, err error) {
	if !person.HasRole(s.provider.OperatorRole) {
		return "", "", s.roleMissingError(person, s.provider.OperatorRole)
	}

	who = displayName(person)
	if cookie, err = s.newOperatorCookie(who); err != nil {
		return "", "", err
	}
	_, _, err = s.OperatorLogin(ctx, cookie) // names the person in the request's log line
	return cookie, who, err
}

// lacksRequiredRoleData reports whether a login must fail because the person's roles could not be fetched. The admin
// role is optional, but an outage must not remove it from an account.
func (s *Service) lacksRequiredRoleData(p Purpose, failure error) bool {
	return p == AsOperator || s.provider.UserRole != "" || s.provider.AdminRole != "" && storage.CodeOf(failure) == errcode.ProviderDown
}

// mayLogInAsUser reports whether a person has a role that opens an account, or needs none.
func mayLogInAsUser(c openid.Config, person openid.Person) bool {
	return c.UserRole == "" || person.HasRole(c.UserRole) || person.HasRole(c.AdminRole)
}

// keyForOIDCIdentity returns the key record that represents a person who logged in at the OpenID Connect
// provider. It also stores the person's current roles, of which groups follow those in `followed`.
func (s *Service) keyForOIDCIdentity(ctx context.Context, c Caller, person openid.Person, followed []string) (meta.Key, error) {
	p := s.provider
	if !mayLogInAsUser(p.Config, person) {
		if err := s.state.RunCommand(ctx, meta.BarIdentity{Issuer: p.Issuer, Subject: person.Subject}); err != nil {
			return meta.Key{}, err
		}
		return meta.Key{}, s.roleMissingError(person, p.UserRole)
	}
	address, verified, err := s.emailForIdentity(person)
	if err != nil {
		return meta.Key{}, err
	}
	admit := meta.AdmitIdentity{
		Issuer: p.Issuer, Subject: person.Subject, Admin: person.HasRole(p.AdminRole), KeyID: ids.New("key"),
		KeyName:      sanitizeName(cmp.Or(address, sanitizeName(person.Name), person.Subject) + " at " + p.Name),
		RolesUnknown: len(followed) > 0 && storage.CodeOf(person.RolesErr) == errcode.ProviderDown,
		Roles:        slices.DeleteFunc(followed, func(role string) bool { return !person.HasRole(role) }),
	}
	_, _ = rand.Read(admit.KeyHash[:]) // never fails
	if !verified {
		admit.UnverifiedEmail = address
	} else if p.FirstLogin != openid.FirstRefuse {
		admit.Email = address
	}
	// During an outage the address may be unknown, and a new account would be a permanent duplicate.
	outage := storage.CodeOf(person.EmailErr) == errcode.ProviderDown
	if p.FirstLogin == openid.FirstCreate && !outage {
		admit.NewAccount, admit.Name = ids.New("user"), cmp.Or(sanitizeName(person.Name), sanitizeName(address), sanitizeName(person.Subject))
	}
	key, err := state.Submit[meta.Key](ctx, s.state, c, admit)
	if storage.CodeOf(err) == errcode.IdentityUnknown {
		if outage {
			return key, person.EmailErr
		}
		s.logger.Info("no account for a login through the provider", "subject", person.Subject, "email", address, "email_verified", verified)
	}
	return key, err
}

// roleMissingError returns the error for a person who lacks a required OpenID Connect role. It also logs the refusal,
// because the operator may have misspelled the role, or the name of the token claim that lists roles.
func (s *Service) roleMissingError(person openid.Person, role string) error {
	s.logger.Info("a login through the provider lacks its role", "subject", person.Subject, "role", role, "claim", s.provider.RolesClaim, "roles_in_claim", len(person.Roles))
	return &storage.Error{Op: "accounts.FinishLogin", Kind: storage.KindForbidden, Code: errcode.RoleMissing}
}

// emailForIdentity is like validEmailOf, but returns the form in which an account has the address.
func (s *Service) emailForIdentity(person openid.Person) (address string, verified bool, err error) {
	address, verified = validEmailOf(person)
	if !verified {
		return address, false, nil
	}
	stored, err := s.storedEmail(person.Email)
	return cmp.Or(stored, address), true, err
}

// validEmailOf returns a person's e-mail address, or "" if it is not valid for an account. It counts as unverified if it
// could open the account of another mailbox than the provider has verified: if [mailbox.Address] changes the part
// before the @, or if lower-casing turns a letter such as the Kelvin sign into ASCII.
func validEmailOf(person openid.Person) (address string, verified bool) {
	address = mailbox.Address(person.Email)
	if checkEmail("accounts.validEmailOf", address) != nil {
		return "", false
	}
	return address, person.EmailVerified && mailbox.KeepsLocalPart(person.Email) && !imitatesASCII(address)
}

// imitatesASCII reports whether lower-casing turns a non-ASCII letter of an address into ASCII.
func imitatesASCII(email string) bool {
	return strings.ContainsFunc(email, func(r rune) bool { return r > unicode.MaxASCII && unicode.ToLower(r) <= unicode.MaxASCII })
}

// displayName returns the name that identifies a person in the operator's records: the verified e-mail address, or
// else the OpenID subject. An unverified address is never used, because a person can set it to anything.
func displayName(person openid.Person) string {
	if address, verified := validEmailOf(person); verified {
		return address
	}
	return sanitizeName(person.Subject)
}

// sanitizeName sanitizes a text from the OpenID Connect provider, so that [ValidateText] accepts it as an
// account or key name. It returns "" if nothing is left.
func sanitizeName(text string) string {
	name := []rune(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " "))
	return strings.TrimSpace(string(name[:min(len(name), accountNameMax, keyNameMax)]))
}
