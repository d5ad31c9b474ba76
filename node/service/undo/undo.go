// Package undo lists recent deletions and overwrites, and restores what they displaced.
//
// A restoration keeps no state of its own. The client asks for one page of names after the other, and each name is a
// conditional write, so any page can be repeated on any node.
package undo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Service undoes changes. Its callers need a login or a full-access key.
type Service struct {
	state   *state.State
	content *content.Service
	objects *objects.Service
}

// New returns a Service.
func New(st *state.State, c *content.Service, o *objects.Service) *Service {
	return &Service{state: st, content: c, objects: o}
}

// Place is a kind of item. Its values are part of the API.
type Place string

// The values of Place.
const (
	Everywhere Place = "" // all of the caller's own account; only for lists
	Objects    Place = "objects"
	Buckets    Place = "buckets"
	Uploads    Place = "uploads"
	Pastes     Place = "pastes" // of Paste69
	Notes      Place = "notes"  // pastes of PasteWizard
	Bins       Place = "bins"
)

var kinds = map[Place]meta.PlaceKind{
	Everywhere: 0, Objects: meta.InBucket, Buckets: meta.InBuckets, Uploads: meta.InUploads, Pastes: meta.InPastes, Notes: meta.InNotes, Bins: meta.InBins,
}

func placeOf(kind meta.PlaceKind) Place {
	for p, k := range kinds {
		if k == kind {
			return p
		}
	}
	return Everywhere
}

// Selection selects changes.
type Selection struct {
	Place  Place  `json:"place,omitempty"`
	Bucket string `json:"bucket,omitempty"` // with Objects
	Prefix string `json:"prefix,omitempty"`
	Name   string `json:"name,omitempty"` // one whole name, instead of Prefix

	Since time.Time `json:"since,omitzero"` // inclusive, like Until
	Until time.Time `json:"until,omitzero"`
	By    string    `json:"by,omitempty"` // from a [Change]; empty: anybody
}

// toMeta validates the selection.
func (q Selection) toMeta(op string) (meta.Selection, error) {
	invalid := func(field, want string) (meta.Selection, error) {
		return meta.Selection{}, storage.Invalid(op, errcode.InvalidParameter, field, want)
	}
	kind, known := kinds[q.Place]
	by, isAuthor := parseAuthor(q.By)
	switch {
	case !known:
		return invalid("place", "objects, buckets, uploads, pastes, notes or bins")
	case (q.Place == Objects) != (q.Bucket != ""):
		return invalid("bucket", "required with the place objects, and not allowed with another")
	case q.Prefix != "" && q.Name != "":
		return invalid("name", "either a name or a prefix")
	case !isName(q.Prefix+q.Name) || !isName(q.Bucket):
		return invalid("name", "at most 1024 bytes without NUL")
	case !q.Until.IsZero() && (q.Until.UnixMilli() < q.Since.UnixMilli() || q.Until.UnixMilli() < 1):
		return invalid("until", "a time after since")
	case !isAuthor:
		return invalid("by", "a value from the list of changes")
	}

	s := meta.Selection{Kind: kind, Bucket: q.Bucket, Prefix: q.Prefix + q.Name, Exact: q.Name != "", By: by}
	if !q.Since.IsZero() {
		s.Since = q.Since.UnixMilli()
	}
	if !q.Until.IsZero() {
		s.Until = q.Until.UnixMilli()
	}
	return s, nil
}

func isName(text string) bool {
	return len(text) <= meta.ObjectKeyMax && !strings.Contains(text, "\x00")
}

// The first part of an author in the API.
const (
	byClient = "client"
	byUndo   = "undo"
)

func formatAuthor(a meta.Author) string {
	how := byClient
	if a.Undo {
		how = byUndo
	}
	return how + ":" + a.Account + ":" + a.Key
}

func parseAuthor(text string) (a *meta.Author, ok bool) {
	if text == "" {
		return nil, true
	}
	how, rest, _ := strings.Cut(text, ":")
	account, key, complete := strings.Cut(rest, ":")
	return &meta.Author{Account: account, Key: key, Undo: how == byUndo}, complete && isName(text) && (how == byClient || how == byUndo)
}

// admit checks a request, and waits until this node has applied everything that was committed before it.
func (s *Service) admit(ctx context.Context, op string, c accounts.Caller, q Selection) (meta.Selection, error) {
	if err := accounts.RequireAccount(op, c); err != nil {
		return meta.Selection{}, err
	}
	selected, err := q.toMeta(op)
	if err != nil {
		return meta.Selection{}, err
	}
	if q.Place != Everywhere && !c.MayUndo(selected.Kind) {
		return meta.Selection{}, accounts.ScopeMissingError(op)
	}
	return selected, s.state.CatchUp(ctx)
}

// enter returns a bucket in which the caller has any right.
func (s *Service) enter(ctx context.Context, c accounts.Caller, bucket string) (meta.Bucket, error) {
	return s.objects.Locate(ctx, c, access.Enter, bucket)
}

// Codes of the errors, and of [Changes].Off, for a place in which changes are final.
const (
	codeOffInCluster = "undo_off"
	codeOffInBucket  = "undo_off_in_bucket"
)

// ExplainOff returns the message for one of these codes.
func ExplainOff(code, bucket string) string {
	if code == codeOffInBucket {
		return fmt.Sprintf("Undo is off for the bucket %s. Its owner can turn it on in the bucket's settings, for later changes", bucket)
	}
	return `Undo is off on this server. The operator can turn it on for later changes with "ringbin settings set undo=true"`
}

func offError(op, code, bucket string) error {
	return &storage.Error{Op: op, Kind: storage.KindConflict, Code: code, Text: ExplainOff(code, bucket), Details: map[string]any{"reason": code}}
}

// SetForBucket turns undo on or off for a bucket. Turning it off also makes the earlier changes final.
func (s *Service) SetForBucket(ctx context.Context, c accounts.Caller, bucket string, on bool) error {
	if _, err := s.admit(ctx, "undo.SetForBucket", c, Selection{Place: Objects, Bucket: bucket}); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.SetBucketUndo{Name: bucket, Off: !on})
}

// Forget makes the selected changes final, and returns how many records it has dropped. The bytes are erased as before.
func (s *Service) Forget(ctx context.Context, c accounts.Caller, q Selection) (records int64, err error) {
	return s.forget(ctx, c, q, false)
}

// ForgetErased keeps the versions of an object that were deleted by their ids from returning with their bucket.
func (s *Service) ForgetErased(ctx context.Context, c accounts.Caller, bucket, name string) error {
	_, err := s.forget(ctx, c, Selection{Place: Objects, Bucket: bucket, Name: name}, true)
	return err
}

func (s *Service) forget(ctx context.Context, c accounts.Caller, q Selection, onlyErased bool) (records int64, err error) {
	const op = "undo.Forget"
	selected, err := s.admit(ctx, op, c, q)
	if err != nil {
		return 0, err
	}
	if err := requirePlace(op, q); err != nil {
		return 0, err
	}
	if q.Place == Objects {
		if _, err := s.enter(ctx, c, q.Bucket); err != nil {
			return 0, err
		}
	}

	cmd := meta.ForgetDisplaced{
		Kind: selected.Kind, Bucket: selected.Bucket, Prefix: selected.Prefix, Exact: selected.Exact, Since: selected.Since, Until: selected.Until, By: selected.By,
		Erased: onlyErased,
	}
	return s.submitForget(ctx, c, cmd)
}

func (s *Service) submitForget(ctx context.Context, c accounts.Caller, cmd meta.ForgetDisplaced) (records int64, err error) {
	for {
		done, err := state.Submit[meta.Forgotten](ctx, s.state, c, cmd)
		records += done.Records
		if err != nil || len(done.Resume) == 0 {
			return records, err
		}
		cmd.Resume, cmd.After = done.Resume, done.After
	}
}

func requirePlace(op string, q Selection) error {
	if q.Place == Everywhere {
		return storage.Invalid(op, errcode.InvalidParameter, "place", "required: objects, buckets, uploads, pastes, notes or bins")
	}
	return nil
}
