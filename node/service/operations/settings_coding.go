package operations

import (
	"context"
	"time"

	"ringbin/node/health"
	"ringbin/node/internal/localview"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// inventoryPage is how many contents one read of the metadata lists.
const inventoryPage = 10_000

// planCoding plans a valid patch that changes the scheme. It refuses one that would not survive the loss of a zone, or
// would not fit.
func (s *Service) planCoding(ctx context.Context, p meta.SettingsPatch) (*health.CodingPlan, error) {
	const op = "operations.planCoding"
	settings := s.fsm.Settings()
	if p.Copies != nil {
		settings.Copies = *p.Copies
	}
	if p.DeletionGraceSeconds != nil {
		settings.DeletionGraceSeconds = *p.DeletionGraceSeconds
	}

	change := health.CodingChange{
		From:    settings.ErasureCoding.Scheme(),
		To:      p.ErasureCoding.Scheme(),
		Nodes:   s.view.StorageNodesWithout(),
		Grace:   time.Duration(settings.DeletionGraceSeconds) * time.Second,
		Content: &health.Inventory{},
	}
	if text := health.DescribeTooFewZones(change.To, change.Nodes); text != "" {
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: text}
	}

	if err := countLargeContent(ctx, s.view, change.Content); err != nil {
		return nil, err
	}

	change.Coding = s.monitor.MeasureCoding(ctx)
	if change.Ring == nil {
		return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Text: "the cluster is still forming: try again in a moment"}
	}

	planned, err := change.PlanFinalRing(settings.Copies)
	if err != nil {
		return nil, err
	}
	change.Planned = planned

	if change.DescribeMisfit() != "" { // small content can take long to list, and is needed only for an exact figure
		if err := countSmallContent(ctx, s.view, change.Content); err != nil {
			return nil, err
		}
	}
	if text := change.DescribeMisfit(); text != "" {
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: text}
	}
	return new(change.Plan()), nil
}

// countLargeContent adds the content that is large enough to be coded to an inventory.
func countLargeContent(ctx context.Context, v *localview.View, to *health.Inventory) error {
	var after *storage.CID
	for ctx.Err() == nil {
		page, err := v.FSM.CodableContent(after, inventoryPage, v.FSM.Times().Settled)
		for _, form := range page {
			to.Add(form.Content, form.Scheme)
		}

		if err != nil || len(page) < inventoryPage {
			return err
		}
		after = &page[len(page)-1].Content
	}
	return context.Cause(ctx)
}

// countSmallContent adds all other content, which sorts first.
func countSmallContent(ctx context.Context, v *localview.View, to *health.Inventory) error {
	to.CountSmall()

	var after *storage.CID
	for ctx.Err() == nil {
		page, err := v.FSM.Blobs(after, inventoryPage, v.FSM.Times().Settled)
		for _, b := range page {
			if b.CID.Size() >= storage.CodedMin {
				return err
			}
			to.Add(b.CID, storage.Replicated)
		}

		if err != nil || len(page) < inventoryPage {
			return err
		}
		after = &page[len(page)-1].CID
	}
	return context.Cause(ctx)
}
