package storage

// Bug is a deliberate bug, which proves that the tests notice it. The bugs are compiled in only
// with the build tag "mutants", and the environment variable RINGBIN_MUTANT turns on one of them. Each
// bug is at a place where a programmer might make the same mistake, and runs only if [BugEnabled]
// returns true.
type Bug string

// The deliberate bugs.
const (
	BugNoRequestIDs    Bug = "no-request-ids"       // a request with a used id is executed again
	BugStaleLeaderRead Bug = "stale-leader-read"    // strong reads do not verify leadership
	BugNoBarrier       Bug = "no-barrier"           // a new leader answers before it is up to date
	BugReceiptUnsynced Bug = "receipt-before-fsync" // a node confirms a stored copy before its fsync
	BugOneCopy         Bug = "w1"                   // a put succeeds when only one copy is stored
	BugSkipUnknown     Bug = "skip-unknown-command" // a node skips commands that it does not know
	BugRingFromGossip  Bug = "ring-from-gossip"     // a node that seems dead is dropped from the ring
	BugDeleteByAbsence Bug = "delete-by-absence"    // a node erases copies that its metadata does not list
	BugLogUnsynced     Bug = "nosync-log"           // a node acknowledges Raft entries before the fsync of its log
	BugChargeFirst     Bug = "charge-before-commit" // an account is charged first, and a refused command keeps what it has written
	BugExpiredServed   Bug = "expired-served"       // expired content is served until it is erased
	BugEvictByName     Bug = "evict-by-name"        // a new node replaces any silent member with the same name
	BugReadyEarly      Bug = "ready-early"          // a node reports that it is ready as soon as it has a leader
	BugBurnAfterSend   Bug = "burn-after-sending"   // a burn-after-read paste is sent first and burned afterwards
	BugMatchEarly      Bug = "match-early"          // only the node that gets a conditional write checks the condition
	BugPartAsWhole     Bug = "part-as-whole"        // a partly sent Raft append counts as complete
	BugRulesUnlock     Bug = "rules-unlock"         // a bucket's lifecycle rules delete locked versions
	BugLogGap          Bug = "log-gap"              // entries from before an installed snapshot stay, and the gap counts as damage
	BugSplitCommit     Bug = "split-commit"         // the first part of an append commits entries that a later part replaces

	BugLogIgnoresReaders Bug = "log-ignores-readers" // a snapshot truncates the log, although a member is still installing an older one

	BugDriveDirUnsynced   Bug = "drive-dir-unsynced"   // a blob on a drive is acknowledged before its directory is synced
	BugReceiptWithoutFile Bug = "receipt-without-file" // a node confirms a blob on a drive from its index row alone

	BugFinalVerdict      Bug = "final-verdict"       // a quarantined file is never hashed again
	BugCopyOwnsDrives    Bug = "copy-owns-drives"    // every copy of a data directory changes the drives that it remembers
	BugFoundBesideDrives Bug = "found-beside-drives" // a node founds a cluster beside another's drives, and erases them after a takeover

	BugEraseAtCommand     Bug = "erase-at-command"     // replicas may be erased as soon as shards are the form
	BugFiveReceipts       Bug = "five-receipts"        // shards become the form without a receipt for the last one
	BugEraseConfirmed     Bug = "erase-confirmed"      // a replaced replica is erased although an upload has a receipt for it
	BugUploadKeepsShards  Bug = "upload-keeps-shards"  // an upload of coded content rests on its shards
	BugParityUnread       Bug = "parity-unread"        // the coder reads only the data shards back
	BugOtherMatrix        Bug = "other-matrix"         // the library computes parity with another matrix
	BugShardLeftBehind    Bug = "shard-left-behind"    // a hand-over does not wait for the new owners of shards
	BugAbortMixesPlaces   Bug = "abort-mixes-places"   // an unfinished ring change mixes a partition's old and new places
	BugSiblingsOnPut      Bug = "siblings-on-put"      // a new or repaired shard goes to any drive
	BugSiblingsOnMove     Bug = "siblings-on-move"     // a shard that leaves its drive goes to any other
	BugSiblingsStay       Bug = "siblings-stay"        // siblings that are found on one drive stay there
	BugPurgeRemains       Bug = "purge-remains"        // a node erases the remaining shards of lost content
	BugDecodeFillsDisks   Bug = "decode-fills-disks"   // the coder takes the space that is left for uploads
	BugShardsFillDrives   Bug = "shards-fill-drives"   // rebuilt shards ignore a drive's minimum free space
	BugBackupSkipsCoded   Bug = "backup-skips-coded"   // a backup copies only replicated content
	BugRestoreKeepsForm   Bug = "restore-keeps-form"   // restored content still counts as coded
	BugRecoverDropsShards Bug = "recover-drops-shards" // a recovery resets the forms, as a restore does
	BugShardNamedAsCID    Bug = "shard-named-as-cid"   // a shard's file has a name that older versions take for a CID
	BugHugeCIDIsShard     Bug = "huge-cid-is-shard"    // a CID with the top length bit reaches the shard with the same key

	BugRecordedNamesOnly Bug = "recorded-names-only" // salvage uses only the blobs that the content's record names
	BugRingUnchecked     Bug = "ring-unchecked"      // zones alone decide where shards go, and the leader proposes any ring
	BugUnstampedIsOwn    Bug = "unstamped-is-own"    // a drive without a stamp counts as the data directory's own

	BugFormStaysPlain   Bug = "form-stays-plain"  // a form upload reports the encryption that it asks for, but is stored without
	BugTruncationSealed Bug = "truncation-sealed" // an upload that breaks off is encrypted as if it were complete

	BugFeedUncommitted   Bug = "feed-uncommitted"    // the feed has entries that are not committed
	BugFeedOmitsParts    Bug = "feed-omits-parts"    // the feed does not name the content of multipart uploads
	BugFeedSplicesForks  Bug = "feed-splices-forks"  // the feed trusts a follower's index
	BugSilentGap         Bug = "silent-gap"          // a backup's ranges ignore missing segments
	BugSegmentUnsynced   Bug = "segment-unsynced"    // a segment is written before its blobs are durable
	BugLostBlobStalls    Bug = "lost-blob-stalls"    // a follower waits for content that the cluster no longer has
	BugPruneIgnoresLog   Bug = "prune-ignores-log"   // pruning removes blobs that only segments name
	BugPruneRacesLog     Bug = "prune-races-log"     // pruning removes blobs that are uploaded again while it runs
	BugPastRevives       Bug = "past-revives"        // a restore to a time ignores later revocations, burns and takedowns
	BugPastExpiresAgain  Bug = "past-expires-again"  // a restore to a time leaves lifecycle rules enabled
	BugFirstMatchingTime Bug = "first-matching-time" // a restore picks one of several points that have the same time
	BugLogInOldFormat    Bug = "log-in-old-format"   // a target with segments has manifests that older versions accept

	BugHandoverAllowsWrites Bug = "handover-allows-writes" // a write that is under way commits after the handover
	BugCancelAfterPromotion Bug = "cancel-after-promotion" // a handover can be cancelled although the standby has taken over
	BugStandbyIgnoresHash   Bug = "standby-ignores-hash"   // a standby applies entries that lead to another state
	BugStandbyFollowsFork   Bug = "standby-follows-fork"   // a standby replaces its state by that of a rewound primary
	BugStandbySkipsContent  Bug = "standby-skips-content"  // a standby's state refers to content that the primary had erased
	BugStandbyUnsynced      Bug = "standby-unsynced"       // a standby erases and reports before its state is durable
	BugStandbyErasesCoded   Bug = "standby-erases-coded"   // a standby erases its replica once the primary has shards
	BugStandbyErasesPending Bug = "standby-erases-pending" // a standby erases content that its next entries refer to again
	BugStandbyServed        Bug = "standby-served"         // a node starts on a standby's data directory
	BugReuseErases          Bug = "reuse-erases"           // a former primary erases the writes that only it has
	BugPromoteUnchecked     Bug = "promote-unchecked"      // a promotion accepts another cluster secret
)
