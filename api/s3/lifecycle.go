package s3

import (
	"cmp"
	"crypto/rand"
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"
	"time"

	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const ruleIDMax = 255 // bytes

// The header that sets the minimum object size for transitions, and its values. There are no transitions here, but
// Terraform waits until it reads back the value that it sent.
const (
	transitionSizeHeader  = "X-Amz-Transition-Default-Minimum-Object-Size"
	transitionSizeDefault = "all_storage_classes_128K"
	transitionSizeVaries  = "varies_by_storage_class"
)

// lifecycle is the configuration that says when the objects of a bucket expire. PUT and GET use the same XML.
type lifecycle struct {
	XMLName   xml.Name        `xml:"LifecycleConfiguration"`
	Namespace string          `xml:"xmlns,attr,omitempty"`
	Rules     []lifecycleRule `xml:"Rule"`
}

// lifecycleRule applies to all objects if it has neither Prefix nor Filter.
type lifecycleRule struct {
	ID         string           `xml:",omitempty"`
	Prefix     *string          // legacy syntax
	Filter     *lifecycleFilter // current syntax, which replaces Prefix
	Status     string
	Expiration *lifecycleExpiration
	Abort      *lifecycleAbort `xml:"AbortIncompleteMultipartUpload"`
	Old        *lifecycleOld   `xml:"NoncurrentVersionExpiration"`
}

// lifecycleOld limits the old versions of an object. An empty element is an error, because the rule would delete more
// without it.
type lifecycleOld struct {
	Days *string `xml:"NoncurrentDays"`
	Kept *string `xml:"NewerNoncurrentVersions"`
}

type lifecycleExpiration struct {
	Date    *string
	Days    string `xml:",omitempty"`
	Markers string `xml:"ExpiredObjectDeleteMarker,omitempty"`
}

// applyToRule validates an Expiration element and stores its values in the lifecycle rule `out`.
func (e lifecycleExpiration) applyToRule(out *meta.ExpiryRule) (err error) {
	out.Markers, out.Syntax.MarkersFalse = e.Markers == "true", e.Markers == "false"
	switch {
	case e.Markers != "" && e.Markers != "true" && e.Markers != "false":
		return malformedXMLError("ExpiredObjectDeleteMarker must be true or false")
	case e.Markers != "" && e.Days != "":
		return malformedXMLError("Expiration can't have both Days and ExpiredObjectDeleteMarker: Days also removes expired delete markers")
	case e.Date != nil && e.Markers+e.Days != "":
		return invalidArgumentError("Expiration/Date", "must not be combined with a number of days, or with removing delete markers: use another rule for that")
	case e.Date != nil:
		out.Date, err = parseMidnight(*e.Date)
	case e.Markers == "":
		out.Days, err = parseDays("Expiration/Days", e.Days)
	}
	return err
}

// parseMidnight parses the date of a rule. The time may be omitted.
func parseMidnight(text string) (int64, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t, err = time.Parse(time.DateOnly, text)
	}
	if err != nil || t.Unix() <= 0 || !t.Equal(t.Truncate(24*time.Hour)) {
		return 0, invalidArgumentError("Expiration/Date", "must be a date such as 2030-01-31, or its midnight in UTC: 2030-01-31T00:00:00Z")
	}
	return t.UnixMilli(), nil
}

// applyToRule validates a NoncurrentVersionExpiration element and stores its values in the lifecycle rule `out`.
func (e lifecycleOld) applyToRule(out *meta.ExpiryRule) (err error) {
	if e.Days != nil || e.Kept == nil {
		if out.OldDays, err = parseDays("NoncurrentVersionExpiration/NoncurrentDays", *cmp.Or(e.Days, new(""))); err != nil || e.Kept == nil {
			return err
		}
	}
	out.OldKept, err = strconv.ParseInt(*e.Kept, 10, 64)
	if err != nil || out.OldKept < 1 || out.OldKept > meta.OldKeptMax {
		return invalidArgumentError("NoncurrentVersionExpiration/NewerNoncurrentVersions", "must be a number from 1 to 100")
	}
	return nil
}

type lifecycleAbort struct {
	Days string `xml:"DaysAfterInitiation"`
}

// putLifecycle replaces the rules of a bucket.
func (c *call) putLifecycle() error {
	size := cmp.Or(c.r.Header.Get(transitionSizeHeader), transitionSizeDefault)
	if size != transitionSizeDefault && size != transitionSizeVaries {
		return invalidArgumentError(strings.ToLower(transitionSizeHeader), "must be "+transitionSizeDefault+" or "+transitionSizeVaries)
	}
	var in lifecycle
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	rules, err := in.toRules()
	if err != nil {
		return err
	}
	if err := c.setLifecycle(rules, size); err != nil {
		return err
	}
	c.w.Header().Set(transitionSizeHeader, size)
	return c.respondEmpty(http.StatusOK)
}

func (in lifecycle) toRules() (rules []meta.ExpiryRule, err error) {
	if len(in.Rules) == 0 {
		return nil, codedError(errcode.InvalidXML)
	}
	rules = make([]meta.ExpiryRule, len(in.Rules))
	for i, r := range in.Rules {
		if rules[i], err = r.toExpiryRule(); err != nil {
			return nil, err
		}
	}
	return rules, CheckRuleIDs(rules)
}

func (c *call) setLifecycle(rules []meta.ExpiryRule, transitionSize string) error {
	return c.s.Objects.Configure(c.r.Context(), c.caller, meta.UpdateBucket{
		Name: c.bucket, Rules: &rules, Options: meta.OptionSizeVaries.Change(transitionSize == transitionSizeVaries),
	})
}

// CheckRuleIDs returns an error if two lifecycle rules of a bucket have the same id.
func CheckRuleIDs(rules []meta.ExpiryRule) error {
	ids := map[string]bool{}
	for _, r := range rules {
		if ids[r.ID] {
			return invalidArgumentError("ID", "must differ between rules")
		}
		ids[r.ID] = true
	}
	return nil
}

func (r lifecycleRule) toExpiryRule() (meta.ExpiryRule, error) {
	out := meta.ExpiryRule{ID: r.ID, Disabled: r.Status == disabled, Filter: r.Filter != nil}
	switch {
	case len(r.ID) > ruleIDMax:
		return out, invalidArgumentError("ID", "must not exceed 255 bytes")
	case r.Status != enabled && r.Status != disabled:
		return out, invalidArgumentError("Status", "must be Enabled or Disabled")
	case r.Prefix != nil && r.Filter != nil:
		return out, invalidArgumentError("Rule", "must have either Filter or Prefix; an empty one stands for all objects")
	case r.Expiration == nil && r.Abort == nil && r.Old == nil:
		return out, invalidArgumentError("Rule", "must have Expiration, NoncurrentVersionExpiration or AbortIncompleteMultipartUpload")
	}
	if r.ID == "" {
		out.ID = rand.Text()
	}
	err := cmp.Or(r.Filter, &lifecycleFilter{lifecycleConditions: lifecycleConditions{Prefix: r.Prefix}}).applyToRule(&out)
	if err == nil && r.Expiration != nil {
		err = r.Expiration.applyToRule(&out)
	}
	if err == nil && r.Old != nil {
		err = r.Old.applyToRule(&out)
	}
	if err == nil && r.Abort != nil {
		out.UploadDays, err = parseDays("AbortIncompleteMultipartUpload/DaysAfterInitiation", r.Abort.Days)
	}
	if err == nil && out.HasConditions() && (out.UploadDays > 0 || out.Markers) {
		err = invalidArgumentError("Filter", "cannot have tags or sizes in a rule that aborts incomplete uploads or removes delete markers: use another rule for that")
	}
	return out, err
}

// newLifecycleRule returns a stored rule in the syntax in which it was written.
func newLifecycleRule(r meta.ExpiryRule) lifecycleRule {
	out := lifecycleRule{ID: r.ID, Status: enabled, Filter: newLifecycleFilter(r)}
	if r.Disabled {
		out.Status = disabled
	}
	if !r.Filter {
		out.Prefix, out.Filter = out.Filter.Prefix, nil
	}
	if r.OldDays+r.OldKept > 0 {
		out.Old = &lifecycleOld{Days: formatPositive(r.OldDays), Kept: formatPositive(r.OldKept)}
	}
	if r.UploadDays > 0 {
		out.Abort = &lifecycleAbort{Days: strconv.FormatInt(r.UploadDays, 10)}
	}
	switch {
	case r.Days > 0:
		out.Expiration = &lifecycleExpiration{Days: strconv.FormatInt(r.Days, 10)}
	case r.Date > 0:
		out.Expiration = &lifecycleExpiration{Date: new(time.UnixMilli(r.Date).UTC().Format(time.RFC3339))}
	case r.Markers || r.Syntax.MarkersFalse || out.Old == nil && out.Abort == nil: // released versions did not store a false
		out.Expiration = &lifecycleExpiration{Markers: strconv.FormatBool(r.Markers)}
	}
	return out
}

// formatPositive returns the text of an optional element, which is nil for 0.
func formatPositive(n int64) *string {
	if n == 0 {
		return nil
	}
	return new(strconv.FormatInt(n, 10))
}

// parseDays parses a number of days in an element of a rule.
func parseDays(element, text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > 36_500 {
		return 0, invalidArgumentError(element, "must be a number from 1 to 36500")
	}
	return n, nil
}

func (c *call) getLifecycle() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	if len(b.Rules) == 0 {
		return notConfiguredError("NoSuchLifecycleConfiguration")
	}
	c.w.Header().Set(transitionSizeHeader, transitionSizeDefault)
	if b.Options&meta.OptionSizeVaries != 0 {
		c.w.Header().Set(transitionSizeHeader, transitionSizeVaries)
	}
	return c.respond(newLifecycle(b.Rules))
}

func newLifecycle(rules []meta.ExpiryRule) lifecycle {
	out := lifecycle{Namespace: namespace}
	for _, r := range rules {
		out.Rules = append(out.Rules, newLifecycleRule(r))
	}
	return out
}

func (c *call) deleteLifecycle() error {
	if err := c.setLifecycle(nil, transitionSizeDefault); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}
