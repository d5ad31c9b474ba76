// Package storage has the data types that all of ringbin shares.
//
// [CID] identifies content. [Kind] and [Error] describe failures. [Ring], [Receipt] and [NodeID]
// are used by placement, replication and the replicated metadata. [Framer] and [Unframer] protect
// content with checksums while it travels between nodes.
//
// Every package may import storage, because it imports no other package of ringbin and no database.
// The stores are in its subpackages: blob for content and meta for the replicated metadata.
package storage
