package blob

import (
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestPutLargeTogether: concurrent puts all succeed, and survive power loss.
func TestPutLargeTogether(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := openTest(t, testOptions(fs))
	var wg sync.WaitGroup
	const puts = 40
	for i := range uint64(puts) {
		wg.Go(func() { put(t, s, content(i, 1000), Mark{Generation: 1, Time: 1}) })
	}
	wg.Wait()
	crashed := openTest(t, testOptions(fs.CrashClone(vfs.CrashCloneCfg{})))
	for i := range uint64(puts) {
		mustHold(t, s, content(i, 1000))
		mustHold(t, crashed, content(i, 1000))
	}
}
