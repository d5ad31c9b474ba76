package s3

import (
	"crypto/rand"
	"encoding/xml"
	"net/http"
	"strconv"

	"ringbin/storage/meta"
)

const ruleIDMax = 255 // bytes

// lifecycle is the configuration that says when the objects of a bucket expire. PUT and GET use the same XML.
type lifecycle struct {
	XMLName   xml.Name        `xml:"LifecycleConfiguration"`
	Namespace string          `xml:"xmlns,attr,omitempty"`
	Rules     []lifecycleRule `xml:"Rule"`
}

type lifecycleRule struct {
	ID         string           `xml:",omitempty"`
	Prefix     *string          // legacy syntax
	Filter     *lifecycleFilter // current syntax, which replaces Prefix
	Status     string
	Expiration *lifecycleExpiration
	Abort      *lifecycleAbort `xml:"AbortIncompleteMultipartUpload"`
	Old        *lifecycleOld   `xml:"NoncurrentVersionExpiration"`
}

type lifecycleOld struct {
	Days string  `xml:"NoncurrentDays"`
	Kept *string `xml:"NewerNoncurrentVersions"` // an empty element is an error, because without it no version is kept
}

type lifecycleFilter struct {
	Prefix *string
}

type lifecycleExpiration struct {
	Days    string `xml:",omitempty"`
	Markers string `xml:"ExpiredObjectDeleteMarker,omitempty"`
}

// applyToRule validates an Expiration element and stores its values in the lifecycle rule `out`.
func (e lifecycleExpiration) applyToRule(out *meta.ExpiryRule) (err error) {
	out.Markers = e.Markers == "true"
	if e.Markers != "" && e.Markers != "true" && e.Markers != "false" {
		return malformedXMLError("ExpiredObjectDeleteMarker must be true or false")
	}
	if e.Markers != "" && e.Days != "" {
		return malformedXMLError("Expiration can't have both Days and ExpiredObjectDeleteMarker: Days also removes expired delete markers")
	}
	if e.Markers != "" {
		return nil
	}
	out.Days, err = parseDays("Expiration/Days", e.Days)
	return err
}

// applyToRule validates a NoncurrentVersionExpiration element and stores its values in the lifecycle rule `out`.
func (e lifecycleOld) applyToRule(out *meta.ExpiryRule) (err error) {
	if out.OldDays, err = parseDays("NoncurrentVersionExpiration/NoncurrentDays", e.Days); err != nil || e.Kept == nil {
		return err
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
	var in lifecycle
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	if len(in.Rules) == 0 {
		return codedError(codeInvalidXML)
	}
	rules := make([]meta.ExpiryRule, len(in.Rules))
	for i, r := range in.Rules {
		var err error
		if rules[i], err = r.toExpiryRule(); err != nil {
			return err
		}
	}
	if err := CheckRuleIDs(rules); err != nil {
		return err
	}
	if err := c.s.Objects.SetRules(c.r.Context(), c.caller, c.bucket, rules); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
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

// LifecycleFields is a lifecycle rule as entered in a form. An empty number leaves its action out of the rule.
type LifecycleFields struct {
	ID, Prefix                         string
	Days, OldDays, OldKept, UploadDays string // as in [meta.ExpiryRule]
	Markers, Disabled                  bool
}

// Parse validates the fields as PutBucketLifecycleConfiguration does, so its errors name the XML elements.
func (f LifecycleFields) Parse() (meta.ExpiryRule, error) {
	r := lifecycleRule{ID: f.ID, Filter: &lifecycleFilter{Prefix: &f.Prefix}, Status: "Enabled"}
	if f.Disabled {
		r.Status = "Disabled"
	}
	if f.Days != "" || f.Markers {
		r.Expiration = &lifecycleExpiration{Days: f.Days}
	}
	if f.Markers {
		r.Expiration.Markers = "true"
	}
	if f.OldDays != "" || f.OldKept != "" {
		r.Old = &lifecycleOld{Days: f.OldDays}
	}
	if f.OldKept != "" {
		r.Old.Kept = &f.OldKept
	}
	if f.UploadDays != "" {
		r.Abort = &lifecycleAbort{Days: f.UploadDays}
	}
	return r.toExpiryRule()
}

func (r lifecycleRule) toExpiryRule() (meta.ExpiryRule, error) {
	out := meta.ExpiryRule{ID: r.ID, Disabled: r.Status == "Disabled", Filter: r.Filter != nil}
	switch {
	case len(r.ID) > ruleIDMax:
		return out, invalidArgumentError("ID", "must not exceed 255 bytes")
	case r.Status != "Enabled" && r.Status != "Disabled":
		return out, invalidArgumentError("Status", "must be Enabled or Disabled")
	case (r.Prefix == nil) == (r.Filter == nil):
		return out, invalidArgumentError("Rule", "must have either Filter or Prefix; an empty one stands for all objects")
	case r.Expiration == nil && r.Abort == nil && r.Old == nil:
		return out, invalidArgumentError("Rule", "must have Expiration, NoncurrentVersionExpiration or AbortIncompleteMultipartUpload")
	}
	if r.ID == "" {
		out.ID = rand.Text()
	}
	prefix := r.Prefix
	if r.Filter != nil {
		prefix = r.Filter.Prefix
	}
	if prefix != nil {
		out.Prefix = *prefix
	}
	var err error
	if r.Expiration != nil {
		if err := r.Expiration.applyToRule(&out); err != nil {
			return out, err
		}
	}
	if r.Old != nil {
		if err := r.Old.applyToRule(&out); err != nil {
			return out, err
		}
	}
	if a := r.Abort; a != nil {
		out.UploadDays, err = parseDays("AbortIncompleteMultipartUpload/DaysAfterInitiation", a.Days)
	}
	return out, err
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
	b, err := c.s.Objects.Bucket(c.r.Context(), c.caller, c.bucket)
	if err != nil {
		return err
	}
	if len(b.Rules) == 0 {
		return notConfiguredError("NoSuchLifecycleConfiguration")
	}
	out := lifecycle{Namespace: namespace}
	for _, r := range b.Rules {
		one := lifecycleRule{ID: r.ID, Prefix: &r.Prefix, Status: "Enabled"}
		if r.Disabled {
			one.Status = "Disabled"
		}
		if r.Filter {
			one.Prefix, one.Filter = nil, &lifecycleFilter{Prefix: &r.Prefix}
		}
		if r.Days > 0 {
			one.Expiration = &lifecycleExpiration{Days: strconv.FormatInt(r.Days, 10)}
		}
		if r.Markers {
			one.Expiration = &lifecycleExpiration{Markers: "true"}
		}
		if r.OldDays > 0 {
			one.Old = &lifecycleOld{Days: strconv.FormatInt(r.OldDays, 10)}
			if r.OldKept > 0 {
				one.Old.Kept = new(strconv.FormatInt(r.OldKept, 10))
			}
		}
		if r.UploadDays > 0 {
			one.Abort = &lifecycleAbort{Days: strconv.FormatInt(r.UploadDays, 10)}
		}
		out.Rules = append(out.Rules, one)
	}
	return c.respond(out)
}

func (c *call) deleteLifecycle() error {
	if err := c.s.Objects.SetRules(c.r.Context(), c.caller, c.bucket, nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}
