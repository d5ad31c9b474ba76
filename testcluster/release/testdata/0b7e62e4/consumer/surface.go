// Package consumer uses everything that 0b7e62e4 promised to other programs.
// "make fixtures" wrote it; it is never changed.
package consumer

import (
	context "context"
	vfs "github.com/cockroachdb/pebble/v2/vfs"
	io "io"
	slog "log/slog"
	rand "math/rand/v2"
	net "net"
	http "net/http"
	netip "net/netip"
	api "ringbin/api"
	cluster "ringbin/cluster"
	node "ringbin/node"
	audit "ringbin/node/audit"
	backup "ringbin/node/backup"
	coder "ringbin/node/coder"
	offline "ringbin/node/offline"
	openid "ringbin/node/openid"
	storage "ringbin/storage"
	clock "ringbin/storage/clock"
	meta "ringbin/storage/meta"
	replica "ringbin/storage/replica"
	testcluster "ringbin/testcluster"
	client "ringbin/testcluster/client"
	history "ringbin/testcluster/history"
	processes "ringbin/testcluster/processes"
	simdisk "ringbin/testcluster/simdisk"
	workload "ringbin/testcluster/workload"
	testing "testing"
	time "time"
)

var _ func(s *node.Service) node.Handlers = api.New

var _ node.Config

func _(v *node.Config) {
	var _ *string = &v.DataDir
	var _ *string = &v.Name
	var _ *string = &v.Zone
	var _ *uint64 = &v.Capacity
	var _ *bool = &v.NoContent
	var _ *string = &v.HTTP
	var _ *string = &v.S3
	var _ *string = &v.RPC
	var _ *string = &v.Gossip
	var _ *string = &v.Admin
	var _ *string = &v.AdvertiseHost
	var _ *[]byte = &v.Secret
	var _ *string = &v.SecretFile
	var _ *string = &v.IgnoredSecret
	var _ *[]string = &v.Join
	var _ *string = &v.Replace
	var _ *int = &v.BootstrapExpect
	var _ *string = &v.TLSCert
	var _ *string = &v.TLSKey
	var _ *bool = &v.BehindTLS
	var _ *time.Duration = &v.HSTSMaxAge
	var _ *string = &v.ContentBaseURL
	var _ *string = &v.PasteBaseURL
	var _ *string = &v.S3Domain
	var _ *string = &v.GeoIPFile
	var _ *node.SMTPConfig = &v.SMTP
	var _ *[]netip.Prefix = &v.TrustedProxies
	var _ *openid.Config = &v.OIDC
	var _ *int64 = &v.MemoryBytes
	var _ *string = &v.MemorySource
	var _ *int64 = &v.CacheBytes
	var _ *int64 = &v.FreeFloorBytes
	var _ *int64 = &v.RebalanceRate
	var _ *int64 = &v.BallastBytes
	var _ *time.Duration = &v.ScrubEvery
	var _ *int = &v.RaftMultiplier
	var _ *cluster.LogKind = &v.RaftLog
	var _ *time.Duration = &v.MaxStale
	var _ *time.Duration = &v.CollectEvery
	var _ *[]string = &v.Drives
	var _ *string = &v.ScrubHours
	var _ *node.BackupSchedule = &v.Backup
	var _ *node.InitConfig = &v.Init
	var _ **slog.Logger = &v.Logger
	var _ *string = &v.Version
	var _ **audit.Log = &v.AuditLog
	var _ *func(error) = &v.OnFatal
	var _ *vfs.FS = &v.FS
	var _ *node.Network = &v.Network
	var _ *cluster.Tuning = &v.Raft
	var _ *func() time.Time = &v.Clock
	var _ *func() time.Time = &v.Monotonic
	var _ *time.Duration = &v.MaintenanceEvery
	var _ *bool = &v.NoLibraryMetrics
	var _ **meta.Level = &v.Level
	var _ *time.Duration = &v.RebuildKeep
	var _ *uint64 = &v.LongLogEntries
	var _ *time.Duration = &v.DriveTimeout
	var _ *time.Duration = &v.DriveCheckEvery
}

var _ func(*node.Config) error = (*node.Config).Check

var _ node.SMTPConfig

func _(v *node.SMTPConfig) {
	var _ *string = &v.Host
	var _ *int = &v.Port
	var _ *string = &v.User
	var _ *string = &v.Password
	var _ *string = &v.PasswordFile
	var _ *string = &v.From
	var _ *string = &v.TLS
}

var _ func(*node.SMTPConfig) (string, string) = (*node.SMTPConfig).Fault

var _ node.BackupSchedule

func _(v *node.BackupSchedule) {
	var _ *string = &v.To
	var _ *time.Duration = &v.Every
	var _ *time.Duration = &v.Keep
	var _ *backup.Access = &v.Access
	var _ *bool = &v.Follow
}

var _ node.InitConfig

func _(v *node.InitConfig) {
	var _ *string = &v.AccessKey
	var _ *string = &v.Secret
	var _ *string = &v.SecretFile
	var _ *[]string = &v.Buckets
}

var _ node.Network
var _ interface {
	DialContext(ctx context.Context, network string, addr string) (net.Conn, error)
	Listen(ctx context.Context, network string, addr string) (net.Listener, error)
	ListenGossip(ctx context.Context, addr string) (node.GossipTransport, string, error)
} = node.Network(nil)
var _ node.Network = (interface {
	DialContext(ctx context.Context, network string, addr string) (net.Conn, error)
	Listen(ctx context.Context, network string, addr string) (net.Listener, error)
	ListenGossip(ctx context.Context, addr string) (node.GossipTransport, string, error)
})(nil)

var _ node.Handlers

func _(v *node.Handlers) {
	var _ *http.Handler = &v.Public
	var _ *http.Handler = &v.Admin
}

var _ func(ctx context.Context, cfg node.Config, handlers func(*node.Service) node.Handlers) (*node.Node, error) = node.Open

var _ node.Node

func _(v *node.Node) {
}

var _ func(*node.Node) node.Addresses = (*node.Node).Addresses
var _ func(*node.Node) string = (*node.Node).AdminToken
var _ func(*node.Node, context.Context) (meta.AuditReport, error) = (*node.Node).Audit
var _ func(*node.Node, *storage.CID, int) ([]storage.CID, error) = (*node.Node).Catalogued
var _ func(*node.Node, context.Context) error = (*node.Node).CatchUp
var _ func(*node.Node, context.Context) error = (*node.Node).Close
var _ func(*node.Node) coder.Status = (*node.Node).Coding
var _ func(*node.Node, context.Context) error = (*node.Node).Collect
var _ func(*node.Node) []storage.DriveStatus = (*node.Node).Drives
var _ func(*node.Node, storage.Fate) (int64, int64) = (*node.Node).Erased
var _ func(*node.Node) <-chan error = (*node.Node).Failed
var _ func(*node.Node, storage.CID) (storage.Form, error) = (*node.Node).Form
var _ func(*node.Node) string = (*node.Node).Full
var _ func(*node.Node, storage.NodeID) bool = (*node.Node).GossipAlive
var _ func(*node.Node, context.Context) error = (*node.Node).HandOver
var _ func(*node.Node, *storage.CID, int) ([]storage.BlobInfo, error) = (*node.Node).Held
var _ func(*node.Node, context.Context) (node.Holdings, error) = (*node.Node).Holdings
var _ func(*node.Node) storage.NodeID = (*node.Node).ID
var _ func(*node.Node) (bool, error) = (*node.Node).IsClusterNew
var _ func(*node.Node) bool = (*node.Node).IsLeader
var _ func(*node.Node) int64 = (*node.Node).Now
var _ func(*node.Node) bool = (*node.Node).Placed
var _ func(*node.Node, context.Context) = (*node.Node).ProbeDrives
var _ func(*node.Node, context.Context, string) error = (*node.Node).ReclaimDrive
var _ func(*node.Node) error = (*node.Node).ReloadTLS
var _ func(*node.Node, string) error = (*node.Node).RemoveDrive
var _ func(*node.Node) replica.Status = (*node.Node).Replication
var _ func(*node.Node) (*storage.Ring, *storage.Ring) = (*node.Node).Rings
var _ func(*node.Node) int64 = (*node.Node).ScrubFound
var _ func(*node.Node) *node.Service = (*node.Node).Service
var _ func(*node.Node) bool = (*node.Node).Settled
var _ func(*node.Node, []storage.CID) ([]storage.Standing, error) = (*node.Node).Standings
var _ func(*node.Node) (uint64, [32]byte, error) = (*node.Node).StateHash
var _ func(*node.Node) storage.StoreStats = (*node.Node).StoreStats
var _ func(*node.Node) clock.Times = (*node.Node).Times
var _ func(*node.Node, context.Context) error = (*node.Node).WaitReady
var _ *error = &node.ErrReopen

var _ audit.Log

func _(v *audit.Log) {
}

var _ func(*audit.Log, []byte) = (*audit.Log).Append
var _ func(*audit.Log) = (*audit.Log).Close
var _ func(*audit.Log) uint64 = (*audit.Log).Dropped
var _ func(*audit.Log) uint64 = (*audit.Log).Failures
var _ func(*audit.Log) error = (*audit.Log).Open
var _ func(path string, stdout io.Writer, logger *slog.Logger) *audit.Log = audit.New

var _ backup.Access

func _(v *backup.Access) {
	var _ *string = &v.KeyFile
	var _ *string = &v.CredentialsFile
	var _ *string = &v.Region
	var _ *string = &v.CAFile
	var _ *string = &v.Owner
}

var _ offline.Access

func _(v *offline.Access) {
	var _ *string = &v.KeyFile
	var _ *string = &v.CredentialsFile
	var _ *string = &v.Region
	var _ *string = &v.CAFile
	var _ *string = &v.Owner
}

var _ openid.Config

func _(v *openid.Config) {
	var _ *string = &v.Issuer
	var _ *string = &v.ClientID
	var _ *string = &v.ClientSecretFile
	var _ *string = &v.Name
	var _ *[]string = &v.Scopes
	var _ *string = &v.FirstLogin
	var _ *string = &v.RolesClaim
	var _ *string = &v.UserRole
	var _ *string = &v.AdminRole
	var _ *string = &v.OperatorRole
}

var _ func(*openid.Config) (string, string) = (*openid.Config).Fault

const _ = openid.FirstRefuse
const _ = openid.FirstMatch
const _ = openid.FirstCreate

var _ storage.CID

func _(v *storage.CID) {
}

var _ func(*storage.CID, []byte) ([]byte, error) = (*storage.CID).AppendBinary
var _ func(*storage.CID, []byte) []byte = (*storage.CID).AppendKey
var _ func(*storage.CID, storage.CID) int = (*storage.CID).Compare
var _ func(*storage.CID) []byte = (*storage.CID).Content
var _ func(*storage.CID) []byte = (*storage.CID).ContentPrefix
var _ func(*storage.CID) int64 = (*storage.CID).ContentSize
var _ func(*storage.CID) [64]byte = (*storage.CID).Digest
var _ func(*storage.CID) bool = (*storage.CID).Inline
var _ func(*storage.CID, storage.CID) bool = (*storage.CID).IsPartOf
var _ func(*storage.CID) bool = (*storage.CID).IsShard
var _ func(*storage.CID, storage.CID) bool = (*storage.CID).IsShardOf
var _ func(*storage.CID) slog.Value = (*storage.CID).LogValue
var _ func(*storage.CID) ([]byte, error) = (*storage.CID).MarshalBinary
var _ func(*storage.CID) ([]byte, error) = (*storage.CID).MarshalText
var _ func(*storage.CID) int = (*storage.CID).Partition
var _ func(*storage.CID) storage.Scheme = (*storage.CID).Scheme
var _ func(*storage.CID, storage.Scheme, int, []byte) storage.CID = (*storage.CID).Shard
var _ func(*storage.CID) []byte = (*storage.CID).ShardHash
var _ func(*storage.CID) int = (*storage.CID).ShardIndex
var _ func(*storage.CID) storage.CID = (*storage.CID).ShardSet
var _ func(*storage.CID) []byte = (*storage.CID).SiblingPrefix
var _ func(*storage.CID) int64 = (*storage.CID).Size
var _ func(*storage.CID) bool = (*storage.CID).Storable
var _ func(*storage.CID) string = (*storage.CID).String
var _ func(*storage.CID, []byte) error = (*storage.CID).UnmarshalBinary
var _ func(*storage.CID, []byte) error = (*storage.CID).UnmarshalText
var _ func(s string) (storage.CID, error) = storage.ParseCID
var _ func(content []byte) storage.CID = storage.SumCID
var _ func(id string) testcluster.Object = testcluster.AccountObject

var _ testcluster.Acknowledged

func _(v *testcluster.Acknowledged) {
	var _ *string = &v.What
	var _ *string = &v.Account
	var _ *string = &v.Idem
	var _ *storage.CID = &v.CID
	var _ *int64 = &v.Size
	var _ *int64 = &v.Cents
	var _ *string = &v.Entry
	var _ *time.Time = &v.Expires
	var _ *uint64 = &v.Index
}

var _ testcluster.Answer

func _(v *testcluster.Answer) {
	var _ *int = &v.Status
	var _ *http.Header = &v.Header
	var _ *[]byte = &v.Body
}

var _ func(*testcluster.Answer, any) error = (*testcluster.Answer).JSON

var _ testcluster.Audit

func _(v *testcluster.Audit) {
	var _ *int = &v.Journalled
	var _ *int = &v.Blobs
	var _ *int = &v.Lost
	var _ *int = &v.LostWithout
	var _ *int = &v.Objects
	var _ *int = &v.ObjectsWrong
	var _ *int = &v.Entries
	var _ *int = &v.DoubleCharges
	var _ *int = &v.LostCharges
	var _ *int = &v.Copies
	var _ *int = &v.Garbage
	var _ *int = &v.GarbageLate
	var _ *int64 = &v.GarbageBytes
	var _ *int = &v.Shards
}

var _ func(id string) testcluster.Object = testcluster.BinObject
var _ func(tb testing.TB) string = testcluster.Build

var _ testcluster.BurnRace

func _(v *testcluster.BurnRace) {
	var _ *int = &v.Readers
	var _ *float64 = &v.HangUp
	var _ *int = &v.Nodes
	var _ *func(i int, key string) *client.Client = &v.Client
}

var _ func(*testcluster.BurnRace, *workload.OpenBurn, *rand.Rand) error = (*testcluster.BurnRace).Run

var _ testcluster.Chaos

func _(v *testcluster.Chaos) {
	var _ *uint64 = &v.Seed
	var _ *time.Duration = &v.Time
	var _ *int = &v.Spenders
	var _ *int = &v.Kinds
	var _ *[]string = &v.Only
	var _ *int = &v.RetriedLeast
	var _ *int64 = &v.RefillBytes
	var _ *bool = &v.Coding
}

var _ testcluster.Client

func _(v *testcluster.Client) {
	var _ *string = &v.Key
	var _ *string = &v.KeyID
	var _ *time.Duration = &v.Patience
	var _ *time.Duration = &v.HangUp
	var _ *bool = &v.NoRedirects
	var _ *http.RoundTripper = &v.Transport
}

var _ func(*testcluster.Client) (int64, error) = (*testcluster.Client).Balance
var _ func(*testcluster.Client, storage.CID) error = (*testcluster.Client).Delete
var _ func(*testcluster.Client, string, string, map[string]string, io.Reader) (client.Answer, error) = (*testcluster.Client).Do
var _ func(*testcluster.Client, storage.CID) ([]byte, error) = (*testcluster.Client).Get
var _ func(*testcluster.Client, []byte, int) (client.Upload, client.Answer, error) = (*testcluster.Client).Put
var _ func(*testcluster.Client, string, []byte, int) (client.Upload, client.Answer, error) = (*testcluster.Client).PutAs

var _ testcluster.Cluster

func _(v *testcluster.Cluster) {
}

var _ func(*testcluster.Cluster, int64) (string, string) = (*testcluster.Cluster).Account
var _ func(*testcluster.Cluster) []storage.CID = (*testcluster.Cluster).Acked
var _ func(*testcluster.Cluster, int, int64) int = (*testcluster.Cluster).AddDrive
var _ func(*testcluster.Cluster, int) string = (*testcluster.Cluster).Addr
var _ func(*testcluster.Cluster) string = (*testcluster.Cluster).AdminToken
var _ func(*testcluster.Cluster, int, int, bool) = (*testcluster.Cluster).AskToLeave
var _ func(*testcluster.Cluster, int, int) []storage.CID = (*testcluster.Cluster).BlobsOnDrive
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).BreakDrive
var _ func(*testcluster.Cluster, context.Context, int) error = (*testcluster.Cluster).CatchUp
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).Check
var _ func(*testcluster.Cluster, int, string) *testcluster.Client = (*testcluster.Cluster).Client
var _ func(*testcluster.Cluster, storage.Scheme) = (*testcluster.Cluster).Code
var _ func(*testcluster.Cluster, int) error = (*testcluster.Cluster).Collect
var _ func(*testcluster.Cluster, int) node.Config = (*testcluster.Cluster).Config
var _ func(*testcluster.Cluster, string) = (*testcluster.Cluster).Configure
var _ func(*testcluster.Cluster, int, string) = (*testcluster.Cluster).CopyDataDir
var _ func(*testcluster.Cluster, int, int, func(name string, size int64) int64) *testcluster.Drive = (*testcluster.Cluster).CopyDrivePartly
var _ func(*testcluster.Cluster, int, int, ...storage.CID) []storage.CID = (*testcluster.Cluster).CorruptDrive
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).CutGossip
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).CutStreams
var _ func(*testcluster.Cluster, int) string = (*testcluster.Cluster).DataDir
var _ func(*testcluster.Cluster, int) *testcluster.Disk = (*testcluster.Cluster).Disk
var _ func(*testcluster.Cluster, int, int) string = (*testcluster.Cluster).DrivePath
var _ func(*testcluster.Cluster, int, int) storage.DriveStatus = (*testcluster.Cluster).DriveStatus
var _ func(*testcluster.Cluster, int) []*testcluster.Drive = (*testcluster.Cluster).Drives
var _ func(*testcluster.Cluster, storage.CID) = (*testcluster.Cluster).Excuse
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).ExhaustInodes
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).FillDrive
var _ func(*testcluster.Cluster, *testcluster.Workload, testcluster.Chaos, *testcluster.Report) = (*testcluster.Cluster).Finish
var _ func(*testcluster.Cluster, string, storage.CID) = (*testcluster.Cluster).Forget
var _ func(*testcluster.Cluster, string) = (*testcluster.Cluster).ForgetAccount
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Gone
var _ func(*testcluster.Cluster) int = (*testcluster.Cluster).Grow
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).HandOver
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).HangDrive
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).Heal
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).HealDrives
var _ func(*testcluster.Cluster, int, bool) = (*testcluster.Cluster).HoldMoves
var _ func(*testcluster.Cluster, int) storage.NodeID = (*testcluster.Cluster).ID
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Isolate
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Join
var _ func(*testcluster.Cluster, int, string) int = (*testcluster.Cluster).JoinThrough
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Kill
var _ func(*testcluster.Cluster, int, bool) = (*testcluster.Cluster).Leave
var _ func(*testcluster.Cluster) int = (*testcluster.Cluster).Len
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).ListDrive
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Lose
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).LoseDisk
var _ func(*testcluster.Cluster, int, *rand.Rand, ...int) = (*testcluster.Cluster).LosePower
var _ func(*testcluster.Cluster, int, int, func()) = (*testcluster.Cluster).LosePowerAtWrite
var _ func(*testcluster.Cluster, int) vfs.FS = (*testcluster.Cluster).MachineFS
var _ func(*testcluster.Cluster, int, *testcluster.Drive) int = (*testcluster.Cluster).MountAnotherDrive
var _ func(*testcluster.Cluster, int, int, *testcluster.Drive) *testcluster.Drive = (*testcluster.Cluster).MountDrive
var _ func(*testcluster.Cluster, int, string, string) = (*testcluster.Cluster).MoveDataDir
var _ func(*testcluster.Cluster, int) *node.Node = (*testcluster.Cluster).Node
var _ func(*testcluster.Cluster, int) *testcluster.Client = (*testcluster.Cluster).Operator
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).Partition
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).PowerLoss
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).PullDrive
var _ func(*testcluster.Cluster, context.Context, int, string, []byte, int) (testcluster.Upload, error) = (*testcluster.Cluster).PutUntil
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).Readdress
var _ func(*testcluster.Cluster, int, func(*node.Config)) = (*testcluster.Cluster).Reconfigure
var _ func(*testcluster.Cluster, int) error = (*testcluster.Cluster).Recover
var _ func(*testcluster.Cluster, int) error = (*testcluster.Cluster).Rejoin
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).RemountDriveReadOnly
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).Remove
var _ func(*testcluster.Cluster, int, int, ...string) = (*testcluster.Cluster).ReownDrive
var _ func(*testcluster.Cluster, int, int) *testcluster.Drive = (*testcluster.Cluster).ReplaceDrive
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Restart
var _ func(*testcluster.Cluster, int, string) error = (*testcluster.Cluster).Restore
var _ func(*testcluster.Cluster, int) *node.Node = (*testcluster.Cluster).Resurrect
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).ReturnDrive
var _ func(*testcluster.Cluster, int, ...[]byte) int = (*testcluster.Cluster).RotBlobs
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).RotManifest
var _ func(*testcluster.Cluster, testcluster.Chaos) testcluster.Report = (*testcluster.Cluster).RunChaos
var _ func(*testcluster.Cluster, testcluster.Chaos, []testcluster.Fault, []testcluster.Target) testcluster.Report = (*testcluster.Cluster).RunFaults
var _ func(*testcluster.Cluster, int) *node.Node = (*testcluster.Cluster).Running
var _ func(*testcluster.Cluster, int, time.Duration) = (*testcluster.Cluster).SetClock
var _ func(*testcluster.Cluster, time.Duration) = (*testcluster.Cluster).SetGrace
var _ func(*testcluster.Cluster, int, int, testcluster.LinkFaults) = (*testcluster.Cluster).SetLinkFaults
var _ func(*testcluster.Cluster, int, testcluster.LinkFaults) = (*testcluster.Cluster).SetLinkFaultsOf
var _ func(*testcluster.Cluster, int, int, testcluster.LinkFaults) = (*testcluster.Cluster).SetWeather
var _ func(*testcluster.Cluster, int, testcluster.LinkFaults) = (*testcluster.Cluster).SetWeatherOf
var _ func(*testcluster.Cluster, storage.CID) []storage.CID = (*testcluster.Cluster).Shards
var _ func(*testcluster.Cluster) *testcluster.Sim = (*testcluster.Cluster).Sim
var _ func(*testcluster.Cluster, int, func(*node.Config)) (*testcluster.SecondProcess, error) = (*testcluster.Cluster).StartSecondProcess
var _ func(*testcluster.Cluster, int, uint64) *testcluster.Workload = (*testcluster.Cluster).StartWorkload
var _ func(*testcluster.Cluster, testcluster.WritersOptions) *testcluster.Writers = (*testcluster.Cluster).StartWriters
var _ func(*testcluster.Cluster, int) node.ClusterStatus = (*testcluster.Cluster).Status
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Stop
var _ func(*testcluster.Cluster, int, int, int) = (*testcluster.Cluster).SwapDrives
var _ func(*testcluster.Cluster, int, int) error = (*testcluster.Cluster).TakeOverDrive
var _ func(*testcluster.Cluster, int64, ...string) string = (*testcluster.Cluster).Token
var _ func(*testcluster.Cluster) http.RoundTripper = (*testcluster.Cluster).Transport
var _ func(*testcluster.Cluster, ...int) error = (*testcluster.Cluster).TryRestart
var _ func(*testcluster.Cluster, int, int) = (*testcluster.Cluster).UnlistDrive
var _ func(*testcluster.Cluster, string) = (*testcluster.Cluster).UseSecret
var _ func(*testcluster.Cluster, storage.Scheme) = (*testcluster.Cluster).WaitCoded
var _ func(*testcluster.Cluster, ...storage.CID) = (*testcluster.Cluster).WaitCollected
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).WaitConverged
var _ func(*testcluster.Cluster, int, int, ...storage.DriveState) = (*testcluster.Cluster).WaitDrive
var _ func(*testcluster.Cluster, string, func() bool) = (*testcluster.Cluster).WaitFor
var _ func(*testcluster.Cluster) int = (*testcluster.Cluster).WaitLeader
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).WaitLeft
var _ func(*testcluster.Cluster) = (*testcluster.Cluster).WaitReady
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).Wipe
var _ func(*testcluster.Cluster, int) = (*testcluster.Cluster).WipeBlobs

var _ testcluster.CodingReport

func _(v *testcluster.CodingReport) {
	var _ *int = &v.Settings
	var _ *int = &v.Resizes
	var _ *int = &v.Coded
	var _ *int = &v.Recoded
	var _ *int = &v.Decoded
	var _ *int = &v.Erased
}

var _ testcluster.Disk

func _(v *testcluster.Disk) {
}

var _ func(*testcluster.Disk) vfs.FS = (*testcluster.Disk).FS
var _ func(*testcluster.Disk, int, *rand.Rand) = (*testcluster.Disk).LosePower
var _ func(*testcluster.Disk) = (*testcluster.Disk).Release
var _ func(*testcluster.Disk, simdisk.Trouble) = (*testcluster.Disk).Set
var _ func(*testcluster.Disk) bool = (*testcluster.Disk).Stalled
var _ func(*testcluster.Disk, string) error = (*testcluster.Disk).Wipe

var _ testcluster.Drive

func _(v *testcluster.Drive) {
}

var _ func(*testcluster.Drive) int64 = (*testcluster.Drive).Accesses
var _ func(*testcluster.Drive, func(*simdisk.DriveFaults)) = (*testcluster.Drive).ChangeFaults
var _ func(*testcluster.Drive) *simdisk.Drive = (*testcluster.Drive).Clone
var _ func(*testcluster.Drive) vfs.FS = (*testcluster.Drive).Contents
var _ func(*testcluster.Drive, *simdisk.Drive, func(name string, size int64) int64) error = (*testcluster.Drive).CopyFrom
var _ func(*testcluster.Drive) simdisk.DriveFaults = (*testcluster.Drive).Faults
var _ func(*testcluster.Drive) map[string]int64 = (*testcluster.Drive).Files
var _ func(*testcluster.Drive, string) error = (*testcluster.Drive).FlipBit
var _ func(*testcluster.Drive, vfs.FS, string) error = (*testcluster.Drive).Mirror
var _ func(*testcluster.Drive, ...string) = (*testcluster.Drive).Reown
var _ func(*testcluster.Drive) = (*testcluster.Drive).RestoreBits
var _ func(*testcluster.Drive) = (*testcluster.Drive).RestoreOwner
var _ func(*testcluster.Drive) int64 = (*testcluster.Drive).Size
var _ func(*testcluster.Drive) vfs.DiskUsage = (*testcluster.Drive).Usage

const _ = testcluster.Everyone

var _ testcluster.Fault

func _(v *testcluster.Fault) {
	var _ *string = &v.Name
	var _ *bool = &v.Losing
	var _ *bool = &v.Single
	var _ *bool = &v.All
	var _ *bool = &v.Whole
	var _ *bool = &v.Drive
}

var _ *[]testcluster.Fault = &testcluster.Faults

const _ = testcluster.Follower

var _ func(tb testing.TB) string = testcluster.FreeAddr

var _ testcluster.Gap

func _(v *testcluster.Gap) {
	var _ *string = &v.Fault
	var _ *float64 = &v.Seconds
	var _ *float64 = &v.WithOff
}

var _ testcluster.History

func _(v *testcluster.History) {
}

var _ func(*testcluster.History, history.Operation) = (*testcluster.History).Add
var _ func(*testcluster.History) history.Verdict = (*testcluster.History).Check
var _ func(*testcluster.History) int = (*testcluster.History).Len
var _ func(*testcluster.History) int64 = (*testcluster.History).Now
var _ func(*testcluster.History, testing.TB) string = (*testcluster.History).Save
var _ func(id string) testcluster.Object = testcluster.KeyObject

const _ = testcluster.Leader

var _ testcluster.LinkFaults

func _(v *testcluster.LinkFaults) {
	var _ *time.Duration = &v.Delay
	var _ *time.Duration = &v.Jitter
	var _ *float64 = &v.Reset
	var _ *float64 = &v.Loss
	var _ *int64 = &v.BytesPerSecond
}

var _ testcluster.Member

func _(v *testcluster.Member) {
	var _ *string = &v.ID
	var _ *string = &v.Name
	var _ *string = &v.HTTP
	var _ *string = &v.RPC
	var _ *string = &v.Zone
	var _ *bool = &v.NoContent
	var _ *string = &v.Version
	var _ *bool = &v.Alive
	var _ *bool = &v.Voter
	var _ *bool = &v.Leader
	var _ *int = &v.Partitions
	var _ *uint64 = &v.Applied
	var _ *int64 = &v.Blobs
	var _ *int64 = &v.Bytes
	var _ *int64 = &v.FreeBytes
	var _ *int64 = &v.TotalBytes
	var _ *int64 = &v.Missing
	var _ *bool = &v.Leaving
	var _ *int = &v.Next
	var _ *int64 = &v.MoveBlobs
	var _ *int64 = &v.MoveBytes
	var _ *int64 = &v.PulledBlobs
	var _ *int64 = &v.PulledBytes
	var _ *string = &v.StateHash
	var _ *uint64 = &v.StateIndex
	var _ *int64 = &v.Corrupt
	var _ *int64 = &v.Lost
	var _ *bool = &v.Rebuilding
	var _ *uint64 = &v.Level
	var _ **time.Time = &v.SilentSince
	var _ *string = &v.Replace
	var _ **time.Time = &v.CertificateEnds
	var _ **time.Time = &v.BackupRead
	var _ *[]storage.DriveStatus = &v.Drives
	var _ *int64 = &v.DataFreeBytes
	var _ *int64 = &v.DataTotalBytes
	var _ *int = &v.Shards
	var _ *int64 = &v.ShardBytes
	var _ *string = &v.RemovalCost
}

var _ func(c *testcluster.Client, size int) (*testcluster.OpenBurn, error) = testcluster.NewBurn
var _ func() *testcluster.History = testcluster.NewHistory

var _ testcluster.Object

func _(v *testcluster.Object) {
	var _ *string = &v.Kind
	var _ *string = &v.ID
}

const _ = testcluster.ObjectAccount
const _ = testcluster.ObjectBin
const _ = testcluster.ObjectKey
const _ = testcluster.ObjectReference

var _ testcluster.OpenBurn

func _(v *testcluster.OpenBurn) {
	var _ *string = &v.Hash
}

var _ func(*testcluster.OpenBurn, *client.Client, int) = (*testcluster.OpenBurn).Edit
var _ func(*testcluster.OpenBurn) error = (*testcluster.OpenBurn).Judge
var _ func(*testcluster.OpenBurn) int = (*testcluster.OpenBurn).Winners

var _ testcluster.Operation

func _(v *testcluster.Operation) {
	var _ *history.Object = &v.Object
	var _ *int = &v.Client
	var _ *string = &v.What
	var _ *int64 = &v.Cents
	var _ *int64 = &v.Got
	var _ *int64 = &v.Record
	var _ *int64 = &v.Match
	var _ *bool = &v.Refused
	var _ *bool = &v.Unknown
	var _ *int64 = &v.Call
	var _ *int64 = &v.Return
	var _ *int = &v.Node
}

var _ testcluster.Options

func _(v *testcluster.Options) {
	var _ *io.Writer = &v.Log
	var _ *func(i int, c *node.Config) = &v.Configure
	var _ *int = &v.Joining
	var _ *int = &v.Later
	var _ *bool = &v.Disks
	var _ *func(i int) []int64 = &v.Drives
	var _ *bool = &v.Journal
	var _ *[]byte = &v.Secret
}

const _ = testcluster.Owner

var _ func(t *testing.T) = testcluster.Parallel

var _ testcluster.ProcessOptions

func _(v *testcluster.ProcessOptions) {
	var _ *func(i int) string = &v.DataDir
	var _ *func(i int) string = &v.Host
	var _ *func(i int) []string = &v.Command
	var _ *func(i int) []string = &v.Args
}

var _ testcluster.Processes

func _(v *testcluster.Processes) {
}

var _ func(*testcluster.Processes, int64) string = (*testcluster.Processes).Account
var _ func(*testcluster.Processes) []storage.CID = (*testcluster.Processes).Acked
var _ func(*testcluster.Processes, int, ...string) int = (*testcluster.Processes).Add
var _ func(*testcluster.Processes, int) string = (*testcluster.Processes).Addr
var _ func(*testcluster.Processes, int) string = (*testcluster.Processes).Admin
var _ func(*testcluster.Processes, int, string) ([]byte, error) = (*testcluster.Processes).AdminGet
var _ func(*testcluster.Processes) = (*testcluster.Processes).Check
var _ func(*testcluster.Processes, int, string) *client.Client = (*testcluster.Processes).Client
var _ func(*testcluster.Processes) *client.Factory = (*testcluster.Processes).Clients
var _ func(*testcluster.Processes) bool = (*testcluster.Processes).Converged
var _ func(*testcluster.Processes, string) processes.S3Key = (*testcluster.Processes).CreateBucket
var _ func(*testcluster.Processes, int) string = (*testcluster.Processes).Dir
var _ func(*testcluster.Processes, int, time.Duration) (bool, error) = (*testcluster.Processes).EndedWithin
var _ func(*testcluster.Processes, string) = (*testcluster.Processes).Forget
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Freeze
var _ func(*testcluster.Processes, int) offline.FsckReport = (*testcluster.Processes).Fsck
var _ func(*testcluster.Processes, string, ...string) int = (*testcluster.Processes).Join
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Kill
var _ func(*testcluster.Processes, ...int) = (*testcluster.Processes).KillAll
var _ func(*testcluster.Processes) int = (*testcluster.Processes).Len
var _ func(*testcluster.Processes, int) string = (*testcluster.Processes).LogPath
var _ func(*testcluster.Processes, int) string = (*testcluster.Processes).LogText
var _ func(*testcluster.Processes) string = (*testcluster.Processes).MasterKey
var _ func(*testcluster.Processes) string = (*testcluster.Processes).OperatorToken
var _ func(*testcluster.Processes) string = (*testcluster.Processes).PasteKey
var _ func(*testcluster.Processes, int) int = (*testcluster.Processes).Pid
var _ func(*testcluster.Processes, context.Context, int, string, []byte, int) (client.Upload, error) = (*testcluster.Processes).PutUntil
var _ func(*testcluster.Processes, int) bool = (*testcluster.Processes).Ready
var _ func(*testcluster.Processes, int) (map[string]int64, error) = (*testcluster.Processes).Reasons
var _ func(*testcluster.Processes, int, string) = (*testcluster.Processes).Remove
var _ func(*testcluster.Processes, int, string) = (*testcluster.Processes).Replace
var _ func(*testcluster.Processes, int, ...string) ([]byte, error) = (*testcluster.Processes).Run
var _ func(*testcluster.Processes) []byte = (*testcluster.Processes).Secret
var _ func(*testcluster.Processes, int, ...string) = (*testcluster.Processes).SetFlags
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Start
var _ func(*testcluster.Processes, processes.WritersOptions) *processes.Writers = (*testcluster.Processes).StartWriters
var _ func(*testcluster.Processes, int) (node.ClusterStatus, error) = (*testcluster.Processes).Status
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Stop
var _ func(*testcluster.Processes) []offline.FsckReport = (*testcluster.Processes).StopAndFsck
var _ func(*testcluster.Processes, int, time.Duration) func() (restarts int) = (*testcluster.Processes).Supervise
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Thaw
var _ func(*testcluster.Processes, int64, ...string) string = (*testcluster.Processes).Token
var _ func(*testcluster.Processes) http.RoundTripper = (*testcluster.Processes).Transport
var _ func(*testcluster.Processes, string, func() bool) = (*testcluster.Processes).WaitFor
var _ func(*testcluster.Processes) int = (*testcluster.Processes).WaitLeader
var _ func(*testcluster.Processes) = (*testcluster.Processes).WaitReady
var _ func(*testcluster.Processes, int) = (*testcluster.Processes).Wipe
var _ func(account string, cid storage.CID) testcluster.Object = testcluster.ReferenceObject

var _ testcluster.Replay

func _(v *testcluster.Replay) {
	var _ *int = &v.Entries
	var _ *int = &v.Ways
	var _ *int = &v.Differ
	var _ *int = &v.Crashes
	var _ *int = &v.Moves
}

var _ testcluster.Report

func _(v *testcluster.Report) {
	var _ *uint64 = &v.Seed
	var _ *float64 = &v.Seconds
	var _ *int = &v.Nodes
	var _ *int = &v.Writes
	var _ *int = &v.Reads
	var _ *int64 = &v.Unknown
	var _ *int64 = &v.Retried
	var _ *int64 = &v.Burned
	var _ *int64 = &v.Unread
	var _ *int64 = &v.ReadMore
	var _ *testcluster.Verdict = &v.History
	var _ *testcluster.Audit = &v.Audit
	var _ *map[string]int = &v.Faults
	var _ *int = &v.Losses
	var _ *float64 = &v.GapP50
	var _ *float64 = &v.GapP99
	var _ *float64 = &v.GapMax
	var _ *[]testcluster.Gap = &v.Gaps
	var _ *float64 = &v.ReadGapMax
	var _ *int64 = &v.RefillBytes
	var _ *float64 = &v.Refill
	var _ *float64 = &v.RefillPerGiB
	var _ *testcluster.Replay = &v.Replayed
	var _ *map[string]float64 = &v.Pauses
	var _ *testcluster.CodingReport = &v.Coding
}

var _ func(*testcluster.Report, io.Writer) = (*testcluster.Report).Print

var _ testcluster.SecondProcess

func _(v *testcluster.SecondProcess) {
}

var _ func(*testcluster.SecondProcess, string) *testcluster.Client = (*testcluster.SecondProcess).Client
var _ func(*testcluster.SecondProcess) *node.Node = (*testcluster.SecondProcess).Node
var _ func(*testcluster.SecondProcess) = (*testcluster.SecondProcess).PowerLoss
var _ func(*testcluster.SecondProcess) = (*testcluster.SecondProcess).Stop

var _ testcluster.Sim

func _(v *testcluster.Sim) {
}

var _ func(*testcluster.Sim, int, time.Duration) = (*testcluster.Sim).Clock
var _ func(*testcluster.Sim, int, bool) = (*testcluster.Sim).FullDisk
var _ func(*testcluster.Sim) int = (*testcluster.Sim).GossipSyncs
var _ func(*testcluster.Sim, string) = (*testcluster.Sim).Note
var _ func(*testcluster.Sim, int) int = (*testcluster.Sim).Rand
var _ func(*testcluster.Sim, testcluster.LinkFaults) = (*testcluster.Sim).SetLinkFaults
var _ func(*testcluster.Sim, int, time.Duration) = (*testcluster.Sim).SlowDisk
var _ func(*testcluster.Sim, ...int) func() = (*testcluster.Sim).StallDisks
var _ func(*testcluster.Sim, cluster.Tuning) = (*testcluster.Sim).Tune
var _ func(*testcluster.Sim, cluster.LogKind) = (*testcluster.Sim).UseLog
var _ func(*testcluster.Sim, testcluster.LinkFaults) = (*testcluster.Sim).Weather
var _ func(tb testing.TB) *testcluster.Sim = testcluster.SimOf

var _ testcluster.SimReport

func _(v *testcluster.SimReport) {
	var _ *time.Duration = &v.Virtual
	var _ *int = &v.Requests
	var _ *map[string]int = &v.Faults
}

var _ testcluster.SimWeather

func _(v *testcluster.SimWeather) {
	var _ *time.Duration = &v.Delay
	var _ *time.Duration = &v.Jitter
	var _ *float64 = &v.Reset
	var _ *float64 = &v.Loss
	var _ *int64 = &v.BytesPerSecond
}

var _ func(t *testing.T, seed uint64, test func(t *testing.T)) testcluster.SimReport = testcluster.Simulate
var _ func(tb testing.TB, n int, opts testcluster.Options) *testcluster.Cluster = testcluster.Start
var _ func(tb testing.TB, bin string, n int) *testcluster.Processes = testcluster.StartProcesses
var _ func(tb testing.TB, bin string, n int, o testcluster.ProcessOptions) *testcluster.Processes = testcluster.StartProcessesWith

var _ testcluster.Target

var _ testcluster.Trouble

func _(v *testcluster.Trouble) {
	var _ *time.Duration = &v.Sync
	var _ *bool = &v.Stalled
	var _ *bool = &v.Full
	var _ *bool = &v.NoBlobs
	var _ *float64 = &v.BadReads
}

var _ testcluster.Upload

func _(v *testcluster.Upload) {
	var _ *storage.CID = &v.CID
	var _ *int64 = &v.CostCents
	var _ *time.Time = &v.Expiration
	var _ **int64 = &v.Balance
}

var _ testcluster.Verdict

func _(v *testcluster.Verdict) {
	var _ *int = &v.Objects
	var _ *int = &v.Operations
	var _ *int = &v.Reads
	var _ *int = &v.Unknown
	var _ *int = &v.Undecided
	var _ *[]string = &v.Violations
}

var _ testcluster.Weather

func _(v *testcluster.Weather) {
	var _ *time.Duration = &v.Delay
	var _ *time.Duration = &v.Jitter
	var _ *float64 = &v.Reset
	var _ *float64 = &v.Loss
	var _ *int64 = &v.BytesPerSecond
}

var _ testcluster.Workload

func _(v *testcluster.Workload) {
	var _ **workload.Clients = &v.Clients
}

var _ func(*testcluster.Workload) map[string][]workload.Attempt = (*testcluster.Workload).Abandoned
var _ func(*testcluster.Workload) map[string]string = (*testcluster.Workload).Accounts
var _ func(*testcluster.Workload) (int, int) = (*testcluster.Workload).Acknowledged
var _ func(*testcluster.Workload) testcluster.Audit = (*testcluster.Workload).Audit
var _ func(*testcluster.Workload) []*workload.Bucket = (*testcluster.Workload).Buckets
var _ func(*testcluster.Workload) map[storage.CID]bool = (*testcluster.Workload).Deleted
var _ func(*testcluster.Workload) time.Duration = (*testcluster.Workload).Elapsed
var _ func(*testcluster.Workload) storage.CID = (*testcluster.Workload).LastUpload
var _ func(*testcluster.Workload, int) = (*testcluster.Workload).More
var _ func(*testcluster.Workload, time.Duration) = (*testcluster.Workload).Pace
var _ func(*testcluster.Workload) func() = (*testcluster.Workload).Pause
var _ func(*testcluster.Workload, workload.Span, []workload.Span) time.Duration = (*testcluster.Workload).ReadGap
var _ func(*testcluster.Workload) error = (*testcluster.Workload).Stop
var _ func(*testcluster.Workload, int) = (*testcluster.Workload).UploadCodable
var _ func(*testcluster.Workload, int) = (*testcluster.Workload).UploadLarge
var _ func(*testcluster.Workload, workload.Span, []workload.Span, []workload.Span) time.Duration = (*testcluster.Workload).WriteGap

var _ testcluster.Writers

func _(v *testcluster.Writers) {
}

var _ func(*testcluster.Writers) int = (*testcluster.Writers).Count
var _ func(*testcluster.Writers) error = (*testcluster.Writers).End
var _ func(*testcluster.Writers, time.Time, time.Time) (time.Duration, []time.Duration) = (*testcluster.Writers).Gaps
var _ func(*testcluster.Writers) time.Duration = (*testcluster.Writers).LongestUpload
var _ func(*testcluster.Writers) int = (*testcluster.Writers).Lost
var _ func(*testcluster.Writers, time.Time, time.Time) float64 = (*testcluster.Writers).Rate
var _ func(*testcluster.Writers) (int, []string) = (*testcluster.Writers).Refused

var _ testcluster.WritersOptions

func _(v *testcluster.WritersOptions) {
	var _ *int = &v.N
	var _ *int = &v.Size
	var _ *int = &v.Large
	var _ *string = &v.Key
	var _ *time.Duration = &v.Patience
	var _ *time.Duration = &v.Pause
	var _ *[]int = &v.Nodes
}
