// Package powercuts tests real ringbin processes on real file systems whose disks lose power. Unlike the simulations
// of testcluster, it relies on no model of what a sync makes durable. "make power-cuts" runs it.
package powercuts
