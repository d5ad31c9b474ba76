// Package testcluster runs whole clusters in tests. It calls the same node.Open
// as main, N times in one process on loopback. The network between the nodes can
// be cut in one direction or both. Tests use the verbs Kill, PowerLoss, Restart,
// Partition, PullDrive and Heal. Checks at the end of a test judge the result.
//
// [Cluster.URLs] and [Cluster.Key] connect the test's own clients, and [Cluster.RunChaos] runs them
// under random faults. A failed test prints its seed and its faults. The guide is docs/use/chaos-testing.md.
//
// Other modules can rely only on the names that docs/use/go.md lists. The rest is exported for the tests of ringbin's
// other packages, and can change in any release.
//
// [Simulate] runs the same tests in virtual time, with network and disks in
// memory, where power can be lost. Package processes starts real processes.
//
// The mistakes of operators are faults too. In a simulation, [Cluster.CopyDataDir],
// [Cluster.MoveDataDir] and [Cluster.StartSecondProcess] start a node with the wrong
// data directory, and verbs such as [Cluster.CopyDrivePartly] and [Cluster.ReownDrive]
// mishandle its drives.
//
// The checks, also called oracles, run when the test ends. They heal the network,
// restart the nodes that are down, and then verify the cluster's invariants:
//
//   - Every acknowledged blob is readable, byte for byte, from every node (invariants I1, I2, I17).
//   - Nodes at the same log index have the same state hash (invariant I10).
//   - The ledger adds up and agrees with the clients' journal (invariants I5-I8).
//   - Each drive has exactly the files that its node counts on (invariants I13, I17).
//   - No goroutine is left.
//
// The parts of this package, such as the simulated network and the clients, are packages below
// it. This package has aliases for those of their types that other modules need.
package testcluster
