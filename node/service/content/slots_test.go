package content

import (
	"testing"
)

func TestSmallUploadsShareASlot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ slots, size, want int64 }{
		{32, 1000, uploadsMax}, {32, 200_000, 83}, {32, 1 << 30, 32}, {16, 0, uploadsMax}, {256, 1000, uploadsMax}, {256, 1 << 30, 256},
	} {
		u, admitted := newUploadSlots(c.slots), int64(0)
		for {
			if _, err := u.pool.Acquire(t.Context(), "test", u.weigh(c.size), 0); err != nil {
				break
			}
			admitted++
		}
		if admitted != c.want {
			t.Errorf("%d slots admit %d uploads of %d bytes, want %d", c.slots, admitted, c.size, c.want)
		}
	}
}
