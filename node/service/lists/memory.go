package lists

import (
	"context"

	"ringbin/node/fairshare"
	"ringbin/storage/meta"
)

// The memory that lists reserve, in bytes.
const (
	entryMemory = 1 << 10 // the record of an entry and its fields in the response, without text that users chose
	textCopies  = 12      // of such text: JSON takes up to six bytes for one, and the encoder has a buffer too
	// shownMax is how many entries of [SelectPage] reach a response. Callers that ask for more merge several lists.
	shownMax       = 100
	selectedMemory = 64 // an entry of a selection, without its id and sort key
)

// Budget returns a budget that counts the entries of a list, and their part of the response, in m.
func Budget(m *fairshare.Meter) meta.Budget {
	return func(textBytes int) bool { return m.Add(int64(entryMemory + textCopies*textBytes)) }
}

// Read calls read, possibly more than once, and reserves memory for the list and its response. The function textBytes
// returns how much of an entry is text that users chose. A list that can take megabytes needs a [Budget] instead.
func Read[T any](ctx context.Context, read func() ([]T, error), textBytes func(T) int) ([]T, error) {
	return fairshare.Load(ctx, "lists.Read", func(m *fairshare.Meter) ([]T, error) {
		all, err := read()
		count := Budget(m)
		for _, v := range all {
			count(textBytes(v))
		}
		return all, err
	})
}
