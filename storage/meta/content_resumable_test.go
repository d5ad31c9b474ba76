package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// resumed is the content of the uploads in these tests.
var resumed = sized(100_000, 'w')

func goldenResumableTerms() ResumableTerms {
	return ResumableTerms{Length: 100_000, CID: &resumed, Days: 30, Filename: "a.txt", ContentType: "text/plain", CostMax: new(int64(3)), Metadata: "flag"}
}

func TestGoldenResumable(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "Upload.Resumable", Upload{ID: "upload1", Resumable: &Resumable{
		Terms: goldenResumableTerms(), PriceCents: 2, Paid: true, Offset: 300, Pieces: 4, Receiving: true, Result: &UploadResult{CID: resumed, CostCents: 1},
	}})
}

// newResumingWorld returns a cluster in which ann's upload "u" has the first 60,000 bytes of resumed, in two pieces.
func newResumingWorld(t *testing.T, settings SettingsPatch) *world {
	t.Helper()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	w.must(SetSettings{Patch: settings})
	w.mustAs(asAnn, beginResumed("u"))
	w.mustAs(asAnn, w.piece("u", 0, 40_000))
	w.mustAs(asAnn, w.piece("u", 40_000, 20_000))
	w.sound(t)
	return w
}

func beginResumed(id string) BeginResumable {
	return BeginResumable{ID: id, Terms: ResumableTerms{Length: resumed.Size(), CID: &resumed, Days: 30}}
}

func (w *world) piece(upload string, offset, size int64) AppendPiece {
	cid := sized(PieceHeaderBytes+size, byte(w.ids))
	return AppendPiece{Upload: upload, Offset: offset, CID: &cid, Receipts: w.proof(cid)}
}

func (w *world) finishing(upload string, cid storage.CID) CommitUpload {
	c := w.upload("ann", cid, 30)
	c.Resumable = upload
	return c
}

// mustHaveReleasedPieces checks that two pieces may be erased immediately, and count toward no quota.
func (w *world) mustHaveReleasedPieces(t *testing.T, usedBytes int64) {
	t.Helper()
	ann := w.account("ann")
	equal(t, "used bytes", ann.UsedBytes, usedBytes)
	equal(t, "deleted content", ann.Paid.Deleted+ann.Free.Deleted, int64(0))
	equal(t, "unfinished uploads", ann.Free.Uploads, int64(0))
	due, err := w.f.CIDsDueForErasure(w.f.Times().Running, 10)
	equal(t, "error", err, nil)
	equal(t, "erasable blobs", len(due), 2)
	w.sound(t)
}

func TestResumableIsChargedOnce(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{QuotaBytes: new(resumed.Size())})
	equal(t, "used bytes of the pieces", w.account("ann").UsedBytes, int64(60_000+2*PieceHeaderBytes))

	first := w.mustAs(asAnn, w.finishing("u", resumed))
	w.mustHaveReleasedPieces(t, resumed.Size())

	w.wait(3 * dayMillis) // an ordinary upload would now be charged for the added days
	equal(t, "the repeated result", w.mustAs(asAnn, w.finishing("u", resumed)), first)
	equal(t, "balance", w.account("ann").BalanceCents, int64(999))
	w.refused(asAnn, AbortResumable{Upload: "u"}, storage.KindConflict, errcode.UploadChanged)

	w.wait(5 * dayMillis)
	w.sweepAll()
	equal(t, "records", w.rows(tableUploads)+w.rows(tableUploadsOf), 0)
	equal(t, "free usage", w.account("ann").Free, Usage{})
	w.sound(t)
}

func TestResumableRefusals(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})

	w.refused(asAnn, w.piece("u", 40_000, 30_000), storage.KindConflict, errcode.UploadChanged)
	w.refused(asAnn, w.piece("u", 60_000, 40_000), storage.KindInvalid, errcode.InvalidParameter)
	w.refused(asAnn, w.finishing("u", sized(resumed.Size(), 'x')), storage.KindInvalid, errcode.HashMismatch)
	unconfirmed := w.piece("u", 60_000, 100)
	unconfirmed.Receipts = unconfirmed.Receipts[:1]
	w.refused(asAnn, unconfirmed, storage.KindUnavailable, errcode.NotEnoughReplicas)

	w.refused(asBob, w.piece("u", 60_000, 100), storage.KindNotFound, errcode.NoSuchUpload)
	w.refused(asBob, AbortResumable{Upload: "u"}, storage.KindNotFound, errcode.NoSuchUpload)
	w.refused(asBob, beginResumed("v"), storage.KindPayment, errcode.InsufficientBalance)

	w.refused(asAnn, w.part("u", 1, 500), storage.KindNotFound, errcode.NoSuchUpload)
	w.mustAs(asAnn, BeginUpload{ID: "s3", Bucket: "one", Key: "k"})
	w.refused(asAnn, AbortResumable{Upload: "s3"}, storage.KindNotFound, errcode.NoSuchUpload)

	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(100_000))}})
	w.refused(asAnn, w.finishing("u", resumed), storage.KindConflict, errcode.MaxCostExceeded)
}

func TestResumableNeedsLevel8(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.refused(asAnn, beginResumed("u"), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.refused(asAnn, w.finishing("u", resumed), storage.KindUnavailable, errcode.UpgradeUnfinished)
}

func TestPieceExtendsTheLast(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})
	longer := w.piece("u", 60_000, 25_000)
	longer.Extends = true
	w.mustAs(asAnn, longer)

	got, err := w.f.Upload("u", 0, 10)
	equal(t, "error", err, nil)
	equal(t, "offset", got.Upload.Resumable.Offset, int64(65_000))
	equal(t, "pieces", len(got.Parts), 2)
	w.sound(t)
}

func TestPiecesCountTowardQuotas(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{QuotaBytes: new(int64(170_000)), FreeQuotaBytes: new(int64(10_000))})
	w.mustAs(asAnn, beginResumed("v"))
	w.mustAs(asAnn, w.piece("v", 0, 90_000))
	w.refused(asAnn, w.piece("u", 60_000, 30_000), storage.KindFull, errcode.InsufficientStorage)
	w.refused(asAnn, beginResumed("w"), storage.KindFull, errcode.InsufficientStorage)
}

func TestOneBalanceExemptsUploadsFromTheFreeQuotaOnce(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{PriceCentsPerGiB: new(int64(6_000_000)), FreeQuotaBytes: new(int64(10_000))})
	details := w.refused(asAnn, beginResumed("v"), storage.KindFull, errcode.InsufficientStorage)
	equal(t, "reason", details["reason"], freeQuotaReason)
}

func TestEveryEndReleasesThePieces(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*world){
		"abort": func(w *world) { w.mustAs(asAnn, AbortResumable{Upload: "u"}) },
		"expiry": func(w *world) {
			w.wait(8 * dayMillis)
			w.sweepAll()
		},
		"new epoch": func(w *world) { w.must(NewEpoch{Node: testNode("n2", 1), Ring: testRing(9, 1, "n2"), Former: "old"}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newResumingWorld(t, SettingsPatch{})
			end(w)
			w.mustHaveReleasedPieces(t, 0)
			w.refused(asAnn, w.piece("u", 60_000, 100), storage.KindNotFound, errcode.NoSuchUpload)
			w.sweepAll()
			equal(t, "records", w.rows(tableUploads)+w.rows(tableUploadsOf)+w.rows(tableParts), 0)
		})
	}
}

func TestPurgeRemovesResumables(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{S3: &S3Patch{UploadDays: new(int64(1000))}})
	w.mustAs(asAnn, beginResumed("finished"))
	w.mustAs(asAnn, w.finishing("finished", resumed))
	w.purge("ann")
	equal(t, "records", w.rows(tableUploads)+w.rows(tableUploadsOf)+w.rows(tableParts), 0)
	w.sound(t)
}

func TestPiecesAreRepairedButNotBackedUp(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})
	stored, _ := w.f.StoredBlobs(nil, 10, w.now)
	equal(t, "blobs that nodes repair", len(stored), 2)
	uses, _, _ := w.f.ContentUses("", 10, w.now)
	equal(t, "blobs that the operator can trace", len(uses), 2)
	copied, _ := w.f.Blobs(nil, 10, w.now)
	equal(t, "blobs that backups copy", len(copied), 0)
}

// The parts of an S3 upload are stored like pieces, but an object can rest on them.
func TestPartsAreNoPieces(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})
	w.mustAs(asAnn, BeginUpload{ID: "s3", Bucket: "one", Key: "k"})
	w.mustAs(asAnn, w.part("s3", 1, 500))
	copied, _ := w.f.Blobs(nil, 10, w.now)
	equal(t, "blobs that backups copy", len(copied), 1)

	w.mustAs(asAnn, DropParts{Upload: "s3", Numbers: []int64{1}})
	due, _ := w.f.CIDsDueForErasure(w.f.Times().Running, 10)
	equal(t, "erasable blobs", len(due), 0)
	w.sound(t)
}

func TestRefusedFinishKeepsThePieces(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})
	before := w.account("ann")
	unconfirmed := w.finishing("u", resumed)
	unconfirmed.Receipts = nil
	w.refused(asAnn, unconfirmed, storage.KindUnavailable, errcode.NotEnoughReplicas)
	equal(t, "paid usage", w.account("ann").Paid, before.Paid)
	equal(t, "free usage", w.account("ann").Free, before.Free)
	w.sound(t)
}

func TestNewEpochEndsPartlySweptResumable(t *testing.T) {
	t.Parallel()
	w := newResumingWorld(t, SettingsPatch{})
	w.wait(8 * dayMillis)
	w.must(Sweep{Limit: 1})
	w.must(NewEpoch{Node: testNode("n2", 1), Ring: testRing(9, 1, "n2"), Former: "old"})
	w.mustHaveReleasedPieces(t, 0)
	w.sweepAll()
	equal(t, "free usage", w.account("ann").Free, Usage{})
}
