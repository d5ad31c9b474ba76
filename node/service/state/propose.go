package state

import (
	"context"
	"fmt"
	"time"

	"ringbin/node/audit"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// client is an [Actor] whose commands policies can restrict.
type client interface {
	ForPolicies() (*meta.Temporary, access.Facts)
}

// factsKept is how long a key's commands carry their facts after Apply has asked for them.
const factsKept = 10 * time.Minute

// CheckSender returns KindUnauthenticated (auth_missing) if an anonymous actor may not send a command. Only code that
// proposes a client's command to [State.Log] itself needs to call it.
func CheckSender(a Actor, cmd meta.Command) error {
	if a.IsAnonymous() && !meta.AllowsAnonymous(cmd) {
		return &storage.Error{
			Op: "state.CheckSender", Kind: storage.KindUnauthenticated, Code: errcode.AuthMissing,
			Err: fmt.Errorf("an anonymous caller cannot send %T", cmd),
		}
	}
	return nil
}

// propose carries out a command for an actor, and records it for the audit log. A refusal is also the error.
func (s *State) propose(ctx context.Context, a Actor, cmd meta.Command, idem *meta.Idempotency) (meta.Result, error) {
	if err := CheckSender(a, cmd); err != nil {
		return meta.Result{}, err
	}

	if r := retryOf(ctx); r.appliesTo(cmd) {
		var err error
		if idem, err = r.seal(cmd); err != nil {
			return meta.Result{}, err
		}
	}

	h := meta.Header{Actor: a.Actor(), Idem: idem}
	if s.Applied.Level() >= meta.Level8 {
		h.Initiator = audit.From(ctx).Initiator(cmd)
	}

	var facts access.Facts
	if c, ok := a.(client); ok {
		h.Temporary, facts = c.ForPolicies()
	}
	until, asked, drops := s.factsUntil.Get(h.Actor.Key)
	if asked && facts.Known && until > s.Now() {
		h.Facts = new(facts)
	}
	res, err := s.Log.Propose(ctx, h, cmd)
	if err == nil && res.Err != nil && res.Err.Code == errcode.FactsNeeded {
		s.factsUntil.Put(h.Actor.Key, s.Now()+factsKept.Milliseconds(), drops)
		h.Facts = new(facts)
		res, err = s.Log.Propose(ctx, h, cmd)
	}
	if err == nil && res.Err != nil {
		err = access.ExplainStored(res.Err)
	}
	if err == nil && res.Replayed && len(idem.Sealed) > 0 {
		return meta.Result{}, errReplayed
	}
	audit.From(ctx).AddCommand(cmd, res, err)
	return res, err
}
