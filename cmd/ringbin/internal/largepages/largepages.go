// Package largepages makes Linux keep large blocks of C memory in pages of 2 MiB. Importing it is
// enough. It has no effect on other systems, or in programs that are built without cgo.
//
// Pebble allocates its memtables with calloc. In pages of 4 KiB, the first write to each page of a
// new memtable causes a page fault. These faults took 6 to 13 % of the CPU time for 64 KiB uploads.
package largepages
