package access

import (
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"
)

// positions records where each character occurs in a name. With it, a piece is compared with all places in the name in
// one step for each of its characters.
type positions struct {
	name    string
	offsets []int             // of each character, and then of the name's end
	of      map[rune]*big.Int // bit n is set if the nth character is this one
	next    *positions
}

func newPositions(name string, next *positions) *positions {
	// Keeping the caller's string would move the name of every decision to the heap.
	p := &positions{name: strings.Clone(name), offsets: make([]int, 0, len(name)+1), of: map[rune]*big.Int{}, next: next}
	for offset, c := range name {
		isInvalid := c == utf8.RuneError && !strings.HasPrefix(name[offset:], string(utf8.RuneError))
		if !isInvalid { // only ? matches an invalid byte
			p.record(c)
		}
		p.offsets = append(p.offsets, offset)
	}
	p.offsets = append(p.offsets, len(name))
	return p
}

// record notes that c is the next character.
func (p *positions) record(c rune) {
	bits := p.of[c]
	if bits == nil {
		bits = new(big.Int)
		p.of[c] = bits
	}
	bits.SetBit(bits, len(p.offsets), 1)
}

// escaped maps the second character of an escape to the character that it stands for.
var escaped = map[rune]rune{rune(literalAsterisk[1]): '*', rune(literalQuestion[1]): '?'}

// cutAfterFirstMatch returns what follows the first occurrence of piece in tail, which is a suffix of the name.
func (p *positions) cutAfterFirstMatch(tail, piece string) (rest string, ok bool) {
	first, _ := slices.BinarySearch(p.offsets, len(p.name)-len(tail))

	starts := big.NewInt(-1) // bit n is set while a match can begin n characters into the tail
	var shifted big.Int
	at := first
	for i, c := range piece {
		isEscaped := i > 0 && piece[i-1] == escape[0]
		switch {
		case isEscaped:
			if c, ok = escaped[c]; !ok {
				return "", false
			}
		case c == rune(escape[0]):
			continue
		case c == '?':
			at++
			continue
		}

		bits := p.of[c]
		if bits == nil {
			return "", false
		}
		starts.And(starts, shifted.Rsh(bits, uint(at)))
		at++
	}

	end := at + int(starts.TrailingZeroBits())
	if starts.Sign() == 0 || end >= len(p.offsets) {
		return "", false
	}
	return tail[p.offsets[end]-p.offsets[first]:], true
}
