package undo

import (
	"cmp"
	"context"
	"fmt"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// ItemPlace returns the selection of the request's items. Those of a deleted bucket are its objects.
func (r Request) ItemPlace() Selection {
	if r.Place != Buckets {
		return r.Selection
	}
	return Selection{Place: Objects, Bucket: cmp.Or(r.As, r.Name), Since: r.Since, Until: r.Until}
}

// forObjects returns the request for the objects of a deleted bucket, once that has returned.
func (r Request) forObjects() Request {
	r.Selection = r.ItemPlace()
	r.As = ""
	return r
}

// restoreBucket creates a deleted bucket again. The next step is the first for its objects.
func (s *Service) restoreBucket(ctx context.Context, c accounts.Caller, r Request, selected meta.Selection) (Step, error) {
	const op = "undo.restoreBucket"
	page, err := s.state.Applied.Restorations(c.Client(), selected, "", 1, s.state.ClusterTime())
	if err != nil {
		return Step{}, err
	}
	next := r.forObjects()
	existing, isTaken, err := s.state.Applied.Bucket(next.Bucket)
	if err != nil {
		return Step{}, err
	}

	isDeleted := len(page.Restorations) > 0
	hasReturned := isTaken && existing.Account == c.Account && existing.IsRestorationOf(r.Name) && existing.Created >= selected.Since
	switch {
	case !isDeleted && hasReturned:
		next.Until = timeOf(min(selected.Until, existing.Created)) // later changes are not those of the deleted bucket
		return Step{Items: []Item{}, Skipped: []Skipped{}, Next: &next}, nil
	case !isDeleted:
		text := fmt.Sprintf("Undo remembers no deleted bucket %s in that period", r.Name)
		return Step{}, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NoSuchBucket, Text: text}
	case isTaken:
		return Step{}, &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: errcode.BucketNameTaken, Details: map[string]any{"reason": errcode.BucketNameTaken},
			Text: fmt.Sprintf("Another bucket has the name %s now, so choose a different name for the restored one", next.Bucket),
		}
	}

	deleted := page.Restorations[0]
	cmd, err := s.restoreBucketCommand(c.Account, deleted, next.Bucket)
	if err != nil {
		return Step{}, err
	}
	if r.DryRun {
		return s.planBucket(ctx, c, r, deleted)
	}

	step := Step{Items: []Item{}, Skipped: []Skipped{}, Next: &next}
	step.addBucket(deleted)
	return step, s.state.RunCommandFor(ctx, c, cmd)
}

// planBucket plans a page of the objects of a deleted bucket. The first page also has the bucket itself.
func (s *Service) planBucket(ctx context.Context, c accounts.Caller, r Request, deleted meta.Restoration) (Step, error) {
	objects := r.forObjects()
	selected, err := objects.toMeta("undo.planBucket")
	if err != nil {
		return Step{}, err
	}
	selected.Deleted = &deleted.Record

	step, err := restorer{s, c, objects}.step(ctx, selected)
	if err != nil {
		return Step{}, err
	}
	if step.Next != nil { // the bucket does not exist, so the next page needs its record again
		step.Next.Selection, step.Next.As = r.Selection, r.As
	}
	if r.Cursor == "" {
		step.addBucket(deleted)
		step.Apply = s.applying(r, step)
	}
	return step, nil
}

func (step *Step) addBucket(deleted meta.Restoration) {
	step.Buckets = 1
	step.Restrictions = describeRestrictions(deleted.Restrictions)
	if deleted.Restrictions.KnowsDenies {
		step.DeniesKnown = 1
	}
}
