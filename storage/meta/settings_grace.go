package meta

import (
	"ringbin/storage/table"
)

// graceRowsMax is the most rows of each table that [FSM.GraceLoss] reads.
const graceRowsMax = 100_000

// GraceLoss counts what can be brought back now, and cannot once the deletion grace period is shorter.
type GraceLoss struct {
	Contents  int64 `json:"contents"` // deleted, overwritten, expired or taken down, and then erased
	Bytes     int64 `json:"bytes"`    // of those contents, counted once
	Takedowns int64 `json:"takedowns"`
	Changes   int64 `json:"changes"` // deletions and overwrites that undo could revert
	Uploads   int64 `json:"expired_uploads"`
	// Incomplete means that there was too much to count, so the figures are lower bounds.
	Incomplete bool `json:"incomplete"`
}

// Exceeds reports whether l is more than an operator has agreed to who saw `shown`. A tenth more is tolerated, because the figures
// of a busy cluster change every second.
func (l GraceLoss) Exceeds(shown GraceLoss) bool {
	grew := func(now, before int64) bool { return now > before+before/10 }
	return grew(l.Contents, shown.Contents) || grew(l.Bytes, shown.Bytes) || grew(l.Takedowns, shown.Takedowns) ||
		grew(l.Changes, shown.Changes) || grew(l.Uploads, shown.Uploads)
}

// GraceLoss returns what a deletion grace period of so many seconds would make final at a running time.
func (f *FSM) GraceLoss(seconds, running int64) (loss GraceLoss, err error) {
	present := f.Settings().deletionGraceMillis()
	becomesFinal := func(since int64) bool { return running-since >= seconds*1000 && running-since < present }

	err = f.viewSnapshot("GraceLoss", func(r table.Reader) {
		scan := func(from, to []byte, count func(k, v []byte)) {
			rows := 0
			table.ScanRange(r, from, to, func(k, v []byte) bool {
				if rows == graceRowsMax {
					loss.Incomplete = true
					return false
				}
				rows++
				count(k, v)
				return true
			})
		}

		queuedWithin := func(millis int64) []byte { return key(tableUnreferenced).time(max(running-millis+1, 0)) }
		scan(queuedWithin(present), queuedWithin(min(seconds*1000, present)), func(k, _ []byte) {
			cid := cidFromErasureQueueKey(k)
			loss.Contents++
			loss.Bytes += cid.Size()
			if isTakenDown(r, cid) {
				loss.Takedowns++
			}
		})
		scan(key(tableDisplaced), table.PrefixEnd(key(tableDisplaced)), func(k, v []byte) {
			if becomesFinal(displacedRow{k, v}.decode().Since) {
				loss.Changes++
			}
		})
		scan(key(tableLapsed), table.PrefixEnd(key(tableLapsed)), func(k, v []byte) {
			if becomesFinal(table.Decode[lapsedUpload](k, v).Since) {
				loss.Uploads++
			}
		})
	})
	return loss, err
}
