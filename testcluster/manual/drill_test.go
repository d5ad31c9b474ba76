package manual

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"ringbin/testcluster/processes"
)

// The users who type the commands of ringbin in a drill. Root types all others.
const (
	asRoot    = "root"
	asService = "ringbin"
)

// trial is one cell of the drill's table.
type trial struct{ procedure, condition, user string }

// TestDrill runs each recovery procedure of the manual as each user, with a disk in each condition. With
// RINGBIN_DRILL=short, it runs each procedure once.
func TestDrill(t *testing.T) {
	form := os.Getenv("RINGBIN_DRILL")
	if form == "" {
		t.Skip("make drill runs this")
	}
	if form != "short" && form != "full" {
		t.Fatalf("RINGBIN_DRILL is %q, want short or full", form)
	}
	needMachines(t, "openssl", "rclone", "mkfs.ext4", "fallocate")
	needLoopDevices(t)
	files := packageFiles(t, processes.Build(t))

	table := &drillTable{results: map[trial]string{}}
	t.Cleanup(func() { t.Log("\n" + table.String()) })
	for _, p := range procedures {
		for _, c := range conditions {
			for _, user := range []string{asRoot, asService} {
				if form == "short" && (c.name != p.shortCondition || user != p.shortUser) {
					continue
				}
				t.Run(p.name+"_"+c.name+"_"+user, func(t *testing.T) {
					t.Parallel()
					d := &drill{t: t, files: files, user: user, condition: c}
					defer func() { table.record(trial{p.name, c.name, user}, d.result()) }()
					p.run(d)
				})
			}
		}
	}
}

// drillTable collects the results of concurrent trials.
type drillTable struct {
	mu      sync.Mutex
	results map[trial]string
}

func (d *drillTable) record(t trial, result string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.results[t] = result
}

func (d *drillTable) String() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	row := func(cells []string) { _, _ = fmt.Fprintln(w, strings.Join(cells, "\t")) }

	heading := []string{"procedure", "disk", "user"}
	for _, c := range conditions {
		heading = append(heading, c.name)
	}
	row(heading)
	for _, p := range procedures {
		for _, user := range []string{asRoot, asService} {
			var cells []string
			for _, c := range conditions {
				cells = append(cells, d.results[trial{p.name, c.name, user}])
			}
			if slices.Max(cells) != "" {
				row(append([]string{p.name, p.disk, user}, cells...))
			}
		}
	}
	_ = w.Flush() // a strings.Builder never fails
	return text.String() + "ok: worked as printed; advice: worked after doing what an error message said"
}
