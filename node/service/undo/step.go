package undo

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/node/errcode"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Request asks for the next step of an undo. For each selected name, undo restores the first record that was displaced,
// or with By the one that was deleted last. It deletes nothing, and what it replaces can be restored in turn.
type Request struct {
	Selection

	DryRun       bool   `json:"dry_run,omitempty"`
	ReplaceNewer bool   `json:"replace_newer,omitempty"` // also restore names that were written again after the change
	As           string `json:"as,omitempty"`            // with Buckets: another name for the bucket
	Cursor       string `json:"cursor,omitempty"`
}

// Tally counts what was restored, or what a dry run would restore.
type Tally struct {
	Restored   int64 `json:"restored"`
	Bytes      int64 `json:"bytes"`
	Replaced   int64 `json:"replaced"`    // of those restored, how many displaced what the name had
	WerePublic int64 `json:"were_public"` // of those restored, how many lost a public ACL
	Unchanged  int64 `json:"unchanged"`   // names that have the old item already
	Buckets    int64 `json:"buckets"`     // deleted buckets that were created again

	StayPrivate    int64 `json:"stay_private,omitempty"`    // of those restored, how many got a private ACL
	WithoutRenewal int64 `json:"without_renewal,omitempty"` // of those restored, how many lost their renewal
	// DeniesKnown counts the Buckets whose record has their Deny statements, if they had any. An older node omits it.
	DeniesKnown int64 `json:"denies_known,omitempty"`
}

// DeniesUnknown returns how many buckets return without the Deny statements that they may have had.
func (t *Tally) DeniesUnknown() int64 { return t.Buckets - t.DeniesKnown }

// Add adds another tally.
func (t *Tally) Add(o Tally) {
	t.Restored += o.Restored
	t.Bytes += o.Bytes
	t.Replaced += o.Replaced
	t.WerePublic += o.WerePublic
	t.Unchanged += o.Unchanged
	t.Buckets += o.Buckets
	t.StayPrivate += o.StayPrivate
	t.WithoutRenewal += o.WithoutRenewal
	t.DeniesKnown += o.DeniesKnown
}

// Skipped is a name that was not restored.
type Skipped struct {
	Name   string `json:"name"`
	Reason string `json:"reason"` // a [meta.Prospect], or an error code
	Text   string `json:"text"`
}

// IsNewer reports whether [Request].ReplaceNewer would restore the name.
func (s Skipped) IsNewer() bool { return s.Reason == string(meta.Newer) }

// Step is the outcome of a request.
type Step struct {
	Tally

	ReplacedNames Examples  `json:"replaced_names,omitempty"`
	Restrictions  []string  `json:"restrictions,omitempty"` // what returns with a deleted bucket, in words
	Skipped       []Skipped `json:"skipped"`
	Next          *Request  `json:"next"` // nil: the undo is complete
}

// Examples are the first names of a longer list.
type Examples []string

const examplesMax = 10

// Add adds names as far as there is room.
func (e *Examples) Add(names ...string) {
	room := max(0, examplesMax-len(*e))
	*e = append(*e, names[:min(room, len(names))]...)
}

// Limits of a step.
const (
	stepNames   = 1000
	stepTime    = 5 * time.Second // after which it begins no further name
	stepWorkers = 32
)

var explanations = map[meta.Prospect]string{
	meta.Newer:            "it was written again after the change",
	meta.ContentErased:    "its content is already erased",
	meta.ContentTakenDown: "its content was taken down",
	meta.VersionDeleted:   "its version was deleted permanently",
	meta.ExpiredMeanwhile: "it has expired since",
	meta.WouldPublish:     "the bucket's policy would publish it, and it is not known to have been public: repeat the undo while no public Allow covers its name",
	awaitsUpgrade:         "it would become public again: repeat the undo once all nodes are upgraded, or while the bucket is private",
}

// Explain returns the text of a name that is skipped because of its prospect.
func Explain(p meta.Prospect) string { return explanations[p] }

// Step restores the next page of the selected names. After an error, the client can repeat the same request.
func (s *Service) Step(ctx context.Context, c accounts.Caller, r Request) (Step, error) {
	const op = "undo.Step"
	selected, err := s.admit(ctx, op, c, r.Selection)
	if err != nil {
		return Step{}, err
	}
	after, err := r.check(op)
	if err != nil {
		return Step{}, err
	}
	if err := s.requireOn(ctx, c, r.Selection); err != nil {
		return Step{}, err
	}

	now := s.state.ClusterTime()
	if r.Until.IsZero() { // so that later steps leave out what happens meanwhile
		r.Until, selected.Until = timeOf(max(now, selected.Since)), max(now, selected.Since)
	}
	if r.Place == Buckets {
		return s.restoreBucket(ctx, c, r, selected)
	}

	page, err := s.state.Applied.Restorations(c.Client(), selected, after, stepNames, now)
	if err != nil {
		return Step{}, err
	}
	if err := s.fitToLevel(r.Bucket, page.Restorations); err != nil {
		return Step{}, err
	}
	outcomes, err := restorer{s, c, r}.restoreAll(ctx, page.Restorations)
	if err != nil {
		return Step{}, err
	}

	step := summarize(page.Restorations, outcomes)
	if page.More || len(outcomes) < len(page.Restorations) {
		r.Cursor = base64.RawURLEncoding.EncodeToString([]byte(page.Restorations[len(outcomes)-1].Name))
		step.Next = &r
	}
	return step, nil
}

// check returns the name after which the step begins.
func (r Request) check(op string) (after string, err error) {
	if err := requirePlace(op, r.Selection); err != nil {
		return "", err
	}
	name, err := base64.RawURLEncoding.DecodeString(r.Cursor)
	switch {
	case err != nil || !isName(string(name)):
		return "", storage.Invalid(op, errcode.InvalidParameter, "cursor", "the value from the previous response")
	case r.Since.IsZero():
		return "", storage.Invalid(op, errcode.InvalidParameter, "since", "required: the time of the first change to undo")
	case r.Place == Buckets && r.Name == "":
		return "", storage.Invalid(op, errcode.InvalidParameter, "name", "required: the name of the deleted bucket")
	case r.As != "" && (r.Place != Buckets || !meta.IsBucketName(r.As)):
		return "", storage.Invalid(op, errcode.InvalidParameter, "as", "only for a deleted bucket: 3 to 63 lowercase letters, digits, dots and hyphens")
	}
	return string(name), nil
}

func (s *Service) requireOn(ctx context.Context, c accounts.Caller, q Selection) error {
	const op = "undo.requireOn"
	if !s.state.Settings().Undo {
		return offError(op, codeOffInCluster, "")
	}
	if q.Place != Objects {
		return nil
	}

	b, err := s.enter(ctx, c, q.Bucket)
	if err == nil && b.Undo.Off {
		return offError(op, codeOffInBucket, b.Name)
	}
	return err
}

// outcome is what became of one name. It was restored if the reason is empty.
type outcome struct{ reason, text string }

func outcomeOf(p meta.Prospect) outcome { return outcome{string(p), explanations[p]} }

// restoreAll restores the first names of a page, at least one, and returns their outcomes.
func (r restorer) restoreAll(ctx context.Context, all []meta.Restoration) ([]outcome, error) {
	outcomes := make([]outcome, len(all))
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(stepWorkers)

	began := time.Now()
	for i, planned := range all {
		if i > 0 && time.Since(began) > stepTime {
			return outcomes[:i], workers.Wait()
		}
		isWanted := planned.Prospect == meta.Restorable || planned.Prospect == meta.Newer && r.request.ReplaceNewer
		switch {
		case !isWanted:
			outcomes[i] = outcomeOf(planned.Prospect)
		case !r.request.DryRun:
			workers.Go(func() (err error) {
				outcomes[i], err = classify(r.restore(ctx, planned))
				return err
			})
		}
	}
	return outcomes, workers.Wait()
}

func summarize(all []meta.Restoration, outcomes []outcome) Step {
	step := Step{Skipped: []Skipped{}}
	for i, o := range outcomes {
		planned := all[i]
		switch o.reason {
		case "":
			step.Add(tallyOf(planned))
			if planned.Replaces {
				step.ReplacedNames.Add(planned.Name)
			}
		case string(meta.Unchanged):
			step.Unchanged++
		default:
			step.Skipped = append(step.Skipped, Skipped{Name: planned.Name, Reason: o.reason, Text: o.text})
		}
	}
	return step
}

func tallyOf(restored meta.Restoration) Tally {
	t := Tally{Restored: 1, Bytes: restored.Size}
	if restored.Replaces {
		t.Replaced = 1
	}
	if restored.WasPublic {
		t.WerePublic = 1
	}
	if restored.StaysPrivate {
		t.StayPrivate = 1
	}
	if restored.LosesRenewal {
		t.WithoutRenewal = 1
	}
	return t
}

// restoreBucket creates a deleted bucket again. The next step is the first for its objects. A dry run can only count the
// deletions that emptied the bucket, because its objects are judged against the new one.
func (s *Service) restoreBucket(ctx context.Context, c accounts.Caller, r Request, selected meta.Selection) (Step, error) {
	const op = "undo.restoreBucket"
	page, err := s.state.Applied.Restorations(c.Client(), selected, "", 1, s.state.ClusterTime())
	if err != nil {
		return Step{}, err
	}
	name := r.Name
	if r.As != "" {
		name = r.As
	}
	existing, isTaken, err := s.state.Applied.Bucket(name)
	if err != nil {
		return Step{}, err
	}

	step := Step{Skipped: []Skipped{}}
	next := Request{Selection: Selection{Place: Objects, Bucket: name, Since: r.Since, Until: r.Until}, DryRun: r.DryRun, ReplaceNewer: r.ReplaceNewer}
	isDeleted := len(page.Restorations) > 0
	switch {
	case !isDeleted && isTaken && existing.Account == c.Account: // an earlier attempt has restored it
		step.Next = &next
		return step, nil
	case !isDeleted:
		return Step{}, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NoSuchBucket, Text: fmt.Sprintf("You deleted no bucket %s in that period", r.Name)}
	case isTaken:
		return Step{}, &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: CodeNameTaken, Details: map[string]any{"reason": CodeNameTaken},
			Text: fmt.Sprintf("Another bucket has the name %s now, so choose a different name for the restored one", name),
		}
	}

	deleted := page.Restorations[0]
	cmd, err := s.restoreBucketCommand(c.Account, deleted, name)
	if err != nil {
		return Step{}, err
	}

	step.Buckets, step.Restrictions = 1, describeRestrictions(deleted.Restrictions)
	if deleted.Restrictions.KnowsDenies {
		step.DeniesKnown = 1
	}
	if r.DryRun {
		step.Restored = deleted.Emptied.Count
		return step, nil
	}
	step.Next = &next
	return step, s.state.RunCommandFor(ctx, c, cmd)
}

// CodeNameTaken is the error code for a deleted bucket whose name another bucket has.
const CodeNameTaken = "bucket_name_taken"
