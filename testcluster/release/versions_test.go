//go:build !quick

package release_test

import (
	"testing"

	"ringbin/testcluster/testenv"
)

// TestVersionsOfReleasedObjects turns on versions in a bucket that a released version wrote, after the cluster's level has
// risen. Its objects must be versions, too, and all reads must answer as before.
func TestVersionsOfReleasedObjects(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Rows["Buckets"] == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := extractArchive(t, f.archive("restored"))
			t.Run("open", func(t *testing.T) {
				r, _ := f.open(t, dir, f.Time)
				f.play(t, r, append([]string{"versions.txtar"}, f.reads()...)...)
			})
			fsck(t, dir)
		})
	}
}
