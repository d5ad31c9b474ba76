package cli

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"
)

const (
	labelMax     = 24                     // characters before a bar
	barPause     = 200 * time.Millisecond // the bar stays hidden this long after a line, as more may follow
	speedSettles = time.Second            // no speed is measured at first, while bytes only fill buffers
	speedWindow  = 10 * time.Second       // the speed is averaged over this time
)

// Progress shows one progress bar on a terminal, for the task that transferred bytes most recently.
// It is safe for concurrent use.
type Progress struct {
	Terminal io.Writer // nil: nothing is shown

	mu     sync.Mutex // protects all below, and the counts of tasks
	shown  *ProgressTask
	bars   *mpb.Progress
	bar    *mpb.Bar
	paused time.Time // until then no bar is shown
}

// NewProgress returns the progress of a command. The caller must call Hide at the end.
func NewProgress(cmd *cobra.Command) *Progress {
	w := cmd.ErrOrStderr()
	showsBar := IsTerminal(w) && !IsFlagTrue(cmd, "quiet") && !IsFlagTrue(cmd, "verbose")
	if showsBar {
		return &Progress{Terminal: FileOf(w)} // the bar moves the cursor, and NewTask escapes its label
	}
	return &Progress{}
}

// ProgressTask is a piece of work whose progress is counted in bytes.
type ProgressTask struct {
	p           *Progress
	label       string
	done, total int64
	speed       speedometer // used by the bar's goroutine only
}

// NewTask returns a task of `total` bytes. Its bar appears when it first reports progress.
func (p *Progress) NewTask(label string, total int64) *ProgressTask {
	if r := []rune(SanitizeForTerminal(label)); len(r) > labelMax {
		label = string(r[:labelMax-3]) + "..."
	}
	return &ProgressTask{p: p, label: SanitizeForTerminal(label), total: total}
}

// Add increases the task's counts of finished and total bytes, and updates the progress bar.
func (t *ProgressTask) Add(done, total int64) {
	p := t.p
	if p.Terminal == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	t.done += done
	t.total += total

	if p.shown != t {
		if time.Now().Before(p.paused) {
			return
		}

		p.removeBar()
		p.shown = t
		p.bars = mpb.New(mpb.WithOutput(p.Terminal))
		speed := func(s decor.Statistics) string { return t.speed.speedAndETA(time.Now(), s.Current, s.Total) }
		p.bar = p.bars.AddBar(0, // a bar created with total 0 never completes, so a retry can reuse it
			mpb.PrependDecorators(decor.Name(t.label+" "), decor.CountersKibiByte("% .1f / % .1f")),
			mpb.AppendDecorators(decor.Any(speed)),
		)
	}

	p.bar.SetTotal(t.total, false)
	p.bar.SetCurrent(t.done)
}

func (p *Progress) removeBar() {
	if p.shown != nil {
		p.bar.Abort(true)
		p.bars.Wait()
		p.shown = nil
	}
}

// Hide removes the progress bar until a task reports more progress.
func (p *Progress) Hide() { p.PrintAbove(func() {}) }

// PrintAbove removes the bar and calls `write`, so that the bar does not garble the output.
func (p *Progress) PrintAbove(write func()) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.removeBar()
	write()
	p.paused = time.Now().Add(barPause)
}

// speedometer measures speed as bytes per elapsed time. Timing single reads would be misleading:
// a file is read much faster than the network sends it.
type speedometer struct {
	began   time.Time
	samples []sample // of the last speedWindow
}

type sample struct {
	at    time.Time
	bytes int64
}

// speedAndETA returns the speed and the remaining time, or "" while they are not known.
func (s *speedometer) speedAndETA(now time.Time, done, total int64) string {
	isRetry := len(s.samples) > 0 && done < s.samples[len(s.samples)-1].bytes
	if s.began.IsZero() || isRetry {
		s.began = now
		s.samples = nil
	}
	if now.Sub(s.began) < speedSettles {
		return ""
	}

	s.samples = append(s.samples, sample{now, done})
	for now.Sub(s.samples[0].at) > speedWindow {
		s.samples = s.samples[1:]
	}

	passed := now.Sub(s.samples[0].at)
	if passed < speedSettles {
		return ""
	}

	rate := float64(done-s.samples[0].bytes) / passed.Seconds()
	if rate < 1 {
		return "0 B/s"
	}
	remaining := time.Duration(float64(max(0, total-done))/rate) * time.Second
	return fmt.Sprintf("%s/s %s", humanize.IBytes(uint64(rate)), remaining)
}
