package accounts

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"ringbin/storage/meta"
)

// A digest looks twice as far ahead as the notice that it must give, so an account whose uploads expire daily gets
// one mail a week.
const (
	digestNotice = 7 * 24 * time.Hour
	digestGap    = 24 * time.Hour // between two digests to one account

	// An expiry within urgentNotice waits only for urgentGap.
	urgentNotice = 12 * time.Hour
	urgentGap    = time.Hour
)

const neverDue = math.MaxInt64

// expiry is one fact that a digest reports.
type expiry struct {
	at          int64
	fingerprint uint64
}

// newExpiry returns the expiry of an item. It counts as a new fact if the date or the version changes.
func newExpiry(id string, at, version int64) expiry {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d", id, at, version))
	return expiry{at: at, fingerprint: binary.BigEndian.Uint64(sum[:])}
}

// withDigestSent returns the record for a digest that has reported w.
func withDigestSent(d meta.Digest, w *Warnings, now int64) meta.Digest {
	d.Sent, d.NotBefore = now, 0
	d.Uploads = summarizeExpiries(w.Uploads.all)
	d.Renewals = summarizeExpiries(w.Renewals.all)
	d.Keys = summarizeExpiries(w.Keys.all)
	return d
}

func summarizeExpiries(all []expiry) (warned meta.Warned) {
	for i, x := range all {
		if i < meta.WarnedMax {
			warned.First = append(warned.First, x.fingerprint)
			continue
		}
		warned.RestSum += x.fingerprint
		warned.RestEnd = x.at
	}
	slices.Sort(warned.First)
	return warned
}

// isDigestDue reports whether w has news that cannot wait for a later digest.
func isDigestDue(last meta.Digest, w *Warnings, now int64) bool {
	if dateWasSetBack := last.Sent > now+urgentGap.Milliseconds(); dateWasSetBack {
		last.Sent = 0
	}

	uploads := digestDueAt(w.Uploads.all, last.Uploads, last.Sent)
	renewals := digestDueAt(w.Renewals.all, last.Renewals, last.Sent)
	keys := digestDueAt(w.Keys.all, last.Keys, last.Sent)
	return now >= min(uploads, renewals, keys)
}

// digestDueAt returns when the first of the expiries that the last digest did not report must be mailed.
func digestDueAt(all []expiry, warned meta.Warned, sent int64) int64 {
	var due, restDue int64 = neverDue, neverDue
	var restSum uint64
	for _, x := range all {
		if _, reported := slices.BinarySearch(warned.First, x.fingerprint); reported {
			continue
		}

		regular := max(x.at-digestNotice.Milliseconds(), sent+digestGap.Milliseconds())
		if x.at <= warned.RestEnd {
			restSum += x.fingerprint
			restDue = min(restDue, regular)
			continue
		}
		urgent := max(x.at-urgentNotice.Milliseconds(), sent+urgentGap.Milliseconds())
		due = min(due, regular, urgent)
	}

	// The sum does not show which of these has changed, and a repeated warning is better than none.
	if restSum != warned.RestSum {
		return min(due, restDue)
	}
	return due
}
