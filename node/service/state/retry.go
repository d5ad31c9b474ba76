package state

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// Writes to pastes, links, notes and bins share HashBin's records of Idempotency-Keys, but their requests and results
// are secret. The record's name, the fingerprint of the request and the encryption of the item's id are therefore all
// keyed by the client's credential and its Idempotency-Key, neither of which the cluster stores. So the state, the log
// and backups can neither reveal a result nor confirm a guess of a request, even with the cluster secret.

// retryLabel is the HKDF label of those keys. Changing it, or the encoding of a [Request], would repeat the writes that
// are retried across an upgrade.
const retryLabel = "ringbin idempotency key v1"

// randomUUID matches the UUIDs of versions 4 and 7. No other common format promises randomness: a long key may be a
// job's name, or a hash of the content.
var randomUUID = regexp.MustCompile(`(?i)[0-9a-f]{8}-[0-9a-f]{4}-[47][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}`)

// errReplayed ends a write whose command had no effect, because an earlier one had the same key.
var errReplayed = errors.New("an earlier request with this Idempotency-Key was carried out")

// retry is the Idempotency-Key of one request, whose goroutine owns it.
type retry struct {
	scope          string
	keyID          string   // of the client's API key, if any
	name           [32]byte // of the record
	fingerprintKey []byte
	aead           cipher.AEAD

	fingerprint []byte // set while [State.Once] runs the write
	deleteKey   string
}

type retryKey struct{}

func retryOf(ctx context.Context) *retry {
	r, _ := ctx.Value(retryKey{}).(*retry)
	return r
}

// WithIdempotencyKey returns a context in which [State.Once] applies an Idempotency-Key. `credential` is the secret
// that entitles the actor to the write, and each one has its own keys. Without a credential, only the key tells
// clients apart, so the error is KindInvalid (invalid_header) unless it is a random UUID.
func WithIdempotencyKey(ctx context.Context, a Actor, credential, key string) (context.Context, error) {
	const op = "state.WithIdempotencyKey"
	if credential == "" && !randomUUID.MatchString(key) {
		refusal := storage.Invalid(op, errcode.InvalidHeader, "Idempotency-Key", "a random UUID")
		refusal.Text = "Without an API key, Idempotency-Key must be a random UUID (version 4 or 7), so that no other client has the same. Send one from uuidgen"
		return nil, refusal
	}

	const size = sha256.Size
	keys, err := hkdf.Key(sha256.New, fmt.Appendf(nil, "%d:%s%s", len(credential), credential, key), nil, retryLabel, 3*size)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	block, err := aes.NewCipher(keys[2*size:])
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}

	r := &retry{scope: a.Scope(), keyID: a.Actor().Key, name: [size]byte(keys), fingerprintKey: keys[size : 2*size], aead: aead}
	return context.WithValue(ctx, retryKey{}, r), nil
}

// Request describes a write. Two requests are the same if their Fields and Content are.
type Request struct {
	Fields  []string // the operation, its item and its options
	Content []byte

	// Withdraws marks a write that the other members must learn of, see [meta.Withdraws]. Its retry goes through the
	// log, because the first node may have failed before it announced the change.
	Withdraws bool
}

func (q Request) fingerprint(key []byte) []byte {
	mac := hmac.New(sha256.New, key)
	for _, field := range q.Fields {
		_, _ = fmt.Fprintf(mac, "%d:%s", len(field), field) // hashes never fail
	}
	_, _ = mac.Write([]byte{'\n'})
	_, _ = mac.Write(q.Content)
	return mac.Sum(nil)
}

// Secrets give access to an item that a request has created. They are stored encrypted.
type Secrets struct {
	ID        string        `cbor:"1,keyasint,omitempty"` // of a paste, link or note
	Code      string        `cbor:"2,keyasint,omitempty"` // of a note
	DeleteKey string        `cbor:"3,keyasint,omitempty"`
	Random    meta.RandomID `cbor:"4,keyasint"` // see [Replay.BinID]
}

// Replay is the result of an earlier request. Its item may have been changed or deleted since.
type Replay struct {
	meta.Outline
	Secrets
}

// BinID returns the id of the bin, collection or schema doc that the request has created.
func (r Replay) BinID() string { return r.Random.IDAt(r.Created) }

// KeepDeleteKey adds the delete key of a new item to the request's [Secrets], because commands have only its hash.
func KeepDeleteKey(ctx context.Context, deleteKey string) {
	if r := retryOf(ctx); r != nil {
		r.deleteKey = deleteKey
	}
}

// Once calls write, which must change one item with ctx, unless a request with the context's Idempotency-Key has
// succeeded. It then returns that request's result, or KindMismatch (idempotency_conflict) if the requests differ. The
// caller has checked the client's permission.
//
// Below Level8 the key is ignored, as it is by the members that run 1.4.0.
func (s *State) Once(ctx context.Context, q Request, write func() error) (*Replay, error) {
	r := retryOf(ctx)
	if r == nil {
		return nil, write()
	}
	if err := s.CatchUp(ctx); err != nil {
		return nil, err
	}
	if !s.AppliesIdempotencyKeys() {
		return nil, write()
	}

	r.fingerprint = q.fingerprint(r.fingerprintKey)
	defer func() { r.fingerprint = nil }()
	first, err := s.findReplay(r)
	if err != nil || first != nil && !q.Withdraws {
		return first, err
	}

	failure := write()
	if failure == nil {
		return nil, nil // nothing was replayed
	}
	// Another attempt may have won the race. Its effect can cause any refusal, such as a failed If-Match.
	first, err = s.findReplay(r)
	if err != nil || first != nil {
		return first, err
	}
	return nil, failure
}

// AppliesIdempotencyKeys reports whether [State.Once] does so. From then on, it does on every node.
func (s *State) AppliesIdempotencyKeys() bool { return s.Applied.Level() >= meta.Level8 }

// IsRepeated reports whether a request with the context's Idempotency-Key has succeeded. [State.Once] then stores
// nothing, so the limits that the first request has used up need not hold.
func (s *State) IsRepeated(ctx context.Context) bool {
	r := retryOf(ctx)
	if r == nil || s.CatchUp(ctx) != nil {
		return false
	}
	_, found, err := s.Applied.SealedResult(r.scope, r.name)
	return found && err == nil
}

// findReplay returns the result that this node has for a request, or nil.
func (s *State) findReplay(r *retry) (*Replay, error) {
	const op = "state.findReplay"
	stored, found, err := s.Applied.SealedResult(r.scope, r.name)
	if err != nil || !found {
		return nil, err
	}
	if err := s.checkNotRevoked(r.keyID); err != nil {
		return nil, err
	}
	if !hmac.Equal(stored.Fingerprint, r.fingerprint) {
		return nil, &storage.Error{
			Op: op, Kind: storage.KindMismatch, Code: errcode.IdempotencyConflict,
			Text: "The Idempotency-Key was already used for a different request: send a new key",
		}
	}

	plain, err := r.aead.Open(nil, nil, stored.Sealed, nil)
	if err != nil {
		return nil, storage.E(op, storage.KindCorrupt, err)
	}
	first := &Replay{Outline: stored.Outline}
	if err := table.Unmarshal(plain, &first.Secrets); err != nil {
		return nil, storage.E(op, storage.KindCorrupt, err)
	}
	return first, nil
}

// checkNotRevoked repeats the check of Apply, which a replay skips. The node may have authenticated the request before
// it learnt of the revocation.
func (s *State) checkNotRevoked(keyID string) error {
	if keyID == "" {
		return nil
	}
	k, found, err := s.Applied.Key(keyID)
	if err != nil || found && k.Revoked == 0 {
		return err
	}
	return &storage.Error{Op: "state.checkNotRevoked", Kind: storage.KindUnauthenticated, Code: errcode.AuthRevoked}
}

// appliesTo reports whether a command is the write that [State.Once] is running. r may be nil.
func (r *retry) appliesTo(cmd meta.Command) bool {
	return r != nil && r.fingerprint != nil && meta.HasOutline(cmd)
}

// seal returns the key in the form that a command carries.
func (r *retry) seal(cmd meta.Command) (*meta.Idempotency, error) {
	secrets := Secrets{DeleteKey: r.deleteKey}
	switch c := cmd.(type) {
	case meta.CreatePaste:
		secrets.ID = c.ID
	case meta.CreateLink:
		secrets.ID = c.ID
	case meta.CreateNote:
		secrets.ID, secrets.Code = c.Hash, c.Code
	case meta.CreateBin:
		secrets.Random = c.Random
	case meta.CreateCollection:
		secrets.Random = c.Random
	case meta.CreateSchemaDoc:
		secrets.Random = c.Random
	}

	plain, err := table.Marshal(secrets)
	if err != nil {
		return nil, storage.E("state.seal", storage.KindInternal, err)
	}
	sealed := r.aead.Seal(nil, nil, plain, nil) //nolint:gosec // this AEAD draws the nonce itself
	return &meta.Idempotency{Scope: r.scope, Key: r.name, Fingerprint: [32]byte(r.fingerprint), Sealed: sealed}, nil
}
