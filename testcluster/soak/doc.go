// Package soak has the test behind "make soak", which takes a cluster of real processes through a year of steady load.
//
// The program is built with the tag "soak" (see cmd/ringbin/internal/serve/scale_on.go). It has production's components and
// defaults, but takes Raft snapshots early, repeats its maintenance often, and lets the test skip days.
package soak
