package meta

import (
	"bytes"
	"crypto/sha256"

	"ringbin/storage/table"
)

// Credential is a key or a login with which a client can act for an account.
type Credential struct {
	Key   Key
	Login *Session // a login that was opened with Key; nil if the credential is Key itself
}

// creatorKeyID returns the value of [Key].CreatedWith for a new key: the id of the key that
// the client used to create it. It returns "" until the cluster's feature level is
// Level2, because logs below that level must replay to keys without it.
func (t *tx) creatorKeyID(h Header) string {
	if t.level() < Level2 {
		return ""
	}
	return h.Actor.Key
}

func createdKeysPrefix(keyID string) keyBuilder { return key(tableKeysCreated).str(keyID) }

// KeysCreatedWith returns the API keys that were created using the key keyID, directly or in a web
// session opened with it. If that key was stolen, these keys must be revoked, too. They can belong to any
// account, and may already be revoked.
func (f *FSM) KeysCreatedWith(keyID string) (all []Key, err error) {
	err = f.viewSnapshot("KeysCreatedWith", func(r table.Reader) { all = keys.ListByIndex(r, createdKeysPrefix(keyID)) })
	return all, err
}

// Credentials lists an account's keys and logins that are valid at `now`, in Unix milliseconds.
// Keys are sorted by API and id. Each key is followed by the logins that were opened with it. The
// cursor is "" for the first page, and otherwise the result `next` of the previous call. `next` is
// "" on the last page.
func (f *FSM) Credentials(account, cursor string, limit int, now int64) (items []Credential, next string, err error) {
	page := credentialPage{limit: limit, now: now}
	err = f.viewSnapshot("Credentials", func(r table.Reader) {
		var from []byte
		page.after, from = parseCredentialCursor(cursor)
		prefix := key(tableKeysOf).str(account)
		table.ScanRange(r, append(bytes.Clone(prefix), from...), table.PrefixEnd(prefix), func(row, _ []byte) bool {
			return page.addKey(r, bytes.Clone(row[len(prefix):]))
		})
	})
	return page.items, page.next, err
}

// credentialPage collects one page of an account's API keys and login sessions, sorted by a byte string called
// the position. A key's position is its API followed by its id. A session's position is that of its key
// followed by the session's hash.
type credentialPage struct {
	after []byte // position after which the page begins
	limit int
	now   int64

	items []Credential
	last  []byte // position of the last item
	next  string
}

// add adds a credential, or skips it if its position is before the page. It returns
// false if the page is full.
func (p *credentialPage) add(position []byte, c Credential) bool {
	if bytes.Compare(position, p.after) <= 0 {
		return true
	}
	if len(p.items) == p.limit {
		p.next = encodeCursor(p.last)
		return false
	}
	p.items, p.last = append(p.items, c), position
	return true
}

// addKey adds an API key and its login sessions to the page, unless the key was revoked or has expired. `position` is
// the key's sort key, which contains its id. addKey returns false if the page is full.
func (p *credentialPage) addKey(r table.Reader, position []byte) (more bool) {
	id := string(position[bytes.IndexByte(position, 0)+1 : len(position)-1])
	k, ok := keys.Get(r, id)
	abortDamagedIf(!ok, "list of a key that is not there")
	if k.Revoked != 0 || k.Expires != 0 && k.Expires <= p.now {
		return true // the logins of this key have ended, too
	}
	if !p.add(position, Credential{Key: k}) {
		return false
	}
	more = true
	logins := keySessionsPrefix(id)
	table.Scan(r, logins, func(row, _ []byte) bool {
		hash := row[len(logins):]
		if s := sessions.MustGet(r, string(hash)); s.Expires > p.now {
			more = p.add(append(bytes.Clone(position), hash...), Credential{Key: k, Login: &s})
		}
		return more
	})
	return more
}

// parseCredentialCursor decodes a paging cursor of Credentials. The result `after` is the sort position of the last API
// key or session on the previous page. `from` is the position of the API key that this entry belongs to. The next scan
// begins at `from`, because that key may have more sessions.
func parseCredentialCursor(cursor string) (after, from []byte) {
	if cursor == "" {
		return nil, nil
	}
	after, ok := decodeCursor(cursor)
	api := bytes.IndexByte(after, 0)
	id := bytes.IndexByte(after[api+1:], 0)
	if !ok || api < 1 || id < 1 {
		table.AbortOnError(unknownCursorError())
	}
	from = after[:api+1+id+1]
	if login := len(after) - len(from); login != 0 && login != sha256.Size {
		table.AbortOnError(unknownCursorError())
	}
	return after, from
}
