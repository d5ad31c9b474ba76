package access

import "strings"

// Right is a statement that is derived for one principal from ownership, a scope, an ACL or a grant. It only allows,
// and is never stored. It can express what a policy cannot, such as the lock files of backup programs.
type Right struct {
	Actions  Actions
	Versions Actions // in place of Actions, if the request names a version
	Names    Names
	Text     string   // the operand of Names
	Within   []string // each is BUCKET or BUCKET/PREFIX, without wildcards; empty: all buckets
}

// Names says to which names a [Right] applies.
type Names uint8

// The kinds of names.
const (
	WithPrefix  Names = iota // those that begin with Text
	Exactly                  // Text
	Matching                 // those that match the pattern Text
	LockFiles                // see [IsLockFile]
	WholeBucket              // all, but only if Within does not restrict the bucket to a prefix
)

// Actions that a right allows also outside its names. A request that publishes, locks or backdates has its name checked
// with its main action.
const (
	forAnyBucket = ListBuckets | PublishNew | PublishExisting | Lock | Backdate
	forAnyName   = CreateBucket | Enter | preliminary
)

// match returns the actions that r allows on the resource of a request.
func (r *Right) match(q *Request) Actions {
	actions, name := r.Actions, q.Name
	if q.Version {
		actions = r.Versions
	}
	if actions == 0 || q.Extent == Anywhere {
		return actions
	}
	if r.Names == WholeBucket {
		name = ""
	}
	inBucket, within := isWithin(r.Within, q.Bucket, name)
	switch {
	case within && r.covers(&q.matcher, name):
		return actions
	case r.Names == WholeBucket:
		return 0
	case inBucket:
		return actions & (forAnyBucket | forAnyName)
	}
	return actions & forAnyBucket
}

func isWithin(places []string, bucket, name string) (inBucket, within bool) {
	if len(places) == 0 {
		return true, true
	}
	for _, place := range places {
		if in, prefix, _ := strings.Cut(place, "/"); in == bucket {
			if strings.HasPrefix(name, prefix) {
				return true, true
			}
			inBucket = true
		}
	}
	return inBucket, false
}

func (r *Right) covers(m *matcher, name string) bool {
	switch r.Names {
	case WithPrefix, WholeBucket:
		return strings.HasPrefix(name, r.Text)
	case Exactly:
		return name == r.Text
	case Matching:
		return !strings.Contains(r.Text, escape) && m.matches(r.Text, name) // a grant has no escapes
	case LockFiles:
		return IsLockFile(name)
	}
	return false
}

// IsLockFile reports whether an object name is directly in a folder named "locks", where backup programs
// keep their lock files. Even append-only API keys may replace and delete such objects.
func IsLockFile(name string) bool {
	folder := name[:strings.LastIndexByte(name, '/')+1]
	return folder == "locks/" || strings.HasSuffix(folder, "/locks/")
}
