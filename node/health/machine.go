package health

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/storage/blob"
)

// Codes of findings that are not health reasons.
const (
	findUnreachable = "unreachable"
	findClock       = "clock_differs"
	findRemoved     = "removed"
	findNoDir       = "no_data_dir"
	findOpenFiles   = "open_files"
	findFull        = "disk_low"
	findPermission  = "permissions"
	findNoBallast   = "no_ballast"
)

// openFilesMin is the lowest limit on open files that is enough for a node. The databases keep their table files open,
// and each client connection takes a file descriptor.
const openFilesMin = 8192

// CheckDataDir checks a data directory and its machine, whether a node runs there or
// not. It changes nothing. freeFloor is the node's option free-floor-bytes.
func CheckDataDir(dir string, freeFloor int64) []Finding {
	var all []Finding
	add := func(code string, severity Severity, text, meaning, do string) {
		all = append(all, Finding{Code: code, Severity: severity, Text: text, Advice: Advice{meaning, do}})
	}
	st, err := os.Stat(dir)
	if err != nil || !st.IsDir() {
		add(findNoDir, SeverityOutage, fmt.Sprintf("%s: %v", dir, err), "There is no such directory.", "Specify the node's data directory.")
		return all
	}
	if cluster, removed := datadir.RemovalStatus(dir); removed {
		add(findRemoved, SeverityOutage, "this node was removed from cluster "+cluster, "A removed node cannot rejoin under its old id.", "To bring the machine back as a new member: "+datadir.RejoinInstructions(dir))
	}
	if perm := st.Mode().Perm(); perm&0o077 != 0 {
		add(findPermission, SeverityWarning, fmt.Sprintf("%s is open to others (%s)", dir, perm), "Other users of this machine can read content and secrets.", "chmod 700 "+dir)
	}
	if maximum := httpserver.DescriptorLimit(); maximum < openFilesMin {
		add(findOpenFiles, SeverityWarning, fmt.Sprintf("%d open files are allowed", maximum), "A node needs more for its databases and client connections.", fmt.Sprintf("Raise the limit to %d or more (LimitNOFILE=, ulimit -n).", openFilesMin))
	}
	if use, err := vfs.Default.GetDiskUsage(dir); err == nil {
		free, floor := int64(use.AvailBytes), cmp.Or(freeFloor, blob.DefaultFloor(int64(use.TotalBytes)))
		if free < floor {
			add(findFull, SeverityFailure, fmt.Sprintf("%d bytes are free, and the minimum (free-floor-bytes) is %d", free, floor), AdviceFor(CodeDisk).Meaning, AdviceFor(CodeDisk).Do)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.IdentityFile)); err == nil {
		if _, err := os.Stat(filepath.Join(dir, datadir.Ballast)); errors.Is(err, os.ErrNotExist) {
			add(findNoBallast, SeverityWarning, "there is no ballast", "The disk was full, or the node runs without a ballast file, so no space is reserved for a full disk.", "Free some disk space; see --ballast-bytes.")
		}
	}
	SortFindings(all)
	return all
}

// UnreachableFinding returns the finding for an address from which no health report could be fetched.
func UnreachableFinding(err error) Finding {
	return Finding{Code: findUnreachable, Severity: SeverityOutage, Text: err.Error(), Advice: Advice{
		Meaning: "No ringbin node responds at this address.",
		Do:      "Start the node. If it exits again, its log has the reason. If it is running, give its address with --admin-url; the admin port listens on loopback by default.",
	}}
}

// ClockFinding returns the finding for a node whose clock is ahead of this machine's by `off`.
func ClockFinding(off time.Duration) Finding {
	return Finding{Code: findClock, Severity: SeverityWarning, Text: fmt.Sprintf("this machine's clock is off from the node's by %s", off), Advice: Advice{
		Meaning: "One of the two clocks is wrong. A node with a wrong clock does not serve requests.",
		Do:      "Fix the time synchronisation on both machines.",
	}}
}
