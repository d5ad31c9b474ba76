package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPUSeconds returns the CPU time of processes. Their CPU clocks are exact, whereas /proc counts in steps of 10 ms.
func CPUSeconds(pids []int) float64 {
	var total time.Duration
	for _, pid := range pids {
		var t unix.Timespec
		clock := int32(^pid<<3 | 2) // the id that clock_getcpuclockid(3) returns
		if err := unix.ClockGettime(clock, &t); err == nil {
			total += time.Duration(t.Nano())
		}
	}
	return total.Seconds()
}

// ReadUsage returns the usage of processes whose data is in the subdirectories of dir.
func ReadUsage(pids []int, dir string) Usage {
	var u Usage
	for _, pid := range pids {
		proc := fmt.Sprintf("/proc/%d/", pid)
		u.Resident += 1024 * procNumber(proc+"status", "VmRSS")
		u.Peak += 1024 * procNumber(proc+"status", "VmHWM")
		u.Proportional += 1024 * procNumber(proc+"smaps_rollup", "Pss")
		u.Written += procNumber(proc+"io", "write_bytes") - procNumber(proc+"io", "cancelled_write_bytes")
	}

	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // files may vanish during the walk
		if filepath.Dir(path) == dir {
			return nil
		}

		var info unix.Stat_t
		if err := unix.Lstat(path, &info); err == nil {
			// Space that is preallocated beyond the end of a file does not depend on what is stored.
			allocated := 512 * float64(info.Blocks)
			needed := math.Ceil(float64(info.Size)/float64(info.Blksize)) * float64(info.Blksize)
			u.Disk += min(allocated, needed)
		}
		return nil
	})
	return u
}

// procField returns the value of the first line "name: value" in a file, or "".
func procField(file, name string) string {
	text, _ := os.ReadFile(file) // a process that has exited is reported when the servers stop
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, ":")
		if strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func procNumber(file, name string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSuffix(procField(file, name), " kB"), 64) // 0 if it is missing
	return n
}

// DescribeHardware returns the name of the processor and the bytes of memory.
func DescribeHardware() (processor string, memory float64) {
	return procField("/proc/cpuinfo", "model name"), 1024 * procNumber("/proc/meminfo", "MemTotal")
}

// SyncDisk writes the dirty pages of the file system that holds dir.
func SyncDisk(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
}
