package dashboard

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// No index lists objects by their expiry, so the pages scan for them, within these limits.
const (
	expiryScanMax  = 10_000 // objects or versions that one request reads
	expiryScanPage = 1000
	expiryScanMin  = 100 // what a bucket's share of expiryScanMax, and the cost of a listing, are rounded up to
)

// ruleEffect counts the existing data that a lifecycle rule would delete sooner than the bucket's current rules.
type ruleEffect struct {
	Now, Later tally // objects that would expire immediately, and after that
	First      int64 // when the first of Later would expire
	Old        tally // old versions to which the rule would apply
	Incomplete bool  // there are more objects than were checked
}

type tally struct{ Count, Bytes int64 }

func (t *tally) add(size int64) { t.Count, t.Bytes = t.Count+1, t.Bytes+size }

// DeletesData reports whether the rule would, or might, delete anything that exists.
func (e *ruleEffect) DeletesData() bool {
	return e.Incomplete || e.Now.Count+e.Later.Count+e.Old.Count > 0
}

// ScanLimit returns how many objects and versions are checked at most.
func (*ruleEffect) ScanLimit() int64 { return expiryScanMax }

// predictRuleEffect returns what saving a rule would delete from b.
func (d *Dashboard) predictRuleEffect(v *forms.Visit, b meta.Bucket, rule meta.ExpiryRule) (e ruleEffect, err error) {
	current, old := rule.Days+rule.Date > 0, rule.OldDays+rule.OldKept > 0 && b.Versions > 0
	for _, r := range b.Rules {
		if !r.Disabled && includes(r, rule) { // r may delete the same data already
			current = current && (r.Days == 0 || rule.Days == 0 || r.Days > rule.Days)
			old = old && (r.OldDays+r.OldKept == 0 || r.OldDays > rule.OldDays || r.OldKept > rule.OldKept)
		}
	}
	if rule.Disabled || !current && !old {
		return e, nil
	}
	proposed := meta.Bucket{Rules: []meta.ExpiryRule{rule}, DatesSet: math.MaxInt64} // it is saved after all listed objects
	list := objects.VersionList{Bucket: b.Name, Prefix: rule.Prefix, Limit: expiryScanPage, Brief: len(rule.Tags) == 0}
	for range expiryScanMax / expiryScanPage {
		release := fairshare.Mark(v.R.Context())
		found, err := d.s.Objects.Versions(v.R.Context(), v.Caller, list)
		for _, o := range found.Versions {
			switch {
			case o.Marker:
			case o.MetadataHidden && len(rule.Tags) > 0: // the session's key may not read tags
				e.Incomplete = true
			case o.Latest:
				e.addObject(o.Object, proposed, v.Now)
			case old && rule.Selects(versionRecord(o.Object)):
				e.Old.add(o.Size)
			}
		}
		release()
		if err != nil || !found.More {
			return e, err
		}
		list.AfterKey, list.AfterVersion = found.LastKey, found.Last
	}
	e.Incomplete = true
	return e, nil
}

// includes reports whether the rule `wide` selects all objects that `narrow` selects.
func includes(wide, narrow meta.ExpiryRule) bool {
	extra := func(tag meta.Tag) bool { return !slices.Contains(narrow.Tags, tag) }
	return strings.HasPrefix(narrow.Prefix, wide.Prefix) && !slices.ContainsFunc(wide.Tags, extra) && wide.MinBytes <= narrow.MinBytes &&
		(wide.BelowBytes == 0 || narrow.BelowBytes != 0 && narrow.BelowBytes <= wide.BelowBytes)
}

// versionRecord returns what lifecycle rules need to know about a version.
func versionRecord(o objects.Object) meta.Object {
	return meta.Object{Key: o.Key, Size: o.Size, Modified: o.Modified, Properties: o.Properties}
}

// addObject counts an object if it expires sooner under the rules of `after` than it does now.
func (e *ruleEffect) addObject(o objects.Object, after meta.Bucket, now int64) {
	switch at, _ := after.Expiry(versionRecord(o)); {
	case at == 0 || o.Expires != 0 && o.Expires <= at:
	case at <= now:
		e.Now.add(o.Size)
	default:
		e.Later.add(o.Size)
		e.First = min(cmp.Or(e.First, at), at)
	}
}

// expiringObjects are the objects that lifecycle rules expire by the time `until`.
type expiringObjects struct {
	until      int64
	first      []item // at most expiringMax, the earliest first
	total      int
	incomplete bool // not all objects were checked
}

// findExpiringObjects scans the named buckets. Each gets a share of the limit, so a large one does not hide the others.
func (d *Dashboard) findExpiringObjects(v *forms.Visit, buckets []string, until int64) (expiringObjects, error) {
	found, left := expiringObjects{until: until}, expiryScanMax
	for i, name := range buckets {
		if left <= 0 {
			found.incomplete = true
			break
		}
		read, err := d.scanBucketForExpiry(v, name, max(expiryScanMin, left/(len(buckets)-i)), &found)
		if err != nil && storage.KindOf(err) != storage.KindNotFound { // the bucket may just have been deleted
			return found, err
		}
		left -= read
	}
	return found, nil
}

// scanBucketForExpiry adds the expiring objects of a bucket to `found`, and returns how much of the limit it used.
func (d *Dashboard) scanBucketForExpiry(v *forms.Visit, name string, limit int, found *expiringObjects) (read int, err error) {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, name)
	if err != nil {
		return 0, err
	}
	for _, prefix := range expiringPrefixes(b.Rules) {
		for page := (objects.Listing{More: true}); page.More; {
			if read >= limit {
				found.incomplete = true
				return read, nil
			}
			release := fairshare.Mark(v.R.Context())
			page, err = d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: name, Prefix: prefix, After: page.Last, Limit: min(expiryScanPage, limit-read), Brief: true})
			found.add(b, page.Objects)
			release()
			if err != nil {
				return read, err
			}
			read += max(expiryScanMin, len(page.Objects))
		}
	}
	return max(expiryScanMin, read), nil
}

func (e *expiringObjects) add(b meta.Bucket, all []objects.Object) {
	for _, o := range all {
		at := o.Expires
		if at == 0 || at > e.until {
			continue
		}
		if e.total++; len(e.first) == expiringMax && at >= e.first[expiringMax-1].Expires {
			continue
		}
		e.first = itemsExpiringBy(append(e.first, item{
			Kind: kindObject, What: "object in " + b.Name, Name: o.Key, More: bucketPath(b.Name) + "/file?" + url.Values{"key": {o.Key}}.Encode(),
			Size: o.Size, Created: o.Modified, Expires: at,
		}), e.until)
		e.first = e.first[:min(expiringMax, len(e.first))]
	}
}

// expiringPrefixes returns the prefixes in which rules expire objects. None of them contains another.
func expiringPrefixes(rules []meta.ExpiryRule) (outer []string) {
	var all []string
	for _, r := range rules {
		if !r.Disabled && r.Days+r.Date > 0 {
			all = append(all, r.Prefix)
		}
	}
	slices.Sort(all)
	for _, prefix := range all {
		if len(outer) == 0 || !strings.HasPrefix(prefix, outer[len(outer)-1]) {
			outer = append(outer, prefix)
		}
	}
	return outer
}
