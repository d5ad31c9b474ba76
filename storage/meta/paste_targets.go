package meta

import (
	"crypto/sha256"
	"strings"

	"ringbin/storage/table"
)

// BlockTarget takes the target of short links down, or allows it again. Links to a
// target that was taken down are reported as not found, and new ones are refused. The
// records of the links stay until they expire. So the links work again once the target
// is allowed again. Applying it returns nothing.
type BlockTarget struct {
	Target string `cbor:"1,keyasint"`
	Block  bool   `cbor:"2,keyasint"`
	Reason string `cbor:"3,keyasint"`
}

// Limits of a BlockTarget, in bytes.
const (
	targetMax = 8192
	reasonMax = 4000 // 1000 characters
)

// targetHash returns the hash that identifies a short link's target URL in takedowns. URLs that lead to the same
// page should have the same hash. So it ignores the scheme, the case of the host, a default port, user
// information and the fragment.
func targetHash(target string) [32]byte {
	target, _, _ = strings.Cut(target, "#")
	if _, rest, ok := strings.Cut(target, "://"); ok {
		target = rest
	}
	host, path := target, "/"
	if i := strings.IndexAny(target, "/?\\"); i >= 0 {
		host, path = target[:i], "/"+strings.TrimLeft(target[i:], "/\\")
	}
	host = asciiLower(host[strings.LastIndexByte(host, '@')+1:])
	host = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443"), ".")
	return sha256.Sum256([]byte(host + path))
}

// asciiLower converts only A-Z to lower case. Unicode's tables change with the version of Go, and
// all nodes must get the same hash.
func asciiLower(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, s)
}

func targetKey(target string) []byte {
	hash := targetHash(target)
	return key(tableBlockedTargets).raw(hash[:])
}

// targetBlocked reports whether the operator has blocked short links to the URL `target`.
func targetBlocked(r table.Reader, target string) bool { return table.Has(r, targetKey(target)) }

// blockTarget blocks or unblocks short links to a URL, and records the decision in tableTakedowns.
func (t *tx) blockTarget(_ Header, c BlockTarget) none {
	invalidIf(c.Target == "" || len(c.Target) > targetMax, "target", "1 to 8192 bytes")
	invalidIf(len(c.Reason) > reasonMax, "reason", "at most 4000 bytes")
	k := targetKey(c.Target)
	if !c.Block {
		t.Del(k)
	} else {
		table.Put(t, k, t.now.Date)
	}
	record := takedown{Block: c.Block, Reason: c.Reason, Time: t.now.Date, Target: c.Target}
	table.Put(t, key(tableTakedowns).u64(t.index).raw(k[1:]), record)
	t.recordTakedown(c.Target, c.Block, c.Reason)
	return none{}
}
