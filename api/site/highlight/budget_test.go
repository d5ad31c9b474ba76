package highlight

import (
	"strings"
	"testing"
)

func TestMemoryCoversListing(t *testing.T) {
	t.Parallel()
	for _, text := range []string{strings.Repeat("\n", LinesMax), strings.Repeat("&", BytesMax), strings.Repeat("1<1<1<1<\n", 1000)} {
		code := New(TimeMax).RenderListing(t.Context(), text, Hint{Language: "go"}).Code
		if reserved := Memory(int64(len(text))); reserved < int64(2*len(text)+len(code)) {
			t.Errorf("%.10q: %d bytes are reserved for %d bytes of HTML", text, reserved, len(code))
		}
	}
	if Memory(budgetFree) != 0 {
		t.Error("a short text needs a reservation")
	}
}
