package operate

import (
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
)

// Without a bar, a restore prints a line after restoreLineFirst, and then at intervals that double up to restoreLineEvery.
const (
	restoreLineFirst = 5 * time.Second
	restoreLineEvery = time.Minute
)

// restoreDisplay shows the progress of a restore: as a bar on a terminal, and otherwise as lines for a job's log.
type restoreDisplay struct {
	cmd     *cobra.Command
	bar     *cli.Progress
	stopped chan struct{}
	lines   sync.WaitGroup

	mu   sync.Mutex // protects the fields below
	now  backup.RestoreProgress
	task *cli.ProgressTask // of the current stage
}

// startRestoreDisplay returns a display that the caller must stop.
func startRestoreDisplay(cmd *cobra.Command) *restoreDisplay {
	d := &restoreDisplay{cmd: cmd, bar: cli.NewProgress(cmd), stopped: make(chan struct{})}
	d.lines.Go(func() {
		for pause := restoreLineFirst; ; pause = min(2*pause, restoreLineEvery) {
			select {
			case <-d.stopped:
				return
			case <-time.After(pause):
				d.printLine()
			}
		}
	})
	return d
}

func (d *restoreDisplay) stop() {
	close(d.stopped)
	d.lines.Wait()
	d.bar.Hide()
}

func (d *restoreDisplay) update(p backup.RestoreProgress) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if p.Stage != d.now.Stage {
		d.bar.Hide()
		d.task = d.bar.NewTask(p.Stage, p.Total)
		d.now.Done = 0
	}
	if p.Total > 0 {
		d.task.Add(p.Done-d.now.Done, 0)
	}
	d.now = p
}

func (d *restoreDisplay) printLine() {
	d.mu.Lock()
	p := d.now
	d.mu.Unlock()

	switch {
	case p.Stage == "":
	case p.Total == 0:
		d.notify(p.Stage)
	case d.bar.Terminal == nil:
		percent := 100 * p.Done / p.Total
		d.notify(fmt.Sprintf("%s: %s of %s (%d%%)", p.Stage, humanize.IBytes(uint64(p.Done)), humanize.IBytes(uint64(p.Total)), percent))
	}
}

func (d *restoreDisplay) notify(text string) {
	d.bar.PrintAbove(func() { cli.PrintNotice(d.cmd, "%s", cli.SanitizeForTerminal(text)) })
}
