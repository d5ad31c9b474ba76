// Package apilog keeps a log of the requests that this node served, on its own disk. The log is not
// replicated. If the node is lost, its log is lost, too.
//
// A [Log] is a Pebble database whose keys are the ids of its entries. An id is a ULID made of the
// time, the node and a sequence number. So the ids order the entries of all nodes by time, and a
// query can continue at any id on any node. [MergeResults] combines the results of several nodes.
package apilog
