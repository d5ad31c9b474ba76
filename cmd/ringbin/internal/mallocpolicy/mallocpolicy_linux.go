package mallocpolicy

/*
#include <malloc.h>

// The threshold is above the size of the blocks in Pebble's cache, which are too short-lived for a system call each.
// Setting it also fixes the trim threshold, which gets the ratio that glibc would have chosen.
__attribute__((constructor)) static void set_malloc_policy(void) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, 1 << 20);
	mallopt(M_TRIM_THRESHOLD, 2 << 20);
#endif
}
*/
import "C"
