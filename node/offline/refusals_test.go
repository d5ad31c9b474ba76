package offline

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
)

func TestRunningMembersPreventARecovery(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		running        int
		force, permits bool
	}{
		{permits: true},
		{running: 1},
		{running: 1, force: true, permits: true},
	} {
		report := RecoverReport{Running: make([]RemovedMember, c.running)}
		if err := report.Refusal(RecoverOptions{Do: true, Force: c.force}); (err == nil) != c.permits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func directoryWithFolders(t *testing.T, names string) string {
	t.Helper()
	dir := t.TempDir()
	for name := range strings.FieldsSeq(names) {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestOnlyAWholeMemberIsRecovered(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format                    int
		cluster, folders, refusal string
	}{
		{datadir.FormatLeveled, "", "raft meta", "never been a member"},
		{datadir.FormatLeveled, "c", "raft", "has lost"},
		{datadir.FormatLeveled, "c", "meta", "has lost"},
		{datadir.FormatStandby, "c", "raft meta", "belongs to a standby"},
	} {
		dir := directoryWithFolders(t, c.folders)
		if err := datadir.WriteIdentity(vfs.Default, dir, datadir.Identity{Format: c.format, Cluster: c.cluster}); err != nil {
			t.Fatal(err)
		}

		_, err := Recover(t.Context(), RecoverOptions{DataDir: dir, Do: true, Force: true})
		if !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestWhichDirectoryBecomesADrive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		folders string
		o       AddDriveOptions
		permits bool
	}{
		"empty":            {"", AddDriveOptions{SameVolume: true}, true},
		"new file system":  {"lost+found", AddDriveOptions{SameVolume: true}, true},
		"foreign files":    {"photos", AddDriveOptions{SameVolume: true}, false},
		"nothing mounted":  {"", AddDriveOptions{}, false},
		"negative minimum": {"", AddDriveOptions{SameVolume: true, MinFree: -1}, false},
		"no usable space":  {"", AddDriveOptions{SameVolume: true, MinFree: math.MaxInt64}, false},
	} {
		c.o.Path = directoryWithFolders(t, c.folders)
		c.o.DataDir = t.TempDir()
		if _, err := AddDrive(c.o); (err == nil) != c.permits {
			t.Errorf("%s: %v", name, err)
		}
	}
}
