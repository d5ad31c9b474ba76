package testcluster

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
)

// recorder is a test whose failures are recorded instead of reported.
type recorder struct {
	testing.TB

	mu       sync.Mutex // protects the fields below
	failures []string
	log      strings.Builder
	cleanups []func()
}

// record runs a test and its cleanups, and returns its failures and its log. A panic fails the real test.
func record(t *testing.T, test func(r *recorder)) (failures, log string) {
	t.Helper()
	r := &recorder{TB: t}
	r.try(func() { test(r) })
	for _, cleanup := range slices.Backward(r.cleanups) {
		r.try(cleanup)
	}
	return strings.Join(r.failures, "\n"), r.log.String()
}

// try calls a function that may call Fatal.
func (r *recorder) try(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				r.TB.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		f()
	}()
	<-done
}

// failureOf calls a function, and returns and forgets its failures.
func (r *recorder) failureOf(f func()) string {
	r.try(f)
	r.mu.Lock()
	defer r.mu.Unlock()
	failures := strings.Join(r.failures, "\n")
	r.failures = nil
	return failures
}

func (r *recorder) Error(args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures, fmt.Sprint(args...))
}

func (r *recorder) Fatal(args ...any) {
	r.Error(args...)
	runtime.Goexit()
}

func (r *recorder) Errorf(format string, args ...any) { r.Error(fmt.Sprintf(format, args...)) }
func (r *recorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

func (r *recorder) Failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.failures) > 0
}

func (r *recorder) Logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(&r.log, format+"\n", args...)
}

func (r *recorder) Cleanup(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cleanups = append(r.cleanups, f)
}

// recordSimulated is record inside a simulation. The histories that the failures save are removed after the test.
func recordSimulated(t *testing.T, test func(r *recorder)) (failures, log string) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
	Simulate(t, 7, func(t *testing.T) { //nolint:thelper // the body of a test
		failures, log = record(t, func(r *recorder) {
			SimOf(t).tb = r
			test(r)
		})
	})
	return failures, log
}
