package rawjson

import (
	"bytes"
	"cmp"
	"math/big"
	"slices"
	"strconv"
)

// Decimal is the exact value of a JSON number: 0.<digits> * 10^exp. Its memory grows with the text
// of the number, not with its value.
type Decimal struct {
	negative bool
	digits   []byte // without zeros at either end; the value zero has none
	exp      int64
}

// exponentMax caps a parsed exponent to prevent overflow. It is far above the number of digits that any JSON
// text can have, so a number with a capped exponent is still huge (or tiny), whatever its digits are.
const exponentMax = 1 << 56

// ParseDecimal parses the text of a JSON number. The result may share memory with the text.
func ParseDecimal(number []byte) Decimal {
	rest, negative := bytes.CutPrefix(number, []byte("-"))
	mantissa, exponent := rest, int64(0)
	if e := max(bytes.IndexByte(rest, 'e'), bytes.IndexByte(rest, 'E')); e >= 0 {
		mantissa, exponent = rest[:e], parseExponent(rest[e+1:])
	}
	whole, fraction, _ := bytes.Cut(mantissa, []byte("."))
	digits := append(slices.Clip(whole), fraction...) // an integer needs no copy
	exp := exponent + int64(len(whole))
	significant := bytes.TrimLeft(digits, "0")
	exp -= int64(len(digits) - len(significant))
	significant = bytes.TrimRight(significant, "0")
	if len(significant) == 0 {
		return Decimal{}
	}
	return Decimal{negative, significant, exp}
}

func parseExponent(text []byte) int64 {
	n := int64(0)
	for _, c := range text {
		if c >= '0' && c <= '9' {
			n = min(n*10+int64(c-'0'), exponentMax)
		}
	}
	if text[0] == '-' {
		return -n
	}
	return n
}

// sign returns -1, 0 or 1.
func (d Decimal) sign() int {
	switch {
	case len(d.digits) == 0:
		return 0
	case d.negative:
		return -1
	}
	return 1
}

// Compare returns -1, 0 or 1 if d is less than, equal to or greater than other.
func (d Decimal) Compare(other Decimal) int {
	sign := d.sign()
	if c := cmp.Compare(sign, other.sign()); c != 0 || sign == 0 {
		return c
	}
	if c := cmp.Compare(d.exp, other.exp); c != 0 {
		return c * sign
	}
	return bytes.Compare(d.digits, other.digits) * sign
}

// lastDigitExponent returns the decimal exponent of the last significant digit: -2 for 1.25.
func (d Decimal) lastDigitExponent() int64 { return d.exp - int64(len(d.digits)) }

// IsInteger reports whether d has no fraction.
func (d Decimal) IsInteger() bool { return len(d.digits) == 0 || d.lastDigitExponent() >= 0 }

// IsMultipleOf reports whether d is a whole multiple of the argument `unit`, which must not be zero.
func (d Decimal) IsMultipleOf(unit Decimal) bool {
	if len(d.digits) == 0 {
		return true
	}
	power := d.lastDigitExponent() - unit.lastDigitExponent()
	if power < 0 {
		return false // d's digits do not end in 0, so they are not divisible by ten
	}
	divisor, _ := new(big.Int).SetString(string(unit.digits), 10)
	rest := remainder(d.digits, divisor)
	factor := new(big.Int).Exp(big.NewInt(10), big.NewInt(power), divisor)
	return rest.Mul(rest, factor).Mod(rest, divisor).Sign() == 0
}

// remainder returns n modulo divisor, where n is given as decimal digits. It makes one pass and never builds n itself.
func remainder(digits []byte, divisor *big.Int) *big.Int {
	const atOnce = 18 // digits that an int64 holds
	rest, part := new(big.Int), new(big.Int)
	for len(digits) > 0 {
		n := min(len(digits), atOnce)
		scale, value := int64(1), int64(0)
		for _, c := range digits[:n] {
			scale, value = scale*10, value*10+int64(c-'0')
		}
		rest.Mul(rest, part.SetInt64(scale))
		rest.Add(rest, part.SetInt64(value)).Mod(rest, divisor)
		digits = digits[n:]
	}
	return rest
}

// String returns a canonical form: two Decimals have the same string exactly if they are equal.
func (d Decimal) String() string { return string(d.Append(nil)) }

// Append appends the canonical form of d to b.
func (d Decimal) Append(b []byte) []byte {
	if d.negative {
		b = append(b, '-')
	}
	b = append(b, d.digits...)
	b = append(b, 'e')
	if len(d.digits) > 0 {
		b = strconv.AppendInt(b, d.lastDigitExponent(), 10)
	}
	return b
}
