package jsonpath

import (
	"cmp"
	"math"

	"github.com/tdewolff/parse/v2/js"
)

// unaryOperators and binaryOperators are the operators that the npm package accepts. A nil function
// marks an operator that the npm package parses but does not evaluate. The operators && and || are
// evaluated elsewhere, because they may skip their second operand.
var (
	unaryOperators = map[js.TokenType]func(w *walk, v any) any{
		js.NotToken:    func(_ *walk, v any) any { return !isTrue(v) },
		js.PosToken:    func(w *walk, v any) any { return w.toNumber(v) },
		js.NegToken:    func(w *walk, v any) any { return -w.toNumber(v) },
		js.BitNotToken: func(w *walk, v any) any { return float64(^toInt32(w.toNumber(v))) },

		js.TypeofToken: nil, js.VoidToken: nil, js.DeleteToken: nil,
	}
	binaryOperators = map[js.TokenType]operator{
		js.EqEqToken:    func(w *walk, a, b any) any { return w.equal(a, b) },
		js.NotEqToken:   func(w *walk, a, b any) any { return !w.equal(a, b) },
		js.EqEqEqToken:  func(_ *walk, a, b any) any { return isIdentical(a, b) },
		js.NotEqEqToken: func(_ *walk, a, b any) any { return !isIdentical(a, b) },
		js.LtToken:      ordered(func(order int) bool { return order < 0 }),
		js.LtEqToken:    ordered(func(order int) bool { return order <= 0 }),
		js.GtToken:      ordered(func(order int) bool { return order > 0 }),
		js.GtEqToken:    ordered(func(order int) bool { return order >= 0 }),
		js.AddToken:     (*walk).add,
		js.SubToken:     numeric(func(a, b float64) float64 { return a - b }),
		js.MulToken:     numeric(func(a, b float64) float64 { return a * b }),
		js.DivToken:     numeric(func(a, b float64) float64 { return a / b }),
		js.ModToken:     numeric(math.Mod),
		js.BitAndToken:  numeric(func(a, b float64) float64 { return float64(toInt32(a) & toInt32(b)) }),
		js.BitOrToken:   numeric(func(a, b float64) float64 { return float64(toInt32(a) | toInt32(b)) }),
		js.BitXorToken:  numeric(func(a, b float64) float64 { return float64(toInt32(a) ^ toInt32(b)) }),

		js.AndToken: nil, js.OrToken: nil,
		js.InToken: nil, js.InstanceofToken: nil, js.LtLtToken: nil, js.GtGtToken: nil, js.GtGtGtToken: nil,
	}
)

type operator func(w *walk, a, b any) any

func numeric(calculate func(a, b float64) float64) operator {
	return func(w *walk, a, b any) any { return calculate(w.toNumber(a), w.toNumber(b)) }
}

// ordered returns an operator that compares two strings by their characters, and other values as
// numbers. NaN is neither less nor greater than any number.
func ordered(holds func(order int) bool) operator {
	return func(w *walk, a, b any) any {
		a, b = w.toPrimitive(a), w.toPrimitive(b)
		s, isText := a.(string)
		t, isOtherText := b.(string)
		if isText && isOtherText {
			return holds(cmp.Compare(s, t))
		}
		x, y := w.toNumber(a), w.toNumber(b)
		return !math.IsNaN(x) && !math.IsNaN(y) && holds(cmp.Compare(x, y))
	}
}

// add is JavaScript's operator +. It concatenates if either operand is a string, and adds numbers otherwise.
func (w *walk) add(a, b any) any {
	a, b = w.toPrimitive(a), w.toPrimitive(b)
	_, isText := a.(string)
	_, isOtherText := b.(string)
	if !isText && !isOtherText {
		return w.toNumber(a) + w.toNumber(b)
	}
	text := w.toText(a) + w.toText(b)
	if len(text) > textMax {
		w.refuse()
	}
	return text
}

// isIdentical is the operator ===. An object or array is identical only to itself.
func isIdentical(a, b any) bool {
	x, ok := a.(container)
	if !ok {
		return a == b
	}
	y, ok := b.(container)
	return ok && &x[0] == &y[0]
}

// equal is the operator ==. It compares values of different types as numbers. null and undefined equal only each other.
func (w *walk) equal(a, b any) bool {
	if isMissing(a) || isMissing(b) {
		return isMissing(a) && isMissing(b)
	}
	_, isContainer := a.(container)
	_, isOther := b.(container)
	if isContainer && isOther {
		return isIdentical(a, b)
	}
	a, b = w.toPrimitive(a), w.toPrimitive(b)
	_, isText := a.(string)
	_, isOtherText := b.(string)
	if isText && isOtherText {
		return a == b
	}
	return w.toNumber(a) == w.toNumber(b)
}
