// Package offline works on the data directory of a stopped node: it checks the directory, recovers
// a cluster that lost its quorum, and turns a former member into a new node. A function that opens
// a data directory locks it.
package offline
