package cluster

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// diskWaits drops a file from the page cache, calls read, and returns how many page faults had to wait for the disk.
func diskWaits(t *testing.T, path string, read func()) int64 {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // faults are counted for each thread
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	err = errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close(), unix.Getrusage(unix.RUSAGE_THREAD, &before))
	read()
	if err = errors.Join(err, unix.Getrusage(unix.RUSAGE_THREAD, &after)); err != nil {
		t.Fatal(err)
	}
	return int64(after.Majflt - before.Majflt) //nolint:unconvert // it has 32 bits on some systems
}

// TestColdLogIsReadInOnePass checks that a node does not wait for each page of its bbolt log after a reboot.
func TestColdLogIsReadInOnePass(t *testing.T) {
	t.Parallel()
	const entries, pagesEach = 100, 16
	o := LogOptions{Dir: t.TempDir(), Kind: LogBolt, Logger: slog.New(slog.DiscardHandler)}
	var logs []*raft.Log
	for i := range uint64(entries) {
		logs = append(logs, &raft.Log{Index: i + 1, Data: make([]byte, pagesEach*os.Getpagesize())})
	}
	l, err := OpenLog(o)
	if err == nil {
		err = errors.Join(l.entries.StoreLogs(logs), l.stable.SetUint64(keyCurrentTerm, 1), l.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, read := range map[string]func(){
		"start": func() {
			if l, err := OpenLog(o); err != nil || l.Close() != nil {
				t.Error("the log does not open and close:", err)
			}
		},
		"fsck": func() { CheckLog(o.Dir, nil, func(problem string) { t.Error(problem) }) },
	} {
		if waits := diskWaits(t, filepath.Join(o.Dir, raftFile), read); waits > entries*pagesEach/2 {
			t.Errorf("%s: %d waits for the disk", name, waits)
		}
	}
}
