package state

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Actor identifies the caller for whom a command is carried out.
type Actor interface {
	Actor() meta.Actor
	Scope() string // the namespace in which the actor's Idempotency-Keys are unique
	// IsAnonymous tells a stranger from the operator and the cluster, whose [meta.Actor] is empty too.
	IsAnonymous() bool
}

// Idempotency is a client's Idempotency-Key. Request is the canonical text of the
// request: method, path, query and body. Requests with the same text count as the same.
type Idempotency struct {
	Key     string
	Request string
}

// requestKey identifies a request by the hash of its Idempotency-Key header and the caller's namespace for such keys.
type requestKey struct {
	scope string
	key   [32]byte
}

// Hashed returns the hashes of the Idempotency-Key and of the request, which is the form that Raft commands carry. The
// argument `more` is hashed along with i.Request. It describes what is known only after the body was read.
func (i *Idempotency) Hashed(c Actor, more string) *meta.Idempotency {
	if i == nil {
		return nil
	}
	return &meta.Idempotency{
		Scope: c.Scope(), Key: i.hashKey(c), Fingerprint: sha256.Sum256([]byte(i.Request + "\x00" + more)),
	}
}

// restrictable is an [Actor] whose API key may allow only a part of its account.
type restrictable interface{ IsRestricted() bool }

// hashKey hashes the Idempotency-Key. A restricted API key has its own values within the account's scope, so that it can
// neither read the result of another key nor occupy a value that another key is going to use. No header contains a NUL.
func (i *Idempotency) hashKey(c Actor) [32]byte {
	if r, ok := c.(restrictable); ok && r.IsRestricted() {
		return sha256.Sum256([]byte(c.Actor().Key + "\x00" + i.Key))
	}
	return sha256.Sum256([]byte(i.Key))
}

// Submit carries out a command for an actor and returns its value.
func Submit[T any](ctx context.Context, s *State, c Actor, cmd meta.Command) (T, error) {
	v, _, err := SubmitIdempotent[T](ctx, s, c, cmd, nil)
	return v, err
}

// SubmitIdempotent is like Submit, but makes the command idempotent under the key in idem, which may be nil. The result
// `replayed` is true if an earlier request with the same key already ran the command.
func SubmitIdempotent[T any](ctx context.Context, s *State, c Actor, cmd meta.Command, idem *meta.Idempotency) (v T, replayed bool, err error) {
	res, err := s.propose(ctx, c, cmd, idem)
	if err != nil {
		return v, false, err
	}
	return ResultValue[T](res)
}

// ResultValue returns the value of a command's result.
func ResultValue[T any](res meta.Result) (v T, replayed bool, err error) {
	v, ok := res.Value.(T)
	if !ok {
		return v, false, storage.E("state.ResultValue", storage.KindInternal, fmt.Errorf("command answered %T, want %T", res.Value, v))
	}
	return v, res.Replayed, nil
}

// SubmitExclusive is like SubmitIdempotent, but refuses the request while another one with the same
// Idempotency-Key is in progress on this node.
func SubmitExclusive[T any](ctx context.Context, s *State, c Actor, cmd meta.Command, idem *Idempotency) (v T, replayed bool, err error) {
	release, err := s.LockIdempotencyKey(c, idem)
	if err != nil {
		return v, false, err
	}
	defer release()
	return SubmitIdempotent[T](ctx, s, c, cmd, idem.Hashed(c, ""))
}

// ReplayResult returns the stored result of an earlier request with the same Idempotency-Key, if there is
// one. It returns KindMismatch (idempotency_conflict) if the key was used for another request.
func ReplayResult[T any](s *State, idem *meta.Idempotency) (v T, found bool, err error) {
	if idem == nil {
		return v, false, nil
	}
	fingerprint, res, found, err := s.Applied.IdempotentResult(idem.Scope, idem.Key)
	if err != nil || !found {
		return v, false, err
	}
	if fingerprint != idem.Fingerprint {
		return v, false, &storage.Error{Op: "state.ReplayResult", Kind: storage.KindMismatch, Code: errcode.IdempotencyConflict}
	}
	v, _, err = ResultValue[T](res)
	return v, true, err
}

// LockIdempotencyKey makes sure that this node handles only one request with an Idempotency-Key at
// a time. If two nodes handle requests with the same key at the same time, the request
// that is first in the Raft log takes effect. LockIdempotencyKey returns KindConflict
// (idempotency_in_progress) if another request with the key is in progress on this node.
func (s *State) LockIdempotencyKey(c Actor, idem *Idempotency) (release func(), err error) {
	if idem == nil {
		return func() {}, nil
	}
	key := requestKey{scope: c.Scope(), key: idem.hashKey(c)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, busy := s.inFlight[key]; busy {
		return nil, &storage.Error{Op: "state.LockIdempotencyKey", Kind: storage.KindConflict, Code: errcode.IdempotencyInProgress}
	}
	s.inFlight[key] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.inFlight, key)
	}, nil
}

// Nobody is the Actor for commands that the node itself issues, without a client.
type Nobody struct{}

// Actor implements the interface Actor.
func (Nobody) Actor() meta.Actor { return meta.Actor{} }

// IsAnonymous implements Actor.
func (Nobody) IsAnonymous() bool { return false }

// Scope implements Actor.
func (Nobody) Scope() string { return "" }

// Explain gives a refusal of Apply the text that `texts` has for its code, which also becomes the detail "reason".
func Explain(err error, texts map[string]string) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || texts[e.Code] == "" {
		return err
	}
	return &storage.Error{Op: e.Op, Kind: e.Kind, Code: e.Code, Text: texts[e.Code], Details: map[string]any{"reason": e.Code}}
}
