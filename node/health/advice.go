package health

import (
	"cmp"
	"slices"

	"ringbin/storage/meta"
)

// Advice explains a problem in plain words, and how to solve it. Operators do exactly what it says, so commands are
// complete, in double quotes, and with placeholders in capitals.
type Advice struct {
	Meaning string `json:"meaning"` // its first sentence is a headline
	Do      string `json:"do"`
}

// reasonInfo is what is known about a reason code, whatever the situation. See [adaptAdvice] for the rest.
type reasonInfo struct {
	code        string
	severity    Severity
	byItself    bool // it clears without the operator
	meaning, do string
}

// catalog has an entry for every reason, the most severe first.
var catalog = slices.SortedStableFunc(slices.Values(slices.Concat(driveAdvice, clusterAdvice, codingAdvice)), func(a, b reasonInfo) int {
	return cmp.Compare(a.severity.rank(), b.severity.rank())
})

// lookUp returns the entry for a reason's code, and its position in the catalog. A code that is not there comes from a
// newer version. It gets the position of the first warning.
func lookUp(code string) (info reasonInfo, position int) {
	if i := slices.IndexFunc(catalog, func(r reasonInfo) bool { return r.code == code }); i >= 0 {
		return catalog[i], i
	}
	return reasonInfo{
		code: code, severity: SeverityWarning,
		meaning: "This binary does not recognize the reason, because the node runs a newer version.", do: "Run \"ringbin doctor\" of that version.",
	}, slices.IndexFunc(catalog, func(r reasonInfo) bool { return r.severity == SeverityWarning })
}

// ReasonCodes returns the codes of all reasons, the most severe first.
func ReasonCodes() []string {
	codes := make([]string, len(catalog))
	for i, r := range catalog {
		codes[i] = r.code
	}
	return codes
}

// AdviceFor returns the general advice for a reason's code. If you have a health report, use [Diagnose].
func AdviceFor(code string) Advice {
	info, _ := lookUp(code)
	return Advice{info.meaning, info.do}
}

// AdviceQuorumLost is the last resort for a cluster without a quorum. The command itself asks for --yes.
const AdviceQuorumLost = "Only if the quorum is permanently lost, stop a survivor and run \"ringbin cluster recover --data-dir DIR\" on it, which shows what a recovery would lose."

// adviceFreeSpace is the advice for all reasons that mean too little disk space.
const adviceFreeSpace = adviceMoreSpace + " " + adviceDeletedContent

const (
	adviceMoreSpace = "Free space on the volume, enlarge it, or add drives. If every replica already has its own node, you can also add a node: " +
		"a node that is short of space erases each replica as soon as it has moved."
	adviceDeletedContent = "A node keeps 5% of its data directory's volume free, and at least 2 GiB, unless you set --free-floor-bytes. Do not delete ringbin's files. " +
		"Deleted content keeps its space for deletion_grace_seconds (24 hours by default). To erase it now, run \"ringbin settings set deletion_grace_seconds=60\", " +
		"and restore the old value when the space is free. That also limits undo to one minute, so the command first shows the deletions, overwrites and takedowns that can no longer be undone, and asks."
)

// clusterAdvice has the reasons that are not about drives. Within a severity, causes come before their consequences.
var clusterAdvice = []reasonInfo{
	{
		code: CodeLost, severity: SeverityDataLoss,
		meaning: "Content is lost. Requests for it return 503 or break off, but never return 404, until a good replica returns.",
		do: "First bring back the drives or members that may have replicas: mount missing drives, and start members that are down. " +
			"\"ringbin cluster lost\" lists the affected items, and \"ringbin backup refill SOURCE\" copies them from a backup or a standby. Upload again or delete only those that neither has. Sync tools skip them, because they are still listed, so make the tool copy unchanged files too.",
	},
	{
		code: CodeSecretFileLost, severity: SeverityOutage,
		meaning: "A running node may hold the last copy of the cluster secret. Its secret file was overwritten, deleted or made unreadable, so a restart can lose the S3 keys and all SSE-S3 objects.",
		do: "Do not restart or stop the named nodes. On each of their machines, put back a copy of the secret file, or get the secret from the running node with \"ringbin secret recover --data-dir DIR -o FILE\", as root or as the node's user. " +
			"The reason clears within seconds. If you have moved the file on purpose, copy it back until the node has restarted with the new path.",
	},
	{
		code: CodeDiverged, severity: SeverityOutage,
		meaning: "Nodes at the same log index disagree about the state, and no state has a quorum. Writes have stopped.",
		do: "Stop all nodes and copy their data directories. Run \"ringbin fsck --data-dir DIR\" on each, and choose one that passes and was not rolled back to a snapshot; changes that only the others have will be lost. " +
			"Run \"ringbin cluster recover --data-dir DIR --yes\" on it and start it. Run \"ringbin cluster rejoin --data-dir DIR --yes\" on the others, and start them with --join. " +
			"Unless a snapshot explains it, report the problem: it is a bug or faulty memory.",
	},
	{
		code: CodeWrongCluster, severity: SeverityOutage,
		meaning: "The nodes in --join belong to a different cluster than this node's data directory. The two clusters would accept different content and accounts, so this node is not ready.",
		do: "To keep both clusters, remove the named addresses from --join and restart the node. " +
			"To form one cluster, rejoin the node that has no data, which may be the other one: stop the node and run \"ringbin cluster rejoin --data-dir DIR\", which only shows what it holds. " +
			"If you need none of that, run the command again with --yes, and start the node. That discards its accounts, buckets and other items, and their content is erased later.",
	},
	{
		code: CodeOtherSecret, severity: SeverityOutage,
		meaning: "Members are running but reject each other, because their cluster secrets differ. No data is lost. This happens when a machine is given a new secret instead of a copy of the existing one.",
		do:      "Find the machine whose secret file was changed, copy another member's file to it, and restart its node. Do not run \"ringbin cluster recover\": it would create a second cluster.",
	},
	{
		code: CodeLogFull, severity: SeverityOutage,
		meaning: "This node's disk is full and it has no ballast left for the Raft log, so writes and deletes fail. A single node still serves reads, unless it has to upgrade its data first.",
		do:      "Remove other files or file system snapshots from the volume, enlarge it, or raise its quota. Do not delete files in the data directory. The node recovers automatically.",
	},
	{
		code: CodeHandedOver, severity: SeverityOutage,
		meaning: "The operator has handed this cluster over to a standby, so it serves no clients.",
		do:      "Promote the standby, and send the clients there. A node with --other-site then becomes its standby; stop the other nodes. Until the promotion, \"ringbin cluster handover --cancel\" resumes service here.",
	},
	{
		code: CodeNoLeader, severity: SeverityOutage,
		meaning: "This node cannot reach a quorum of voters. Writes fail, and so do reads that need the current state: S3, bins, lists, balances and requests with a key. Content that this node stores is still served by its CID, unless the node has to replay its log or upgrade its data first.",
		do:      "Start the members that are down, or repair the network. " + AdviceQuorumLost,
	},
	{
		code: CodeSkew, severity: SeverityOutage,
		meaning: "This node's clock differs from the others' by more than two seconds. It cannot be the leader, and it is not ready.",
		do:      "Fix its time synchronisation (chrony, ntpd, systemd-timesyncd).",
	},
	{
		code: CodeNoRoom, severity: SeverityOutage,
		meaning: "So many disks have fallen below their minimum free space that uploads could not reach a write quorum. In a larger cluster, those that do not need the named members still succeed. Uploads can succeed again above the minimum, but this reason stays until the data directories have 10% more, because their free space varies. On a node with drives, uploads of some sizes may still succeed, because small and large content is stored on different volumes. Each node still serves reads that are sent to it directly.",
		do:      adviceFreeSpace,
	},
	{
		code: CodeNoWriteQuorum, severity: SeverityOutage,
		meaning: "Uploads fail, because too few nodes are up to store them. In a larger cluster, those that do not need the named members still succeed.",
		do: "Start the named members, or replace those that are permanently lost. " +
			"If the failures began with a drain, you can instead cancel it with \"ringbin cluster abort-leave NAME\".",
	},
	{
		code: CodeUnreadable, severity: SeverityOutage,
		meaning: "Stored secrets were encrypted under a cluster secret that this node does not have. Requests with the affected S3 keys fail with status 500, and so do reads of the affected JSONBin access keys and burn-after-read pastes. If a master key is affected, reads and uploads of SSE-S3 objects fail with status 503.",
		do:      "Restore the previous cluster secret file on every node and restart the nodes. A node that has not restarted, or the machine of a standby or a backup, may still have it. If that secret is lost, revoke and recreate the affected keys, set the tokens of event targets again, and delete the affected pastes. Objects that are encrypted with SSE-S3 cannot be recovered without it; \"ringbin settings set s3.encryption=off\" lets clients upload unencrypted ones.",
	},
	{
		code: CodeNotMember, severity: SeverityOutage, byItself: true,
		meaning: "The node is not a member yet: it is waiting for the other initial nodes, or for the cluster that it is joining.",
		do:      "If the node has been a member before, stop it and check that its data directory is mounted. Otherwise start the nodes that it is waiting for; its log lists those that it cannot reach. If they are running, check the RPC ports and the secret file, correct --join or --bootstrap-expect, and restart the node.",
	},
	{
		code: CodeOlderNode, severity: SeverityOutage,
		meaning: "This node serves no requests, because a running member, standby or continuous backup is older than " + meta.LevelFloor.Release() + ". The older members keep serving, and the data is not upgraded yet.",
		do:      "Stop everything that is named, install this version there, and start it again. To avoid that downtime, install " + meta.LevelFloor.Release() + " on this node and on the others, one at a time, and only then this version.",
	},
	{
		code: CodeBehind, severity: SeverityOutage, byItself: true,
		meaning: "This node has not applied everything that is committed: it has just started, was down, or cannot keep up. Or its own writes are not being committed. It is not ready until it has caught up.",
		do:      "Wait, and do not restart another node until it is ready. If it persists, check its log, the disks of all voters, and whether the leader can reach its RPC port, also with large packets (MTU).",
	},
	{
		code: CodeClosing, severity: SeverityOutage, byItself: true,
		meaning: "The node is shutting down.",
		do:      "Nothing, if the shutdown was intended. Otherwise start the node again once it has exited.",
	},
	{
		code: CodeNodeDown, severity: SeverityFailure,
		meaning: "Members are unreachable. A member's replicas are unavailable until it returns.",
		do:      "Start each member that is down. If one is permanently lost, start a new node with --replace and its name.",
	},
	{
		code: CodeRebuildFull, severity: SeverityFailure,
		meaning: "A node's corrupt blob database takes the space that the new one needs. The node deletes it 16 minutes after its start at the earliest, and only if other nodes have a write quorum of each missing replica.",
		do:      "Start the members that are down, and wait. If it persists, enlarge the volume, or stop the node and move the named directory to another volume. Do not delete it: it may hold the last replica of some content.",
	},
	{
		code: CodeBallast, severity: SeverityFailure,
		meaning: "A disk was full. The node rejects content, and takes the space for its metadata from the ballast, a file that reserves space.",
		do:      "The node recreates the ballast when free space exceeds the minimum by twice the ballast's size. " + adviceFreeSpace,
	},
	{
		code: CodeDisk, severity: SeverityFailure,
		meaning: "Nodes are below their minimum free space and reject content.",
		do:      adviceFreeSpace,
	},
	{
		code: CodeCertificate, severity: SeverityFailure,
		meaning: "A node's TLS certificate has expired or will expire within 14 days. Clients reject an expired certificate.",
		do:      "Renew the certificate on that machine, and reload it with \"systemctl reload ringbin\" or SIGHUP.",
	},
	{
		code: CodeCertFiles, severity: SeverityFailure,
		meaning: "A node could not reload its certificate. It keeps using the old one, but it will fail to start if it is restarted.",
		do:      "On the named machine, put a certificate and its own key into the files of --tls-cert and --tls-key. Then run \"systemctl reload ringbin\", or send SIGHUP to the process.",
	},
	{
		code: CodeCorrupt, severity: SeverityFailure, byItself: true,
		meaning: "Replicas failed verification, or their files are missing, and they have not been replaced yet. They are not served, and the nodes retry automatically.",
		do:      "Start the members that are down, and free space on the named nodes if they are full. Then wait for the number to fall to zero. If it comes back on the same node, its disk or memory is failing: replace it.",
	},
	{
		code: CodeRebuild, severity: SeverityFailure, byItself: true,
		meaning: "A node's blob database is corrupt and is being replaced while the node keeps serving. Good replicas are copied over, and the others are fetched from other nodes.",
		do:      "Wait; a persistent \"lost\" or \"copies_missing\" delays it. Check the disk (smartctl, the kernel log) and the memory, or it will happen again.",
	},
	{
		code: CodeNoTolerance, severity: SeverityFailure,
		meaning: "If one more voter fails, the cluster loses its quorum and writes stop.",
		do:      "Add a third node; one with --no-content is enough. If the cluster already has three, run \"ringbin settings set voter_target=0\".",
	},
	{
		code: CodeSecretOpen, severity: SeverityWarning,
		meaning: "Every user of this node's machine can read a file with one of its secrets. Anyone who has the cluster secret controls the cluster.",
		do:      "On that machine, run the command in the details, which the admin port and the node's log show. Rotate the secret if another user may have read it.",
	},
	{
		code: CodeRoundTrip, severity: SeverityWarning,
		meaning: "The links between the voters are too slow for Raft's timeouts. The current leader may keep working, but electing the next one can take many attempts, during which writes fail.",
		do:      "Restart the nodes one at a time, all with the highest --raft-multiplier that any of them reports. If the machines are close to each other, look for a saturated link or an overloaded machine instead.",
	},
	{
		code: CodeSecretFileDiffers, severity: SeverityWarning,
		meaning: "The members' secret files do not fit together. They still accept each other, but a restart or the next step of a rotation would isolate one.",
		do: "Do not continue the rotation. Copy one member's file to all others, with the secret that all nodes accept in its first line, and without removing a secret that a node uses. " +
			"Then restart the nodes one at a time. To replace a wrong secret on all nodes instead, stop them all before you start one.",
	},
	{
		code: CodeMemberStalled, severity: SeverityFailure,
		meaning: "A member responds, but has come no closer to the end of the Raft log for five minutes. It serves no requests, and may not be able to stand in for another voter.",
		do:      "Check that member's log, its free disk space, and its link to the leader. It needs space for the snapshot and for the metadata. If its disk or link is too slow for the current writes, reduce them until it has caught up.",
	},
	{
		code: CodeMemberBehind, severity: SeverityWarning, byItself: true,
		meaning: "A member is new or was away, and is fetching the metadata. It serves no requests yet.",
		do:      "Wait, and do not stop another member meanwhile. \"ringbin cluster status\" shows the progress.",
	},
	{
		code: CodeLogLong, severity: SeverityWarning,
		meaning: "A node's Raft log keeps growing, because it cannot take snapshots.",
		do:      "Search its log for \"snapshot\", and correct the cause, which is usually a full disk or a directory that it cannot write to. Do not delete the Raft log. The node retries automatically.",
	},
	{
		code: CodeBackupVanished, severity: SeverityWarning,
		meaning: "A backup target lacks backups that the cluster has stored there. Its disk is not mounted, it was emptied or replaced, or the nodes do not share it.",
		do: "Mount the disk, on every node if it is the target of --backup-to. The warning ends with the next backup to that disk, or after a day with another one. " +
			"If you have emptied or replaced the target on purpose, run \"ringbin backup create DIR --adopt\" once.",
	},
	{
		code: CodeBackupMissed, severity: SeverityWarning,
		meaning: "A scheduled backup is late by half its interval, or this node cannot access the destination in --backup-to.",
		do:      "Correct the cause that the leader's health report and log show. All nodes need the same backup options. If the target is full, enlarge it or shorten --backup-keep; do not delete files in it. The leader retries automatically.",
	},
	{
		code: CodeBackupStopped, severity: SeverityWarning,
		meaning: "A target got backups at regular intervals, as from cron, and the next one is late by half that interval.",
		do: "On the machine that makes them, run \"ringbin backup create DIR\" and correct the error that it shows. That machine needs the cluster's version of ringbin. " +
			"If you have ended or moved these backups on purpose, run \"ringbin backup unfollow NAME\".",
	},
	{
		code: CodeFollowerBehind, severity: SeverityWarning,
		meaning: "A continuous backup is more than five minutes behind, so it cannot restore the latest writes.",
		do:      "Start it again, or correct the cause that its log shows. If you have stopped it for good, run \"ringbin backup unfollow NAME\".",
	},
	{
		code: CodeBackupGap, severity: SeverityWarning,
		meaning: "A continuous backup has missed log entries or content, so it cannot restore some moments of the last day. Later moments are not affected.",
		do:      "Run \"ringbin backup list DIR\" to see which. If content was erased before it was copied, raise deletion_grace_seconds. If a file is damaged, run \"ringbin backup create DIR --check\". The warning ends after a day.",
	},
	{
		code: CodeStandbyBehind, severity: SeverityWarning,
		meaning: "A standby is more than three minutes behind, so it would lack the latest writes after a disaster.",
		do:      "Start it again, or correct the cause that its log shows. If you have stopped it for good, run \"ringbin backup unfollow NAME\".",
	},
	{
		code: CodeStandbyProblem, severity: SeverityWarning,
		meaning: "A standby has stopped following, lacks content or disk space, or keeps writes that the primary does not have.",
		do:      "On the standby's machine, take the step that the reason names.",
	},
	{
		code: CodeEventsPaused, severity: SeverityWarning,
		meaning: "This cluster was restored from a backup or promoted from a standby, so it delivers no S3 events to the original cluster's webhooks, and no expiry digests to its users.",
		do:      "If this cluster replaces the original one, run \"ringbin s3 target resume\", which resumes both. If it is a copy, leave them paused, or remove the targets and turn the digest off.",
	},
	{
		code: CodeMailFailed, severity: SeverityWarning,
		meaning: "Users may get no login links, invitations or key links, and no warning before their uploads and keys expire.",
		do: "If a node is named, its log has the cause. Repair the mail server, or correct the node's smtp options and restart it. The node tests the server again automatically. " +
			"If no member has a mail server, start one with --smtp-host, --smtp-from and --paste-base-url, or run \"ringbin settings set expiry_digest=false\".",
	},
	{
		code: CodeScrub, severity: SeverityWarning,
		meaning: "A node has not finished scrubbing in time, so corrupt replicas may be undetected.",
		do:      "If the node was down for a long time, wait for the scrub to finish. Otherwise check whether its disk is slow or busy. If the disk cannot read everything in time, widen --scrub-hours or raise --scrub-every, and restart the node.",
	},
	{
		code: CodeDiskSlow, severity: SeverityWarning, byItself: true,
		meaning: "Disk operations took seconds, or writes to the Raft log usually take 0.4 s or more. Writes wait for the slowest disk in the quorum.",
		do:      "Check what else is using the disk, and its health (smartctl, the kernel log). Leadership moves to a node with a faster disk automatically.",
	},
	{
		code: CodeCopies, severity: SeverityWarning, byItself: true,
		meaning: "Nodes could not fetch some of their replicas yet. They retry automatically.",
		do:      "Start the members that are down, and free space on the named nodes if they are full. Then wait, and check that the number falls. If it does not, check the logs and disks of those nodes.",
	},
	{
		code: CodeVoters, severity: SeverityWarning, byItself: true,
		meaning: "There are fewer voters than configured, because the members that should get a vote are catching up or down.",
		do:      "Wait a minute. If it persists, start the members that are down, and check the log and disk of any member that does not catch up.",
	},
	{
		code: CodeRingHeld, severity: SeverityWarning,
		meaning: "The members have changed, but the cluster does not rebalance, because the result would not fit or would survive fewer failures. Content stays where it is, and remains available.",
		do: "Remove the cause or undo the change, as described above; the cluster then continues automatically. " +
			"To rebalance anyway, run \"ringbin cluster resume-move --force\".",
	},
	{
		code: CodeRebalanceStalled, severity: SeverityWarning,
		meaning: "No partition has moved for a minute, because the named nodes cannot fetch their content. No content is converted during a rebalance.",
		do: "Start the nodes that are not responding. If a node lacks free space, add a drive to it, add a node, or delete content, and check the result with \"ringbin drive list\". " +
			"The rebalance then continues automatically.",
	},
	{
		code: CodeRingChange, severity: SeverityWarning, byItself: true,
		meaning: "The cluster is rebalancing, because members were added, removed or changed.",
		do:      "Wait for it to finish; \"ringbin cluster status\" shows the progress.",
	},
	{
		code: CodeForeignJoin, severity: SeverityWarning,
		meaning: "The node serves, but some addresses in its --join belong to nodes of another cluster. If its data directory were wiped, it could end up there.",
		do:      "Remove the named addresses from --join, and restart the node. If both clusters were recovered from one, stop the one that you do not need, because clients may write to both.",
	},
	{
		code: CodeUpgrade, severity: SeverityWarning,
		meaning: "Some members, standbys or backups have been running an older version, or have been down, for an hour or more. The cluster works, but the newer version's features stay disabled.",
		do:      "Install the new version on the named machines, and restart them one at a time. A backup from cron counts as upgraded after its next run. If you have stopped a standby or a backup for good, or made it only once, run \"ringbin backup unfollow NAME\".",
	},
	{
		code: CodeProxy, severity: SeverityWarning,
		meaning: "A host that is not a trusted proxy sends X-Forwarded-For. The node ignores the header, so all clients behind that host share one address and one rate limit.",
		do:      "If the host is your proxy, add it to --trusted-proxies and restart the node. A node with --plain-http trusts no proxy, so first let the proxy terminate TLS, and replace that option with --behind-tls. If the host is not your proxy, allow only the proxy to reach the public port; the reason clears 10 minutes after the host's last request.",
	},
	{
		code: CodeRequestLog, severity: SeverityWarning,
		meaning: "A node's API request log could not be written, or an earlier one was corrupt and was moved aside. Requests are still served, but not all of them are logged.",
		do:      "Search its log for \"request log\", and check its disk's space and health. A corrupt log is kept as logs.bad-N in the data directory; delete it after you have inspected it.",
	},
	{
		code: CodeSingleCopy, severity: SeverityWarning,
		meaning: "Content has only one replica, so losing a disk loses content.",
		do:      "Add another node, or preferably two. If several nodes already store content, run \"ringbin settings set copies=3\". Until then, create backups with \"ringbin backup create DIR\". If a single node is intended, run \"ringbin settings set single_node_ok=true\".",
	},
	{
		code: CodeMemberSlow, severity: SeverityInfo,
		meaning: "A member stores content much more slowly than the others. Uploads do not wait for it, so new content lacks its replica until repair has fetched that.",
		do:      "Check that member's disks (smartctl, the kernel log) and its link, and what else is using them. If it is slow by design, watch in \"ringbin cluster status\" that its number of blobs catches up afterwards. The reason clears 10 minutes after the last such upload.",
	},
	{
		code: CodeClockJump, severity: SeverityInfo,
		meaning: "The nodes' clocks have jumped ahead, or all nodes were off. Content that has expired by the new date is hidden, and is removed only after the clocks have agreed on that date for several days (clock_proof_seconds).",
		do:      "Nothing, if the machines were off for that long. Otherwise correct the clocks before that time has passed, and the hidden content reappears.",
	},
	{
		code: CodeDiskSoon, severity: SeverityInfo,
		meaning: "A disk has less than twice its minimum free space. Below that minimum, the node rejects content.",
		do:      "You can ignore this while the space above the minimum is enough for what you will store. " + adviceFreeSpace,
	},
	{
		code: CodeBackup, severity: SeverityInfo,
		meaning: "There has been no backup for a week. Replication does not protect against accidental deletion.",
		do:      "Restart the nodes with --backup-to, one at a time, or run \"ringbin backup create DIR\" on another machine every day.",
	},
	{
		code: CodeNotPruned, severity: SeverityInfo,
		meaning: "The last scheduled backup is complete, but the leader could not remove the expired ones, so the backup target keeps growing.",
		do:      "Correct the cause that the leader's health and log name. The leader tries again after each backup.",
	},
	{
		code: CodeSecretRetired, severity: SeverityInfo,
		meaning: "The cluster no longer needs an old cluster secret, and this node has compacted its log. The node still accepts it, and the tokens derived from it.",
		do:      "When every node reports this, remove the old secret from their secret files and restart them one at a time. Keep a copy for as long as any backup that was made before now.",
	},
	{
		code: CodeKeysRefused, severity: SeverityInfo,
		meaning: "S3 keys tried to lock or publish objects, and were refused. They may have been created by ringbin 1.0.0, where that needed no scope.",
		do:      "For each key that should have the permission, run \"ringbin key grant ACCOUNT ID --scopes SCOPES\" as given in the details, which the admin port shows. The key keeps its secret. Other keys leave the list when they are revoked, or within a week of their last refusal.",
	},
	{
		code: CodeReports, severity: SeverityInfo,
		meaning: "There are open abuse reports.",
		do:      "Review them on the operator's Reports page, or with \"ringbin admin reports\". Take an item down with \"ringbin admin rm LINK --reason TEXT\", or keep it with \"ringbin admin reports dismiss LINK\".",
	},
	{
		code: CodePagesDownloaded, severity: SeverityInfo,
		meaning: "Public buckets with web pages are named like this site's own paths. Visitors could take their pages for the site's, so since 1.2.0 browsers download them instead of displaying them.",
		do:      "Restart the nodes with --s3-domain, which serves each bucket at its own host name, or move the pages to a bucket with another name. Then update the links to them.",
	},
	{
		code: CodeZoneMajority, severity: SeverityInfo,
		meaning: "One zone has so many voters that losing it would stop all writes. The leader moves votes to other zones automatically, once all voters are up and run this version.",
		do:      "If it persists, add a node in another zone; one with --no-content is enough. It takes three zones to survive the loss of any one. If you have three, \"ringbin settings set voter_target=3\" gives each one vote.",
	},
	{
		code: CodeLinks, severity: SeverityInfo,
		meaning: "Requests come through a proxy, and the links that the node generates do not point to it.",
		do:      "Restart the node with --behind-tls and without --plain-http, and configure the proxy to forward Host and set X-Forwarded-Proto. The reason clears 10 minutes after the last wrong link. See docs/start/reverse-proxy.md for Caddy, nginx and Traefik.",
	},
	{
		code: CodeUnlimited, severity: SeverityInfo,
		meaning: "Some limits are not set, so clients can fill the disks without paying or use up all connections.",
		do:      "Run the command in the details, which the admin port shows; it sets the defaults of a new cluster. Use higher values if more than that is already stored. To run without limits, run \"ringbin settings set unlimited_ok=true\".",
	},
}
