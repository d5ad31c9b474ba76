package expiry

import (
	"slices"
	"time"
)

// Round is a group of uploads that can be extended concurrently.
type Round[T any] struct {
	Uploads []T
	// Cutoff separates the work that is done from the rest. At any moment of this round, exactly those uploads of all
	// rounds that have not been extended yet expire before it.
	Cutoff time.Time
}

// Rounds orders uploads so that extending them all by the same number of days can be resumed from one timestamp, even
// if responses were lost. The latest expiries come first, and a round spans less than the extension, which therefore
// moves each upload past the round's cutoff. The caller must finish a round before it starts the next.
func Rounds[T any](uploads []T, days int, expires func(T) time.Time) []Round[T] {
	latestFirst := slices.Clone(uploads)
	slices.SortStableFunc(latestFirst, func(a, b T) int { return expires(b).Compare(expires(a)) })

	var rounds []Round[T]
	for _, upload := range latestFirst {
		at := expires(upload).UTC().Truncate(time.Second)
		fits := len(rounds) > 0 && !at.AddDate(0, 0, days).Before(rounds[len(rounds)-1].Cutoff)
		if !fits {
			rounds = append(rounds, Round[T]{Cutoff: at.Add(time.Second)})
		}
		last := &rounds[len(rounds)-1]
		last.Uploads = append(last.Uploads, upload)
	}
	return rounds
}
