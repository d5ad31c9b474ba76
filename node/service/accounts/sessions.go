package accounts

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Lifetime of login sessions, and length of their cookies.
const (
	sessionLife    = 12 * time.Hour
	sessionSymbols = 43 // characters, which hold 256 bits
)

// OpenSession logs in with a key for any HTTP API and returns the session and the value
// of its cookie. If the key is not valid, it returns KindUnauthenticated with the codes
// of [Service.Authenticate], and so it does for a restricted key. OpenSession returns KindRateLimited (session_limit) if the
// key has the maximum number of sessions.
func (s *Service) OpenSession(ctx context.Context, secret string) (meta.Session, string, error) {
	c, err := s.authenticateAnyAPIKey(ctx, secret)
	if err != nil {
		return meta.Session{}, "", err
	}
	if c.IsRestricted() {
		return meta.Session{}, "", UnauthenticatedError("accounts.OpenSession", errcode.AuthInvalid)
	}
	return s.openSessionAs(ctx, c)
}

// openSessionAs opens a session with the key of an authenticated caller.
func (s *Service) openSessionAs(ctx context.Context, c Caller) (meta.Session, string, error) {
	cookie, now := ids.Random(sessionSymbols), s.state.Now()
	made, err := state.Submit[meta.Session](ctx, s.state, c, meta.OpenSession{
		Hash: sha256.Sum256([]byte(cookie)), Key: c.Key, Created: now, Expires: now + sessionLife.Milliseconds(),
	})
	if err != nil {
		return meta.Session{}, "", err
	}
	return made, cookie, nil
}

// isLoginValid reports whether a login that expires at `expires` (Unix milliseconds) is valid now. `life` is the
// lifetime of a new login. A login that expires more than life+clock.SkewMax from now is invalid,
// because it must have been issued by a clock that was ahead.
func (s *Service) isLoginValid(expires int64, life time.Duration) bool {
	left := time.Duration(expires-s.state.Now()) * time.Millisecond
	return 0 < left && left <= life+clock.SkewMax
}

// authenticateAnyAPIKey returns the caller that a secret identifies. The format of the secret
// shows the HTTP API to which it belongs.
func (s *Service) authenticateAnyAPIKey(ctx context.Context, secret string) (Caller, error) {
	const op = "accounts.OpenSession"
	if secret == "" {
		return Caller{}, UnauthenticatedError(op, errcode.AuthMissing)
	}
	for api, form := range secretForms {
		if form.matches(secret) {
			return s.Authenticate(ctx, api, secret)
		}
	}
	if !strings.HasPrefix(secret, binKeyPrefix) || len(secret) != len(binKeyPrefix)+binKeyRandom {
		return Caller{}, UnauthenticatedError(op, errcode.AuthInvalid)
	}
	c, err := s.AuthenticateBin(ctx, secret, "")
	if storage.CodeOf(err) == errcode.MasterInvalid {
		c, err = s.AuthenticateBin(ctx, "", secret)
	}
	if storage.CodeOf(err) == errcode.AccessInvalid {
		err = UnauthenticatedError(op, errcode.AuthInvalid)
	}
	return c, err
}

// Session returns the caller that a cookie identifies. It returns KindUnauthenticated
// (session_missing) if the cookie is empty. It returns KindUnauthenticated
// (session_invalid) if the session is unknown or over, or if its key or account is no
// longer valid. It returns KindUnavailable (no_leader) if this node can't find out
// whether the session exists.
func (s *Service) Session(ctx context.Context, cookie string) (Caller, error) {
	const op = "accounts.Session"
	if cookie == "" {
		return Caller{}, UnauthenticatedError(op, "session_missing")
	}
	invalid := UnauthenticatedError(op, "session_invalid")
	if !isSessionCookie(cookie) {
		return Caller{}, invalid
	}
	if err := s.waitFresh(ctx, op); err != nil {
		return Caller{}, err
	}
	hash := sha256.Sum256([]byte(cookie))
	session, found, err := state.LookUp(ctx, s.state, func() (meta.Session, bool, error) { return s.state.Applied.Session(hash) })
	if err != nil {
		return Caller{}, err
	}
	if !found || !s.isLoginValid(session.Expires, sessionLife) {
		return Caller{}, invalid
	}
	key, found, err := s.state.Applied.Key(session.Key)
	if err != nil {
		return Caller{}, err
	}
	if !found {
		return Caller{}, invalid
	}
	account, err := s.admitKey(ctx, op, key, session.ID())
	if storage.KindOf(err) == storage.KindUnauthenticated {
		return Caller{}, invalid
	}
	if err != nil {
		return Caller{}, err
	}
	s.counts.Use(key.ID, key.LastUsed, s.state.Now())
	s.counts.Use(session.ID(), session.LastUsed, s.state.Now())
	return s.callerForKey(key, account, true), nil
}

func isSessionCookie(cookie string) bool {
	return len(cookie) == sessionSymbols && ids.IsAlphanumeric(cookie)
}

// CloseSession logs out. An unknown cookie is no error.
func (s *Service) CloseSession(ctx context.Context, cookie string) error {
	if !isSessionCookie(cookie) {
		return nil
	}
	return s.state.RunCommandFor(ctx, Caller{}, meta.CloseSession{Hash: sha256.Sum256([]byte(cookie))})
}
