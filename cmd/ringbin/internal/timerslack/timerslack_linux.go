package timerslack

/*
#include <sys/prctl.h>

// Threads inherit the value from the thread that starts them. So it is set before Go's runtime starts
// its threads. If the kernel refuses, timers stay as exact as they were.
__attribute__((constructor)) static void set_timer_slack(void) {
	prctl(PR_SET_TIMERSLACK, 1000000UL, 0, 0, 0); // ns
}
*/
import "C"
