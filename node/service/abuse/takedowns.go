package abuse

import (
	"cmp"
	"context"
	"strings"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Decision is the result of a takedown, or of its undo.
type Decision struct {
	meta.ItemDetails

	Label    string // names the item for the operator, also if the link was only its CID
	Was, Now meta.TakedownState
	// Recorded is false if the request changed nothing, and so added nothing to the takedown history.
	Recorded bool
}

// Block takes down the item that a link points to, or allows it again if `block` is false. While the item is
// blocked, no node serves or accepts its bytes or, for a short link, its destination. Taking an item down requires
// a reason and closes its abuse reports. Only the operator may call Block. It returns KindNotFound
// (not_found) if the link points to nothing, and KindInvalid if it points to several things. A CID can be blocked
// even if no such content is stored.
func (s *Service) Block(ctx context.Context, c accounts.Caller, link string, block bool, reason string) (Decision, error) {
	const op = "abuse.Block"
	if err := accounts.RequireOperator(op, c); err != nil {
		return Decision{}, err
	}
	t, err := s.resolveLink(ctx, op, link, true)
	if err != nil {
		return Decision{}, err
	}

	d, err := s.decide(ctx, c, t.ItemDetails, block, reason)
	if err != nil {
		return Decision{}, err
	}
	d.Item = t.takedownItem()

	if _, waits, err := s.o.State.Applied.ReportsOf(t.Item); err != nil || !block || !waits {
		return d, err
	}
	return d, s.o.State.RunCommand(ctx, meta.DismissReports{Items: []meta.Item{t.Item}})
}

// AllowDestination undoes the takedown of short links to a URL. Unlike [Service.Block], it needs no such link.
func (s *Service) AllowDestination(ctx context.Context, c accounts.Caller, destination, reason string) (Decision, error) {
	const op = "abuse.AllowDestination"
	if err := accounts.RequireOperator(op, c); err != nil {
		return Decision{}, err
	}
	if destination == "" {
		return Decision{}, state.NotFoundError(op)
	}
	if err := s.o.State.CatchUp(ctx); err != nil {
		return Decision{}, err
	}
	return s.decide(ctx, c, meta.ItemDetails{Destination: destination}, false, reason)
}

// decide blocks or allows the content or the destination of an item.
func (s *Service) decide(ctx context.Context, c accounts.Caller, item meta.ItemDetails, block bool, reason string) (Decision, error) {
	last, err := s.o.State.Applied.LastTakedown(item.CID, item.Destination)
	if err != nil {
		return Decision{}, err
	}

	item.Blocked = block
	d := Decision{ItemDetails: item, Label: cmp.Or(item.Destination, item.Title()), Was: last.Now, Now: last.Now}
	if item.Item.Kind == meta.ItemContent {
		d.Label = cmp.Or(last.Name, d.Label)
	}

	addsReason := block && strings.TrimSpace(reason) != last.Reason
	if block == last.Now.Blocked && !addsReason {
		return d, nil
	}

	if item.Destination == "" {
		_, err = s.o.Content.BlockContent(ctx, c, item.CID, d.Label, block, reason)
	} else {
		err = s.blockDestination(ctx, item.Destination, block, reason)
	}
	if err != nil {
		return Decision{}, err
	}

	last, err = s.o.State.Applied.LastTakedown(item.CID, item.Destination)
	d.Now, d.Recorded = last.Now, true
	return d, err
}

func (s *Service) blockDestination(ctx context.Context, destination string, block bool, reason string) error {
	if block || reason != "" {
		var err error
		if reason, err = accounts.ValidateText("abuse.Block", "reason", reason, ReasonMax); err != nil {
			return err
		}
	}
	return s.o.State.RunCommand(ctx, meta.BlockDestination{Destination: destination, Block: block, Reason: reason})
}

// RecentTakedowns returns a page of the takedown history, newest first, and its length as [meta.FSM.RecentTakedowns] does.
func (s *Service) RecentTakedowns(ctx context.Context, c accounts.Caller, limit int, cursor string) (page state.Page[meta.PastTakedown], total int64, err error) {
	if err := accounts.RequireOperator("abuse.RecentTakedowns", c); err != nil {
		return page, 0, err
	}
	page, err = state.ReadPage(ctx, s.o.State, limit, func(limit int) (items []meta.PastTakedown, next string, err error) {
		items, next, total, err = s.o.State.Applied.RecentTakedowns(cursor, limit)
		return items, next, err
	})
	return page, total, err
}

// LastTakedown is [meta.FSM.LastTakedown] for the operator.
func (s *Service) LastTakedown(ctx context.Context, c accounts.Caller, cid storage.CID, destination string) (meta.PastTakedown, error) {
	if err := accounts.RequireOperator("abuse.LastTakedown", c); err != nil {
		return meta.PastTakedown{}, err
	}
	if err := s.o.State.CatchUp(ctx); err != nil {
		return meta.PastTakedown{}, err
	}
	return s.o.State.Applied.LastTakedown(cid, destination)
}
