package accounts

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"ringbin/node/errcode"
	"ringbin/node/internal/ids"
	"ringbin/node/mailbox"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Size and lifetime of the one-time token in a link that a visitor requests.
const (
	tokenBytes = 32
	tokenLife  = 24 * time.Hour
)

// Values of the setting keys_mode, which applies if there is no mail server. With "log" the node logs the
// link to a requested API key, and with "open" it returns the key at once. Other values disable key requests.
const (
	keysLog  = "log"
	keysOpen = "open"
)

// verifyPath is the middle of the link at which a user collects a requested API key. The whole link is
// the base URL, verifyPath, and a one-time token.
const verifyPath = "/keys/verify?token="

// KeyRequested describes how a requested key, or the link to it, was delivered.
type KeyRequested struct {
	Delivery string // "email", "log" or "response"; "email" does not promise that the mail has arrived
	Secret   string // the key itself; set only if Delivery is "response"
}

// RequestKey handles a request for a Paste69 API key by e-mailing a link to the key. If there is no mail
// server, the setting keys_mode decides whether it logs the link, returns the key, or refuses. Its value "off" always refuses.
// RequestKey returns KindUnavailable if keys can't be requested (key_requests_closed) or
// the mail could not be sent (mail_failed).
func (s *Service) RequestKey(ctx context.Context, name, email string) (KeyRequested, error) {
	const op = "accounts.RequestKey"
	email = mailbox.Address(email)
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
	mode := s.state.Settings().Paste69.KeysMode
	byMail := s.mails.isConfigured()
	canDeliver := byMail || mode == keysLog || mode == keysOpen
	if !canDeliver || mode == meta.KeysModeOff {
		return KeyRequested{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.KeyRequestsClosed}
	}
	if err := s.admitEmail(email); err != nil {
		return KeyRequested{}, err
	}
	if !byMail && mode == keysOpen {
		return s.createKeyWithoutMail(ctx, name, email)
	}
	token, err := s.createKeyRequest(ctx, name, email)
	if err != nil {
		return KeyRequested{}, err
	}
	link := strings.TrimRight(s.pasteBaseURL, "/") + verifyPath + token
	if !byMail {
		// The link contains a secret token. Only this log line may show one, because the operator chose
		// keys_mode "log". It is logged as a warning, so that it appears at the usual log levels.
		s.logger.Warn("a key was requested; open this link to get it", "email", email, "link", link)
		return KeyRequested{Delivery: "log"}, nil
	}
	if err := s.mails.sendKeyLink(ctx, email, link); err != nil {
		return KeyRequested{}, err
	}
	return KeyRequested{Delivery: "email"}, nil
}

// createKeyRequest stores a key request and returns its token. The request replaces an earlier
// one for the same address.
func (s *Service) createKeyRequest(ctx context.Context, name, email string) (string, error) {
	token, hash := newLinkToken()
	err := s.state.RunCommand(ctx, meta.RequestKey{
		Email: email, Name: name, Token: hash, Expires: s.state.Now() + tokenLife.Milliseconds(),
		Unmailed: !s.CanMail() && s.state.Applied.Level() >= meta.Level7,
	})
	return token, err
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

// PendingKey returns the name and e-mail address of the key request that the token belongs to.
// It does not use up the token. PendingKey returns KindNotFound (not_found) if there is no
// such request, or it was redeemed or has expired.
func (s *Service) PendingKey(ctx context.Context, token string) (name, email string, err error) {
	const op = "accounts.PendingKey"
	if !isWellFormedToken(token) {
		return "", "", state.NotFoundError(op)
	}
	hash := sha256.Sum256([]byte(token))
	r, found, err := state.LookUp(ctx, s.state, func() (meta.KeyRequest, bool, error) { return s.state.Applied.PendingKey(hash, s.state.Now()) })
	if err == nil && !found {
		err = state.NotFoundError(op)
	}
	return r.Name, r.Email, err
}

// RedeemToken uses up a token, makes the requested key and returns its secret, which
// can't be shown again. The key belongs to the account with the request's address. If
// there is no such account yet, RedeemToken makes it. RedeemToken returns KindNotFound
// (not_found) if there is no such request, or if it was redeemed or has expired.
func (s *Service) RedeemToken(ctx context.Context, token string) (secret, name, email string, err error) {
	if !isWellFormedToken(token) {
		return "", "", "", state.NotFoundError("accounts.RedeemToken")
	}
	secret = secretForms[APIPaste69].generate()
	made, err := state.Submit[meta.Redeemed](ctx, s.state, Caller{}, meta.RedeemToken{
		Token: sha256.Sum256([]byte(token)), Account: ids.New("user"), KeyID: ids.New("key"),
		KeyHash: sha256.Sum256([]byte(secret)), API: APIPaste69,
	})
	if err != nil {
		return "", "", "", err
	}
	return secret, made.Key.Name, made.Account.Email, nil
}
