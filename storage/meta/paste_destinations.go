package meta

import (
	"crypto/sha256"
	"strings"

	"ringbin/storage/table"
)

// BlockDestination takes the destination of short links down, or allows it again. Links to a
// target that was taken down are reported as not found, and new ones are refused. The
// records of the links stay until they expire. So the links work again once the destination
// is allowed again. Applying it returns nothing.
type BlockDestination struct {
	Destination string `cbor:"1,keyasint"`
	Block       bool   `cbor:"2,keyasint"`
	Reason      string `cbor:"3,keyasint"`
}

// Limits of a BlockDestination, in bytes.
const (
	destinationMax = 8192
	reasonMax      = 4000 // 1000 characters
)

// destinationHash returns the hash that identifies a short link's destination URL in takedowns. URLs that lead to the same
// page should have the same hash. So it ignores the scheme, the case of the host, a default port, user
// information and the fragment.
func destinationHash(destination string) [32]byte {
	destination, _, _ = strings.Cut(destination, "#")
	if _, rest, ok := strings.Cut(destination, "://"); ok {
		destination = rest
	}
	host, path := destination, "/"
	if i := strings.IndexAny(destination, "/?\\"); i >= 0 {
		host, path = destination[:i], "/"+strings.TrimLeft(destination[i:], "/\\")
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

func destinationKey(destination string) []byte {
	hash := destinationHash(destination)
	return key(tableBlockedDestinations).raw(hash[:])
}

// isDestinationBlocked reports whether the operator has blocked short links to the URL `destination`.
func isDestinationBlocked(r table.Reader, destination string) bool {
	return table.Has(r, destinationKey(destination))
}

// blockDestination blocks or unblocks short links to a URL, and records the decision in tableTakedowns.
func (t *tx) blockDestination(_ Header, c BlockDestination) none {
	refuseInvalidIf(c.Destination == "" || len(c.Destination) > destinationMax, "target", "1 to 8192 bytes")
	refuseInvalidIf(len(c.Reason) > reasonMax, "reason", "at most 4000 bytes")
	k := destinationKey(c.Destination)
	if !c.Block {
		t.Del(k)
	} else {
		table.Put(t, k, t.now.Date)
	}
	record := takedown{Block: c.Block, Reason: c.Reason, Time: t.now.Date, Destination: c.Destination}
	table.Put(t, key(tableTakedowns).u64(t.index).raw(k[1:]), record)
	t.recordTakedown(c.Destination, c.Block, c.Reason)
	return none{}
}
