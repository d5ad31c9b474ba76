package meta

import (
	"bytes"

	"ringbin/storage/table"
)

// KeptVersionPage has old versions that displaced records point to.
type KeptVersionPage struct {
	Versions []ObjectDeletion // each is conditional on the version's ETag
	Next     *RowPosition     // nil: there are no more
}

// RowPosition is a place in the walk over the rows of a selection. Its zero value is the beginning.
type RowPosition struct {
	groupEnd []byte
	after    string // the last name that was read in that group
}

// KeptVersions reads about `limit` selected records of a bucket, and returns the versions that they point to. It leaves
// out a version that has become current again, because that is no longer what the change has displaced.
func (f *FSM) KeptVersions(c Client, q Selection, from RowPosition, limit int) (page KeptVersionPage, err error) {
	err = f.viewSnapshot("KeptVersions", func(r table.Reader) {
		s, found := newSelector(r, c, q)
		if !found || q.Kind != InBucket {
			return
		}

		rows := 0
		s.eachGroup(from.groupEnd, func(g changeGroup, it *table.Iterator) bool {
			at := RowPosition{groupEnd: table.PrefixEnd(g.prefix())}
			if bytes.Equal(at.groupEnd, from.groupEnd) {
				at.after = from.after
			}

			s.eachRow(g, it, at.after, func(name []byte, _ rowOrder) bool {
				if rows >= limit && string(name) != at.after { // a page ends only between two names
					page.Next = &at
					return false
				}
				rows++
				at.after = string(name)

				if version, isKept := s.keptVersion(table.Decode[displaced](it.Key(), it.Value()), at.after); isKept {
					page.Versions = append(page.Versions, version)
				}
				return true
			})
			return page.Next == nil
		})
	})
	return page, err
}

func (s *selector) keptVersion(d displaced, name string) (version ObjectDeletion, isKept bool) {
	if !d.Object.IsVersion {
		return ObjectDeletion{}, false
	}

	b := *s.known[s.only]
	old, current := d.Object.version(s.r, b, name), currentVersion(s.r, b, name)
	if old == nil || current != nil && current.Sequence == old.Sequence {
		return ObjectDeletion{}, false
	}
	return ObjectDeletion{Key: name, Version: b.VersionID(*old), ETag: old.ETag, Only: AsOldVersion}, true
}
