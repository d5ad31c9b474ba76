package jsonbin

import (
	"runtime"
	"strings"
	"testing"

	"ringbin/node/fairshare"
)

func liveBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

//nolint:paralleltest // it measures the heap of the whole process
func TestSchemasReserveTheirMemory(t *testing.T) {
	pool := fairshare.New(64<<20, 32<<20)
	for _, text := range []string{`{"pattern":"^[a-z]{0,20000}$"}`, `{"allOf":[` + strings.Repeat(`{},`, 30_000) + `{}]}`} {
		ctx, finish := pool.WithReservation(t.Context())
		before := liveBytes()
		s, release, err := compileSchema(ctx, []byte(text), 0)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = s.Validate(ctx, []byte(`"abc"`)) // compiles the patterns
		if taken := liveBytes() - before; pool.Used() < max(taken, 1<<20) {
			t.Errorf("%.30s takes %d bytes, and has reserved %d", text, taken, pool.Used())
		}
		runtime.KeepAlive(s)
		if release(); !pool.IsIdle() {
			t.Errorf("%.30s keeps %d bytes", text, pool.Used())
		}
		finish()
	}
}
