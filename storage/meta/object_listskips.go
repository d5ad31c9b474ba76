package meta

import "strings"

// One rule can expire millions of objects, and their removal takes hours. A listing therefore ends its page after so
// many of them, even if the page is empty, as S3 allows.
const (
	ExpiredSkipsMax = 10_000
	// unlistedSuffix follows a marker inside a common prefix that has not been listed. Any other marker there skips it.
	unlistedSuffix = "[ringbin:expired]"
)

// listPosition is where a listing continues, and how many more expired objects its page may skip.
type listPosition struct {
	after    string
	unlisted bool // the common prefix of `after` is still to be listed
	skips    int  // below 1: no limit
}

func (f *FSM) newListPosition(b Bucket, l ObjectList) listPosition {
	p := listPosition{after: l.After}
	if b.isExemptAt(f.Level()) { // another node may get the marker, and would not know unlistedSuffix
		return p
	}
	if name, found := strings.CutSuffix(l.After, unlistedSuffix); found && strings.HasPrefix(name, l.Prefix) && commonPrefix(name, l) != "" {
		p.after, p.unlisted = name, true
	}
	p.skips = l.SkipsMax
	return p
}

// hasListed reports whether an earlier page has ended with a common prefix, or within it.
func (p *listPosition) hasListed(folded string) bool {
	return folded != "" && folded <= p.after && !p.unlisted
}

// skipExpired counts an expired object. If the page must end there, it returns the marker of the next one.
func (p *listPosition) skipExpired(name, folded string) (marker string, ends bool) {
	if p.skips--; p.skips != 0 {
		return "", false
	}
	if folded != "" {
		name += unlistedSuffix
	}
	return name, true
}
