package storage

// Bug is the name of a deliberate bug. The source contains none, because "make mutants" plants them in an overlay.
// The names in this file remain for programs that were written against earlier releases.
type Bug string

// BugEnabled returns false.
//
// Deprecated: No build has a bug to enable.
func BugEnabled(Bug) bool { return false }

// The deliberate bugs of 1.3.0.
const (
	BugNoRequestIDs    Bug = "no-request-ids"
	BugStaleLeaderRead Bug = "stale-leader-read"
	BugNoBarrier       Bug = "no-barrier"
	BugReceiptUnsynced Bug = "receipt-before-fsync"
	BugOneCopy         Bug = "w1"
	BugSkipUnknown     Bug = "skip-unknown-command"
	BugRingFromGossip  Bug = "ring-from-gossip"
	BugDeleteByAbsence Bug = "delete-by-absence"
	BugLogUnsynced     Bug = "nosync-log"
	BugChargeFirst     Bug = "charge-before-commit"
	BugExpiredServed   Bug = "expired-served"
	BugEvictByName     Bug = "evict-by-name"
	BugReadyEarly      Bug = "ready-early"
	BugBurnAfterSend   Bug = "burn-after-sending"
	BugMatchEarly      Bug = "match-early"
	BugPartAsWhole     Bug = "part-as-whole"
	BugRulesUnlock     Bug = "rules-unlock"
	BugLogGap          Bug = "log-gap"
	BugSplitCommit     Bug = "split-commit"

	BugLogIgnoresReaders Bug = "log-ignores-readers"

	BugDriveDirUnsynced   Bug = "drive-dir-unsynced"
	BugReceiptWithoutFile Bug = "receipt-without-file"

	BugFinalVerdict      Bug = "final-verdict"
	BugCopyOwnsDrives    Bug = "copy-owns-drives"
	BugFoundBesideDrives Bug = "found-beside-drives"

	BugEraseAtCommand     Bug = "erase-at-command"
	BugFiveReceipts       Bug = "five-receipts"
	BugEraseConfirmed     Bug = "erase-confirmed"
	BugUploadKeepsShards  Bug = "upload-keeps-shards"
	BugParityUnread       Bug = "parity-unread"
	BugOtherMatrix        Bug = "other-matrix"
	BugShardLeftBehind    Bug = "shard-left-behind"
	BugAbortMixesPlaces   Bug = "abort-mixes-places"
	BugSiblingsOnPut      Bug = "siblings-on-put"
	BugSiblingsOnMove     Bug = "siblings-on-move"
	BugSiblingsStay       Bug = "siblings-stay"
	BugPurgeRemains       Bug = "purge-remains"
	BugDecodeFillsDisks   Bug = "decode-fills-disks"
	BugShardsFillDrives   Bug = "shards-fill-drives"
	BugBackupSkipsCoded   Bug = "backup-skips-coded"
	BugRestoreKeepsForm   Bug = "restore-keeps-form"
	BugRecoverDropsShards Bug = "recover-drops-shards"
	BugShardNamedAsCID    Bug = "shard-named-as-cid"
	BugHugeCIDIsShard     Bug = "huge-cid-is-shard"

	BugRecordedNamesOnly Bug = "recorded-names-only"
	BugRingUnchecked     Bug = "ring-unchecked"
	BugUnstampedIsOwn    Bug = "unstamped-is-own"

	BugFormStaysPlain   Bug = "form-stays-plain"
	BugTruncationSealed Bug = "truncation-sealed"

	BugFeedUncommitted   Bug = "feed-uncommitted"
	BugFeedOmitsParts    Bug = "feed-omits-parts"
	BugFeedSplicesForks  Bug = "feed-splices-forks"
	BugSilentGap         Bug = "silent-gap"
	BugSegmentUnsynced   Bug = "segment-unsynced"
	BugLostBlobStalls    Bug = "lost-blob-stalls"
	BugPruneIgnoresLog   Bug = "prune-ignores-log"
	BugPruneRacesLog     Bug = "prune-races-log"
	BugPastRevives       Bug = "past-revives"
	BugPastExpiresAgain  Bug = "past-expires-again"
	BugFirstMatchingTime Bug = "first-matching-time"
	BugLogInOldFormat    Bug = "log-in-old-format"

	BugHandoverAllowsWrites Bug = "handover-allows-writes"
	BugCancelAfterPromotion Bug = "cancel-after-promotion"
	BugStandbyIgnoresHash   Bug = "standby-ignores-hash"
	BugStandbyFollowsFork   Bug = "standby-follows-fork"
	BugStandbySkipsContent  Bug = "standby-skips-content"
	BugStandbyUnsynced      Bug = "standby-unsynced"
	BugStandbyErasesCoded   Bug = "standby-erases-coded"
	BugStandbyErasesPending Bug = "standby-erases-pending"
	BugStandbyServed        Bug = "standby-served"
	BugReuseErases          Bug = "reuse-erases"
	BugPromoteUnchecked     Bug = "promote-unchecked"
)
