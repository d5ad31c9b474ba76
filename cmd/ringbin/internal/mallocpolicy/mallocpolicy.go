// Package mallocpolicy makes glibc return large blocks of C memory to the system when they are freed. Importing it is
// enough. It has no effect with other C libraries, or in programs that are built without cgo.
//
// Pebble allocates its memtables in C. By default, glibc stops mapping such blocks separately once the first one is
// freed, and keeps later ones in per-thread arenas. Each backup opens and closes a copy of the metadata on whichever
// thread runs it, so a leader's memory kept growing until every arena held a set of unused memtables.
package mallocpolicy
