package meta

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The versions of one name can belong to several files. A write to a name that has no current version begins a file, unless it
// brings a deleted one back. Delete markers alone cannot tell the files apart, because a write replaces the marker while
// versioning is suspended. A file's versions continue below the markers that its moves have left under earlier names.

// continueFile makes the new version o follow `previous` in its file. If that is nil, o begins a file, unless it is a copy of
// an old version of its name. A file that needs a number gets `unused`.
func continueFile(o, previous *Object, unused int64) {
	if previous == nil {
		o.File = cmp.Or(o.File, unused)
		return
	}
	if previous.Sequence == 0 { // it has no other versions
		previous.File = cmp.Or(previous.File, unused)
	}
	o.File, o.Earlier = previous.File, previous.Earlier
}

// isSameFile reports whether o belongs to the file of the next version below it, with so many delete markers between them.
func (o Object) isSameFile(older Object, markers int) bool {
	if older.File != 0 {
		return o.File == older.File
	}

	// A version from below Level8 has no number.
	overwrites := o.File == 0 && markers == 0
	bringsBack := o.ETag == older.ETag
	return overwrites || bringsBack
}

// FileVersion is a version in a [FileHistory].
type FileVersion struct {
	ObjectDeletion

	file int64  // as in [Object]
	name string // that the file has now
}

// Deletions returns what deletes the versions.
func Deletions(versions []FileVersion) []ObjectDeletion {
	all := make([]ObjectDeletion, len(versions))
	for i, v := range versions {
		all[i] = v.ObjectDeletion
	}
	return all
}

// FileHistory is what a bucket keeps of some files. Deleting its lists in this order never uncovers an old version, and
// an interruption leaves the rest within reach of its file.
type FileHistory struct {
	Old     []FileVersion // each precedes the version that leads to it
	Markers []FileVersion
	Current []FileVersion // without an id if the bucket never had versioning

	// More is set if Old and Markers are only the oldest part. Keep Current, and read the history again.
	More bool
}

// HistoryMax is the most old versions and markers in a [FileHistory].
const HistoryMax = 2000

// FileHistory returns the history of the files that have the given names. It omits names without a file.
func (f *FSM) FileHistory(bucket string, names []string) (h FileHistory, err error) {
	err = f.viewSnapshot("FileHistory", func(r table.Reader) {
		b, found := buckets.Get(r, bucket)
		refuseIf(!found, storage.KindNotFound, errcode.NoSuchBucket)

		var last []FileVersion
		var name string
		w := historyWalk{r: r, bucket: b, visit: func(o Object, _ bool) bool {
			d := b.fileVersion(o, name)
			d.Only = AsOldVersion
			if o.Marker {
				d.Only = AsMarker
			}

			last = append(last, d)
			if len(last) > HistoryMax {
				last, h.More = last[1:], true
			}
			return true
		}}
		for _, name = range names {
			if o := currentVersion(r, b, name); o != nil {
				h.Current = append(h.Current, b.fileVersion(*o, name))
				w.walkFile(*o)
			}
		}

		for _, d := range slices.Backward(last) {
			if d.Only == AsMarker {
				h.Markers = append(h.Markers, d)
			} else {
				h.Old = append(h.Old, d)
			}
		}
	})
	return h, err
}

func (b Bucket) fileVersion(o Object, name string) FileVersion {
	d := ObjectDeletion{Key: o.Key, Version: b.VersionID(o), ETag: o.ETag, KeepsHidden: b.Versioning != VersionsNever}
	return FileVersion{ObjectDeletion: d, file: o.File, name: name}
}

// HistoryCount counts the old versions that [FSM.FileHistory] finds, without those of folders.
type HistoryCount struct {
	OldVersions int64
	Earlier     int64  // those of them that a move has left under an earlier name
	EarlierName string // the first such name
}

// CountOldVersions adds the old versions of files to a count, until that reaches `limit`.
func (f *FSM) CountOldVersions(bucket string, names []string, limit int64, count *HistoryCount) error {
	return f.viewSnapshot("CountOldVersions", func(r table.Reader) {
		b, found := buckets.Get(r, bucket)
		if !found || b.Versions == 0 {
			return
		}

		w := historyWalk{r: r, bucket: b, visit: func(o Object, isEarlier bool) bool {
			if o.Marker || strings.HasSuffix(o.Key, "/") {
				return true
			}
			count.OldVersions++
			if isEarlier {
				count.Earlier++
				count.EarlierName = cmp.Or(count.EarlierName, o.Key)
			}
			return count.OldVersions < limit
		}}
		for _, name := range names {
			if o := currentVersion(r, b, name); o != nil && count.OldVersions < limit {
				w.walkFile(*o)
			}
		}
	})
}

// historyWalk visits the old versions and markers of files, each after the version that leads to it, until visit returns false.
type historyWalk struct {
	r      table.Reader
	bucket Bucket
	visit  func(o Object, isEarlier bool) bool
}

// fileBranch is a place at which the history of a file continues.
type fileBranch struct {
	top   Object // the current version, or the marker of a move
	above Object // the oldest version of the file that is newer than those of the branch
}

func (w historyWalk) walkFile(current Object) {
	if w.bucket.Versions == 0 {
		return
	}

	seen := map[EarlierName]*fileBranch{}
	branches := []*fileBranch{{top: current, above: current}}
	follow := func(link EarlierName, above Object) {
		if known := seen[link]; known != nil {
			known.above = above
			return
		}
		if link.Key == "" {
			return
		}

		// Without the marker, a user has undeleted the versions, and they are a file of their own.
		marker, found := table.Get[Object](w.r, versionKey(w.bucket.Number, link.Key, link.Marker))
		if found && marker.MovedAway && marker.File == above.File {
			marker.Key = link.Key
			seen[link] = &fileBranch{top: marker, above: above}
			branches = append(branches, seen[link])
		}
	}

	for more := true; more && len(branches) > 0; {
		branch := *branches[0]
		branches = branches[1:]

		follow(branch.top.Earlier, branch.above)
		more = !branch.top.Marker || w.visit(branch.top, true)
		more = more && w.walkBranch(branch, func(o Object) { follow(o.Earlier, o) })
	}
}

// walkBranch visits what a file has below the top of a branch, and reports whether the walk continues. It passes each version
// with content to `visited`.
func (w historyWalk) walkBranch(branch fileBranch, visited func(Object)) (more bool) {
	number, top := w.bucket.Number, branch.top
	if top.Sequence == 0 { // it is older than the bucket's versioning
		return true
	}

	from := table.PrefixEnd(versionKey(number, top.Key, top.Sequence))
	to := table.PrefixEnd(noncurrentVersionsPrefix(number).str(top.Key))
	above, more := branch.above, true
	var markers []Object

	table.ScanRange(w.r, from, to, func(k, v []byte) bool {
		o := *decodeNoncurrentVersion(k, v)
		if o.Marker {
			markers = append(markers, o)
			return !o.MovedAway && len(markers) <= uncoveredMax
		}
		if !above.isSameFile(o, len(markers)) {
			return false
		}

		for _, own := range append(markers, o) {
			more = more && w.visit(own, top.Marker)
		}
		visited(o)
		above, markers = o, nil
		return more
	})
	return more
}
