package undo

import (
	"context"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// ErasedChanges is the result of [Service.EraseChanges].
type ErasedChanges struct {
	Records  int64 // that undo has dropped
	Versions int64 // old versions that were deleted

	Refused      int64 // old versions that stay, such as locked ones
	FirstRefused string
	Refusal      error // for FirstRefused
}

// EraseChanges is like [Service.Forget], and also deletes the old versions that the selected changes have left in a bucket. It
// never deletes what a name has now. `only` has ids of items, or is nil for all. After an error, the result has what
// was done.
func (s *Service) EraseChanges(ctx context.Context, c accounts.Caller, q Selection, only []string) (done ErasedChanges, err error) {
	const op = "undo.EraseChanges"
	selected, err := s.admit(ctx, op, c, q)
	if err != nil {
		return done, err
	}
	if q.Until.IsZero() { // it would include changes that the user has not seen
		return done, storage.Invalid(op, errcode.InvalidParameter, "until", "the time of the last change to make final")
	}

	parts := []Selection{q}
	if only != nil {
		if parts, err = s.selectItems(c, q, selected, only); err != nil {
			return done, err
		}
	}

	for _, part := range parts {
		// The versions go first, because a repetition finds them only through their records.
		if err := s.deleteKeptVersions(ctx, c, part, &done); err != nil {
			return done, err
		}
		records, err := s.Forget(ctx, c, part)
		done.Records += records
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// selectItems narrows a selection to each of the names that the ids stand for.
func (s *Service) selectItems(c accounts.Caller, q Selection, selected meta.Selection, ids []string) (parts []Selection, err error) {
	for after := ""; len(parts) < len(ids); {
		page, err := s.state.Applied.Restorations(c.Client(), selected, after, stepNames, s.state.ClusterTime())
		if err != nil {
			return nil, err
		}
		for _, p := range choose(page.Restorations, ids) {
			q.Prefix, q.Name = "", p.Name
			if _, err := storage.ParseCID(p.Name); err == nil && q.Place == Uploads { // as a name, it selects all its filenames too
				q.Prefix, q.Name = p.Name, ""
			}
			parts = append(parts, q)
		}
		if !page.More {
			break
		}
		after = page.Restorations[len(page.Restorations)-1].Name
	}
	return parts, nil
}

func (s *Service) deleteKeptVersions(ctx context.Context, c accounts.Caller, q Selection, done *ErasedChanges) error {
	selected, err := q.toMeta("undo.deleteKeptVersions")
	if err != nil {
		return err
	}
	began, versionsBefore := s.state.ClusterTime(), done.Versions

	for at := new(meta.RowPosition); at != nil; {
		page, err := s.state.Applied.KeptVersions(c.Client(), selected, *at, stepNames)
		if err != nil {
			return err
		}
		if err := s.deleteVersions(ctx, c, q.Bucket, page.Versions, done); err != nil {
			return err
		}
		at = page.Next
	}
	if done.Versions == versionsBefore {
		return nil
	}

	// These deletions have left records of their own, with which the versions could return if the bucket is deleted.
	own := q
	own.Since, own.Until = timeOf(began-clockMargin.Milliseconds()), time.Time{}
	own.By = formatAuthor(meta.Author{Account: c.Account, Key: c.Key})
	_, err = s.forget(ctx, c, own, true)
	return err
}

// clockMargin covers the difference between this node's idea of the cluster's time and the dates of its commands.
const clockMargin = 5 * time.Second

func (s *Service) deleteVersions(ctx context.Context, c accounts.Caller, bucket string, versions []meta.ObjectDeletion, done *ErasedChanges) error {
	if len(versions) == 0 {
		return nil
	}
	results, err := s.objects.DeleteMany(ctx, c, bucket, versions, objects.Condition{})
	if err != nil {
		return err
	}

	for _, r := range results {
		if r.Err == nil {
			done.Versions++
			continue
		}
		done.Refused++
		if done.Refusal == nil {
			done.FirstRefused, done.Refusal = r.Key, r.Err
		}
	}
	return nil
}
