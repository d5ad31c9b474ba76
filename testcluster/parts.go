package testcluster

import (
	"testing"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/history"
	"ringbin/testcluster/internal/replay"
	"ringbin/testcluster/links"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/simdisk"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// Client sends requests to one node as any HTTP client would.
type Client = client.Client

// Answer is an HTTP response with its complete body.
type Answer = client.Answer

// Upload is the answer to an acknowledged upload.
type Upload = client.Upload

// Acknowledged is one line of the journal's file: an operation that a client saw
// succeed.
type Acknowledged = client.Acknowledged

// LinkFaults are the delay, loss and bandwidth of one direction between two nodes, or of the whole
// simulated network. Its fields are Delay, Jitter, BytesPerSecond, and the probabilities Reset (of a connection, for
// each write) and Loss (of a gossip packet).
type LinkFaults = links.Faults

// Weather is the name that LinkFaults had in an earlier release.
//
// Deprecated: use [LinkFaults].
type Weather = LinkFaults

// SimWeather is the name that an earlier release used for the LinkFaults of simulations.
//
// Deprecated: use [LinkFaults].
type SimWeather = LinkFaults

// SetWeather calls SetLinkFaults.
//
// Deprecated: use [Cluster.SetLinkFaults].
func (c *Cluster) SetWeather(from, to int, f LinkFaults) { c.SetLinkFaults(from, to, f) }

// SetWeatherOf calls SetLinkFaultsOf.
//
// Deprecated: use [Cluster.SetLinkFaultsOf].
func (c *Cluster) SetWeatherOf(i int, f LinkFaults) { c.SetLinkFaultsOf(i, f) }

// Weather calls SetLinkFaults.
//
// Deprecated: use [Sim.SetLinkFaults].
func (s *Sim) Weather(f LinkFaults) { s.SetLinkFaults(f) }

// FreeAddr returns a loopback address whose port is free for TCP and UDP. No
// other test gets the same address.
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	return testenv.FreeAddr(tb)
}

// Disk is the simulated disk of a node, for clusters with Options.Disks.
type Disk = simdisk.Disk

// Trouble is the set of faults that a simulated disk has. Its fields are Sync (the duration of each sync), Stalled
// (writes block), Full, NoBlobs (writes of large blobs fail) and BadReads (the probability that a read fails).
type Trouble = simdisk.Trouble

// Drive is a simulated drive of a node, for clusters with Options.Drives.
type Drive = simdisk.Drive

// History records client operations with their answers and their start and end times.
type History = history.History

// Operation is one client request with its outcome, as recorded in a [History] for the linearizability check.
type Operation = history.Operation

// Object identifies what an operation acts on: an account's balance, an API key, an upload or a
// JSON document. Linearizability is checked for each object separately.
type Object = history.Object

// Verdict is the result of checking a history.
type Verdict = history.Verdict

// The kinds of [Object] in a history.
const (
	ObjectAccount   = history.ObjectAccount
	ObjectKey       = history.ObjectKey
	ObjectReference = history.ObjectReference
	ObjectBin       = history.ObjectBin
)

// NewHistory returns an empty [History] for recording client operations.
func NewHistory() *History { return history.New() }

// AccountObject returns the history [Object] for the operations on an account.
func AccountObject(id string) Object { return history.AccountObject(id) }

// KeyObject returns the history [Object] for the operations on a key.
func KeyObject(id string) Object { return history.KeyObject(id) }

// BinObject returns the [Object] that identifies a JSON document (a bin of the JSONBin API) in a history.
func BinObject(id string) Object { return history.BinObject(id) }

// ReferenceObject returns the [Object] that identifies a reference in a history. A reference is what an account
// gets by uploading content.
func ReferenceObject(account string, cid storage.CID) Object {
	return history.ReferenceObject(account, cid)
}

// Replay is the result of applying a node's Raft log to an empty database, to check that the same state results.
type Replay = replay.Result

// OpenBurn tracks a burn-after-read paste of the PasteWizard API, and the answers that its readers got.
type OpenBurn = workload.OpenBurn

// BurnRace configures a test in which several readers request the same burn-after-read paste at once.
type BurnRace = workload.BurnRace

// NewBurn creates a burn-after-read paste with a text of the given size in bytes.
// The client's token needs the write scope.
func NewBurn(c *Client, size int) (*OpenBurn, error) { return workload.CreateBurnPaste(c, size) }

// Processes is a cluster of real processes. A signal such as SIGKILL ends them
// without running any deferred call.
type Processes = processes.Cluster

// ProcessOptions change how processes are started.
type ProcessOptions = processes.Options

// Writers are clients that upload contents as fast as they get answers.
type Writers = workload.Writers

// WritersOptions configure [Writers].
type WritersOptions = workload.WritersOptions

// Member is the status of one member of a cluster.
type Member = node.MemberStatus

// Build compiles ringbin and returns the path of the program.
func Build(tb testing.TB) string {
	tb.Helper()
	return processes.Build(tb)
}

// StartProcesses starts a cluster of n processes and returns once all of them are
// ready. Processes that still run when the test ends are killed.
func StartProcesses(tb testing.TB, bin string, n int) *Processes {
	tb.Helper()
	return processes.Start(tb, bin, n, ProcessOptions{})
}

// StartProcessesWith is [StartProcesses] with options.
func StartProcessesWith(tb testing.TB, bin string, n int, o ProcessOptions) *Processes {
	tb.Helper()
	return processes.Start(tb, bin, n, o)
}
