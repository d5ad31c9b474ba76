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
		js.NotToken:    func(_ *walk, v any) any { return !isTruthy(v) },
		js.PosToken:    func(w *walk, v any) any { return w.toNumber(v) },
		js.NegToken:    func(w *walk, v any) any { return -w.toNumber(v) },
		js.BitNotToken: func(w *walk, v any) any { return float64(^toInt32(w.toNumber(v))) },

		js.TypeofToken: nil, js.VoidToken: nil, js.DeleteToken: nil,
	}
	binaryOperators = map[js.TokenType]operator{
		js.EqEqToken:    func(w *walk, a, b any) any { return w.isLooselyEqual(a, b) },
		js.NotEqToken:   func(w *walk, a, b any) any { return !w.isLooselyEqual(a, b) },
		js.EqEqEqToken:  func(_ *walk, a, b any) any { return isStrictlyEqual(a, b) },
		js.NotEqEqToken: func(_ *walk, a, b any) any { return !isStrictlyEqual(a, b) },
		js.LtToken:      comparisonOperator(func(order int) bool { return order < 0 }),
		js.LtEqToken:    comparisonOperator(func(order int) bool { return order <= 0 }),
		js.GtToken:      comparisonOperator(func(order int) bool { return order > 0 }),
		js.GtEqToken:    comparisonOperator(func(order int) bool { return order >= 0 }),
		js.AddToken:     (*walk).evalPlus,
		js.SubToken:     numericOperator(func(a, b float64) float64 { return a - b }),
		js.MulToken:     numericOperator(func(a, b float64) float64 { return a * b }),
		js.DivToken:     numericOperator(func(a, b float64) float64 { return a / b }),
		js.ModToken:     numericOperator(math.Mod),
		js.BitAndToken:  numericOperator(func(a, b float64) float64 { return float64(toInt32(a) & toInt32(b)) }),
		js.BitOrToken:   numericOperator(func(a, b float64) float64 { return float64(toInt32(a) | toInt32(b)) }),
		js.BitXorToken:  numericOperator(func(a, b float64) float64 { return float64(toInt32(a) ^ toInt32(b)) }),

		js.AndToken: nil, js.OrToken: nil,
		js.InToken: nil, js.InstanceofToken: nil, js.LtLtToken: nil, js.GtGtToken: nil, js.GtGtGtToken: nil,
	}
)

type operator func(w *walk, a, b any) any

func numericOperator(calculate func(a, b float64) float64) operator {
	return func(w *walk, a, b any) any { return calculate(w.toNumber(a), w.toNumber(b)) }
}

// comparisonOperator returns an operator that compares two strings by their characters, and other values as
// numbers. NaN is neither less nor greater than any number.
func comparisonOperator(holds func(order int) bool) operator {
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

// evalPlus is JavaScript's operator +. It concatenates if either operand is a string, and adds numbers otherwise.
func (w *walk) evalPlus(a, b any) any {
	a, b = w.toPrimitive(a), w.toPrimitive(b)
	_, isText := a.(string)
	_, isOtherText := b.(string)
	if !isText && !isOtherText {
		return w.toNumber(a) + w.toNumber(b)
	}

	text := w.toText(a) + w.toText(b)
	if len(text) > textMax {
		w.fail(errLongText)
	}
	return text
}

// isStrictlyEqual is the operator ===. An object or array is identical only to itself.
func isStrictlyEqual(a, b any) bool {
	x, ok := a.(container)
	if !ok {
		return a == b
	}
	y, ok := b.(container)
	return ok && &x[0] == &y[0]
}

// isLooselyEqual is the operator ==. It compares values of different types as numbers. null and undefined equal only
// each other.
func (w *walk) isLooselyEqual(a, b any) bool {
	if isNullish(a) || isNullish(b) {
		return isNullish(a) && isNullish(b)
	}

	_, isContainer := a.(container)
	_, isOther := b.(container)
	if isContainer && isOther {
		return isStrictlyEqual(a, b)
	}

	a, b = w.toPrimitive(a), w.toPrimitive(b)
	_, isText := a.(string)
	_, isOtherText := b.(string)
	if isText && isOtherText {
		return a == b
	}
	return w.toNumber(a) == w.toNumber(b)
}
