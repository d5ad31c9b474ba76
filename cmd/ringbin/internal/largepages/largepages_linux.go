package largepages

/*
#cgo LDFLAGS: -Wl,--wrap=calloc

#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#define PAGE ((uintptr_t)4096)

// Smaller blocks would leave most of a large page unused.
#define LARGE ((size_t)4 << 20)

void *__real_calloc(size_t count, size_t size);

// The linker sends all calls of calloc here. A refused madvise does no harm: the pages stay small.
void *__wrap_calloc(size_t count, size_t size) {
	void *block = __real_calloc(count, size);
	if (block != NULL && count * size >= LARGE) {
		uintptr_t start = ((uintptr_t)block + PAGE - 1) & ~(PAGE - 1);
		uintptr_t end = ((uintptr_t)block + count * size) & ~(PAGE - 1);
		madvise((void *)start, end - start, MADV_HUGEPAGE);
	}
	return block;
}
*/
import "C"
