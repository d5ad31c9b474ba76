package accounts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
)

// lifecycleRule is a bucket's lifecycle rule as the API returns it.
type lifecycleRule struct {
	ID      string `json:"id"`
	Enabled bool   `json:"enabled"`

	Prefix  string            `json:"prefix,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	Greater *int64            `json:"size_greater_than,omitempty"`
	Less    int64             `json:"size_less_than,omitempty"`

	Days       int       `json:"expire_days,omitempty"`
	Date       time.Time `json:"expire_date,omitzero"`
	OldDays    int       `json:"noncurrent_days,omitempty"`
	OldKept    int       `json:"noncurrent_kept,omitempty"`
	Markers    bool      `json:"remove_delete_markers,omitempty"`
	UploadDays int       `json:"abort_upload_days,omitempty"`
}

// describe returns the rule's id, the objects that it selects and what it does with them.
func (r lifecycleRule) describe() string {
	id := r.ID
	if !r.Enabled {
		id += " (disabled)"
	}

	conditions := cmp.Or(strings.Join(r.conditions(), ", "), "all objects")
	actions := cmp.Or(strings.Join(r.actions(), "; "), "no action")
	return fmt.Sprintf("%s: %s: %s", id, conditions, actions)
}

func (r lifecycleRule) conditions() (all []string) {
	if r.Prefix != "" {
		all = append(all, fmt.Sprintf("prefix %q", r.Prefix))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Tags)) {
		all = append(all, fmt.Sprintf("tag %q=%q", key, r.Tags[key]))
	}
	if r.Greater != nil {
		all = append(all, fmt.Sprintf("size > %d B", *r.Greater))
	}
	if r.Less > 0 {
		all = append(all, fmt.Sprintf("size < %d B", r.Less))
	}
	return all
}

func (r lifecycleRule) actions() (all []string) {
	after := func(days int) string { return " after " + english.Plural(days, "day", "") }
	if r.Days > 0 {
		all = append(all, "expire"+after(r.Days))
	}
	if !r.Date.IsZero() {
		all = append(all, "expire on "+r.Date.UTC().Format(time.DateOnly))
	}
	if r.OldDays+r.OldKept > 0 {
		text := "delete old versions"
		if r.OldDays > 0 {
			text += after(r.OldDays)
		}
		if r.OldKept > 0 {
			text += fmt.Sprintf(", except for the newest %d", r.OldKept)
		}
		all = append(all, text)
	}
	if r.Markers {
		all = append(all, "remove expired delete markers")
	}
	if r.UploadDays > 0 {
		all = append(all, "abort incomplete uploads"+after(r.UploadDays))
	}
	return all
}
