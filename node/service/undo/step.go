package undo

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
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

	// Only has the ids of items from a dry run. The undo then restores no others, and skips an item whose name was written
	// or whose audience has changed since. nil: all names are restored.
	Only    []string `json:"only,omitzero"`
	Through string   `json:"through,omitempty"` // like Cursor, the last name to consider
}

// Tally counts what was restored, or what a dry run would restore.
type Tally struct {
	Restored   int64 `json:"restored"`
	Bytes      int64 `json:"bytes"`
	Replaced   int64 `json:"replaced"`    // of those restored, how many displaced what the name had
	WerePublic int64 `json:"were_public"` // of those restored, how many lost a public ACL
	Unchanged  int64 `json:"unchanged"`   // names that have the old item already
	Buckets    int64 `json:"buckets"`     // deleted buckets that were created again

	Public         int64 `json:"public,omitempty"`           // of those restored, how many anonymous clients can read
	NoLongerPublic int64 `json:"no_longer_public,omitempty"` // of those restored, how many they could read, and cannot
	Missing        int64 `json:"missing,omitempty"`          // ids in [Request].Only whose records are gone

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
	t.Public += o.Public
	t.NoLongerPublic += o.NoLongerPublic
	t.Missing += o.Missing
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

	Items         []Item    `json:"items"` // all names of the step, sorted
	ReplacedNames Examples  `json:"replaced_names,omitempty"`
	Restrictions  []string  `json:"restrictions,omitempty"` // what returns with a deleted bucket, in words
	Skipped       []Skipped `json:"skipped"`
	Next          *Request  `json:"next"`            // nil: the undo is complete
	Apply         *Request  `json:"apply,omitempty"` // of a dry run; see [Service.applying]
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
	stepNames = 1000
	stepTime  = 5 * time.Second // after which it begins no further name
	// stepSlots is how many small items a step restores concurrently, which then share their flushes. Others take
	// slotsOfLarge each, because too many would time out while they wait for the node's upload slots.
	stepSlots    = 128
	slotsOfLarge = 4
	smallBytes   = 64 << 10
)

var explanations = map[meta.Prospect]string{
	meta.Newer:            "it was written again after the change",
	meta.ContentErased:    "its content is already erased",
	meta.ContentTakenDown: "its content was taken down",
	meta.VersionDeleted:   "its version was deleted permanently",
	meta.ExpiredMeanwhile: "it has expired since",
	meta.WouldPublish:     "its folder or bucket is public now, and the file is not known to have been public: make that folder or bucket private, then repeat the undo",
	changedSincePlan:      "its content or its access has changed since the plan was made: review the plan again",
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
	if err := r.check(op); err != nil {
		return Step{}, err
	}
	if err := s.requireOn(ctx, c, r.Selection); err != nil {
		return Step{}, err
	}

	if r.Until.IsZero() { // so that later steps leave out what happens meanwhile
		selected.Until = max(s.state.ClusterTime(), selected.Since)
		r.Until = timeOf(selected.Until)
	}
	if r.Place == Buckets {
		return s.restoreBucket(ctx, c, r, selected)
	}
	return restorer{s, c, r}.step(ctx, selected)
}

func (r restorer) step(ctx context.Context, selected meta.Selection) (Step, error) {
	page, err := r.readPage(selected)
	if err != nil {
		return Step{}, err
	}
	chosen := choose(page.Restorations, r.request.Only)

	run := r.restoreAll
	if r.request.DryRun {
		run = r.predictAll
	}
	outcomes, err := run(ctx, chosen)
	if err != nil {
		return Step{}, err
	}

	step := summarize(chosen, outcomes)
	if r.request.DryRun {
		step.Apply = r.applying(r.request, step)
	}

	next := r.request
	next.Only = withoutItems(next.Only, step.Items)
	hasFoundAll := next.Only != nil && len(next.Only) == 0
	switch {
	case len(outcomes) < len(chosen):
		next.Cursor = cursorOf(chosen[len(outcomes)-1].Name)
		step.Next = &next
	case page.More && !hasFoundAll:
		next.Cursor = cursorOf(page.Restorations[len(page.Restorations)-1].Name)
		step.Next = &next
	default:
		step.Missing = int64(len(next.Only))
	}
	return step, nil
}

// readPage returns the next names between the request's two cursors.
func (r restorer) readPage(selected meta.Selection) (meta.RestorationPage, error) {
	after, _ := parseCursor(r.request.Cursor) // both are checked
	last, _ := parseCursor(r.request.Through)
	page, err := r.state.Applied.Restorations(r.caller.Client(), selected, after, stepNames, r.state.ClusterTime())
	if err != nil {
		return page, err
	}

	beyond := slices.IndexFunc(page.Restorations, func(p meta.Restoration) bool { return p.Name > last })
	if last != "" && beyond >= 0 {
		page = meta.RestorationPage{Restorations: page.Restorations[:beyond]}
	}
	return page, r.fitToLevel(r.request.Bucket, page.Restorations)
}

func cursorOf(name string) string { return base64.RawURLEncoding.EncodeToString([]byte(name)) }

func parseCursor(cursor string) (name string, ok bool) {
	decoded, err := base64.RawURLEncoding.DecodeString(cursor)
	return string(decoded), err == nil && isName(string(decoded))
}

func (r Request) check(op string) error {
	if err := requirePlace(op, r.Selection); err != nil {
		return err
	}

	_, isCursor := parseCursor(r.Cursor)
	_, isThrough := parseCursor(r.Through)
	switch {
	case !isCursor:
		return storage.Invalid(op, errcode.InvalidParameter, "cursor", "the value from the previous response")
	case !isThrough:
		return storage.Invalid(op, errcode.InvalidParameter, "through", "the value from the previous response")
	case len(r.Only) > stepNames:
		return storage.Invalid(op, errcode.InvalidParameter, "only", fmt.Sprintf("at most %d ids of items", stepNames))
	case r.Since.IsZero():
		return storage.Invalid(op, errcode.InvalidParameter, "since", "required: the time of the first change to undo")
	case r.Place == Buckets && r.Name == "":
		return storage.Invalid(op, errcode.InvalidParameter, "name", "required: the name of the deleted bucket")
	case r.As != "" && (r.Place != Buckets || !meta.IsBucketName(r.As)):
		return storage.Invalid(op, errcode.InvalidParameter, "as", "only for a deleted bucket: 3 to 63 lowercase letters, digits, dots and hyphens")
	}
	return nil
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
	slots := semaphore.NewWeighted(stepSlots)

	began := time.Now()
	for i, planned := range all {
		if i > 0 && time.Since(began) > stepTime {
			return outcomes[:i], workers.Wait()
		}
		if !r.wants(planned) {
			outcomes[i] = outcomeOf(planned.Prospect)
			continue
		}

		taken := slotsFor(planned)
		if err := slots.Acquire(ctx, taken); err != nil {
			if failure := workers.Wait(); failure != nil {
				return nil, failure
			}
			return nil, context.Cause(ctx)
		}
		workers.Go(func() (err error) {
			defer slots.Release(taken)
			outcomes[i], err = classify(r.restore(ctx, planned))
			return err
		})
	}
	return outcomes, workers.Wait()
}

func slotsFor(p meta.Restoration) int64 {
	if p.Parts > 0 || p.Content.Size() > smallBytes {
		return slotsOfLarge
	}
	return 1
}

func (r restorer) wants(p meta.Restoration) bool {
	return p.Prospect == meta.Restorable || p.Prospect == meta.Newer && r.request.ReplaceNewer
}

func summarize(all []meta.Restoration, outcomes []outcome) Step {
	step := Step{Items: []Item{}, Skipped: []Skipped{}}
	for i, o := range outcomes {
		item := itemOf(all[i], o)
		step.Items = append(step.Items, item)

		switch {
		case item.IsRestored():
			step.Add(tallyOf(all[i]))
			if item.Replaces {
				step.ReplacedNames.Add(item.Name)
			}
		case item.IsUnchanged():
			step.Unchanged++
		default:
			step.Skipped = append(step.Skipped, Skipped{Name: item.Name, Reason: o.reason, Text: o.text})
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
	if restored.IsReadable {
		t.Public = 1
	}
	if restored.WasReadable && !restored.IsReadable {
		t.NoLongerPublic = 1
	}
	if restored.StaysPrivate {
		t.StayPrivate = 1
	}
	if restored.LosesRenewal {
		t.WithoutRenewal = 1
	}
	return t
}
