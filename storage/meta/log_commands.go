package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
)

// RequestID identifies one command. Even if the command is proposed several times, it takes effect
// at most once (invariant I8).
type RequestID [16]byte

// Actor identifies the API key of the client that requested a command. Apply refuses
// the command if, at that log index, the key is revoked or expired, or its account is
// disabled. Both fields are empty for commands of the operator, of clients without a
// key, and of the cluster itself.
type Actor struct {
	Account string `cbor:"1,keyasint,omitempty"`
	Key     string `cbor:"2,keyasint,omitempty"` // id of the key, not its secret
}

// Idempotency is a client's Idempotency-Key, hashed, with a fingerprint of the request
// that it came with. A different request with the same key is refused.
type Idempotency struct {
	Scope       string   `cbor:"1,keyasint"` // the account's id, "operator", or "" for anonymous clients
	Key         [32]byte `cbor:"2,keyasint"`
	Fingerprint [32]byte `cbor:"3,keyasint"`

	// Sealed is stored with an [Outline] in place of the result. Only the client's retry can decrypt it. The [Result]
	// of a replay then has no value. From Level8 on.
	Sealed []byte `cbor:"4,keyasint,omitempty"`
}

// Header precedes every command in the Raft log.
type Header struct {
	ID       RequestID    `cbor:"1,keyasint"`
	NotAfter int64        `cbor:"2,keyasint"` // running time after which Apply refuses the command; 0: never
	Actor    Actor        `cbor:"3,keyasint"`
	Idem     *Idempotency `cbor:"4,keyasint,omitempty"`

	// The fields below are set from Level6 on.

	Temporary *Temporary    `cbor:"5,keyasint,omitempty"`
	Facts     *access.Facts `cbor:"6,keyasint,omitempty"` // see [Header.requireFactsFor]

	Initiator *Initiator `cbor:"7,keyasint,omitempty"` // from Level8 on
}

// Command is one change of the replicated metadata: a value of a type that log_types.go lists. The
// commands of one subject, such as notes, are defined in that subject's files.
type Command any

// Result is the outcome of a command. If Err is set, nothing was changed.
type Result struct {
	Err      *storage.Error
	Value    any // value of a successful command, never a pointer
	Replayed bool
	Index    uint64
}

// Tick is a command that does nothing. A new leader commits one first: once it is applied, the leader's state
// contains everything that earlier leaders committed. An idle leader also commits ticks, because the replicated clock
// advances only with log entries.
type Tick struct{}

func (t *tx) tick(Header, Tick) none { return none{} }
