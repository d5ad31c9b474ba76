// Package schema compiles JSON Schemas and validates records against them by the rules of
// draft-07. It reports the first mismatch in the order of the record, compares
// numbers exactly, loads nothing from elsewhere, and limits what a schema may
// cost.
//
// The jsonschema library only checks formats. Its compiler takes time and memory that are quadratic in
// the size of a schema, and can't be interrupted. The tests compare this package's compiler with it.
package schema

import (
	"bytes"
	"math"

	"ringbin/api/jsonbin/internal/pattern"
	"ringbin/api/web/rawjson"
)

// Limits of all schemas.
const (
	// exponentDigitsMax limits exponents in a schema.
	exponentDigitsMax = 3
	// patternsMax limits the size of all patterns of a schema together, as
	// [pattern.Source.EstimateSize] estimates it.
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
	// resolved URLs, the bytes in enums, which can be nested, and the [pattern.Source.ParseCost] of all patterns.
	workMax = 4 << 20
)

// Schema is a compiled JSON Schema. It is not safe for concurrent use.
type Schema struct {
	root     *node
	patterns map[string]*pattern.Pattern // by their text; compiled on first use

	PatternMemory int64 // bytes that a validation takes if it uses all patterns
}

// Memory returns about how many bytes [Check] and [Compile] take for a text.
func Memory(text []byte) int64 {
	const bytesPerValue = 300
	values := bytes.Count(text, []byte(",")) + bytes.Count(text, []byte("{")) + bytes.Count(text, []byte("["))
	return int64(len(text) + bytesPerValue*values)
}

// Check vets a schema before it is stored. It returns an error with the location and the reason if the schema is
// invalid or too costly to use. The text must be the output of rawjson.Compact.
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
	root := parse(text, nil)
	if !root.is(rawjson.TypeObject) {
		return nil, newRefusalError(ErrInvalid, root, "must be an object")
	}
	s := surveySchema(root, b)
	if s.err != nil || !compileSchema(root, s) {
		return nil, s.err
	}
	return &Schema{root: root, patterns: map[string]*pattern.Pattern{}, PatternMemory: pattern.Memory(s.patternSize)}, nil
}

// isHugeNumber reports whether a node is a number whose exponent has more digits than exponentDigitsMax.
func isHugeNumber(n *node) bool {
	if !n.is(rawjson.TypeNumber) {
		return false
	}
	e := bytes.IndexAny(n.text, "eE")
	return e >= 0 && len(bytes.TrimLeft(n.text[e+1:], "+-0")) > exponentDigitsMax
}
