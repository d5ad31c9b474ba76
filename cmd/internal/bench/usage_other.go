//go:build !linux

package bench

import "runtime"

// Only Linux reports what other processes use. The tables omit values that are 0.

// CPUSeconds returns 0.
func CPUSeconds([]int) float64 { return 0 }

// ReadUsage returns zeros.
func ReadUsage([]int, string) Usage { return Usage{} }

// DescribeHardware returns only the architecture.
func DescribeHardware() (processor string, memory float64) { return runtime.GOARCH, 0 }

// SyncDisk does nothing.
func SyncDisk(string) error { return nil }
