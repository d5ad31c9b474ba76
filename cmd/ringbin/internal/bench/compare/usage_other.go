//go:build !linux

package main

import "runtime"

// Only Linux reports what other processes use. The tables omit values that are 0.

func cpuSeconds([]int) float64 { return 0 }

func readUsage([]int, string) usage { return usage{} }

func describeHardware() (processor string, memory float64) { return runtime.GOARCH, 0 }

func syncDisk(string) error { return nil }
