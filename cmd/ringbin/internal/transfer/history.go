package transfer

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringbin/storage/meta"
)

// historyMax limits the versions of one key, which an import holds in memory.
const historyMax = 1_000_000

// Reasons why an import leaves a key, or one of its versions, as it is.
var (
	errLongHistory = skipItemError("it has more than %d versions: delete old ones at the source", historyMax)
	errConflict    = skipItemError("conflict: a client has written or changed this key in ringbin, which was kept. " +
		"To import the source's object instead, delete the key with all its versions in ringbin")
	errOutOfOrder = skipItemError("conflict: ringbin has later versions of this key, and cannot insert one before them. " +
		"To import it, delete the key with all its versions in ringbin. To do without it, add --accept-lost-versions")
)

// history is the versions of one key on both sides.
type history struct {
	key             string
	source, ringbin []version
}

// oldestFirst turns a key's entries of a listing into its versions, oldest first. It drops repeated entries, and takes
// the first that claims to be the latest for the current version.
func oldestFirst(listed []version) []version {
	if len(listed) < 2 {
		return listed
	}
	seen, split := map[string]bool{}, false
	all := slices.DeleteFunc(listed, func(v version) bool {
		repeated := seen[v.ID]
		seen[v.ID], split = true, split || v.Split
		return repeated
	})
	if at := slices.IndexFunc(all, func(v version) bool { return v.Latest }); at > 0 {
		latest := all[at]
		all = slices.Insert(slices.Delete(all, at, at+1), 0, latest)
	}
	all[0].Split = split
	slices.Reverse(all)
	return all
}

// origin returns the [meta.ObjectOrigin].ID for a version at the source. The version null can be overwritten, so its
// origin also has a fingerprint of everything that a listing shows.
func (v version) origin() string {
	if v.ID != meta.VersionNull {
		return url.QueryEscape(v.ID)
	}
	return meta.VersionNull + "/" + shortDigest(fmt.Sprintf("%s %d %d %t", v.ETag, v.Size, v.Modified, v.Marker))
}

func shortDigest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// sourceID returns the id that an imported version had at the source.
func (v version) sourceID() string {
	id, _, _ := strings.Cut(v.Origin, "/")
	id, _ = url.QueryUnescape(id) // origin has escaped it
	return id
}

func (v version) isNull() bool { return v.ID == meta.VersionNull }

func (v version) isDirect() bool { return v.Origin == "" }

func (v version) hasSameContent(other version) bool {
	sameETag := v.ETag == other.ETag || other.ETag != "" && slices.Contains(v.OtherETags[:], other.ETag)
	return v.Marker == other.Marker && v.Size == other.Size && sameETag
}

// pair is a version that both sides have.
type pair struct{ source, ringbin version }

// change is what an import must do to bring a key up to date.
type change struct {
	kept  []pair
	add   []version // at the source, oldest first
	erase []version // in ringbin, oldest first; the source no longer lists them
	// replaced is the version null in ringbin that one of `add` overwrites. If that is a delete marker, it is a deletion.
	replaced *version
	// unexpire is a delete marker from ringbin's lifecycle rules, or with originLost, that must go, because the source's object lives on.
	unexpire *version
	after    string // origin of the version in ringbin that add[0] follows

	expired   []version // versions that only the source still has, because ringbin's lifecycle rules have removed them
	gaps      []version // at the source, and missing in ringbin for another reason
	gapReason error     // nil: errOutOfOrder
	foreign   bool      // a comparison by content has found versions in ringbin that are not the source's
	refused   error     // why nothing can be done; the other fields are then empty
}

// deletions returns the versions in ringbin that only --delete may remove.
func (c change) deletions() []version {
	if c.deletingMarker() >= 0 {
		return append(slices.Clone(c.erase), *c.replaced)
	}
	return c.erase
}

// deletingMarker returns the position in c.add of a delete marker that overwrites content, or -1.
func (c change) deletingMarker() int {
	if c.replaced == nil || c.replaced.Marker {
		return -1
	}
	return slices.IndexFunc(c.add, func(v version) bool { return v.Marker && v.ID == meta.VersionNull })
}

// comparer finds the changes for the keys of one bucket.
type comparer struct {
	// keepsNull is true if the source's version null is the version null in ringbin too. It is false if only ringbin's
	// bucket has versioning, which then keeps what the source overwrites.
	keepsNull bool
	rules     []meta.ExpiryRule // the source's lifecycle rules, if an earlier run has applied them
	now       time.Time

	byContent   bool // see compareContent, which the fields below are for
	onlyCurrent bool // ringbin's bucket keeps no old versions
	foreign     bool // clients may have written its objects
	accepted    bucketLosses
}

// overdue returns for how long rules have expired a current version, or a negative time. It ignores rules with tags,
// because a listing does not show them.
func overdue(rules []meta.ExpiryRule, v version, now time.Time) time.Duration {
	at, _ := meta.Bucket{Rules: rules}.Expiry(meta.Object{Key: v.Key, Size: v.Size, Modified: v.Modified})
	if at == 0 || v.Marker {
		return -1
	}
	return now.Sub(time.UnixMilli(at))
}

// overdueOld is overdue for the version at position i of a history, which must not be the last. It can only guess for a rule
// with tags, so it ignores those unless assumeTags is true.
func overdueOld(rules []meta.ExpiryRule, all []version, i int, now time.Time, assumeTags bool) time.Duration {
	const day = 24 * time.Hour
	longest := time.Duration(-1)
	for _, r := range rules {
		o := meta.Object{Key: all[i].Key, Size: all[i].Size, Marker: all[i].Marker}
		if assumeTags {
			o.Properties.Tags = r.Tags
		}
		if displacing := i + 1 + int(r.OldKept); r.OldDays+r.OldKept > 0 && displacing < len(all) && r.Selects(o) {
			sinceAge := now.Sub(time.UnixMilli(all[i+1].Modified)) - time.Duration(r.OldDays)*day
			longest = max(longest, min(sinceAge, now.Sub(time.UnixMilli(all[displacing].Modified))))
		}
	}
	return longest
}

// compare returns the change for a history whose versions are sorted oldest first.
func (p comparer) compare(h history) change {
	switch {
	case len(h.source) > historyMax || len(h.ringbin) > historyMax:
		return change{refused: errLongHistory}
	case p.byContent:
		return p.compareContent(h)
	case slices.ContainsFunc(h.ringbin, version.isDirect):
		return compareDirect(h)
	case len(h.ringbin) == 0 && len(h.source) == 1 && h.source[0].ID == meta.VersionNull && overdue(p.rules, h.source[0], p.now) >= 0:
		return change{expired: h.source}
	}
	var expiry *version
	if last := len(h.ringbin) - 1; last >= 0 && len(h.source) > 0 && h.ringbin[last].Origin == meta.OriginExpiry {
		expiry, h.ringbin = &h.ringbin[last], h.ringbin[:last]
	}
	c := p.matchAroundLosses(h)
	if expiry != nil && overdue(p.rules, h.source[len(h.source)-1], p.now) >= 0 && len(c.add) == 0 {
		return c // the source has yet to expire it
	}
	c.unexpire = cmp.Or(expiry, c.unexpire)
	writes := len(c.add)+len(c.erase) > 0 || c.unexpire != nil
	if writes && slices.ContainsFunc(h.ringbin, func(v version) bool { return v.Edited }) {
		return change{refused: errConflict}
	}
	return c
}

// compareDirect compares a key that a client has written in ringbin. A copy by another tool is accepted if it is equal.
func compareDirect(h history) (c change) {
	if len(h.source) == 0 && !slices.ContainsFunc(h.ringbin, func(v version) bool { return !v.isDirect() }) {
		return c
	}
	if !slices.EqualFunc(h.source, h.ringbin, version.hasSameContent) {
		return change{refused: errConflict}
	}
	for i, v := range h.source {
		c.kept = append(c.kept, pair{v, h.ringbin[i]})
	}
	return c
}

// match pairs the versions of a key by their origins. Only versions after the last pair can be added.
func (p comparer) match(h history) (c change) {
	positions := make(map[string]int, len(h.source))
	for i, v := range h.source {
		positions[v.origin()] = i
	}
	matched, end := make([]bool, len(h.source)), 0
	for _, v := range h.ringbin {
		c.after = v.Origin
		if at, found := positions[v.Origin]; found && !matched[at] {
			c.kept, matched[at], end = append(c.kept, pair{h.source[at], v}), true, max(end, at+1)
		} else {
			c.erase = append(c.erase, v)
		}
	}
	c.add = h.source[end:]
	if len(c.add) == 0 && len(c.kept) > 0 && c.kept[len(c.kept)-1].source.ID != h.source[end-1].ID {
		return change{refused: errOutOfOrder}
	}
	for i, v := range h.source[:end] {
		switch {
		case matched[i]:
		case overdueOld(p.rules, h.source, i, p.now, true) >= 0:
			c.expired = append(c.expired, v)
		default:
			c.gaps = append(c.gaps, v)
		}
	}
	if at := slices.IndexFunc(c.erase, version.isNull); at >= 0 && p.keepsNull && slices.ContainsFunc(c.add, version.isNull) {
		c.replaced = new(c.erase[at])
		c.erase = slices.Delete(c.erase, at, at+1)
	}
	return c
}
