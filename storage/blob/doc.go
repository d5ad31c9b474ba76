// Package blob is the content store of one node. [Store] keeps blobs by CID in a Pebble database,
// and large blobs on drives if the node has any. It verifies content when it is written, and checks it when it is read. Its callers do not see how
// a blob is divided into database rows. Package replica keeps copies on several nodes.
package blob
