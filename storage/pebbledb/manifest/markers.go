package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble keeps the name of the current manifest and the format version in the names of two empty files, which programs
// that clean up a disk delete. Without the first, it would create a new database and erase the tables of the old one.
const (
	manifestMarker = "marker.manifest."
	formatMarker   = "marker.format-version."

	// firstMove is the counter in the name of a new marker. formatVersion is that of every ringbin database.
	firstMove     = "000001."
	formatVersion = "021"
)

// missingMarkersError is the root cause of its error, because the operator sees only that.
type missingMarkersError struct {
	dir   string
	names []string // nil if the current manifest is not known
}

func (e *missingMarkersError) Error() string {
	if e.names == nil {
		return fmt.Sprintf("the file %s* in %s is missing", manifestMarker, e.dir)
	}
	return fmt.Sprintf("marker files are missing, so first try to put them back: in %s, create an empty file named %s",
		e.dir, strings.Join(e.names, " and one named "))
}

func (e *missingMarkersError) Is(target error) bool { return target == ErrCorrupt }

// checkMarkers returns an error if a database that was once complete lacks a marker.
func checkMarkers(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	has := func(prefix string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	hasTables := slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sst") })
	wasComplete := hasTables || has("OPTIONS-") // Pebble writes both after the markers
	if !wasComplete || has(manifestMarker) && has(formatMarker) {
		return nil
	}

	missing := &missingMarkersError{dir: dir}
	if !has(manifestMarker) {
		current, isKnown := findCurrent(fs, dir, names)
		if !isKnown {
			return missing
		}
		missing.names = append(missing.names, manifestMarker+firstMove+current)
	}
	if !has(formatMarker) {
		missing.names = append(missing.names, formatMarker+firstMove+formatVersion)
	}
	return missing
}

// findCurrent returns the newest manifest if it is known to have been synced. Otherwise a crash may have left it
// incomplete, or a newer one was deleted, and Pebble would erase the tables that this one does not name.
func findCurrent(fs vfs.FS, dir string, names []string) (name string, isKnown bool) {
	manifests := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, "MANIFEST-") })
	if len(manifests) == 0 {
		return "", false
	}

	newest := slices.MaxFunc(manifests, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	synced, err := readSynced(fs, dir, newest)
	return newest, err == nil && synced > 0
}
