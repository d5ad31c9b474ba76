package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// KeyPolicy restricts an S3 key, from Level6 on. The key's scopes, if it has any, restrict it as well.
type KeyPolicy struct {
	Text       string        `cbor:"1,keyasint"`
	Statements access.Policy `cbor:"2,keyasint"`
}

// Parsed returns the statements, or nil if p is nil.
func (p *KeyPolicy) Parsed() access.Policy {
	if p == nil {
		return nil
	}
	return p.Statements
}

// SetKeyPolicy replaces the policy of an S3 key, or removes it. Applying it returns nothing.
type SetKeyPolicy struct {
	Account string     `cbor:"1,keyasint"`
	ID      string     `cbor:"2,keyasint"`
	Policy  *KeyPolicy `cbor:"3,keyasint,omitempty"`
}

func (t *tx) setKeyPolicy(_ Header, c SetKeyPolicy) none {
	k, ok := keys.Get(t, c.ID)
	refuseMissingIf(!ok || k.Account != c.Account || k.API != APIS3 || k.Revoked != 0 || k.revokedOrExpiresAt() <= t.now.Date)
	k.Policy = c.Policy
	k.checkPolicy()
	keys.put(t, k)
	t.passOnPolicy(k)
	return none{}
}

func (k Key) checkPolicy() {
	p := k.Policy
	refuseIf(len(k.Scopes) == 0 && (p == nil || p.Statements.OnlyDenies()), storage.KindInvalid, errcode.KeyWithoutRights)
	if p != nil {
		tooLarge := len(p.Text) > access.PolicyBytesMax || p.Statements.CheckLimits(access.PolicyBytesMax) != nil
		refuseInvalidIf(len(p.Statements) == 0 || tooLarge, "policy", "at least one statement, within the limits")
	}
}

// hasOnlyPolicy reports whether the policy alone says what the key may do.
func (k Key) hasOnlyPolicy() bool { return len(k.Scopes) == 0 && k.Policy != nil }
