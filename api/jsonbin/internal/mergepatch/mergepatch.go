// Package mergepatch applies a JSON Merge Patch (RFC 7396) to JSON text, in linear time. Members keep their order, and
// numbers and strings their spelling. New members go to the end of their object.
//
// All texts come from [rawjson.Compact]. The errors are meant for clients.
package mergepatch

import (
	"bytes"
	"errors"
	"fmt"

	"ringbin/api/web/rawjson"
)

const (
	membersMax   = 100_000 // of all objects of a patch, except those in arrays
	memberMemory = 256     // bytes for each, without its name
	nameShownMax = 100     // characters of a name in an error
)

// By the RFC, both of these replace the whole record. That is rarely meant: a JSON Patch (RFC 6902) is an array.
var (
	errArrayPatch  = errors.New("it is an array, but must be an object with the members to change. Use PUT to replace the record")
	errArrayRecord = errors.New("the record is an array, which has no members to change. Use PUT to replace it")
)

// member is a member of the patch, or the patch itself.
type member struct {
	name     []byte // with quotes
	value    []byte // nil for an object
	children []int
}

func (m member) removes() bool { return string(m.value) == "null" }

// place identifies a member by its object and its unescaped name.
type place struct {
	parent int
	name   string
}

// Patch is a parsed patch.
type Patch struct {
	members []member // the first is the patch itself
	index   map[place]int
}

// Memory returns how many bytes [Parse] needs at most.
func Memory(text []byte) int64 {
	return int64(len(text) + memberMemory*min(bytes.Count(text, []byte(":")), membersMax))
}

// Parse parses a patch, which keeps a reference to text.
func Parse(text []byte) (*Patch, error) {
	if text[0] != '{' {
		return nil, errArrayPatch
	}
	p := &Patch{members: []member{{}}, index: map[place]int{}}
	if _, err := p.parseObject(text, 0, 0); err != nil {
		return nil, err
	}
	return p, nil
}

// nextName returns the name of the member after the brace or comma at `at`, and the start of its value.
func nextName(text []byte, at int) (name []byte, value int) {
	end := rawjson.ValueEnd(text, at+1)
	return text[at+1 : end], end + 1
}

// hasNext reports whether a member follows the opening brace, or the end of a value, at `at`.
func hasNext(text []byte, at int) bool { return text[at] != '}' && text[at+1] != '}' }

// endOfObject returns the end of an object after hasNext has returned false.
func endOfObject(text []byte, at int) int {
	if text[at] == '{' {
		return at + len("{}")
	}
	return at + 1
}

// parseObject adds the members of the object that starts at `at` to the member `parent`.
func (p *Patch) parseObject(text []byte, at, parent int) (end int, err error) {
	for hasNext(text, at) {
		name, start := nextName(text, at)
		id, err := p.add(parent, name)
		if err != nil {
			return 0, err
		}

		if text[start] != '{' {
			at = rawjson.ValueEnd(text, start)
			p.members[id].value = text[start:at]
			continue
		}
		if at, err = p.parseObject(text, start, id); err != nil {
			return 0, err
		}
	}
	return endOfObject(text, at), nil
}

func (p *Patch) add(parent int, name []byte) (id int, err error) {
	where := place{parent, rawjson.Unquote(name)}
	if _, repeated := p.index[where]; repeated {
		return 0, fmt.Errorf("it has the member %.*q twice", nameShownMax, where.name)
	}
	id = len(p.members)
	if id > membersMax {
		return 0, fmt.Errorf("it has more than %d members. Send several patches, or use PUT", membersMax)
	}

	p.index[where] = id
	p.members = append(p.members, member{name: name})
	p.members[parent].children = append(p.members[parent].children, id)
	return id, nil
}

// Apply appends the patched record to out. It is no longer than the record and the patch together.
func (p *Patch) Apply(out, record []byte) ([]byte, error) {
	if record[0] != '{' {
		return nil, errArrayRecord
	}
	m := merger{Patch: p, record: record, out: out, found: make([]bool, len(p.members))}
	if _, err := m.mergeObject(0, 0); err != nil {
		return nil, err
	}
	return m.out, nil
}

// merger is the state of one [Patch.Apply].
type merger struct {
	*Patch

	record, out []byte
	found       []bool // by member: the record has it
}

// mergeObject writes the record's object that starts at `at`, with the changes of the member `parent`.
func (m *merger) mergeObject(at, parent int) (end int, err error) {
	m.out = append(m.out, '{')
	for hasNext(m.record, at) {
		name, start := nextName(m.record, at)
		if at, err = m.mergeMember(name, start, parent); err != nil {
			return 0, err
		}
	}
	m.finishObject(parent)
	return endOfObject(m.record, at), nil
}

// mergeMember writes the record's member whose value starts at `start`, and returns the end of that value.
func (m *merger) mergeMember(name []byte, start, parent int) (end int, err error) {
	id, isPatched := m.index[place{parent, rawjson.Unquote(name)}]
	if !isPatched {
		end = rawjson.ValueEnd(m.record, start)
		m.writeName(name)
		m.out = append(m.out, m.record[start:end]...)
		return end, nil
	}
	if m.found[id] { // parsers disagree on which one counts
		return 0, fmt.Errorf("the record has the member %.*q twice. Use PUT to correct it", nameShownMax, rawjson.Unquote(name))
	}
	m.found[id] = true

	if m.members[id].value == nil && m.record[start] == '{' {
		m.writeName(name)
		return m.mergeObject(start, id)
	}
	m.writeMember(name, id)
	return rawjson.ValueEnd(m.record, start), nil
}

// writeMember writes a member of the patch that has nothing to merge with.
func (m *merger) writeMember(name []byte, id int) {
	if m.members[id].removes() {
		return
	}
	m.writeName(name)
	if value := m.members[id].value; value != nil {
		m.out = append(m.out, value...)
		return
	}
	m.out = append(m.out, '{')
	m.finishObject(id)
}

// finishObject writes the members that only the patch has, and the closing brace.
func (m *merger) finishObject(parent int) {
	for _, id := range m.members[parent].children {
		if !m.found[id] {
			m.writeMember(m.members[id].name, id)
		}
	}
	m.out = append(m.out, '}')
}

func (m *merger) writeName(name []byte) {
	if m.out[len(m.out)-1] != '{' {
		m.out = append(m.out, ',')
	}
	m.out = append(m.out, name...)
	m.out = append(m.out, ':')
}
