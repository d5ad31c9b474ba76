package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The result of a write to a paste, link, note or bin names the item and can contain its content, so it must not be
// stored for seven days. If the command has [Idempotency.Sealed], Apply stores those bytes and an [Outline] instead.

// anonymousResultsMax limits the results that are stored for all anonymous clients together, even if they have no quota.
const anonymousResultsMax = 500_000

// Outline is the part of a result that only Apply knows. It has no name, content or id that gives access to an item.
type Outline struct {
	Created   int64  `cbor:"1,keyasint,omitempty"`
	Expires   int64  `cbor:"2,keyasint,omitempty"`
	Revision  uint64 `cbor:"3,keyasint,omitempty"` // of a bin
	Private   bool   `cbor:"4,keyasint,omitempty"` // of a bin
	Version   int64  `cbor:"5,keyasint,omitempty"` // [BinUpdate].Version or [Cleared].Versions
	Deleted   int64  `cbor:"6,keyasint,omitempty"` // [Cleared].Deleted
	SchemaDoc string `cbor:"7,keyasint,omitempty"` // the one that was attached or detached
}

// outlineOf returns the outline of a result's value, if its type has one.
func outlineOf(value any) (o Outline, ok bool) {
	switch v := value.(type) {
	case Paste:
		return Outline{Created: v.Created, Expires: v.Expires}, true
	case Link:
		return Outline{Created: v.Created, Expires: v.Expires}, true
	case Note:
		return Outline{}, true
	case Bin:
		return Outline{Created: v.Created, Revision: v.Revision, Private: v.Private}, true
	case BinUpdate:
		return Outline{Revision: v.Bin.Revision, Private: v.Bin.Private, Version: v.Version}, true
	case Cleared:
		return Outline{Revision: v.Bin.Revision, Version: v.Versions, Deleted: v.Deleted}, true
	case Collection:
		return Outline{Created: v.Created}, true
	case SchemaDoc:
		return Outline{Created: v.Created}, true
	case Attached:
		return Outline{SchemaDoc: v.SchemaDoc.ID}, true
	}
	return Outline{}, false
}

// HasOutline reports whether a command may be proposed with [Idempotency.Sealed].
func HasOutline(c Command) bool {
	_, ok := outlineOf(commandSpec(c).zeroValue)
	return ok
}

func (i *Idempotency) isSealed() bool { return i != nil && len(i.Sealed) > 0 }

// requireAnonymousResultRoom refuses the command if anonymous clients have as many stored results as they may.
func requireAnonymousResultRoom(a Account) {
	if a.ID != anonymous || a.Free.Results < anonymousResultsMax {
		return
	}
	table.AbortOnError(setRefusalOp(opResultQuota, refusalError(storage.KindFull, errcode.InsufficientStorage, map[string]any{
		"reason": "quota_answers", "quota_answers": int64(anonymousResultsMax), "used_answers": a.Free.Results,
	})))
}

// SealedResult is what is stored under the key of a command with [Idempotency.Sealed].
type SealedResult struct {
	Fingerprint []byte
	Sealed      []byte
	Outline     Outline
}

// SealedResult returns the unexpired result under a key.
func (f *FSM) SealedResult(scope string, k [32]byte) (res SealedResult, found bool, err error) {
	now := f.Times().Running
	err = f.view("SealedResult", func(r table.Reader) {
		s, ok := table.Get[storedResult](r, idempotencyRowKey(scope, k))
		if !ok || s.Forget <= now || s.Outline == nil {
			return
		}
		res, found = SealedResult{Fingerprint: s.Fingerprint, Sealed: s.Sealed, Outline: *s.Outline}, true
	})
	return res, found, err
}
