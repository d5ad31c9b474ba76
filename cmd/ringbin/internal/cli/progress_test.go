package cli

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestSpeedIsThatOfTheLine sends 1 MiB a second, after buffers have taken 4 MiB at once.
func TestSpeedIsThatOfTheLine(t *testing.T) {
	t.Parallel()
	var s speedometer
	var got []string
	for second, mib := range []int64{4, 5, 6, 7, 0, 1, 3} { // with a retry on a faster line
		got = append(got, s.speedAndETA(time.Unix(int64(second), 0), mib<<20, 11<<20))
	}
	if diff := cmp.Diff([]string{"", "", "1.0 MiB/s 5s", "1.0 MiB/s 4s", "", "", "2.0 MiB/s 4s"}, got); diff != "" {
		t.Error(diff)
	}
}
