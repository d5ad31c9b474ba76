package meta

import (
	"encoding/base64"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Session is a login that was opened with a key. It has the rights of the key and ends no later
// than the key. Only the SHA-256 of the session's secret is stored, never the secret.
type Session struct {
	Hash    [32]byte `cbor:"1,keyasint"`
	Account string   `cbor:"2,keyasint"`
	Key     string   `cbor:"3,keyasint"` // id of the key
	Created int64    `cbor:"4,keyasint"`
	Expires int64    `cbor:"5,keyasint"`

	LastUsed int64 `cbor:"6,keyasint,omitempty"` // 0: not used since the login; approximate; not stored before the cluster's feature level is Level2
}

// loginPrefix begins the ids of sessions. No key id begins with it.
const loginPrefix = "login_"

// ID returns the text that identifies a session in lists and in [KeyUse]. It is made of
// the hash of the secret and does not reveal the secret.
func (s Session) ID() string { return loginPrefix + base64.RawURLEncoding.EncodeToString(s.Hash[:]) }

// LoginHash returns the SHA-256 that the id of a session contains. ok is false if id is
// not the id of a session.
func LoginHash(id string) (hash [32]byte, ok bool) {
	text, ok := strings.CutPrefix(id, loginPrefix)
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if !ok || err != nil || len(b) != len(hash) {
		return hash, false
	}
	return [32]byte(b), true
}

// OpenSession logs a client in with a valid key. Applying it returns a [Session], which
// ends no later than the key.
type OpenSession struct {
	Hash    [32]byte `cbor:"1,keyasint"` // SHA-256 of the cookie's secret
	Key     string   `cbor:"2,keyasint"`
	Created int64    `cbor:"3,keyasint"`
	Expires int64    `cbor:"4,keyasint"`
}

// CloseSession ends a session. Applying it returns nothing, and does nothing if there
// is no such session.
type CloseSession struct {
	Hash [32]byte `cbor:"1,keyasint"`
}

// Limits of sessions.
const (
	sessionsMax     = 100           // sessions of one key, including expired ones that are not removed yet
	sessionAheadMax = 7 * dayMillis // longest time until a session expires, in milliseconds
)

func keySessionsPrefix(keyID string) keyBuilder { return key(tableSessionsOf).str(keyID) }

var sessions = declareTable(records[Session]{
	Table: table.Table[Session]{
		Name: "session", Letter: tableSessions, Key: func(hash string) []byte { return key(tableSessions).raw([]byte(hash)) },
		ID:      func(s Session) string { return string(s.Hash[:]) },
		Rows:    func(s Session) []table.Row { return []table.Row{{Key: keySessionsPrefix(s.Key).raw(s.Hash[:])}} },
		Indexes: map[byte]string{tableSessionsOf: "sessions by key"},
	},
	removal: dueSession, expiry: func(s Session) int64 { return s.Expires },
	extraCheck: func(c *check, s Session) {
		k, ok := table.Get[Key](c.r, apiKeyRowKey(s.Key))
		if !ok || k.Revoked != 0 || k.Account != s.Account {
			c.reportProblem("a session of key %s is there, and the key does not count", s.Key)
		}
	},
})

func (t *tx) openSession(_ Header, c OpenSession) Session {
	k, ok := keys.Get(t, c.Key)
	refuseIf(!ok, storage.KindUnauthenticated, errcode.AuthInvalid)
	t.checkDeadline(Header{Actor: Actor{Account: k.Account, Key: c.Key}})
	refuseInvalidIf(c.Expires <= t.now.Date || c.Expires > t.now.Date+sessionAheadMax, "expires", "within 7 days")
	_, taken := sessions.Get(t, string(c.Hash[:]))
	refuseIf(taken, storage.KindConflict, errcode.IDTaken)
	open := table.Keys(t, keySessionsPrefix(k.ID), table.PrefixEnd(keySessionsPrefix(k.ID)), sessionsMax)
	if len(open) == sessionsMax {
		refuse(storage.KindRateLimited, errcode.SessionLimit, map[string]any{"limit": int64(sessionsMax)})
	}
	s := Session{Hash: c.Hash, Account: k.Account, Key: k.ID, Created: c.Created, Expires: c.Expires}
	if k.Expires != 0 {
		s.Expires = min(s.Expires, k.Expires)
	}
	sessions.put(t, s)
	return s
}

func (t *tx) closeSession(_ Header, c CloseSession) none {
	if _, ok := sessions.Get(t, string(c.Hash[:])); ok {
		sessions.remove(t, string(c.Hash[:]))
	}
	return none{}
}

// removeSessions removes all sessions of a key.
func (t *tx) removeSessions(keyID string) {
	prefix := keySessionsPrefix(keyID)
	for _, row := range table.Keys(t, prefix, table.PrefixEnd(prefix), sessionsMax) {
		sessions.remove(t, string(row[len(prefix):]))
	}
}

// touchSession records the last use of a session.
func (t *tx) touchSession(hash [32]byte, at int64) {
	if t.level() < Level2 {
		return // logs of 0.1.0 must replay to sessions without LastUsed
	}
	if s, ok := sessions.Get(t, string(hash[:])); ok && at > s.LastUsed {
		s.LastUsed = at
		sessions.put(t, s)
	}
}

// Session returns the session whose secret has this SHA-256, even an expired one.
// Revoking or removing a key also removes its sessions. The caller must check that the
// session and its key have not expired, and that the account is not disabled.
func (f *FSM) Session(hash [32]byte) (s Session, found bool, err error) {
	err = f.view("Session", func(r table.Reader) {
		s, found = sessions.Get(r, string(hash[:]))
	})
	return s, found, err
}
