package access

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Facts is what a node knows about the connection of a request. With the zero value, no condition on them satisfies an
// Allow, and each satisfies a Deny.
type Facts struct {
	Known    bool     `cbor:"1,keyasint,omitempty"` // Secure and Referrer are set
	Secure   bool     `cbor:"2,keyasint,omitempty"` // the client has used TLS
	Address  [16]byte `cbor:"3,keyasint"`           // of the client; zero if the node cannot be sure of it
	Referrer string   `cbor:"4,keyasint,omitempty"`
	// Any stands for whichever facts allow the request. It answers whether something is public, and never serves a client.
	Any bool `cbor:"5,keyasint,omitempty"`
}

// Encryption is how the object of a write will be encrypted.
type Encryption uint8

// The kinds of encryption.
const (
	Plain Encryption = iota
	ClusterKey
	ClientKey
	NotChosen // in an early check, which refuses only what no encryption would allow
)

// Key names what a [Condition] tests. Its values are stored.
type Key uint8

// The keys of conditions.
const (
	Prefix Key = iota + 1
	Delimiter
	SourceAddress
	SecureTransport
	Referrer
	PrincipalAccount
	ClusterKeyAlgorithm
	ClientKeyAlgorithm
)

func (k Key) isFact() bool { return k == SourceAddress || k == SecureTransport || k == Referrer }

// isAboutClient reports whether the key has the same value in all requests of a client.
func (k Key) isAboutClient() bool { return k.isFact() || k == PrincipalAccount }

// Condition is a test of one key. A key that the request lacks satisfies only negations, IfExists and Absent.
type Condition struct {
	Key      Key      `cbor:"1,keyasint"`
	Values   []string `cbor:"2,keyasint,omitempty"` // patterns, or networks for SourceAddress; one must match
	Absent   bool     `cbor:"3,keyasint,omitempty"` // in place of Values: the request must lack the key
	Negated  bool     `cbor:"4,keyasint,omitempty"`
	IfExists bool     `cbor:"5,keyasint,omitempty"`
}

// holds reports whether c is satisfied in a statement that denies or allows.
func (c *Condition) holds(p *Principal, q *Request, deny bool) bool {
	testsEncryption := c.Key == ClusterKeyAlgorithm || c.Key == ClientKeyAlgorithm
	switch {
	case c.Key.isFact() && p.Facts.Any:
		return !deny
	case testsEncryption && q.Encryption == NotChosen:
		return !deny
	case c.Key.isFact() && !p.Facts.Known:
		return deny
	case c.Key == SourceAddress && p.Facts.Address == [16]byte{}:
		return deny
	case c.Key == SourceAddress:
		return isInNetworks(netip.AddrFrom16(p.Facts.Address).Unmap(), c.Values) != c.Negated
	}
	value, compares := c.Key.value(p, q)
	switch {
	case c.Absent:
		return (value == "") != c.Negated
	case c.IfExists && value == "":
		return true
	}
	matches := compares && slices.ContainsFunc(c.Values, func(pattern string) bool { return q.matcher.matches(pattern, value) })
	return matches != c.Negated
}

// value returns a key's value, which is empty if the request lacks it. The empty prefix and delimiter of a listing can
// still be compared, because some clients send them and others omit them.
func (k Key) value(p *Principal, q *Request) (value string, compares bool) {
	const algorithm = "AES256"

	// A request to list or locate a bucket keeps the listing's parameters after a Deny or a layer has removed the listing.
	lists := q.Actions&List != 0 || q.Actions == GetLocation && q.Delimiter != ""
	switch {
	case k == Prefix && lists:
		return q.Name, true
	case k == Delimiter && lists:
		return q.Delimiter, true
	case k == SecureTransport:
		value = strconv.FormatBool(p.Facts.Secure)
	case k == Referrer:
		value = p.Facts.Referrer
	case k == PrincipalAccount:
		value = cmp.Or(p.Account, "anonymous")
	case k == ClusterKeyAlgorithm && q.Encryption == ClusterKey, k == ClientKeyAlgorithm && q.Encryption == ClientKey:
		value = algorithm
	}
	return value, value != ""
}

func isInNetworks(addr netip.Addr, networks []string) bool {
	return slices.ContainsFunc(networks, func(text string) bool {
		network, err := netip.ParsePrefix(strings.Clone(text)) // an error keeps its text, which would move all layers to the heap
		return err == nil && network.Contains(addr)
	})
}
