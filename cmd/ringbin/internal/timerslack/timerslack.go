// Package timerslack lets Linux wake the program's threads up to 1 ms late, so that several timers
// share one wake-up. Importing it is enough. It has no effect on other systems, or in programs that
// are built without cgo.
//
// While a Go program works, the runtime's monitor thread wakes every 20 us. That cost 10 to 25 %
// of the CPU time of requests, and a quarter of an idle node's CPU time.
package timerslack
