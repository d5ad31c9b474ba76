package schema

import (
	"math"
	"strconv"
	"strings"

	"ringbin/api/web/rawjson"
)

// node is one JSON value in a schema document. A nil node is an absent member.
type node struct {
	text    []byte
	parent  *node
	name    string           // of a member
	next    *node            // the following member of the parent
	first   *node            // the first member of an object
	members map[string]*node // of an object; if a name occurs twice, the last value wins
	items   []*node          // of an array

	// The compiler fills in these fields if the value is used as a schema.
	resource *resource
	ref      *node // the target of $ref
	linked   bool

	// The validator fills in these.
	rule     *rule
	position int // the node's highest position on checker.stack, counted from 1; 0 if it is not there
}

// parse returns the value at the start of a text, which must come from rawjson.Compact.
func parse(text []byte, parent *node) *node {
	n := &node{parent: parent}
	if !rawjson.IsContainer(text[0]) {
		n.text = text[:rawjson.ValueEnd(text, 0)]
		return n
	}
	at, link := 1, &n.first
	for text[at] != '}' && text[at] != ']' {
		if text[at] == ',' {
			at++
		}
		if text[0] == '[' {
			item := parse(text[at:], n)
			n.items, at = append(n.items, item), at+len(item.text)
			continue
		}
		if n.members == nil {
			n.members = map[string]*node{}
		}
		colon := rawjson.ValueEnd(text, at)
		member := parse(text[colon+1:], n)
		member.name = rawjson.Unquote(text[at:colon])
		n.members[member.name] = member
		*link, link = member, &member.next
		at = colon + 1 + len(member.text)
	}
	n.text = text[:at+1]
	return n
}

// orderedMembers yields the members of an object in the order of the text, so that a schema with several faults always
// gets the same error.
func (n *node) orderedMembers(yield func(*node) bool) {
	if n == nil {
		return
	}
	for member := n.first; member != nil; member = member.next {
		if n.members[member.name] == member && !yield(member) {
			return
		}
	}
}

// is reports whether the node is present and has the given JSON type.
func (n *node) is(kind string) bool { return n != nil && rawjson.TypeOf(n.text) == kind }

func (n *node) isTrue() bool  { return n != nil && n.text[0] == 't' }
func (n *node) isFalse() bool { return n != nil && n.text[0] == 'f' }

// asString returns the value of a string. ok is false for any other node.
func (n *node) asString() (text string, ok bool) {
	if !n.is(rawjson.TypeString) {
		return "", false
	}
	return rawjson.Unquote(n.text), true
}

// asStrings returns a string, or the strings in an array, as a slice.
func (n *node) asStrings() (all []string) {
	if text, ok := n.asString(); ok {
		return []string{text}
	}
	for _, item := range n.asList() {
		if text, ok := item.asString(); ok {
			all = append(all, text)
		}
	}
	return all
}

// asList returns the items of an array, and nil for any other node.
func (n *node) asList() []*node {
	if n == nil {
		return nil
	}
	return n.items
}

// asMap returns the members of an object, and nil for any other node.
func (n *node) asMap() map[string]*node {
	if n == nil {
		return nil
	}
	return n.members
}

// asCount returns the value of a non-negative integer, capped at a number that no length reaches.
func (n *node) asCount() int {
	f, _ := strconv.ParseFloat(string(n.text), 64) // infinity if it is out of range
	return int(min(f, math.MaxInt32))
}

var unescapeToken = strings.NewReplacer("~1", "/", "~0", "~")

// resolvePointer returns the value that a JSON pointer, which starts with a slash, selects in n. It returns nil if
// there is none.
func (n *node) resolvePointer(pointer string) *node {
	if !isPointer(pointer) {
		return nil
	}
	for token := range strings.SplitSeq(pointer[1:], "/") {
		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(n.items) {
			n = n.items[i]
		} else if n = n.members[unescapeToken.Replace(token)]; n == nil {
			return nil
		}
	}
	return n
}
