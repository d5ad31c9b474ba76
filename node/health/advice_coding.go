package health

// codingAdvice has the reasons about coded content. They follow their causes, the other reasons of the same severity.
var codingAdvice = []reasonInfo{
	{
		code: CodeNoMargin, severity: SeverityFailure,
		meaning: "Coded content has no shard to spare. If one more of its shards fails, it cannot be read.",
		do: "Do not restart or remove a working node or drive. Start the members that are down, and mount or replace the drives that are out of service. " +
			"If a member is permanently lost, start a new node with --replace and its name. The nodes then rebuild the shards automatically, if they have free space. " +
			"While too few shards remain, a replaced member is kept so that it can return; \"ringbin cluster remove ID --force\" accepts the loss.",
	},
	{
		code: CodeUnprotected, severity: SeverityFailure,
		meaning: "Coded content would not survive the loss of one node or zone. 4+2 needs three of them, and 3+3 needs two.",
		do: "Add a node, in another zone if you use zones. Otherwise the cluster turns the content into replicas automatically, " +
			"once all members and drives work, rebalancing is not paused, and the replicas fit.",
	},
	{
		code: CodeSharedDrive, severity: SeverityWarning,
		meaning: "Shards of the same content share a drive, because the node's other drives were full or out of service, or because it had more shards before a rebalance. If that drive fails, the content loses several shards.",
		do:      "Run \"ringbin drive list\". On the named nodes, replace the drives that are out of service, and add a drive if one is full. After a rebalance, wait one grace period. The nodes then separate the shards automatically.",
	},
	{
		code: CodeCodingStalled, severity: SeverityWarning,
		meaning: "Content is not being converted to the form that erasure_coding calls for. It stays readable in its present form.",
		do: "Remove the obstacle that is named. Bring back the members and drives that are out of service, and let a rebalance finish; if rebalancing is paused, run \"ringbin cluster resume-move\". " +
			"If a node lacks free space, add a drive or delete content. The conversion then continues automatically.",
	},
}
