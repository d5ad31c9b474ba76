package health

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/storage/blob"
)

// Advice explains a health reason in plain words, and how to solve it.
type Advice struct {
	Meaning string `json:"meaning"`
	Do      string `json:"do"`
}

// adviceFreeSpace is the advice for all reasons that mean too little disk space.
const adviceFreeSpace = "Free space on the volume, enlarge it, or add drives or nodes. Deleted content keeps its space for deletion_grace_seconds (24 hours by default). " +
	"To get it back sooner, run \"ringbin settings set deletion_grace_seconds=60\", and restore the old value afterwards."

// advice has an entry for every reason; a test checks that.
var advice = map[string]Advice{
	CodeNoLeader: {
		"This node cannot reach a quorum of voters. Writes fail, and so do reads that need the current state: S3, bins, lists, balances and requests with a key. Content that this node stores is still served by its CID.",
		"Find the members that are down (\"ringbin cluster status\" on another node) and start them, or fix the network. If the quorum is permanently lost, run \"ringbin cluster recover\" on a survivor.",
	},
	CodeNotMember: {
		"The node is not a member yet: it is waiting for the other initial nodes, or for the cluster that it is joining.",
		"Its log lists the nodes that it cannot reach. Check --join, --bootstrap-expect, the secret file and the RPC ports of all initial nodes.",
	},
	CodeWrongCluster: {
		"The nodes in --join belong to a different cluster than this node's data directory. The two clusters would accept different content and accounts, so this node is not ready.",
		"Decide which cluster you want. To add this node to the other one, stop it and wipe its data directory, or run \"ringbin cluster rejoin --data-dir DIR --yes\", which keeps its replicas; " +
			"data that only its own cluster has will be lost, so create a backup first. To keep its own cluster, do the same with the other nodes, or remove their addresses from --join.",
	},
	CodeForeignJoin: {
		"The node serves, but some addresses in its --join belong to nodes of another cluster. If its data directory were wiped, it could end up there.",
		"Remove these addresses from --join, or wipe the nodes of the unwanted cluster (\"ringbin cluster rejoin\" keeps their replicas).",
	},
	CodeClosing: {
		"The node is shutting down.",
		"Nothing, if the shutdown was intended.",
	},
	CodeClockJump: {
		"The nodes' clocks have jumped ahead, or all nodes were off. Content that has expired by the new date is hidden, and is removed only after the clocks have agreed on that date for several days (clock_proof_seconds).",
		"Nothing, if the machines were off for that long. Otherwise correct the clocks, and the hidden content reappears.",
	},
	CodeSingleCopy: {
		"Content has only one replica, so losing a disk loses content.",
		"Add another node, or preferably two. Until then, create backups (\"ringbin backup create\").",
	},
	CodeNodeDown: {
		"Members are unreachable. Their replicas are unavailable until they return.",
		"Start them. If one is permanently lost, start a new node with --replace and its name, or remove it with \"ringbin cluster remove NAME\".",
	},
	CodeNoTolerance: {
		"If one more voter fails, the cluster loses its quorum and writes stop.",
		"Start the voters that are down, or add a node. Do not restart any node before that.",
	},
	CodeCopies: {
		"Some replicas are missing, because a node was down or the cluster is rebalancing. The nodes fetch them automatically.",
		"Wait, and check that the number falls. If it does not, find the affected node in \"ringbin cluster status\", and check its log and its disk.",
	},
	CodeCorrupt: {
		"Replicas failed verification. They are not served, and are being replaced from healthy ones.",
		"Nothing, if the number falls to zero. If it comes back on the same node, its disk or memory is failing: replace it.",
	},
	CodeDisk: {
		"Nodes are below their minimum free space and reject content.",
		adviceFreeSpace,
	},
	CodeSkew: {
		"This node's clock differs from the others' by more than two seconds. It cannot be the leader, and it is not ready.",
		"Fix its time synchronisation (chrony, ntpd, systemd-timesyncd).",
	},
	CodeRingChange: {
		"The cluster is rebalancing, because members were added, removed or changed.",
		"Wait for it to finish; \"ringbin cluster status\" shows the progress.",
	},
	CodeDiverged: {
		"Nodes at the same log index disagree about the state, and no state has a quorum. Writes have stopped.",
		"Stop all nodes and run \"ringbin fsck\" on each. Restart those that pass; wipe the others and let them join again. Keep copies of the directories and report the problem: it is a bug or faulty memory.",
	},
	CodeVoters: {
		"There are fewer voters than configured, because a new member is catching up or one was removed.",
		"Wait a minute. If it persists, add a node, or check the log and disk of the member that is not catching up.",
	},
	CodeDiskSlow: {
		"Disk operations took seconds, or writes to the Raft log usually take 0.4 s or more. Writes wait for the slowest disk in the quorum.",
		"Check what else is using the disk, and its health (smartctl, the kernel log). Leadership moves to a node with a faster disk automatically.",
	},
	CodeBallast: {
		"A disk was full. The node rejects content, and takes the space for its metadata from the ballast, a file that reserves space.",
		"The node recreates the ballast when free space exceeds the minimum by twice the ballast's size. " + adviceFreeSpace,
	},
	CodeLogFull: {
		"This node's disk is full and it has no ballast left for the Raft log, so writes and deletes fail. A single node still serves reads.",
		"Remove other files or file system snapshots from the volume, enlarge it, or raise its quota. Do not delete files in the data directory. The node recovers automatically.",
	},
	CodeLogLong: {
		"A node's Raft log keeps growing, because it cannot take snapshots.",
		"Search its log for \"snapshot\", and check its free disk space.",
	},
	CodeLost: {
		"All owners of some content have confirmed that they have no good replica. Requests for it return 503, never 404. Damaged replicas are kept.",
		"Bring back members that are down or were removed, because they may have replicas. Otherwise upload the content again or restore it from a backup; either clears the alert.",
	},
	CodeRebuild: {
		"A node's blob database is corrupt and is being replaced while the node keeps serving. Good replicas are copied over, and the others are fetched from other nodes.",
		"Wait; a persistent \"lost\" or \"copies_missing\" delays it. Check the disk (smartctl, the kernel log) and the memory, or it will happen again.",
	},
	CodeRebuildFull: {
		"A node's corrupt blob database takes the space that the new one needs. The node deletes it 16 minutes after its start at the earliest, and only if other nodes have a write quorum of each missing replica.",
		"Start the members that are down, and wait. If it persists, enlarge the volume, or stop the node and move the named directory to another volume. Do not delete it: it may hold the last replica of some content.",
	},
	CodeZoneMajority: {
		"One zone has so many voters that losing it would stop all writes. The leader moves votes to other zones automatically, once all voters are up and run this version.",
		"If it persists, add a node in another zone; one with --no-content is enough. It takes three zones to survive the loss of any one. If you have three, \"ringbin settings set voter_target=3\" gives each one vote.",
	},
	CodeRequestLog: {
		"A node's API request log could not be written, or an earlier one was corrupt and was moved aside. Requests are still served, but not all of them are logged.",
		"Search its log for \"log of requests\", and check its disk's space and health. A corrupt log is kept as logs.bad-N in the data directory; delete it after you have inspected it.",
	},
	CodeUpgrade: {
		"Some members have been running an older version, or have been down, for an hour or more. The cluster works, but the newer version's features stay disabled.",
		"\"ringbin cluster status\" shows which members block the upgrade. Install the new version on them and start them, or remove those that are permanently lost (\"ringbin cluster remove NAME\").",
	},
	CodeBehind: {
		"This node has not applied everything that is committed: it has just started, was down, or cannot keep up. It is not ready until it has caught up.",
		"Wait, and do not restart another node until it is ready. If it persists, check its log, its disk, and whether the leader can reach its RPC port.",
	},
	CodeNoRoom: {
		"So many disks are below their minimum free space that no upload can reach a write quorum. Each node still serves reads that are sent to it directly.",
		adviceFreeSpace,
	},
	CodeSecretOpen: {
		"Every user of this node's machine can read a file with one of its secrets. Anyone who has the cluster secret controls the cluster.",
		"Run the command that the node's log and its admin port show. Rotate the secret if another user may have read it.",
	},
	CodeProxy: {
		"A host that is not a trusted proxy sends X-Forwarded-For. The node ignores the header, so all clients behind that host share one address and one rate limit.",
		"If the host is your proxy, add it to --trusted-proxies. If it is not, allow only the proxy to reach the public port.",
	},
	CodeLinks: {
		"Requests come through a proxy, and the links that the node generates do not point to it.",
		"Set behind-tls = true, and let the proxy pass on Host and set X-Forwarded-Proto. See docs/start/single-node.md#reverse-proxy for Caddy, nginx and Traefik.",
	},
	CodeUnlimited: {
		"Some limits are not set, so clients can fill the disks without paying or use up all connections. Clusters created before these limits existed have none.",
		"Run the command that this reason shows on a node's admin port; it sets the defaults of a new cluster. Use higher values if more than that is already stored. To run without limits, run \"ringbin settings set unlimited_ok=true\".",
	},
	CodeOtherSecret: {
		"Members are running but reject each other, because their cluster secrets differ. No data is lost. This happens when a machine is given a new secret instead of a copy of the existing one.",
		"Find the machine whose secret file was changed, copy another member's file to it, and restart its node. Do not run \"ringbin cluster recover\": it would create a second cluster.",
	},
	CodeUnreadable: {
		"Stored secrets were encrypted under a cluster secret that this node does not have. Requests with the affected S3 keys fail with status 500, and so do reads of the affected JSONBin access keys and burn-after-read pastes.",
		"Restore the previous cluster secret file on every node and restart the nodes. If that secret is lost, revoke and recreate the affected keys, set the tokens of event targets again, and delete the affected pastes.",
	},
	CodeCertificate: {
		"A node's TLS certificate has expired or will expire within 14 days. Clients reject an expired certificate.",
		"Renew the certificate on that machine, and reload it with \"systemctl reload ringbin\" or SIGHUP.",
	},
	CodeCertFiles: {
		"A node could not reload its certificate. It keeps using the old one, but it will fail to start if it is restarted.",
		"On the named machine, put a certificate and its own key into the files of --tls-cert and --tls-key. Then run \"systemctl reload ringbin\", or send SIGHUP to the process.",
	},
	CodeReports: {
		"There are open abuse reports.",
		"Review them on the operator's \"Reports\" page, or with \"ringbin admin reports\".",
	},
	CodeBackup: {
		"There has been no backup for a week. Replication does not protect against accidental deletion.",
		"Give the nodes --backup-to, or run \"ringbin backup create DIR\" on another machine every day.",
	},
	CodeBackupMissed: {
		"A scheduled backup is late by half its interval, or this node cannot access the destination in --backup-to.",
		"Correct the cause that the leader's health report and log show. All nodes need the same backup options. The leader retries automatically.",
	},
	CodeNotPruned: {
		"The last scheduled backup is complete, but the leader could not remove the expired ones, so the backup target keeps growing.",
		"Correct the cause that the leader's health and log name. The leader tries again after each backup.",
	},
	CodeEventsPaused: {
		"This cluster was restored from a backup, so it delivers no S3 events to the original cluster's webhooks.",
		"If this cluster replaces the original one, run \"ringbin s3 target resume\". If it is a copy, leave the targets paused or remove them.",
	},
	CodeDiskSoon: {
		"A disk is nearly full. Below its minimum free space, the node rejects content.",
		adviceFreeSpace,
	},
	CodeDriveOut: {
		"A drive is missing or has failed. Its node keeps running, and fetches the blobs that have other replicas onto its remaining drives.",
		"Check that the drive is mounted, that the node may write to it (owner, ReadWritePaths), and the kernel log; the node resumes using it automatically. " +
			"To replace it, mount the new drive at the same path and run \"ringbin drive add PATH\" and \"ringbin drive list\". To do without it, run \"ringbin drive remove PATH\" and delete it from --drive.",
	},
	CodeDriveForeign: {
		"A drive belongs to another node or cluster. The node does not read, write or erase it.",
		"Check that the right drive is mounted. If its former node is permanently gone, remove that member, or run \"ringbin drive add --take-over PATH\", after which this node erases the blobs that it does not need.",
	},
	CodeDriveFull: {
		"A drive has reached its minimum free space. New blobs go to the node's other drives.",
		"Add a drive or delete content before the other drives are full too; \"ringbin drive list\" shows their free space.",
	},
	CodeDriveUnlisted: {
		"A node uses a drive that is no longer among its options, because it has blobs there.",
		"Add the path to --drive again. To stop using the drive, run \"ringbin drive remove PATH\" before you unmount it.",
	},
	CodeDriveStuck: {
		"A drive is being removed, but its remaining blobs cannot be moved.",
		"Correct the cause that \"ringbin drive list\" shows, usually by adding a drive. The removal continues automatically.",
	},
	CodeDriveAdvised: {
		"A node without drives is approaching 100,000 large blobs. Beyond that, it needs much more memory and starts slowly.",
		"Run \"ringbin drive add PATH\" and restart the node with --drive PATH. A directory on the same disk is enough (--same-volume). See docs/operate/hardware.md.",
	},
	CodeScrub: {
		"A node has not finished scrubbing in time, so corrupt replicas may be undetected.",
		"Check whether its disk is slow or busy, or whether the node was down for a long time. If it stores more than the disk can read in that time, raise --scrub-every.",
	},
}

// ReasonCodes returns the codes of all reasons, sorted.
func ReasonCodes() []string { return slices.Sorted(maps.Keys(advice)) }

// AdviceFor returns the advice for a reason's code; it is empty for an unknown one.
func AdviceFor(code string) Advice { return advice[code] }

// Advise returns the advice for a reason code in this report, and whether there is any. It changes
// the advice if another problem in the report would make the usual steps fail.
func (h Health) Advise(code string) (Advice, bool) {
	a, ok := advice[code]
	has := func(other string) bool {
		return slices.ContainsFunc(h.Reasons, func(r Reason) bool { return r.Code == other })
	}
	switch {
	case code == CodeNoLeader && has(CodeOtherSecret):
		a.Do = "Correct the cluster secret first, see " + CodeOtherSecret + "."
	case code == CodeNoLeader && has(CodeLogFull):
		a.Do = "Free disk space first, see " + CodeLogFull + "."
	case code == CodeNodeDown && has(CodeOtherSecret):
		a.Do = "Correct the cluster secret where it differs, see " + CodeOtherSecret + ". Start the other members."
	case code == CodeNodeDown && has(CodeNoLeader):
		a.Do = "Start them. Without a quorum, members cannot be removed or replaced. If the quorum is permanently lost, run \"ringbin cluster recover\" on a survivor."
	}
	return a, ok
}

// Codes of findings.
const (
	findRemoved    = "removed"
	findNoDir      = "no_data_dir"
	findOpenFiles  = "open_files"
	findFull       = "disk_low"
	findPermission = "permissions"
	findNoBallast  = "no_ballast"
)

// openFilesMin is the lowest limit on open files that is enough for a node. The databases keep their table files open,
// and each client connection takes a file descriptor.
const openFilesMin = 8192

// Finding is a problem of this machine that will affect a node.
type Finding struct {
	Code   string `json:"code"`
	Text   string `json:"text"`
	Advice Advice `json:"advice"`
}

// CheckDataDir checks a data directory and its machine, whether a node runs there or
// not. It changes nothing.
func CheckDataDir(dir string) []Finding {
	var all []Finding
	add := func(code, text, meaning, do string) {
		all = append(all, Finding{code, text, Advice{meaning, do}})
	}
	st, err := os.Stat(dir)
	if err != nil || !st.IsDir() {
		add(findNoDir, fmt.Sprintf("%s: %v", dir, err), "There is no such directory.", "Give the node's data directory.")
		return all
	}
	if cluster, removed := datadir.RemovalStatus(dir); removed {
		add(findRemoved, "this node was removed from cluster "+cluster, "A removed node cannot rejoin under its old id.", "To bring the machine back as a new member: "+datadir.RejoinInstructions(dir))
	}
	if perm := st.Mode().Perm(); perm&0o077 != 0 {
		add(findPermission, fmt.Sprintf("%s is open to others (%s)", dir, perm), "Other users of this machine can read content and secrets.", "chmod 700 "+dir)
	}
	if maximum := httpserver.DescriptorLimit(); maximum < openFilesMin {
		add(findOpenFiles, fmt.Sprintf("%d open files are allowed", maximum), "A node needs more for its databases and client connections.", fmt.Sprintf("Raise the limit to %d or more (LimitNOFILE=, ulimit -n).", openFilesMin))
	}
	if use, err := vfs.Default.GetDiskUsage(dir); err == nil {
		free, floor := int64(use.AvailBytes), blob.DefaultFloor(int64(use.TotalBytes))
		if free < floor {
			add(findFull, fmt.Sprintf("%d bytes are free, and the default minimum is %d", free, floor), advice[CodeDisk].Meaning, advice[CodeDisk].Do)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.IdentityFile)); err == nil {
		if _, err := os.Stat(filepath.Join(dir, datadir.Ballast)); errors.Is(err, os.ErrNotExist) {
			add(findNoBallast, "there is no ballast", "The disk was full, or the node runs without a ballast file, so no space is reserved for a full disk.", "Free some disk space; see --ballast-bytes.")
		}
	}
	return all
}
