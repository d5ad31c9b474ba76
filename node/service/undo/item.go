package undo

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"ringbin/storage/meta"
)

// Item is one name of a step, with what becomes of it.
type Item struct {
	// ID stands for the record to restore, for what the name has now, and for who will be able to read it. See
	// [Request].Only.
	ID    string `json:"id"`
	Name  string `json:"name"`
	Title string `json:"title,omitempty"` // of a paste or a bin, whose Name is its id
	Size  int64  `json:"size"`

	Reason string `json:"reason,omitempty"` // as in [Skipped], or "unchanged"; empty: it is restored
	Text   string `json:"text,omitempty"`

	Overwritten bool  `json:"overwritten,omitempty"` // by the change, and not deleted
	Records     int64 `json:"records"`               // how often the selected changes have displaced the name
	Versioned   bool  `json:"versioned,omitempty"`   // the bucket keeps it as an old version

	Replaces       bool `json:"replaces,omitempty"`
	Public         bool `json:"public,omitempty"`           // anonymous clients can read it once it is restored
	NoLongerPublic bool `json:"no_longer_public,omitempty"` // they could, and cannot
}

// IsRestored reports whether the step has restored the item, or would in a dry run.
func (i Item) IsRestored() bool { return i.Reason == "" }

// IsUnchanged reports whether the name has the old item already.
func (i Item) IsUnchanged() bool { return i.Reason == string(meta.Unchanged) }

// IsNewer reports whether [Request].ReplaceNewer would restore the item.
func (i Item) IsNewer() bool { return i.Reason == string(meta.Newer) }

func itemOf(p meta.Restoration, o outcome) Item {
	return Item{
		ID: idOf(p), Name: p.Name, Title: p.Title, Size: p.Size, Reason: o.reason, Text: o.text,
		Overwritten: p.Overwritten, Records: p.Records, Versioned: p.IsVersion,
		Replaces: p.Replaces, Public: p.IsReadable, NoLongerPublic: p.WasReadable && !p.IsReadable,
	}
}

// idOf returns two digests: one of the record, and after a dot one of what the user agrees to in restoring it.
func idOf(p meta.Restoration) string {
	var modified int64
	if p.Match.If != nil && p.Match.If.Modified != nil {
		modified = *p.Match.If.Modified
	}
	terms := fmt.Sprintln(p.Match.ETag, modified, p.FilenameFrom, p.IsReadable)
	return digest(p.Record.Row) + "." + digest([]byte(terms))
}

func digest(b []byte) string {
	const length = 9
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(sum[:length])
}

func recordOf(id string) string {
	record, _, _ := strings.Cut(id, ".")
	return record
}

// changedSincePlan is the prospect of a chosen item that differs from what its plan has shown.
const changedSincePlan meta.Prospect = "changed"

// choose returns the restorations that the ids stand for, or all if ids is nil.
func choose(all []meta.Restoration, ids []string) (chosen []meta.Restoration) {
	if ids == nil {
		return all
	}
	planned := map[string]string{}
	for _, id := range ids {
		planned[recordOf(id)] = id
	}

	for _, p := range all {
		id, isChosen := planned[digest(p.Record.Row)]
		if !isChosen {
			continue
		}
		if mayReturn(p) && id != idOf(p) {
			p.Prospect = changedSincePlan
		}
		chosen = append(chosen, p)
	}
	return chosen
}

func mayReturn(p meta.Restoration) bool {
	return p.Prospect == meta.Restorable || p.Prospect == meta.Newer
}

// withoutItems returns the ids that stand for none of the items. It is nil only if ids is.
func withoutItems(ids []string, items []Item) []string {
	done := map[string]bool{}
	for _, item := range items {
		done[recordOf(item.ID)] = true
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return done[recordOf(id)] })
}
