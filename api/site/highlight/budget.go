package highlight

import (
	"context"

	"ringbin/node/fairshare"
)

// The memory for showing a text as HTML, in bytes. The HTML stays in memory until the response is sent.
const (
	budgetFree   = 4 << 10 // texts up to this size need no reservation
	textCopies   = 10      // the text, its normalized form, and the HTML if every character needs escaping
	markupMemory = 128     // of a numbered line or two coloured tokens, which can be as short as one byte
)

// Memory returns how many bytes it can take to show a text of size bytes.
func Memory(size int64) int64 {
	if size <= budgetFree {
		return 0
	}
	return textCopies*size + markupMemory*min(size, LinesMax)
}

// Reserve adds the [Memory] of a text to the request's reservation, like [fairshare.Reserve].
func Reserve(ctx context.Context, size int64) (release func(), err error) {
	return fairshare.Reserve(ctx, "highlight.Reserve", Memory(size))
}
