// Package schema compiles draft-07 JSON Schemas and validates records against
// them. It reports the first mismatch in the order of the record, compares
// numbers exactly, loads nothing from elsewhere, and limits what a schema may
// cost.
//
// The jsonschema library only checks formats. Its compiler takes time and memory that are quadratic in
// the size of a schema, and can't be interrupted. The tests compare this package's compiler with it.
package schema

import (
	"bytes"
	"errors"
	"math"

	"ringbin/api/jsonbin/pattern"
	"ringbin/api/web/rawjson"
)

// Limits of all schemas.
const (
	// exponentDigitsMax limits exponents in a schema, because nodes of versions up to 1.0.0 expand a number
	// with an exponent into all its digits.
	exponentDigitsMax = 3
	// patternsMax limits the size of all patterns of a schema together, as
	// [pattern.EstimateSize] estimates it.
	patternsMax = 1 << 18
)

// Limits of new schemas. Earlier versions stored schemas without them.
const (
	// patternMax limits the length of one pattern in bytes, since even estimating a pattern's compiled
	// size costs memory.
	patternMax = 4 << 10
	// divisorMax limits the length of the number in multipleOf, because a division can't be interrupted.
	divisorMax = 1000
	// workMax limits the work that is not proportional to the size of a schema. It is the sum of the bytes in
	// resolved URLs, the bytes in enums, which can be nested, and the [pattern.ParseCost] of all patterns.
	workMax = 4 << 20
)

// Errors of Check and Compile.
var (
	ErrInvalid   = errors.New("not a schema of draft-07, or one that is too costly")
	ErrRemoteRef = errors.New("a $ref leaves the schema")
)

// Schema is a compiled JSON Schema. It is not safe for concurrent use.
type Schema struct {
	root     *node
	patterns map[string]*pattern.Pattern // by their text; compiled on first use
}

// Check vets a schema before it is stored. It returns an error if the schema is invalid or too
// costly to use. The text must be the output of rawjson.Compact.
func Check(text []byte) error {
	_, err := compileWithBudget(text, &budget{patternMax: patternMax, divisorMax: divisorMax, work: workMax + len(text)})
	return err
}

// Compile compiles a stored schema, to which the limits of new schemas don't apply.
func Compile(text []byte) (*Schema, error) {
	return compileWithBudget(text, &budget{patternMax: math.MaxInt, divisorMax: math.MaxInt, work: math.MaxInt})
}

// budget is what one schema may cost.
type budget struct {
	patternMax, divisorMax int
	work                   int // left
}

// spend counts work and reports whether it is within the budget.
func (b *budget) spend(work int) bool {
	b.work -= work
	return b.work >= 0
}

func compileWithBudget(text []byte, b *budget) (*Schema, error) {
	if text[0] != '{' || hasHugeNumber(text) {
		return nil, ErrInvalid
	}
	root := parse(text, nil)
	s, err := surveySchema(root, b)
	if err != nil {
		return nil, err
	}
	if !compileSchema(root, s) {
		return nil, ErrInvalid
	}
	return &Schema{root: root, patterns: map[string]*pattern.Pattern{}}, nil
}

// hasHugeNumber reports whether an exponent has more digits than exponentDigitsMax.
func hasHugeNumber(text []byte) bool {
	for at := 0; at < len(text); at++ {
		switch c := text[at]; {
		case c == '"':
			at = rawjson.ValueEnd(text, at) - 1
		case c >= '0' && c <= '9':
			number := text[at:rawjson.ValueEnd(text, at)]
			at += len(number) - 1
			e := bytes.IndexAny(number, "eE")
			if e >= 0 && len(bytes.TrimLeft(number[e+1:], "+-0")) > exponentDigitsMax {
				return true
			}
		}
	}
	return false
}
