package operations

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/node/internal/printable"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The metadata has an activity log of what happened in the cluster, see [meta.Activity]. The
// functions in this file read that log, and add the events that only a node notices.

// Timeouts for recording the operator's actions in the activity log.
const (
	loginRecorded  = 2 * time.Second
	changeRecorded = 5 * time.Second // it outlasts a failover
)

// Event is an entry in the record of what happened in the cluster.
type Event struct {
	meta.Activity

	// Owner is the id of the account that the event is about: the Subject itself, or the owner of a key.
	Owner string
	// Names has the present names of the accounts that the event mentions, by id.
	Names map[string]string
}

// AccountName returns the name of an account that the event mentions, or its id if it has none.
func (e Event) AccountName(id string) string { return cmp.Or(e.Names[id], id) }

// newEvent looks up the accounts that an entry mentions.
func (s *Service) newEvent(a meta.Activity) (Event, error) {
	e := Event{Activity: a, Names: map[string]string{}}
	switch a.Kind {
	case meta.ActivityDeposit, meta.ActivityReversal, meta.ActivityAccountChanged:
		e.Owner = a.Subject
	case meta.ActivityKeyChanged:
		key, _, err := s.fsm.Key(a.Subject)
		if err != nil {
			return e, err
		}
		e.Owner = key.Account
	}

	mentioned := []string{e.Owner, a.By.Account}
	for _, edit := range a.Edits {
		if member, isAccess := strings.CutPrefix(edit.Name, meta.EditAccessOf); isAccess {
			mentioned = append(mentioned, member)
		} else if edit.Name == meta.EditOwner {
			mentioned = append(mentioned, edit.Old, edit.New)
		}
	}

	for _, id := range mentioned {
		if id == "" {
			continue
		}
		account, _, err := s.fsm.Account(id)
		if err != nil {
			return e, err
		}
		e.Names[id] = cmp.Or(account.Name, account.Email)
	}
	return e, nil
}

// Events returns a page of the last 90 days' events, the newest first. Only the operator may call it. It reads
// this node's metadata without catching up, because the operator needs the events most when there is no majority.
func (s *Service) Events(_ context.Context, c accounts.Caller, limit int, cursor string) (state.Page[Event], error) {
	page, _, err := s.CountedEvents(c, limit, cursor)
	return page, err
}

// CountedEvents is like [Service.Events], and also returns the number of all events.
func (s *Service) CountedEvents(c accounts.Caller, limit int, cursor string) (page state.Page[Event], total int64, err error) {
	const op = "operations.Events"
	if err := accounts.RequireOperator(op, c); err != nil {
		return page, 0, err
	}

	before, wrong := strconv.ParseInt(cmp.Or(cursor, "0"), 10, 64)
	if wrong != nil {
		return page, 0, storage.Invalid(op, errcode.InvalidParameter, "cursor", "the cursor from the previous page")
	}

	all, _, err := s.fsm.Activities(0, math.MaxInt, s.state.Now()) // meta.ActivityMax limits them
	if err != nil {
		return page, 0, err
	}
	total = int64(len(all))

	older := slices.DeleteFunc(all, func(a meta.Activity) bool { return before != 0 && a.Number >= before })
	limit = max(1, min(limit, state.PageMax))
	if len(older) > limit {
		older = older[:limit]
		page.Next = strconv.FormatInt(older[limit-1].Number, 10)
	}

	for _, a := range older {
		e, err := s.newEvent(a)
		if err != nil {
			return page, 0, err
		}
		page.Items = append(page.Items, e)
	}
	return page, total, nil
}

// CurrentName returns the name of an account, bucket or member that an event mentions, or "" if it no longer exists.
// Like [Service.Events], it is only for the operator and needs no quorum.
func (s *Service) CurrentName(c accounts.Caller, kind audited.Kind, id string) (string, error) {
	if err := accounts.RequireOperator("operations.CurrentName", c); err != nil {
		return "", err
	}

	if kind == audited.Bucket {
		b, _, err := s.fsm.Bucket(id)
		return b.Name, err
	}
	if kind == audited.Account {
		a, _, err := s.fsm.Account(id)
		return cmp.Or(a.Name, a.Email, a.ID), err
	}

	for _, m := range s.fsm.Nodes() {
		if kind == audited.Member && (string(m.ID) == id || m.Name == id) {
			return m.Name, nil
		}
	}
	return "", nil
}

// RecordOperatorChange adds a change that the operator has made to the history. The change has taken effect, so a
// failure, as without a quorum, is only logged.
func (s *Service) RecordOperatorChange(ctx context.Context, change string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeRecorded) // hanging up must not hide the change
	defer cancel()

	event := meta.RecordActivity{Kind: meta.ActivityChange, Node: s.view.SelfID(), Change: printable.Text(change)}
	if err := s.state.RunCommand(ctx, event); err != nil {
		s.logger.Warn("a change by the operator may be missing from the cluster's events", "change", change, "err", err)
	}
}

// RecordLogin records that the operator has logged in on this node. Logins must also work without a majority;
// they then appear only in the node's log. `who` is the OpenID Connect user, or "" for a login with the token.
func (s *Service) RecordLogin(ctx context.Context, who string) {
	ctx, cancel := context.WithTimeout(ctx, loginRecorded)
	defer cancel()

	err := s.state.RunCommand(ctx, meta.RecordActivity{Kind: meta.ActivityLogin, Node: s.view.SelfID(), Who: who})
	s.logger.Info("operator logged in", "who", cmp.Or(who, "token"), "recorded", err == nil)
}
