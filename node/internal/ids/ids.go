// Package ids generates a node's random strings: ids, keys, cookies and delete keys.
//
// The records that each upload adds to the metadata have ids that begin with their creation
// time. New rows are then sorted after nearly all others. The database can tell that such an
// id is free without reading old tables, and compactions move whole files instead of rewriting
// them. The random part alone makes an id unique, so a wrong clock only costs speed.
package ids

import (
	"crypto/rand"
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const alphanumeric = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// Sizes of ids.
const (
	idSymbols = 20 // random symbols of an id: 62^20 is 119 bits

	timeSymbols  = 8  // 62^8 milliseconds are 6918 years
	timeBytes    = 6  // 2^48 milliseconds are 8919 years
	entrySymbols = 12 // random symbols after the time: 62^12 is 71 bits

	// drawsMax is how many random ids are tried for one new record. With a hundred million of the
	// 62^6 short ids taken, one draw in about 570 finds a taken id. Eight such draws in a row
	// practically never happen.
	drawsMax = 8
)

// Random returns n random letters and digits. It uses rejection sampling, so that all symbols
// are equally likely.
func Random(n int) string {
	const fair = 256 / len(alphanumeric) * len(alphanumeric)
	out := make([]byte, 0, n)
	buf := make([]byte, n+n/2)
	for len(out) < n {
		_, _ = rand.Read(buf) // never fails: crypto/rand ends the process instead
		for _, b := range buf {
			if int(b) < fair && len(out) < n {
				out = append(out, alphanumeric[int(b)%len(alphanumeric)])
			}
		}
	}
	return string(out)
}

// IsAlphanumeric reports whether a text consists only of ASCII letters and digits.
func IsAlphanumeric(s string) bool {
	for _, b := range []byte(s) {
		if b < '0' || b > '9' && b < 'A' || b > 'Z' && b < 'a' || b > 'z' {
			return false
		}
	}
	return true
}

// HasFormat reports whether id consists of exactly n letters and digits. Callers use it to refuse
// malformed ids without asking the leader.
func HasFormat(id string, n int) bool { return len(id) == n && IsAlphanumeric(id) }

// IsPlausible reports whether id could exist: it consists of n letters and digits, or it was imported in
// another format. Imported ids are looked up only in this node's metadata, so that requests for arbitrary
// URL paths do not reach the leader.
func IsPlausible(applied *meta.FSM, id string, n int) bool {
	return HasFormat(id, n) || applied.WasIDIssued(id)
}

// New returns a new random id. The prefix names the type of record, for example "user" or "key".
func New(prefix string) string { return prefix + "_" + Random(idSymbols) }

// NewLedgerEntryID returns a new id of a ledger entry; now is in Unix milliseconds.
func NewLedgerEntryID(now int64) string {
	now = max(now, 0) // a wrong clock may be before 1970
	var symbols [timeSymbols]byte
	for i := len(symbols) - 1; i >= 0; i-- {
		symbols[i] = alphanumeric[now%int64(len(alphanumeric))]
		now /= int64(len(alphanumeric))
	}
	return "txn_" + string(symbols[:]) + Random(entrySymbols)
}

// NewRequestID returns a new request id: 48 bits of time, and 80 random ones. now is in Unix
// milliseconds.
func NewRequestID(now int64) (id meta.RequestID) {
	_, _ = rand.Read(id[timeBytes:]) // never fails: crypto/rand ends the process instead
	var t [8]byte
	binary.BigEndian.PutUint64(t[:], uint64(now))
	copy(id[:timeBytes], t[len(t)-timeBytes:])
	return id
}

// CreateWithRandomID calls `create` with a random id of n symbols. It retries with a new id after the error id_taken,
// for at most drawsMax draws. It skips reserved ids, and texts that are also valid CIDs. The argument `reserved` may be
// nil.
func CreateWithRandomID[T any](op string, n int, reserved func(id string) bool, create func(id string) (T, error)) (T, error) {
	var v T
	err := error(&storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.IDTaken})
	for range drawsMax {
		id := Random(n)
		if _, notCID := storage.ParseCID(id); notCID == nil || reserved != nil && reserved(id) {
			continue
		}
		if v, err = create(id); storage.CodeOf(err) != errcode.IDTaken {
			return v, err
		}
	}
	return v, err
}

// CreateWithRandomBits calls `create` with random bits for an id that consists of a timestamp and a random part. If
// `create` returns id_taken, CreateWithRandomBits retries with new bits. That is rare: the part has 48 bits, and an
// account seldom has two ids with the same timestamp.
func CreateWithRandomBits[T any](create func(part meta.RandomID) (T, error)) (v T, err error) {
	for range drawsMax {
		var part meta.RandomID
		_, _ = rand.Read(part[:]) // never fails: crypto/rand ends the process instead
		if v, err = create(part); storage.CodeOf(err) != errcode.IDTaken {
			return v, err
		}
	}
	return v, err
}
