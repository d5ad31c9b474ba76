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
const adviceFreeSpace = "Free space on the volume, enlarge it, or add nodes. Deleted content keeps its space for deletion_grace_seconds (24 hours by default). " +
	"To get it back sooner, run \"ringbin settings set deletion_grace_seconds=60\", and restore the old value afterwards."

// advice has an entry for every reason; a test checks that.
var advice = map[string]Advice{
	CodeNoLeader: {
		"No majority of the voters can be reached from this node. Writes fail, and so do reads that need the current state: S3, bins, lists, balances and requests with a key. Content that this node has is still served by its CID.",
		"See which members are down (\"ringbin cluster status\" on another node) and start them, or mend the network. If a majority is lost for ever: \"ringbin cluster recover\" on a survivor.",
	},
	CodeNotMember: {
		"The node has not become a member yet: it waits for the other founders, or for the cluster that it joins.",
		"Its log says whom it can't reach. Check --join, --bootstrap-expect, the secret file and the RPC ports of all founders.",
	},
	CodeWrongCluster: {
		"The nodes that --join names belong to another cluster than this node's data directory. Both would take content and accounts that the other one does not know, so this node is not ready.",
		"Decide which cluster is meant. To bring this node into the other one, stop it and wipe its data directory, or run \"ringbin cluster rejoin --data-dir DIR --yes\", which keeps its copies of content; " +
			"what only its own cluster has is lost: make a backup before. To keep its own cluster, do that with the other nodes, or take their addresses out of --join.",
	},
	CodeForeignJoin: {
		"The node serves, but some addresses in its --join belong to nodes of another cluster. If its data directory were wiped, it could end up there.",
		"Take these addresses out of --join, or wipe the nodes that were not meant (\"ringbin cluster rejoin\" keeps their copies of content).",
	},
	CodeClosing: {
		"The node is shutting down.",
		"Nothing, if it was told to.",
	},
	CodeClockJump: {
		"The clocks of the nodes have jumped ahead, or all nodes were off. Content that ended by the new date is hidden, and is removed only after the clocks have agreed on it for some days (clock_proof_seconds).",
		"If the machines were off for that long, nothing. Otherwise correct the clocks: then everything is there again.",
	},
	CodeSingleCopy: {
		"There is one copy of each content: a lost disk is lost content.",
		"Let one more node join, better two. Until then make backups (\"ringbin backup create\").",
	},
	CodeNodeDown: {
		"Members do not answer. Their copies are missing until they are back.",
		"Start them. If one never comes back: start a new node in its place with --replace and its name, or take it out with \"ringbin cluster remove NAME\".",
	},
	CodeNoTolerance: {
		"One more voter lost and nothing can be written.",
		"Bring the voters back that are down, or let a node join. Restart nothing before that.",
	},
	CodeCopies: {
		"Owners do not hold all their copies yet: after a node was away, or while content moves. They fetch them by themselves.",
		"Wait, and watch that the number falls. If it stands still: see which node misses them in \"ringbin cluster status\", its log, and its disk.",
	},
	CodeCorrupt: {
		"Copies failed their check. They are not served, and are replaced from good ones.",
		"Nothing, if the number falls to zero. If it comes back on the same node, its disk or memory is failing: replace it.",
	},
	CodeDisk: {
		"Nodes have less free space than their floor, and take no content.",
		adviceFreeSpace,
	},
	CodeSkew: {
		"This node's clock is off from the others' by more than two seconds. It does not lead, and gets no requests.",
		"Mend its time service (chrony, ntpd, systemd-timesyncd).",
	},
	CodeRingChange: {
		"Copies are on their way to new owners: members came, went, or changed.",
		"Wait. It ends by itself; \"ringbin cluster status\" shows what is missing.",
	},
	CodeDiverged: {
		"Nodes at the same point of the log disagree about the state, and none has a majority. Nothing is written.",
		"Stop all nodes and run \"ringbin fsck\" on each. Those that are clean go on; wipe the others and let them join anew. Keep the directories, and report it: this is a bug or bad memory.",
	},
	CodeVoters: {
		"Fewer members vote than should: a new one is catching up, or one was removed.",
		"Wait a minute. If it stays: let another node join, or see why the new one does not catch up (its log, its disk).",
	},
	CodeDiskSlow: {
		"Operations of a disk took seconds, or its writes to the Raft log usually take 0.4 s or more. Writes wait for the slowest disk of a majority.",
		"See what else uses the disk; check it (smartctl, the kernel's log). Leadership goes to a node with a quicker disk by itself.",
	},
	CodeBallast: {
		"A disk was full. The node refuses content, and takes the space for its metadata from the ballast, a file that reserves space.",
		"The node recreates the ballast when twice its size is free above the floor. " + adviceFreeSpace,
	},
	CodeLogFull: {
		"This node's disk is full and it has no ballast left for the Raft log, so writes and deletes fail. A single node still serves reads.",
		"Remove other files or file system snapshots from the volume, enlarge it, or raise its quota. Do not delete files in the data directory. The node recovers automatically.",
	},
	CodeLogLong: {
		"A node's Raft log grows without end: it can't make snapshots.",
		"See its log for \"snapshot\", and its disk's space.",
	},
	CodeLost: {
		"Content has no good copy on any of its owners, and all of them were asked. It is answered as unavailable, never as unknown. What is left of it is kept.",
		"Bring back members that are down or were removed: they may have copies. Otherwise upload it again, or restore it from a backup: either ends the alarm.",
	},
	CodeRebuild: {
		"A node's database of blobs is corrupt and is being replaced while the node serves: good copies are taken over, the others are fetched from other nodes.",
		"Wait. A lasting \"lost\" or \"copies_missing\" holds it up. Check the disk (smartctl, the kernel's log) and the memory: it will happen again.",
	},
	CodeRequestLog: {
		"A node's log of API requests could not be written, or a former one was corrupt and was moved aside. Requests are served as ever, but not all of them are logged.",
		"See its log for \"log of requests\", and its disk's space and health. A directory logs.bad-N in its data directory is the one that was moved aside: remove it once you have seen it.",
	},
	CodeUpgrade: {
		"Some members run an older version, or are down, for an hour or more. The cluster works, but what is new in the version of the others stays switched off.",
		"\"ringbin cluster status\" shows which members hold it back. Install the new version on them and start them; remove those that never come back (\"ringbin cluster remove NAME\").",
	},
	CodeBehind: {
		"This node does not have all that is committed yet: it has just started, was away, or can't keep up. It gets no requests until it has.",
		"Wait, and restart no other node before it is ready. If it lasts: see its log and its disk, and whether the leader reaches its RPC port.",
	},
	CodeNoRoom: {
		"So many disks are at their floor of free space that no upload finds enough owners with room. Reads go on, on each node that is asked directly.",
		adviceFreeSpace,
	},
	CodeSecretOpen: {
		"Every user of this node's machine can read a file with one of its secrets. Whoever has the cluster secret controls the cluster.",
		"Run the command that the node's log and its admin port show. Change the secret if somebody else may have read it.",
	},
	CodeProxy: {
		"Requests come with the addresses of clients from a host that is no trusted proxy. The node does not believe them: to it, all these clients have one address, and one rate limit.",
		"If the host is your proxy, name it in --trusted-proxies. If it is not, let only the proxy reach the public port.",
	},
	CodeLinks: {
		"Requests come through a proxy, and the links that the node hands out don't lead back to it.",
		"Set behind-tls = true, and let the proxy pass on Host and set X-Forwarded-Proto. See docs/start/single-node.md#reverse-proxy for Caddy, nginx and Traefik.",
	},
	CodeUnlimited: {
		"Some limits are not set, so that clients can fill the disks without paying, or take all connections. A cluster from before these limits has none. Nothing else changes.",
		"Run the command that the reason names on a node's admin port; its numbers are what a new cluster has. Give more if more than that is stored already. If there shall be no limits: \"ringbin settings set unlimited_ok=true\".",
	},
	CodeOtherSecret: {
		"Members run, and refuse each other, because their cluster secrets differ. Nothing is lost. It happens when a machine is given a new secret instead of a copy.",
		"Find the machine whose secret file was changed. Copy the file of another member to it, and start its node again. Do not run \"ringbin cluster recover\": it would make two clusters.",
	},
	CodeUnreadable: {
		"Stored secrets were encrypted under a cluster secret that this node does not have. Requests with the affected S3 keys fail with status 500, and so do reads of the affected JSONBin access keys and burn-after-read pastes.",
		"Restore the previous cluster secret file on every node and restart the nodes. If that secret is lost, revoke and recreate the affected keys, set the tokens of event targets again, and delete the affected pastes.",
	},
	CodeCertificate: {
		"The certificate that a node shows to clients has expired, or ends within 14 days. After its end, clients refuse the connection.",
		"Renew the certificate on the named machine. Then let the node read it: \"systemctl reload ringbin\", or send SIGHUP to its process.",
	},
	CodeCertFiles: {
		"A node was told to read its certificate again, and could not. It goes on with the old one. If it is restarted, it will not start.",
		"On the named machine, put a certificate and its own key into the files of --tls-cert and --tls-key. Then run \"systemctl reload ringbin\", or send SIGHUP to the process.",
	},
	CodeReports: {
		"Something was reported as abuse.",
		"Decide about it on the operator's page \"Reports\", or with \"ringbin admin reports\".",
	},
	CodeBackup: {
		"There was no backup for a week. Copies on several nodes do not help against a mistaken deletion.",
		"Give the nodes --backup-to, or run \"ringbin backup create DIR\" on another machine every day.",
	},
	CodeBackupMissed: {
		"A backup of the schedule is late by half its period, or this node can't use the place of --backup-to.",
		"Correct the cause that the leader's health and log name. All nodes need the same options for backups. The leader tries again by itself.",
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
		"A disk is nearly full. At its floor of free space, its node takes no content.",
		adviceFreeSpace,
	},
	CodeScrub: {
		"A node has not read all its copies again in the time that it has for that, so that rot in them may not be known yet.",
		"See whether its disk is slow or full of other work, or whether it was down for long. With more content than the disk can read in that time: raise --scrub-every.",
	},
}

// Codes returns the codes of all reasons, sorted.
func Codes() []string { return slices.Sorted(maps.Keys(advice)) }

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
		a.Do = "Start them. Without a majority, members can't be removed or replaced. If a majority is lost for ever: \"ringbin cluster recover\" on a survivor."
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

// Examine checks a data directory and its machine, whether a node runs there or
// not. It changes nothing.
func Examine(dir string) []Finding {
	var all []Finding
	add := func(code, text, meaning, do string) {
		all = append(all, Finding{code, text, Advice{meaning, do}})
	}
	st, err := os.Stat(dir)
	if err != nil || !st.IsDir() {
		add(findNoDir, fmt.Sprintf("%s: %v", dir, err), "There is no such directory.", "Give the one that the node runs on.")
		return all
	}
	if cluster, removed := datadir.RemovedFrom(dir); removed {
		add(findRemoved, "this node was removed from cluster "+cluster, "The cluster never takes a removed node back.", "To bring the machine back as a new member: "+datadir.RejoinSteps(dir))
	}
	if perm := st.Mode().Perm(); perm&0o077 != 0 {
		add(findPermission, fmt.Sprintf("%s is open to others (%s)", dir, perm), "Others on this machine may read content and secrets.", "chmod 700 "+dir)
	}
	if maximum := httpserver.DescriptorLimit(); maximum < openFilesMin {
		add(findOpenFiles, fmt.Sprintf("%d open files are allowed", maximum), "The databases and clients of a node need more.", fmt.Sprintf("Raise the limit to %d or more (LimitNOFILE=, ulimit -n).", openFilesMin))
	}
	if use, err := vfs.Default.GetDiskUsage(dir); err == nil {
		free, floor := int64(use.AvailBytes), blob.DefaultFloor(int64(use.TotalBytes))
		if free < floor {
			add(findFull, fmt.Sprintf("%d bytes are free, the floor is %d by default", free, floor), advice[CodeDisk].Meaning, advice[CodeDisk].Do)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.IdentityFile)); err == nil {
		if _, err := os.Stat(filepath.Join(dir, datadir.Ballast)); errors.Is(err, os.ErrNotExist) {
			add(findNoBallast, "there is no ballast", "The disk was full, or the node runs without one: there is no reserve for the next time.", "Make room; see --ballast-bytes.")
		}
	}
	return all
}
