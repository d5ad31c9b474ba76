package health

// driveAdvice has the reasons about drives. They precede the other reasons of the same severity.
var driveAdvice = []reasonInfo{
	{
		code: CodeDriveInUse, severity: SeverityFailure,
		meaning: "Another process uses the drive, with another copy of the node's data directory, possibly at the same path in another container. This node does not read, write or erase the drive.",
		do:      "Stop the process that runs on the copy, which may be this one or the other. If the copy had the drive, run \"ringbin doctor\" on the original afterwards. To try something out on a copy, start it without --drive.",
	},
	{
		code: CodeDataDirCopy, severity: SeverityFailure,
		meaning: "Another copy of the node's data directory has used the drive since this one did: either the other was started for a trial, or this one is a copy or was rolled back. The drive may hold content that this directory has no record of, so the node does not read, write or erase it.",
		do: "If the other data directory was only a trial, or is lost, run \"ringbin drive add PATH --take-over\" and \"ringbin drive list\". The node then uses the drive and erases nothing on it. " +
			"If this one is the trial or an outdated copy, stop the node, and start it with the newer data directory.",
	},
	{
		code: CodeDriveOut, severity: SeverityFailure,
		meaning: "A drive is missing or has failed. Its node keeps running, and copies the drive's blobs to its remaining drives, from other replicas or from the drive itself if that can still be read.",
		do: "Check that the drive is mounted, that the node may write to it (owner, ReadWritePaths), and the kernel log; the node resumes using it automatically. " +
			"Keep the drive until \"ringbin drive list\" shows 0 blobs for it; if a new one has taken its path, mount it at another path and add that to --drive. " +
			"To replace it, mount the new drive at the same path and run \"ringbin drive add PATH\" and \"ringbin drive list\". To do without it, run \"ringbin drive remove PATH\" and delete it from --drive.",
	},
	{
		code: CodeDriveUnreadable, severity: SeverityFailure,
		meaning: "The node cannot read some files or directories on a drive that otherwise works. Only their blobs are affected, and they are fetched from other replicas if there are any.",
		do: "If permission is denied, give all files on the drive to the node's user (chown -R). Otherwise check the kernel log, the disk and its file system. " +
			"Then run \"ringbin drive list\", which makes the node try the files again.",
	},
	{
		code: CodeDriveForeign, severity: SeverityFailure,
		meaning: "A drive belongs to another node or cluster. The node does not read, write or erase it.",
		do: "Check that the right drive and the right data directory are mounted: a node that started without its data directory has created an empty cluster. " +
			"If the drive's former node is permanently gone, replace or remove that member as node_down advises, or run \"ringbin drive add PATH --take-over\". A takeover erases nothing that belongs to another cluster.",
	},
	{
		code: CodeDriveClone, severity: SeverityWarning,
		meaning: "Two listed paths have the same drive, because it was copied or is mounted twice. The node uses the one that it wrote last, and reads the other only to recover blobs that the first one lacks.",
		do: "Wait until no replicas are missing or lost. Then delete the path of the clone from --drive and restart the node. " +
			"To move to the clone instead, see docs/operate/hardware.md#move-to-a-larger-drive.",
	},
	{
		code: CodeDriveStuck, severity: SeverityWarning,
		meaning: "A drive is being removed, but its remaining blobs cannot be moved.",
		do:      "Correct the cause that \"ringbin drive list\" shows, usually by adding a drive. The removal continues automatically.",
	},
	{
		code: CodeDriveProtected, severity: SeverityInfo,
		meaning: "A drive may hold content of another cluster, or of another copy of the node's data directory. The node uses the drive but deletes no file on it, so deleted content keeps its space.",
		do:      "If this node is a trial on a copy, or the former owner still needs the drive, do not reclaim it: stop this node and give the drive back. Otherwise run \"ringbin drive reclaim PATH\", which shows what it would erase and asks for confirmation.",
	},
	{
		code: CodeDriveFull, severity: SeverityInfo,
		meaning: "A drive has reached its minimum free space. New blobs go to the node's other drives.",
		do:      "Add a drive or delete content before the other drives are full too; \"ringbin drive list\" shows their free space.",
	},
	{
		code: CodeDriveUnlisted, severity: SeverityInfo,
		meaning: "A node has blobs on a drive that is not among its options. It reads them, but stores and erases nothing there.",
		do: "Add the path to --drive again, unless the node runs on a copy of the data directory for a trial. " +
			"To stop using the drive, run \"ringbin drive remove PATH\" before you unmount it.",
	},
	{
		code: CodeMediumBlobs, severity: SeverityInfo,
		meaning: "Files of 64 to 512 KiB, such as photos, fill the data directory although the node has drives. Clusters that began before 1.4.0 move them only on request.",
		do: "Run \"ringbin settings set medium_blobs_on_drives=true\", and they move in the background. " +
			"On a single node, a failed drive then loses these files too, so first make sure that you have a backup.",
	},
	{
		code: CodeDriveAdvised, severity: SeverityInfo,
		meaning: "A node without drives is approaching 100,000 large blobs. Beyond that, it needs much more memory and starts slowly.",
		do:      "Run \"ringbin drive add PATH\" and restart the node with --drive PATH. A directory on the same disk is enough (--same-volume). See docs/operate/hardware.md.",
	},
}
