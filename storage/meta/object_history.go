package meta

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// The versions of one name can belong to several files. Those of a file end at the first delete marker below it, unless the
// file has brought back what that marker hides. They continue below the markers that its moves have left under earlier names.

// FileHistory is what a bucket keeps of some files. Deleting its lists in this order never uncovers an old version, and
// an interruption leaves the rest within reach of its file.
type FileHistory struct {
	Old     []ObjectDeletion // each precedes the version that leads to it
	Markers []ObjectDeletion
	Current []ObjectDeletion // without an id if the bucket never had versioning

	// More is set if Old and Markers are only the oldest part. Keep Current, and read the history again.
	More bool
}

// HistoryMax is the most old versions and markers in a [FileHistory].
const HistoryMax = 2000

// FileHistory returns the history of the files that have the given names. It omits names without a file.
func (f *FSM) FileHistory(bucket string, names []string) (h FileHistory, err error) {
	err = f.viewSnapshot("FileHistory", func(r table.Reader) {
		b, found := buckets.Get(r, bucket)
		refuseIf(!found, storage.KindNotFound, "no_such_bucket")

		var last []ObjectDeletion
		w := historyWalk{r: r, bucket: b, visit: func(o Object, _ bool) bool {
			d := b.deletionOf(o)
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
		for _, name := range names {
			if o := currentVersion(r, b, name); o != nil {
				h.Current = append(h.Current, b.deletionOf(*o))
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

func (b Bucket) deletionOf(o Object) ObjectDeletion {
	return ObjectDeletion{Key: o.Key, Version: b.VersionID(o), ETag: o.ETag}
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
	top  Object // the current version, or the marker of a move
	etag string // of the version that was directly above
}

func (w historyWalk) walkFile(current Object) {
	if w.bucket.Versions == 0 {
		return
	}

	seen := map[EarlierName]bool{}
	branches := []fileBranch{{current, current.ETag}}
	follow := func(link EarlierName, etag string) {
		if link.Key == "" || seen[link] {
			return
		}
		seen[link] = true

		// Without the marker, a user has undeleted the versions, and they are a file of their own.
		marker, found := table.Get[Object](w.r, versionKey(w.bucket.Number, link.Key, link.Marker))
		if found && marker.MovedAway {
			marker.Key = link.Key
			branches = append(branches, fileBranch{marker, etag})
		}
	}

	for more := true; more && len(branches) > 0; {
		branch := branches[0]
		branches = branches[1:]

		follow(branch.top.Earlier, branch.etag)
		more = !branch.top.Marker || w.visit(branch.top, true)
		more = more && w.walkBranch(branch, follow)
	}
}

// walkBranch visits what a file has below the top of a branch, and reports whether the walk continues.
func (w historyWalk) walkBranch(branch fileBranch, follow func(EarlierName, string)) (more bool) {
	number, top := w.bucket.Number, branch.top
	if top.Sequence == 0 { // it is older than the bucket's versioning
		return true
	}

	from := table.PrefixEnd(versionKey(number, top.Key, top.Sequence))
	to := table.PrefixEnd(noncurrentVersionsPrefix(number).str(top.Key))
	above, more := branch.etag, true
	var markers []Object

	table.ScanRange(w.r, from, to, func(k, v []byte) bool {
		o := *decodeNoncurrentVersion(k, v)
		if o.Marker {
			markers = append(markers, o)
			return !o.MovedAway && len(markers) <= uncoveredMax
		}
		if isAnotherFile := len(markers) > 0 && o.ETag != above; isAnotherFile {
			return false
		}

		for _, own := range append(markers, o) {
			more = more && w.visit(own, top.Marker)
		}
		follow(o.Earlier, o.ETag)
		above, markers = o.ETag, nil
		return more
	})
	return more
}
