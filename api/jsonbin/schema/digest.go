package schema

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

	"ringbin/api/web/rawjson"
)

// digest is a 128-bit hash that is equal for equal JSON values, however they are spelled.
type digest [2]uint64

// seeds are random, so that a client can't search for collisions.
var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// digestOfBytes hashes the content of a value whose text starts with the byte `kind`.
func digestOfBytes(kind byte, content []byte) digest {
	return digest{maphash.Bytes(seeds[0], content) ^ uint64(kind), maphash.Bytes(seeds[1], content)}
}

// combineWith returns the digest of the sequence of d and next.
func (d digest) combineWith(next digest) digest {
	pair := [2]digest{d, next}
	return digest{maphash.Comparable(seeds[0], pair), maphash.Comparable(seeds[1], pair)}
}

// digester computes digests in one pass over a value. It reuses its memory.
type digester struct {
	number  []byte
	members []memberDigest // of the objects that are being read
}

type memberDigest struct {
	name   uint64
	offset int
	value  digest
}

// digest returns the digest of the value at the start of a text, and the length of that value.
func (h *digester) digest(text []byte) (d digest, length int) {
	kind := rawjson.TypeOf(text)
	switch kind {
	case rawjson.TypeObject:
		return h.digestObject(text)
	case rawjson.TypeArray:
		d, length = digest{'['}, 1
		for text[length] != ']' {
			if text[length] == ',' {
				length++
			}
			item, n := h.digest(text[length:])
			d, length = d.combineWith(item), length+n
		}
		return d, length + 1
	}
	value := text[:rawjson.ValueEnd(text, 0)]
	switch kind {
	case rawjson.TypeString:
		return digestOfBytes('"', unquote(value)), len(value)
	case rawjson.TypeNumber:
		h.number = rawjson.ParseDecimal(value).Append(h.number[:0])
		return digestOfBytes('0', h.number), len(value)
	}
	return digestOfBytes(value[0], value), len(value)
}

// digestObject ignores the order of members. If a name occurs twice, the last value wins.
func (h *digester) digestObject(text []byte) (d digest, length int) {
	first := len(h.members)
	for length = 1; text[length] != '}'; {
		if text[length] == ',' {
			length++
		}
		colon := rawjson.ValueEnd(text, length)
		name := digestOfBytes('"', unquote(text[length:colon]))
		value, n := h.digest(text[colon+1:])
		if len(h.members) == cap(h.members) {
			h.members = slices.Grow(h.members, len(h.members)) // doubling leaves less garbage than append's growth
		}
		h.members, length = append(h.members, memberDigest{name[0], length, name.combineWith(value)}), colon+1+n
	}
	members := h.members[first:]
	slices.SortFunc(members, func(a, b memberDigest) int {
		if a.name != b.name {
			return cmp.Compare(a.name, b.name)
		}
		return cmp.Compare(a.offset, b.offset)
	})
	d = digest{'{'}
	for i, m := range members {
		if i+1 == len(members) || members[i+1].name != m.name {
			d = d.combineWith(m.value)
		}
	}
	h.members = h.members[:first]
	return d, length + 1
}

func digestSet(values []*node) map[digest]bool {
	var h digester
	set := make(map[digest]bool, len(values))
	for _, n := range values {
		d, _ := h.digest(n.text)
		set[d] = true
	}
	return set
}

// unquote is like [rawjson.Unquote], but does not copy a string without escapes.
func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	return []byte(rawjson.Unquote(quoted))
}
