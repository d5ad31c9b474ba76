package accounts

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/mailbox"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Size and lifetime of the one-time token in a link that a visitor requests.
const (
	tokenBytes = 32
	tokenLife  = 24 * time.Hour
)

// verifyPath is the middle of the link at which a user collects a requested API key. The whole link is
// the base URL, verifyPath, and a one-time token.
const verifyPath = "/keys/verify?token="

// KeyRequested describes how a requested key, or the link to it, was delivered.
type KeyRequested struct {
	Delivery string // "email", "log" or "response"; "email" does not promise that the mail has arrived
	Secret   string // the key itself; set only if Delivery is "response"
}

// KeysMode returns the setting paste69.keys_mode, or closed if this node refuses key requests for another reason.
func (s *Service) KeysMode() string {
	mode := s.state.Settings().Paste69.KeysMode
	lacksMailServer := mode == meta.KeysModeMail && !s.CanMail()
	if !meta.IsKeysMode(mode) || lacksMailServer || s.requiresProviderRole() {
		return meta.KeysModeClosed
	}
	return mode
}

// RequestKey handles a visitor's request for a Paste69 key. As [Service.KeysMode] says, it mails a link to the key, logs
// that link, or returns the key. It returns KindUnavailable if keys can't be requested (key_requests_closed) or
// the mail could not be sent (mail_failed), and KindUnknown if the mail server has not decided in time.
func (s *Service) RequestKey(ctx context.Context, client netip.Addr, name, typed string) (KeyRequested, error) {
	const op = "accounts.RequestKey"
	email := mailbox.Address(typed)
	if err := checkEmail(op, email); err != nil {
		return KeyRequested{}, err
	}
	if imitatesASCII(email) {
		return KeyRequested{}, invalidMailboxError(op)
	}
	if name != "" {
		var err error
		if name, err = ValidateText(op, "name", name, keyNameMax); err != nil {
			return KeyRequested{}, err
		}
	}

	mode := s.KeysMode()
	if mode == meta.KeysModeClosed {
		return KeyRequested{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.KeyRequestsClosed}
	}
	if mode == meta.KeysModeOpen {
		return s.createKeyWithoutMail(ctx, name, email)
	}

	if err := checkMailbox(op, typed); err != nil {
		return KeyRequested{}, err
	}
	stored, err := s.readEmail(op, typed)
	if err != nil {
		return KeyRequested{}, err
	}

	token, hash := newLinkToken()
	request := meta.RequestKey{Email: stored, Name: name, Token: hash, Expires: s.state.Now() + tokenLife.Milliseconds()}
	link := strings.TrimRight(s.pasteBaseURL, "/") + verifyPath + token
	if mode == meta.KeysModeLog {
		return s.logKeyLink(ctx, request, email, link)
	}
	return s.mailKeyLink(ctx, client, request, email, link)
}

func (s *Service) logKeyLink(ctx context.Context, request meta.RequestKey, email, link string) (KeyRequested, error) {
	if err := s.allowances.AdmitEmail(email); err != nil {
		return KeyRequested{}, err
	}
	request.Unmailed = true
	if err := s.state.RunCommandFor(ctx, Caller{}, request); err != nil {
		return KeyRequested{}, err
	}

	// The link contains a secret token. Only this log line may show one, because the operator chose
	// keys_mode "log". It is logged as a warning, so that it appears at the usual log levels.
	s.logger.Warn("a key was requested; open this link to get it", "email", email, "link", link)
	return KeyRequested{Delivery: "log"}, nil
}

func (s *Service) mailKeyLink(ctx context.Context, client netip.Addr, request meta.RequestKey, to, link string) (KeyRequested, error) {
	body := fmt.Sprintf(`An API key for this email address was requested at %s.

Open this link to get it. The link works once and expires in 24 hours:

%s

If you did not request a key, you can ignore this email.
`, hostOf(link), link)

	err := s.mailLinkToVisitor(ctx, mailedLink{
		letter: message{To: to, Subject: "Your API key", Body: body},
		token:  request.Token,
		request: func(tentative bool) meta.Command {
			request.Tentative = tentative
			return request
		},
		allowance: to,
		client:    client,
	})
	if err != nil {
		return KeyRequested{}, err
	}
	return KeyRequested{Delivery: "email"}, nil
}

// newLinkToken returns the token of a one-time link, and the hash that the cluster stores.
func newLinkToken() (token string, hash [32]byte) {
	raw := make([]byte, tokenBytes)
	_, _ = rand.Read(raw) // never fails
	token = hex.EncodeToString(raw)
	return token, sha256.Sum256([]byte(token))
}

// createKeyWithoutMail makes a key without sending a mail. The e-mail address is unverified, so the key gets a
// new account. It gives no access to existing accounts with the same address.
func (s *Service) createKeyWithoutMail(ctx context.Context, name, email string) (KeyRequested, error) {
	if err := s.allowances.AdmitEmail(email); err != nil {
		return KeyRequested{}, err
	}

	secret := secretForms[APIPaste69].generate()
	_, err := state.Submit[meta.Key](ctx, s.state, Caller{}, meta.OpenKey{
		Account: ids.New("user"), KeyID: ids.New("key"), KeyHash: sha256.Sum256([]byte(secret)), API: APIPaste69, Email: email, Name: name,
	})
	if err != nil {
		return KeyRequested{}, err
	}
	return KeyRequested{Delivery: "response", Secret: secret}, nil
}

// isWellFormedToken reports whether a text has the format of a token.
func isWellFormedToken(token string) bool {
	if len(token) != 2*tokenBytes {
		return false
	}
	return !strings.ContainsFunc(token, func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'f') })
}

// PendingKey returns the name and e-mail address of the key request that the token belongs to, without using up
// the token. It returns KindNotFound (not_found) if the link does not work, and KindUnauthenticated if no link opens
// the account with its address.
func (s *Service) PendingKey(ctx context.Context, token string) (name, email string, err error) {
	const op = "accounts.PendingKey"
	if !isWellFormedToken(token) {
		return "", "", state.NotFoundError(op)
	}
	hash := sha256.Sum256([]byte(token))
	link, err := state.LookUpLatest(ctx, s.state, state.NotFoundError(op), func() (meta.KeyRequest, bool, error) {
		return s.state.Applied.PendingKey(hash, s.state.Now())
	})
	if err != nil {
		return "", "", err
	}

	// A node with other options, or of an older version, may have sent the link.
	if s.requiresProviderRole() || checkMailbox(op, link.Email) != nil {
		return "", "", state.NotFoundError(op)
	}
	if err := s.state.Applied.CheckKeyLink(link); err != nil {
		return "", "", explainRefusedKeyLink(op, err)
	}
	return link.Name, link.Email, nil
}

const askOperatorForKey = "No link opens the account with this address. Ask the operator for a key"

// keyLinkRefusals tell the holder of a key link why it does not open the account.
var keyLinkRefusals = map[string]string{
	errcode.AccountDisabled:   "This account is disabled. Contact the operator",
	errcode.AccountUsesSSO:    "This account is managed by single sign-on. Log in through the provider, and create a key on the dashboard",
	errcode.EmailUnverified:   askOperatorForKey,
	errcode.EmailAmbiguous:    askOperatorForKey,
	errcode.AccountPrivileged: askOperatorForKey,
}

func explainRefusedKeyLink(op string, err error) error {
	text, known := keyLinkRefusals[storage.CodeOf(err)]
	if !known {
		return err
	}
	return &storage.Error{Op: op, Kind: storage.KindUnauthenticated, Code: storage.CodeOf(err), Text: text}
}

// RedeemToken uses up a token, makes the requested key and returns its secret, which
// can't be shown again. The key belongs to the account with the request's address. If
// there is no such account yet, RedeemToken makes it. It returns the errors of [Service.PendingKey].
func (s *Service) RedeemToken(ctx context.Context, token string) (secret, name, email string, err error) {
	if _, _, err := s.PendingKey(ctx, token); err != nil {
		return "", "", "", err
	}

	secret = secretForms[APIPaste69].generate()
	made, err := state.Submit[meta.Redeemed](ctx, s.state, Caller{}, meta.RedeemToken{
		Token: sha256.Sum256([]byte(token)), Account: ids.New("user"), KeyID: ids.New("key"),
		KeyHash: sha256.Sum256([]byte(secret)), API: APIPaste69,
	})
	if err != nil {
		return "", "", "", explainRefusedKeyLink("accounts.RedeemToken", err)
	}
	return secret, made.Key.Name, made.Account.Email, nil
}
