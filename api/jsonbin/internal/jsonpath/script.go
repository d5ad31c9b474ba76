package jsonpath

import (
	"fmt"
	"strings"
	"sync"

	"github.com/tdewolff/parse/v2"
	"github.com/tdewolff/parse/v2/js"

	"ringbin/api/jsonbin/internal/pattern"
)

// patternMax limits the size of a regular expression, as [pattern.Source.EstimateSize] estimates it.
const patternMax = 1 << 14

// parseCostMax limits the [pattern.Source.ParseCost] of all regular expressions in a path together.
const parseCostMax = 1 << 20

// regexpCost is the sum for the regular expressions of a path.
type regexpCost struct{ parsing, size int }

// Errors of scripts.
const (
	errNoExpression pathError = "the filter is not a JavaScript expression"
	errScript       pathError = "a filter can only use @, $, fields, literals and operators"
	errCall         pathError = "the only call that a filter can make is /pattern/.test(value)"
)

func operatorError(operator string) error {
	return pathError("the operator " + operator + " is not supported")
}

// script is a compiled JavaScript expression inside a JSONPath, such as the filter in [?(@.price < 10)].
type script struct {
	evaluate expression
	cost     int // the length of its source
}

// evaluateOn evaluates a script. The argument `current` is the value of @ in the script. ok is false if
// the evaluation fails; see [expression].
func (s script) evaluateOn(w *walk, current []byte) (v any, ok bool) {
	if !w.chargeBytes(s.cost) {
		return nil, false
	}
	return s.evaluate(w, current)
}

// expression evaluates a part of a script. ok is false if JavaScript would throw an error, or if the script uses
// an operator that the npm package jsonpath does not evaluate. In both cases the whole script has no value.
type expression func(w *walk, current []byte) (v any, ok bool)

// parseScript parses a script. Scripts can only read data. The only call that parseScript accepts
// is /pattern/flags.test(value). It adds its regular expressions to *cost.
func parseScript(source string, cost *regexpCost) (script, error) {
	// The JavaScript parser does not accept @ as a name. So we replace it by a letter that does
	// not occur in the source.
	at := '\u3400'
	for strings.ContainsRune(source, at) {
		at++
	}
	c := compiler{at: string(at), cost: cost}

	text := "(" + strings.ReplaceAll(source, "@", c.at) + "\n)"
	tree, err := js.Parse(parse.NewInputString(text), js.Options{})
	if err != nil || len(tree.List) != 1 {
		return script{}, errNoExpression
	}

	statement, ok := tree.List[0].(*js.ExprStmt)
	if !ok {
		return script{}, errNoExpression
	}
	group, ok := statement.Value.(*js.GroupExpr)
	if !ok {
		return script{}, errNoExpression // the source has closed the parenthesis that we put around it
	}

	e, err := c.compile(group.X)
	return script{e, len(source)}, err
}

// compiler turns parsed JavaScript into expressions.
type compiler struct {
	at   string
	cost *regexpCost
}

func (c compiler) compile(e js.IExpr) (expression, error) {
	switch e := e.(type) {
	case *js.GroupExpr:
		return c.compile(e.X)
	case *js.LiteralExpr:
		return c.compileLiteral(e)
	case *js.Var:
		return c.compileVariable(string(e.Data))
	case *js.DotExpr:
		name := e.Y.String()
		if strings.Contains(name, c.at) {
			return nil, errScript
		}
		return c.compileMember(e.X, e.Optional, func(*walk, []byte) (any, bool) { return name, true })
	case *js.IndexExpr:
		name, err := c.compile(e.Y)
		if err != nil {
			return nil, err
		}
		return c.compileMember(e.X, e.Optional, name)
	case *js.UnaryExpr:
		return c.compileUnary(e)
	case *js.BinaryExpr:
		return c.compileBinary(e)
	case *js.CondExpr:
		return c.compileConditional(e)
	case *js.CallExpr:
		return c.compileRegexpTest(e)
	}
	return nil, errScript
}

func (c compiler) compileLiteral(e *js.LiteralExpr) (expression, error) {
	v, ok := parseLiteral(*e)
	if !ok {
		return nil, errScript
	}

	if text, isText := v.(string); isText {
		v = strings.ReplaceAll(text, c.at, "@")
	}
	return func(*walk, []byte) (any, bool) { return v, true }, nil
}

func (c compiler) compileVariable(name string) (expression, error) {
	switch name {
	case c.at:
		return func(_ *walk, current []byte) (any, bool) { return decodeValue(current), true }, nil
	case "$":
		return func(w *walk, _ []byte) (any, bool) { return decodeValue(w.record), true }, nil
	}
	return nil, pathError("the name " + strings.ReplaceAll(name, c.at, "@") + " is unknown; write fields as @.name and put text in quotes")
}

// compileMember compiles a.name and a[name].
func (c compiler) compileMember(of js.IExpr, isOptional bool, name expression) (expression, error) {
	owner, err := c.compile(of)
	if err != nil {
		return nil, err
	}
	if isOptional {
		return nil, operatorError("?.")
	}

	return func(w *walk, current []byte) (any, bool) {
		from, ok := owner(w, current)
		if !ok || isNullish(from) {
			return nil, false
		}
		key, ok := name(w, current)
		if !ok {
			return nil, false
		}
		return w.memberOf(from, w.toText(key)), true
	}, nil
}

func (c compiler) compileUnary(e *js.UnaryExpr) (expression, error) {
	operand, err := c.compile(e.X)
	if err != nil {
		return nil, err
	}
	operator, ok := unaryOperators[e.Op]
	if !ok {
		return nil, operatorError(e.Op.String())
	}

	return func(w *walk, current []byte) (any, bool) {
		v, ok := operand(w, current)
		if !ok || operator == nil {
			return nil, false
		}
		return operator(w, v), true
	}, nil
}

func (c compiler) compileBinary(e *js.BinaryExpr) (expression, error) {
	left, err := c.compile(e.X)
	if err != nil {
		return nil, err
	}
	right, err := c.compile(e.Y)
	if err != nil {
		return nil, err
	}
	operator, ok := binaryOperators[e.Op]
	if !ok {
		return nil, operatorError(e.Op.String())
	}

	return func(w *walk, current []byte) (any, bool) {
		a, ok := left(w, current)
		skipsRight := e.Op == js.AndToken && !isTruthy(a) || e.Op == js.OrToken && isTruthy(a)
		if !ok || skipsRight {
			return a, ok
		}

		b, ok := right(w, current)
		isLogical := e.Op == js.AndToken || e.Op == js.OrToken
		if !ok || isLogical {
			return b, ok
		}

		if operator == nil {
			return nil, false
		}
		return operator(w, a, b), true
	}, nil
}

func (c compiler) compileConditional(e *js.CondExpr) (expression, error) {
	var parts [3]expression
	for i, part := range []js.IExpr{e.Cond, e.X, e.Y} {
		compiled, err := c.compile(part)
		if err != nil {
			return nil, err
		}
		parts[i] = compiled
	}

	return func(w *walk, current []byte) (any, bool) {
		v, ok := parts[0](w, current)
		switch {
		case !ok:
			return nil, false
		case isTruthy(v):
			return parts[1](w, current)
		}
		return parts[2](w, current)
	}, nil
}

// compileRegexpTest compiles /pattern/flags.test(value), the only function call that scripts may make.
func (c compiler) compileRegexpTest(e *js.CallExpr) (expression, error) {
	method, ok := e.X.(*js.DotExpr)
	callsTest := ok && method.Y.String() == "test" && !method.Optional && !e.Optional
	hasOneArgument := len(e.Args.List) == 1 && !e.Args.List[0].Rest
	if !callsTest || !hasOneArgument {
		return nil, errCall
	}
	literal, ok := method.X.(*js.LiteralExpr)
	if !ok || literal.TokenType != js.RegExpToken {
		return nil, errCall
	}

	compiled, err := c.compileRegexp(strings.ReplaceAll(string(literal.Data), c.at, "@"))
	if err != nil {
		return nil, err
	}
	value, err := c.compile(e.Args.List[0].Value)
	if err != nil {
		return nil, err
	}

	return func(w *walk, current []byte) (any, bool) {
		v, ok := value(w, current)
		p, err := compiled()
		if !ok || err != nil { // it has been parsed, so err is nil
			return false, false
		}
		return p.Match(w.toText(v), &w.meter), true
	}, nil
}

// compileRegexp checks a literal of the form /pattern/flags. It is compiled on first use, when its memory is reserved.
func (c compiler) compileRegexp(literal string) (func() (*pattern.Pattern, error), error) {
	end := strings.LastIndexByte(literal, '/')
	flags := strings.NewReplacer("g", "", "u", "").Replace(literal[end+1:]) // g makes no difference to one test(), and u is implied
	if strings.Trim(flags, "ims") != "" {
		return nil, pathError("a regular expression can only have the flags g, i, m, s and u")
	}

	source := pattern.Translate(literal[1:end], flags)
	c.cost.parsing += source.ParseCost()
	if c.cost.parsing > parseCostMax {
		return nil, pathError("the regular expressions are too costly: the limit is about 128 Unicode classes, or 8 wide ranges with the flag i. Use fewer")
	}

	size, err := source.EstimateSize(patternMax)
	if size > patternMax {
		err = fmt.Errorf("%w: the limit is %d compiled instructions", pattern.ErrTooLarge, patternMax)
	}
	if err != nil {
		return nil, pathError(err.Error())
	}

	c.cost.size += size
	return sync.OnceValues(func() (*pattern.Pattern, error) { return source.Compile(patternMax) }), nil
}
