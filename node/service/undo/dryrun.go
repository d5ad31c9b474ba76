package undo

import (
	"context"
	"slices"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// predictAll returns the outcomes that [restorer.restoreAll] would have. A record does not prove that its content
// exists, because backups and standbys skip deleted content, so predictAll asks the nodes.
func (r restorer) predictAll(ctx context.Context, all []meta.Restoration) ([]outcome, error) {
	needs := make([][]storage.CID, len(all))
	for i, planned := range all {
		var err error
		if needs[i], err = r.contentsOf(planned); err != nil {
			return nil, err
		}
	}
	failures, err := r.content.Retention().FindUnrevivable(ctx, slices.Concat(needs...))
	if err != nil {
		return nil, err
	}

	outcomes := make([]outcome, len(all))
	for i, planned := range all {
		absent := slices.IndexFunc(needs[i], func(cid storage.CID) bool { return failures[cid] != nil })
		switch {
		case absent >= 0:
			if outcomes[i], err = classify(failures[needs[i][absent]]); err != nil {
				return nil, err
			}
		case !r.wants(planned):
			outcomes[i] = outcomeOf(planned.Prospect)
		}
	}
	return outcomes, nil
}

// contentsOf returns the contents without which a name cannot be restored.
func (r restorer) contentsOf(p meta.Restoration) ([]storage.CID, error) {
	if !mayReturn(p) {
		return nil, nil
	}
	cids := []storage.CID{p.Content}
	if p.Parts == 0 {
		return cids, nil
	}

	parts, err := r.state.Applied.DisplacedParts(p.Record)
	for _, part := range parts {
		if !part.TakenDown {
			cids = append(cids, part.CID)
		}
	}
	return cids, err
}

// applying returns the request that restores exactly what a step of the dry run r has listed as restored. It returns
// nil if that is nothing, or if the request could reach an older node, which would refuse it.
func (s *Service) applying(r Request, planned Step) *Request {
	if planned.Restored+planned.Buckets == 0 || s.state.Applied.Level() < meta.Level8 {
		return nil
	}

	return new(r.RestrictedTo(planned, Item.IsRestored))
}

// RestrictedTo returns the request that restores the chosen items of a step of the dry run r, and no others.
func (r Request) RestrictedTo(planned Step, isChosen func(Item) bool) Request {
	if r.Cursor != "" { // the request for the first page creates a deleted bucket
		r = r.forObjects()
	}
	r.DryRun = false

	r.Only = []string{}
	for _, item := range planned.Items {
		if isChosen(item) {
			r.Only = append(r.Only, item.ID)
			r.Through = cursorOf(item.Name)
		}
	}
	return r
}
