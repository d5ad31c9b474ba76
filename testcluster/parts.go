package testcluster

import (
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/links"
	"ringbin/testcluster/internal/simdisk"
)

// Client sends requests to one node as any HTTP client would.
type Client = client.Client

// Answer is an HTTP response with its complete body.
type Answer = client.Answer

// Upload is the answer to an acknowledged upload.
type Upload = client.Upload

// LinkFaults are the delay, loss and bandwidth of one direction between two nodes, or of the whole
// simulated network. Its fields are Delay, Jitter, BytesPerSecond, and the probabilities Reset (of a connection, for
// each write) and Loss (of a gossip packet).
type LinkFaults = links.Faults

// Disk is the simulated disk of a node, for clusters with Options.Disks.
type Disk = simdisk.Disk

// Trouble is the set of faults that a simulated disk has. Its fields are Sync (the duration of each sync), Stalled
// (writes block), Full, NoBlobs (writes of large blobs fail) and BadReads (the probability that a read fails).
type Trouble = simdisk.Trouble
