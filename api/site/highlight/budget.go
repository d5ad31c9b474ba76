package highlight

import (
	"context"
	"time"

	"ringbin/node/fairshare"
)

// Memory limits for rendering texts as HTML. The HTML stays in memory until the response is sent. The
// limits count source bytes; the HTML can be about twenty times larger if every character needs escaping.
const (
	budgetMax  = 16 << 20        // total original size of the texts being rendered or sent
	budgetEach = 8 << 20         // bytes for one account or client address
	budgetFree = 64 << 10        // texts up to this size need no reservation
	budgetWait = 5 * time.Second // how long Reserve waits for memory
)

// Budget is the memory budget for texts that are being rendered as HTML and sent.
type Budget struct{ bytes *fairshare.Pool }

// NewBudget returns a Budget with all of its memory free.
func NewBudget() *Budget { return &Budget{fairshare.New(budgetMax, budgetEach)} }

// Reserve reserves memory for a text of size bytes. The caller must call release when the response is
// sent. If no memory becomes free within 5 s, the error is KindUnavailable (overloaded).
func (r *Budget) Reserve(ctx context.Context, size int64) (release func(), err error) {
	if size <= budgetFree {
		return func() {}, nil
	}
	return r.bytes.Acquire(ctx, "highlight.Reserve", size, budgetWait)
}
