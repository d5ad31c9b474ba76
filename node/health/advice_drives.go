package health

// driveAdvice has the reasons about drives. They precede the other reasons of the same severity.
var driveAdvice = []reasonInfo{
	{
		code: CodeDriveOut, severity: SeverityFailure,
		meaning: "A drive is missing or has failed. Its node keeps running, and fetches the blobs that have other replicas onto its remaining drives.",
		do: "Check that the drive is mounted, that the node may write to it (owner, ReadWritePaths), and the kernel log; the node resumes using it automatically. " +
			"To replace it, mount the new drive at the same path and run \"ringbin drive add PATH\" and \"ringbin drive list\". To do without it, run \"ringbin drive remove PATH\" and delete it from --drive.",
	},
	{
		code: CodeDriveForeign, severity: SeverityFailure,
		meaning: "A drive belongs to another node or cluster. The node does not read, write or erase it.",
		do:      "Check that the right drive is mounted. If its former node is permanently gone, remove that member, or run \"ringbin drive add --take-over PATH\", after which this node erases the blobs that it does not need.",
	},
	{
		code: CodeDriveStuck, severity: SeverityWarning,
		meaning: "A drive is being removed, but its remaining blobs cannot be moved.",
		do:      "Correct the cause that \"ringbin drive list\" shows, usually by adding a drive. The removal continues automatically.",
	},
	{
		code: CodeDriveFull, severity: SeverityInfo,
		meaning: "A drive has reached its minimum free space. New blobs go to the node's other drives.",
		do:      "Add a drive or delete content before the other drives are full too; \"ringbin drive list\" shows their free space.",
	},
	{
		code: CodeDriveUnlisted, severity: SeverityInfo,
		meaning: "A node uses a drive that is no longer among its options, because it has blobs there.",
		do:      "Add the path to --drive again. To stop using the drive, run \"ringbin drive remove PATH\" before you unmount it.",
	},
	{
		code: CodeDriveAdvised, severity: SeverityInfo,
		meaning: "A node without drives is approaching 100,000 large blobs. Beyond that, it needs much more memory and starts slowly.",
		do:      "Run \"ringbin drive add PATH\" and restart the node with --drive PATH. A directory on the same disk is enough (--same-volume). See docs/operate/hardware.md.",
	},
}
