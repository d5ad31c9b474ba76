// Package jsonpath evaluates JSONPath expressions directly on JSON text, with limits on time and
// memory. It accepts the same expressions and returns the same matches as the npm package jsonpath 1.x,
// including its JavaScript filters. Each match is returned byte for byte as it appears in the input.
//
// Go's libraries have other filter languages and reformat values, so this package uses only a JavaScript parser. The
// only permitted call is /pattern/flags.test(value). As extensions, $ in a filter is the root, .length works on
// strings, and unquoted names can contain hyphens and any letters.
package jsonpath

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"ringbin/api/web/rawjson"
)

// Size limits for evaluating one JSONPath. The time limit comes from the caller's context.
const (
	charsMax = 1024
	nodesMax = 1_000_000
	// Matches may be nested, so together they may be larger than the record. Their total size is
	// limited to resultFactor times the record's size, or resultFree bytes if that is more.
	resultFactor = 8
	resultFree   = 64 << 10
)

// TimeMax is how long the caller's context should let one evaluation run.
const TimeMax = time.Second

// The reasons for which an evaluation ends at a limit.
var (
	errTimeout     = pathError(fmt.Sprintf("the query takes too long: the limit is %v. Select less", TimeMax))
	errManyValues  = pathError(fmt.Sprintf("the query visits too many values: the limit is %d. Select less", nodesMax))
	errLargeResult = pathError(fmt.Sprintf("the result is too large: the limit is %d times the record's size, or %d KiB. Select less", resultFactor, resultFree>>10))
	errLongText    = pathError(fmt.Sprintf("a filter builds a text that is too long: the limit is %d MiB", textMax>>20))
)

// Units in which an evaluation counts and reserves its memory, in bytes.
const (
	memoryStep  = 256 << 10 // size of one reservation; the first 256 KiB need none
	memoryChild = 96        // cost of one child or match in a slice, including the slice's spare capacity
)

// ErrPath is the error for a path that is malformed or uses unsupported syntax. It also means
// that the evaluation exceeded a limit or its time.
var ErrPath = errors.New("unsupported JSONPath expression")

// pathError is an ErrPath whose text is the reason.
type pathError string

// Error implements error.
func (e pathError) Error() string { return string(e) }

// Unwrap returns ErrPath.
func (pathError) Unwrap() error { return ErrPath }

// Path is a parsed JSONPath.
type Path struct {
	steps []step

	PatternMemory int64 // bytes that its regular expressions take once it is used
}

// Find returns the values that the path matches in a record. The record must come from rawjson.Compact. A
// value is repeated if several ways lead to it. Before Find uses more memory, it calls the function
// `reserve` with the number of bytes. The caller frees that memory after it has used the matches. Find
// returns ErrPath if ctx ends or the evaluation exceeds a limit. If reserve fails, Find returns that error.
func (p *Path) Find(ctx context.Context, record []byte, reserve func(int64) error) ([][]byte, error) {
	w := &walk{
		record: record, meter: rawjson.NewMeter(ctx), reserve: reserve, memory: memoryStep,
		left: max(resultFactor*len(record), resultFree),
	}

	w.applySteps(record, p.steps)
	if !w.chargeBytes(0) { // the context may have ended in the middle of a script
		return nil, w.err
	}
	return w.found, nil
}

// walk is the state of one evaluation. The evaluation stops when err is set.
type walk struct {
	record  []byte
	meter   rawjson.Meter
	reserve func(int64) error
	memory  int // reserved bytes that are not used yet
	nodes   int // children listed so far; limited by nodesMax
	left    int // remaining budget for the total size of the matches, in bytes
	found   [][]byte
	err     error
}

// chargeBytes counts the given number of bytes as read, so that w.meter checks for a timeout at regular
// intervals. It reports whether the evaluation may continue.
func (w *walk) chargeBytes(bytes int) bool {
	if !w.meter.ChargeBytes(bytes) {
		w.fail(errTimeout)
	}
	return w.err == nil
}

func (w *walk) fail(reason pathError) {
	w.err = cmp.Or[error](w.err, reason)
}

// reserveValue reserves memory for one more value in a list.
func (w *walk) reserveValue() {
	w.memory -= memoryChild
	if w.memory < 0 && w.err == nil {
		w.err = w.reserve(memoryStep)
		w.memory += memoryStep
	}
}

// scanChildren yields the children of a value in the order of the text.
func (w *walk) scanChildren(value []byte) iter.Seq[rawjson.Child] {
	return func(yield func(rawjson.Child) bool) {
		for c := range rawjson.Children(value, rawjson.Span{End: len(value)}) {
			if !w.chargeBytes(len(c.Name)+c.End-c.Start+1) || !yield(c) {
				return
			}
		}
	}
}

// node is a value to which the next step of a path is applied.
type node struct {
	text     []byte
	isListed bool
	children []child
}

type child struct {
	name string // of a member
	text []byte
}

// orderedChildren returns the children of a node in the order in which JavaScript lists them. Names that are
// array indexes come first, in ascending order. If several members have the same name, the last
// value counts, at the position of the first such member.
func (w *walk) orderedChildren(n *node) []child {
	if n.isListed || !rawjson.IsContainer(n.text[0]) {
		return n.children
	}
	n.isListed = true

	places := map[string]int{}
	for c := range w.scanChildren(n.text) {
		w.nodes++
		if w.nodes > nodesMax {
			w.fail(errManyValues)
		}
		w.reserveValue()

		one := child{text: n.text[c.Start:c.End]}
		if c.Name != nil {
			one.name = rawjson.Unquote(c.Name)
			if at, ok := places[one.name]; ok {
				n.children[at] = one
				continue
			}
			places[one.name] = len(n.children)
		}
		n.children = appendDoubling(n.children, one)
	}

	if n.text[0] == '{' {
		slices.SortStableFunc(n.children, func(a, b child) int { return cmp.Compare(parseArrayIndex(a.name), parseArrayIndex(b.name)) })
	}
	return n.children
}

// appendDoubling is like append, but always doubles the capacity when the slice is full. The built-in append
// grows large slices more slowly, and so would copy these lists of up to a million values more often.
func appendDoubling[T any](list []T, v T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(len(list), 4))
	}
	return append(list, v)
}

// applySteps applies the steps of a path to a value, and appends the matches to w.found.
func (w *walk) applySteps(value []byte, steps []step) {
	if w.err != nil {
		return
	}

	if len(steps) == 0 {
		w.reserveValue()
		w.found = appendDoubling(w.found, value)
		w.left -= len(value) + 1
		if w.left < 0 {
			w.fail(errLargeResult)
		}
		return
	}

	next := func(value []byte) { w.applySteps(value, steps[1:]) }
	n := &node{text: value}
	steps[0].selectChildren(w, n, next)
	if steps[0].isDeep {
		w.descendRecursively(n, steps[0], next)
	}
}

// descendRecursively implements the ".." operator: it applies a step to every object and array below n, in the
// same order as the npm package jsonpath. With a single selector, that order is depth-first. With
// several, as in [a,b], descendRecursively visits all children of a node before it recurses into any of them.
func (w *walk) descendRecursively(n *node, s step, next func([]byte)) {
	var inner []*node
	for _, c := range w.orderedChildren(n) {
		if rawjson.IsContainer(c.text[0]) {
			w.reserveValue()
			inner = append(inner, &node{text: c.text})
		}
	}

	isUnion := len(s.selectors) > 1
	for _, c := range inner {
		s.selectChildren(w, c, next)
		if !isUnion {
			w.descendRecursively(c, s, next)
		}
	}
	if isUnion {
		for _, c := range inner {
			w.descendRecursively(c, s, next)
		}
	}
}
