package jsonpath

import (
	"math"
	"strconv"

	"ringbin/api/web/rawjson"
)

// step is one step of a path. It leads from a value to the children that one of the selectors
// chooses. A deep step (written "..") also applies to all descendants of the value.
type step struct {
	isDeep    bool
	selectors []selector // more than one, as in [a,b], form a union
}

// selectChildren calls `next` for each child that the step selects. A child that several selectors match is passed only
// once.
func (s step) selectChildren(w *walk, n *node, next func([]byte)) {
	if len(s.selectors) == 1 {
		s.selectors[0].selectChildren(w, n, next)
		return
	}

	seen := map[*byte]bool{}
	for _, one := range s.selectors {
		one.selectChildren(w, n, func(value []byte) {
			if at := &value[0]; !seen[at] {
				seen[at] = true
				w.reserveValue()
				next(value)
			}
		})
	}
}

// selector is the part of a path after a dot, or one of the parts between brackets.
type selector interface {
	selectChildren(w *walk, n *node, next func([]byte))
}

type (
	wildcard struct{}
	property string // a member name; "length" also selects the length of an array or string
	deepName string // a property after "..", where "length" is an ordinary name
	item     int
	slice    struct {
		first, last *int
		gap         int
	}
	filter   struct{ script }
	computed struct{ script } // an index that a script computes
)

func (wildcard) selectChildren(w *walk, n *node, next func([]byte)) {
	for _, c := range w.orderedChildren(n) {
		next(c.text)
	}
}

func (p property) selectChildren(w *walk, n *node, next func([]byte)) {
	if value := w.lookupProperty(n.text, string(p)); value != nil {
		next(value)
	}
}

// lookupProperty returns the member, the item or the length that name selects. It returns nil if the
// value has no such property.
func (w *walk) lookupProperty(value []byte, name string) []byte {
	index := parseArrayIndex(name)
	length := 0
	switch {
	case value[0] == '{':
		var found []byte
		for c := range w.scanChildren(value) {
			if c.IsNamed(name) {
				found = value[c.Start:c.End]
			}
		}
		return found
	case value[0] == '[' && (index != noIndex || name == "length"):
		for c := range w.scanChildren(value) {
			if c.Index == index {
				return value[c.Start:c.End]
			}
			length++
		}
	case value[0] == '"' && name == "length":
		length = utf16Length(rawjson.Unquote(value))
	default:
		return nil
	}

	if name != "length" {
		return nil
	}
	return strconv.AppendInt(nil, int64(length), 10)
}

func (d deepName) selectChildren(w *walk, n *node, next func([]byte)) {
	index := parseArrayIndex(string(d))
	for i, c := range w.orderedChildren(n) {
		isMember := n.text[0] == '{' && c.name == string(d)
		isItem := n.text[0] == '[' && i == index
		if isMember || isItem {
			next(c.text)
		}
	}
}

func (i item) selectChildren(w *walk, n *node, next func([]byte)) {
	if n.text[0] != '[' {
		return
	}
	for c := range w.scanChildren(n.text) {
		if c.Index == int(i) {
			next(n.text[c.Start:c.End])
			return
		}
	}
}

func (s slice) selectChildren(w *walk, n *node, next func([]byte)) {
	if n.text[0] != '[' {
		return
	}

	items := w.orderedChildren(n)
	length := len(items)
	bound := func(p *int, unset, minimum, maximum int) int {
		switch {
		case p == nil:
			return unset
		case *p < 0:
			return min(max(*p+length, minimum), maximum)
		}
		return min(*p, maximum)
	}

	if s.gap > 0 {
		end := bound(s.last, length, 0, length)
		for i := bound(s.first, 0, 0, length); i < end; i += s.gap {
			next(items[i].text)
		}
		return
	}

	end := bound(s.last, -1, -1, length-1)
	for i := bound(s.first, length-1, -1, length-1); i > end; i += s.gap {
		next(items[i].text)
	}
}

func (f filter) selectChildren(w *walk, n *node, next func([]byte)) {
	for _, c := range w.orderedChildren(n) {
		if v, ok := f.evaluateOn(w, c.text); ok && isTruthy(v) {
			next(c.text)
		}
	}
}

func (c computed) selectChildren(w *walk, n *node, next func([]byte)) {
	v, ok := c.evaluateOn(w, n.text)
	index, isInteger := parseInteger(w.toText(v))
	if !ok || !isInteger {
		w.fail("a computed index is not an integer")
		return
	}
	item(index).selectChildren(w, n, next)
}

// noIndex is what parseArrayIndex returns for a name that is not an array index. Such names sort after all indexes.
const noIndex = math.MaxUint32

// parseArrayIndex returns the array index that a name stands for in JavaScript, or noIndex.
func parseArrayIndex(name string) int {
	if name == "" || name[0] < '0' || name[0] > '9' {
		return noIndex
	}

	n, err := strconv.ParseUint(name, 10, 32)
	hasLeadingZero := name[0] == '0' && name != "0"
	if err != nil || hasLeadingZero {
		return noIndex
	}
	return int(n)
}
