package meta

import (
	"bytes"
	"slices"

	"ringbin/storage/table"
)

// Budget limits the memory of a list. It is called for each entry with the size of its text in bytes, and must not
// block. If it returns false, the list ends before that entry. A nil Budget accepts all entries.
type Budget func(textBytes int) bool

func (b Budget) accepts(textBytes int) bool { return b == nil || b(textBytes) }

// listWithin is like ListByIndex, within a budget. The function `keep` may reduce a record, and returns the size of its text.
func listWithin[T any](r table.Reader, of *records[T], prefix []byte, budget Budget, keep func(*T) int) (all []T) {
	table.Scan(r, prefix, func(k, _ []byte) bool {
		v := of.MustGet(r, string(bytes.TrimSuffix(k[len(prefix):], []byte{0})))
		if !budget.accepts(keep(&v)) {
			return false
		}
		all = append(all, v)
		return true
	})
	return all
}

// summary returns b without its rules and grants, which can take many kilobytes. It keeps only placeholders, so that
// [Bucket.HasExpiry], [Bucket.HasPublicAccess], [Bucket.IsWhollyPublic] and [Bucket.IsShared] return the same as for b.
func (b Bucket) summary() Bucket {
	s := b
	s.Rules, s.Grants, s.Policy, s.Events = nil, nil, nil, nil
	if b.HasExpiry() {
		s.Rules = []ExpiryRule{{OldDays: daysAheadMax}}
	}
	if b.HasPublicPolicy() {
		s.Grants = []Grant{{AnyHost: b.WithoutDomain().HasPublicPolicy()}}
	}
	if slices.ContainsFunc(b.Grants, Grant.publishesAll) {
		anyHost := slices.ContainsFunc(b.WithoutDomain().Grants, Grant.publishesAll)
		s.Grants = append(s.Grants, Grant{Actions: ActionGet, AnyHost: anyHost})
	}
	if s.Members = nil; b.IsShared() {
		s.Members = []Member{{}}
	}
	return s
}

// AllBucketSummaries returns a page of the buckets of all accounts, sorted by name, in the form of [FSM.BucketSummaries].
func (f *FSM) AllBucketSummaries(cursor string, limit int) (page []Bucket, next string, err error) {
	err = f.viewSnapshot("AllBucketSummaries", func(r table.Reader) {
		wellFormed := func(row []byte) bool { return row[len(row)-1] == 0 } // the bucket may have been deleted
		page, next = readPage(r, []byte{tableBuckets}, cursor, limit, wellFormed, func(k, v []byte) (Bucket, bool) {
			return table.Decode[Bucket](k, v).summary(), true
		})
	})
	return page, next, err
}

// BucketSummaries is like [FSM.Buckets], but replaces the rules and grants by placeholders.
func (f *FSM) BucketSummaries(account string, budget Budget) (all []Bucket, err error) {
	err = f.viewSnapshot("BucketSummaries", func(r table.Reader) {
		all = listWithin(r, buckets, accountBucketsPrefix(account), budget, func(b *Bucket) int {
			*b = b.summary()
			return len(b.Name)
		})
	})
	return all, err
}

// CollectionsWithin is like [FSM.CollectionsOf], within a budget.
func (f *FSM) CollectionsWithin(account string, budget Budget) (all []Collection, err error) {
	err = f.viewSnapshot("CollectionsWithin", func(r table.Reader) {
		all = listWithin(r, collections, key(tableCollectionsOf).str(account), budget, func(c *Collection) int { return len(c.Name) })
	})
	return all, err
}

// ListCollections calls `each` with the id of every collection of an account.
func (f *FSM) ListCollections(account string, each func(id string)) error {
	return f.view("ListCollections", func(r table.Reader) {
		prefix := key(tableCollectionsOf).str(account)
		table.Scan(r, prefix, func(k, _ []byte) bool {
			each(string(k[len(prefix) : len(k)-1]))
			return true
		})
	})
}

// ListDetail selects what a listing keeps of each object.
type ListDetail uint8

// The values of ListDetail.
const (
	DetailStored  ListDetail = iota // the stored record
	DetailBrief                     // no headers, and only the tags that lifecycle rules name
	DetailChecked                   // the stored record, with TakenDown set if any of its content was taken down
)

// objectFilter returns a function that reduces an object to the wanted detail, and reports whether the budget accepts it.
func (f *FSM) objectFilter(r table.Reader, b Bucket, detail ListDetail, budget Budget) func(*Object) bool {
	check := detail == DetailChecked && lastTakedownIndex(r) != 0
	inRules := map[Tag]bool{}
	for _, rule := range b.Rules {
		for _, tag := range rule.Tags {
			inRules[tag] = true
		}
	}
	return func(o *Object) bool {
		switch {
		case detail == DetailBrief:
			tags := o.Properties.Tags
			o.Header, o.Properties.Tags = ObjectHeader{}, nil
			for _, tag := range tags {
				if inRules[tag] {
					o.Properties.Tags = append(o.Properties.Tags, tag)
				}
			}
		case !check, o.Marker, o.TakenDown:
		case o.Upload != "":
			o.TakenDown = f.completedParts(r, o.Upload).blocked
		default:
			o.TakenDown = isTakenDown(r, o.CID)
		}
		names := len(o.Key) + len(o.Earlier.Key) + len(o.WasPublic.Key)
		return budget.accepts(names + len(o.Origin.ID) + MetadataBytes(o.Header, o.Properties.Tags))
	}
}

// MetadataBytes returns the size of headers and tags in memory.
func MetadataBytes(h ObjectHeader, tags []Tag) int {
	const pairBytes = 48 // an object can have hundreds of empty headers
	n := h.Bytes() + pairBytes*(len(h.Meta)+len(tags))
	for _, t := range tags {
		n += len(t.Key) + len(t.Value)
	}
	return n
}
