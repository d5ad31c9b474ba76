package s3

import (
	"cmp"
	"time"

	"ringbin/storage/meta"
)

// LifecycleFields is a lifecycle rule as entered in a form. An empty text leaves its condition or action out of the rule.
type LifecycleFields struct {
	ID, Prefix                               string
	Tags                                     []meta.Tag
	Greater, Less                            string // sizes in bytes
	Date, Days, OldDays, OldKept, UploadDays string // as in [meta.ExpiryRule]
	Markers, Disabled                        bool
}

// NewLifecycleFields returns the form's values for a stored rule.
func NewLifecycleFields(r meta.ExpiryRule) LifecycleFields {
	text := func(s *string) string { return *cmp.Or(s, new("")) }
	number := func(n int64) string { return text(formatPositive(n)) }
	r.Syntax.And = false
	f := LifecycleFields{
		ID: r.ID, Prefix: r.Prefix, Tags: r.Tags, Greater: text(newLifecycleFilter(r).Greater), Less: number(r.BelowBytes),
		Days: number(r.Days), OldDays: number(r.OldDays), OldKept: number(r.OldKept), UploadDays: number(r.UploadDays),
		Markers: r.Markers, Disabled: r.Disabled,
	}
	if r.Date != 0 {
		f.Date = time.UnixMilli(r.Date).UTC().Format(time.DateOnly)
	}
	return f
}

// Parse validates the fields as PutBucketLifecycleConfiguration does, so its errors name the XML elements. `old` is the
// rule that is being edited, or the zero value. Its syntax is kept where it fits, because tools compare that too.
func (f LifecycleFields) Parse(old meta.ExpiryRule) (meta.ExpiryRule, error) {
	r := lifecycleRule{ID: f.ID, Status: enabled}
	r.Prefix, r.Filter = f.scope(old)
	if f.Disabled {
		r.Status = disabled
	}
	switch {
	case f.Markers:
		r.Expiration = &lifecycleExpiration{Date: nilIfEmpty(f.Date), Days: f.Days, Markers: "true"}
	case f.Date+f.Days != "":
		r.Expiration = &lifecycleExpiration{Date: nilIfEmpty(f.Date), Days: f.Days}
	case old.Syntax.MarkersFalse:
		r.Expiration = &lifecycleExpiration{Markers: "false"}
	}
	if f.OldDays+f.OldKept != "" {
		r.Old = &lifecycleOld{Days: nilIfEmpty(f.OldDays), Kept: nilIfEmpty(f.OldKept)}
	}
	if f.UploadDays != "" {
		r.Abort = &lifecycleAbort{Days: f.UploadDays}
	}
	return r.toExpiryRule()
}

// scope returns the rule's legacy Prefix or its Filter.
func (f LifecycleFields) scope(old meta.ExpiryRule) (*string, *lifecycleFilter) {
	c := lifecycleConditions{Prefix: nilIfEmpty(f.Prefix), Tags: f.Tags, Greater: nilIfEmpty(f.Greater), Less: nilIfEmpty(f.Less)}
	onlyPrefix := len(f.Tags) == 0 && f.Greater+f.Less == ""
	if !old.Syntax.NoPrefix && (onlyPrefix || old.Syntax.And) {
		c.Prefix = &f.Prefix
	}
	switch {
	case onlyPrefix && old.ID != "" && !old.Filter:
		return c.Prefix, nil
	case c.count() > 1 || c.count() == 1 && old.Syntax.And:
		return nil, &lifecycleFilter{And: &c}
	}
	return nil, &lifecycleFilter{lifecycleConditions: c}
}

func nilIfEmpty(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
