package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Limits of what a [Survey] reads. It takes the segments that no later snapshot has verified first.
const (
	surveySegmentsMin = 1_000
	surveySegmentsMax = 10_000 // more than a busy day has
	surveyBytesMax    = 256 << 20
	surveyReaders     = 32
)

// Survey is what a target can restore, as far as that is known without reading snapshots and content.
type Survey struct {
	*Timeline

	Backups   []Listed `json:"backups"`
	Warnings  []string `json:"warnings,omitempty"`
	Unchecked []string `json:"unchecked"`
}

// ReadSurvey is [List] and the [Timeline], without what depends on a missing snapshot or a damaged segment. It takes no lock.
func ReadSurvey(ctx context.Context, address string, access Access) (*Survey, error) {
	tg, err := openTarget(address, access, nil)
	if err != nil {
		return nil, err
	}
	defer tg.files.close()
	return tg.survey(ctx)
}

func (tg *target) survey(ctx context.Context) (*Survey, error) {
	c, err := tg.listBackups(ctx)
	if err != nil {
		return nil, err
	}
	all, err := tg.listLogs(ctx)
	if err != nil {
		return nil, err
	}

	s := &Survey{Backups: c, Unchecked: []string{"the snapshots' metadata", "the content"}}
	if s.Warnings, err = c.checkDefault(all); err != nil {
		s.Warnings = []string{noDefaultWarning(err)}
		c[c.defaultIndex()].Default = false
	}
	if err := tg.markLostSnapshots(ctx, c); err != nil {
		return nil, err
	}
	if newTimeline(c, all).hasUnusableEnd(0) {
		s.Warnings = append(s.Warnings, "the end of a history cannot be restored, because a file is missing or damaged, or its first snapshot is unfinished. Earlier moments need --allow-lost-history")
	}

	found := tg.probeSegments(ctx, segmentsToProbe(c, all))
	s.dropDamaged(all, found)
	s.Timeline = newTimeline(c, all)
	tg.addQuietTail(ctx, s.Timeline)
	return s, context.Cause(ctx)
}

func noDefaultWarning(refusal error) string { return "a restore needs --" + ErrorMessage(refusal) }

// markLostSnapshots gives a Problem to each backup whose snapshot file is missing or has the wrong size.
func (tg *target) markLostSnapshots(ctx context.Context, c catalog) error {
	sizes := map[string]int64{}
	err := tg.files.list(ctx, snapshotsDir, func(name string, size int64) error {
		sizes[name] = size
		return nil
	})
	if err != nil {
		return err
	}

	for i := range c {
		l := &c[i]
		if name := tg.storedName(l.snapshotName()); l.err == nil && sizes[name] != tg.storedSize(l.SnapshotBytes) {
			l.err = replayError("%s is missing or has the wrong size", name)
			l.Problem = ErrorMessage(l.err)
		}
	}
	return nil
}

// segmentsToProbe returns the segments that a survey reads, the most doubtful and newest first.
func segmentsToProbe(c catalog, all logs) []segmentFile {
	var doubtful, verified []segmentFile
	for log, segments := range all {
		snapshots := slices.DeleteFunc(slices.Clone(c), func(l Listed) bool { return l.Log != log })
		for _, f := range segments {
			for len(snapshots) > 0 && snapshots[0].Index < f.last {
				snapshots = snapshots[1:]
			}
			if len(snapshots) > 0 && snapshots[0].LogProblem == "" {
				verified = append(verified, f)
			} else {
				doubtful = append(doubtful, f)
			}
		}
	}

	newestFirst := func(x, y segmentFile) int { return cmp.Compare(y.to, x.to) }
	slices.SortFunc(doubtful, newestFirst)
	slices.SortFunc(verified, newestFirst)
	ordered := slices.Concat(doubtful, verified)
	wanted := max(len(doubtful), surveySegmentsMin)
	return ordered[:min(wanted, surveySegmentsMax, len(ordered))]
}

// probe is the result of reading segments concurrently.
type probe struct {
	mu          sync.Mutex
	read, bytes int
	damaged     map[segmentFile]error
	failure     error // of the store, which says nothing about a segment
}

func (tg *target) probeSegments(ctx context.Context, segments []segmentFile) *probe {
	p := &probe{damaged: map[segmentFile]error{}}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(surveyReaders)
	for _, f := range segments {
		if ctx.Err() != nil || p.isExhausted() {
			break
		}
		g.Go(func() error {
			s, err := tg.readSegment(ctx, f)
			return p.record(f, s, err)
		})
	}
	p.failure = g.Wait()
	return p
}

func (p *probe) isExhausted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes >= surveyBytesMax
}

func (p *probe) record(f segmentFile, s *segment, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case isMissingOrCorrupt(err):
		p.damaged[f] = err
	case err != nil:
		return err
	default:
		for _, e := range s.Entries {
			p.bytes += len(e.Data)
		}
	}
	p.read++
	return nil
}

// dropDamaged removes the damaged segments from the logs, and describes them and the unread ones.
func (s *Survey) dropDamaged(all logs, p *probe) {
	if total := all.count(); p.read < total {
		s.Unchecked = append(s.Unchecked, fmt.Sprintf("%d of %d log segments", total-p.read, total))
	}
	if p.failure != nil {
		s.Warnings = append(s.Warnings, "the log could not be read: "+ErrorMessage(p.failure))
	}

	var damage []string
	for f, err := range p.damaged {
		damage = append(damage, fmt.Sprintf("the moments from %s to the next snapshot cannot be restored, and earlier ones need --allow-lost-history: %s", formatDate(f.from), ErrorMessage(err)))
	}
	slices.Sort(damage)
	s.Warnings = append(s.Warnings, damage...)

	for log, segments := range all {
		all[log] = slices.DeleteFunc(segments, func(f segmentFile) bool { return p.damaged[f] != nil })
	}
}
