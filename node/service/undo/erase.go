package undo

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Erased is the result of [Service.EraseFiles].
type Erased struct {
	Files       []objects.Deleted // Err is set for a file that remains
	OldVersions int64
	// Unforgotten is the reason why undo could still restore some of the deleted files, or nil.
	Unforgotten error
}

// historyMemory covers a [meta.FileHistory], and a page of the records that are left of it.
const historyMemory = 2 * meta.HistoryMax * meta.ObjectKeyMax

// CountOldVersions adds to a count what [Service.EraseFiles] would delete with files that the caller has listed. It stops
// at `limit`.
func (s *Service) CountOldVersions(b meta.Bucket, names []string, limit int64, count *meta.HistoryCount) error {
	return s.state.Applied.CountOldVersions(b.Name, names, limit, count)
}

// EraseFiles deletes files with their old versions, also under earlier names, and with what undo keeps of them. What other
// files have left under the same names stays. A file is deleted after its old versions, so repeating an interrupted call
// finishes it. After an error, the result has what was done.
func (s *Service) EraseFiles(ctx context.Context, c accounts.Caller, bucket string, names []string) (done Erased, err error) {
	const op = "undo.EraseFiles"
	defer fairshare.Mark(ctx)()
	if _, err := s.admit(ctx, op, c, Selection{Place: Objects, Bucket: bucket}); err != nil {
		return done, err
	}
	b, err := s.enter(ctx, c, bucket)
	if err != nil {
		return done, err
	}
	if _, err := fairshare.Reserve(ctx, op, historyMemory); err != nil {
		return done, err
	}

	for more := true; more; {
		history, err := s.state.Applied.FileHistory(bucket, names)
		if err != nil {
			return done, err
		}
		if !mayEraseAll(c.Client(), &b, history) {
			return done, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "You may not delete all versions of these files permanently"}
		}
		if err := s.eraseHistory(ctx, c, bucket, history, &done); err != nil {
			return done, err
		}
		more = history.More
	}
	return done, nil
}

func mayEraseAll(c meta.Client, b *meta.Bucket, h meta.FileHistory) bool {
	isDenied := func(d meta.FileVersion) bool { return !c.MayEraseVersions(b, d.Key) }
	return !slices.ContainsFunc(h.Old, isDenied) && !slices.ContainsFunc(h.Current, isDenied)
}

func (s *Service) eraseHistory(ctx context.Context, c accounts.Caller, bucket string, h meta.FileHistory, done *Erased) error {
	var erased []meta.FileVersion
	defer func() { // also after a failure, because a repetition does not find what is deleted already
		failure := s.forgetFiles(ctx, c, bucket, erased)
		done.Unforgotten = cmp.Or(done.Unforgotten, failure)
	}()

	results, err := s.objects.DeleteMany(ctx, c, bucket, meta.Deletions(h.Old), objects.Condition{})
	erased = succeeded(h.Old, results)
	for _, d := range erased {
		if !strings.HasSuffix(d.Key, "/") {
			done.OldVersions++
		}
	}
	if err := firstError(results, err); err != nil {
		return err
	}

	if err := firstError(s.objects.DeleteMany(ctx, c, bucket, meta.Deletions(h.Markers), objects.Condition{})); err != nil || h.More {
		return err
	}

	done.Files, err = s.objects.DeleteMany(ctx, c, bucket, meta.Deletions(h.Current), objects.Condition{})
	erased = append(erased, succeeded(h.Current, done.Files)...)
	return err
}

func succeeded(all []meta.FileVersion, results []objects.Deleted) (done []meta.FileVersion) {
	for i, r := range results {
		if r.Err == nil {
			done = append(done, all[i])
		}
	}
	return done
}

func firstError(results []objects.Deleted, err error) error {
	for _, r := range results {
		err = cmp.Or(err, r.Err)
	}
	return err
}

// forgetFiles drops the records that undo has of deleted objects and versions, and of what they have overwritten.
func (s *Service) forgetFiles(ctx context.Context, c accounts.Caller, bucket string, deleted []meta.FileVersion) error {
	if len(deleted) == 0 {
		return nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}

	files := meta.NewErasedFiles(bucket, deleted)
	for {
		commands, more, err := s.state.Applied.PlanForgetting(c.Client(), files)
		if err != nil {
			return err
		}
		for _, cmd := range commands {
			if _, err := s.submitForget(ctx, c, cmd); err != nil {
				return err
			}
		}
		if !more {
			return nil
		}
	}
}
