package highlight

import (
	"context"
	"time"

	"ringbin/node/fairshare"
)

// Memory limits for rendering texts as HTML. The HTML stays in memory until the response is sent. The
// limits count source bytes; the HTML can be about twenty times larger if every character needs escaping.
const (
	roomMax  = 16 << 20        // total original size of the texts being rendered or sent
	roomEach = 8 << 20         // bytes for one account or client address
	roomFree = 64 << 10        // texts up to this size need no reservation
	roomWait = 5 * time.Second // how long Take waits for memory
)

// Room is the memory budget for texts that are being rendered as HTML and sent.
type Room struct{ bytes *fairshare.Pool }

// NewRoom returns a Room with all of its memory free.
func NewRoom() *Room { return &Room{fairshare.New(roomMax, roomEach)} }

// Take reserves memory for a text of size bytes. The caller must call release when the response is
// sent. If no memory becomes free within 5 s, the error is KindUnavailable (overloaded).
func (r *Room) Take(ctx context.Context, size int64) (release func(), err error) {
	if size <= roomFree {
		return func() {}, nil
	}
	return r.bytes.Take(ctx, "highlight.Room.Take", size, roomWait)
}
