// Package storage has the data types that all of ringbin shares, and the local store of blobs.
//
// The shared types: [CID] identifies content. [Kind] and [Error] describe failures. [Ring],
// [Receipt] and [NodeID] are used by placement, replication and the replicated metadata. Every
// package may import storage. It imports no other package of ringbin except its own subpackages.
//
// The local store: [Store] keeps blobs by their CIDs on this one node, in a Pebble database. It
// verifies content when it is written, and checks it when it is read. Its callers do not see how a
// blob is divided into database rows.
package storage
