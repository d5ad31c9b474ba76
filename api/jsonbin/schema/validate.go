package schema

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"ringbin/api/jsonbin/internal/pattern"
	"ringbin/api/web/rawjson"
)

// Limits on validating one record. They are needed because even a tiny schema can cause unbounded work.
const (
	depthMax = 10_000  // deepest recursion, reached by schemas that refer to each other
	stackMax = 1 << 18 // schemas that apply to a value and its parents together
	// cpuMax limits CPU time and not elapsed time, so that a busy node accepts the same records as an idle one.
	// A record above cpuMaxBytes gets proportionally more.
	cpuMax      = 600 * time.Millisecond
	cpuMaxBytes = 1 << 20
	// stepCost is the fixed overhead of one validation step. Work is measured in bytes read, so a
	// step counts as this many bytes in addition to those it really reads.
	stepCost = 256
)

// ErrTooCostly is the error for a validation that exceeds its time or a limit.
var ErrTooCostly = errors.New("the validation is too costly")

// TimeLimit describes the limit that [ErrTooCostly] usually reports, for clients.
func TimeLimit() string {
	return fmt.Sprintf("Validating a record can take at most %v of CPU time for each MiB", cpuMax)
}

// Mismatch describes the first value of a record that its schema refuses.
type Mismatch struct{ path, text string }

// String returns the place and the reason, such as ".user.tags[0] Should be string".
func (m *Mismatch) String() string {
	first, size := utf8.DecodeRuneInString(m.text)
	return m.path + " " + string(unicode.ToUpper(first)) + m.text[size:]
}

// Validate checks a record, which must come from rawjson.Compact. It returns the first mismatch, or nil. Parents are
// checked before children, and siblings in the order of the record. For one value, "type" is checked first, then
// "required", then the other keywords by name. The only error is ErrTooCostly, also when ctx ends.
func (s *Schema) Validate(ctx context.Context, record []byte) (*Mismatch, error) {
	runtime.LockOSThread() // for threadCPUTime
	defer runtime.UnlockOSThread()
	limit := max(cpuMax, cpuMax/cpuMaxBytes*time.Duration(len(record)))
	start, startCPU := time.Now(), threadCPUTime()
	c := &checker{text: record, schema: s, seen: map[digest]int32{}, meter: rawjson.NewMeterFunc(func() error {
		if time.Since(start) > limit && threadCPUTime()-startCPU > limit { // the first test saves a system call
			return ErrTooCostly
		}
		return ctx.Err()
	})}
	c.push(s.root, 0)
	text := c.validateFrame(rawjson.Span{End: len(record)}, 0)
	switch {
	case c.exhausted:
		return nil, ErrTooCostly
	case text == "":
		return nil, nil // the record is valid
	}
	slices.Reverse(c.path)
	return &Mismatch{path: strings.Join(c.path, ""), text: text}, nil
}

// checker is the state of one validation.
type checker struct {
	meter  rawjson.Meter
	text   []byte
	schema *Schema
	// stack has a frame for each call of check, with the schemas that apply to that call's value.
	stack     []applied
	depth     int
	probes    int      // calls of isValid in progress, which need no message
	path      []string // of the mismatch, innermost part first
	exhausted bool     // a limit was exceeded, so all further results are invalid

	digester digester
	seen     map[digest]int32 // scratch space of duplicates
	seenMax  int              // the most entries that seen has had
}

// applied is an entry of checker.stack.
type applied struct {
	schema   *node
	previous int // the value of schema.position before this entry was pushed
}

// chargeStep counts one step and reports whether the validation may continue.
func (c *checker) chargeStep() bool { return c.chargeBytes(stepCost) }

// chargeBytes counts the given number of bytes as processed. It returns false once the validation has exceeded a limit.
func (c *checker) chargeBytes(bytes int) bool {
	c.exhausted = c.exhausted || c.depth > depthMax || len(c.stack) > stackMax || !c.meter.ChargeBytes(bytes)
	return !c.exhausted
}

// children yields the members or items of a JSON object or array. It stops early if the validation exceeds a limit.
func (c *checker) children(v rawjson.Span) iter.Seq[rawjson.Child] {
	return func(yield func(rawjson.Child) bool) {
		for one := range rawjson.Children(c.text, v) {
			if !c.chargeBytes(stepCost/8+len(one.Name)+one.End-one.Start) || !yield(one) {
				return
			}
		}
	}
}

// matchesPattern reports whether a text matches a pattern of the schema.
func (c *checker) matchesPattern(expression, text string) bool {
	if !c.chargeBytes(stepCost + len(expression)) {
		return false
	}
	p := c.schema.patterns[expression]
	if p == nil {
		var err error
		p, err = pattern.Translate(expression, "").Compile(patternsMax)
		if c.exhausted = err != nil; !c.chargeBytes(len(expression) * stepCost) { // the survey has parsed it, so err is nil
			return false
		}
		c.schema.patterns[expression] = p
	}
	matched := p.Match(text, &c.meter)
	return c.chargeBytes(0) && matched
}

// push adds a schema to the topmost frame of the stack, which starts at the index `frame`, unless it is nil or there already.
func (c *checker) push(s *node, frame int) {
	if s != nil && s.position <= frame {
		c.stack = append(c.stack, applied{s, s.position})
		s.position = len(c.stack)
	}
}

// validateFrame validates a value and its children against the schemas in the topmost frame, and pops that frame. It
// returns the message for the first mismatch, or "".
func (c *checker) validateFrame(v rawjson.Span, frame int) string {
	c.depth++
	c.expandSubschemas(v, frame)
	text := c.validateValue(v, frame)
	if text == "" && rawjson.IsContainer(c.text[v.Start]) {
		text = c.validateChildren(v, frame)
	}
	for _, a := range c.stack[frame:] {
		a.schema.position = a.previous
	}
	c.stack = c.stack[:frame]
	c.depth--
	return text
}

func (c *checker) isValid(v rawjson.Span, s *node) bool {
	frame := len(c.stack)
	c.push(s, frame)
	c.probes++
	text := c.validateFrame(v, frame)
	c.probes--
	return text == ""
}

// mismatchMessage joins the parts of the message for a mismatch, unless it would be discarded.
func (c *checker) mismatchMessage(parts ...string) string {
	if c.probes > 0 {
		return "is invalid"
	}
	return strings.Join(parts, "")
}

// expandSubschemas adds to a frame every subschema that its schemas apply to the value v itself
// through $ref, allOf, if/then/else or dependencies.
func (c *checker) expandSubschemas(v rawjson.Span, frame int) {
	for i := frame; i < len(c.stack) && c.chargeStep(); i++ {
		s := c.stack[i].schema
		r := s.compiledRule()
		c.push(s.ref, frame)
		c.chargeBytes(len(r.allOf) + len(r.dependencies))
		for _, one := range r.allOf {
			c.push(one, frame)
		}
		if r.condition != nil {
			if c.isValid(v, r.condition) {
				c.push(r.then, frame)
			} else {
				c.push(r.otherwise, frame)
			}
		}
		for _, d := range r.dependencies {
			if c.hasMember(v, d.name) {
				c.push(d.schema, frame)
			}
		}
	}
}

// validateValue validates a value, but not its children. It returns the message for the first mismatch, or "".
func (c *checker) validateValue(v rawjson.Span, frame int) (text string) {
	var first keyword
	cost := stepCost
	if !rawjson.IsContainer(c.text[v.Start]) {
		cost += v.End - v.Start // the bytes of a container are counted in c.children
	}
	for i := frame; i < len(c.stack) && !c.exhausted; i++ {
		for _, k := range c.stack[i].schema.compiledRule().keywords {
			if !c.chargeBytes(cost) {
				return ""
			}
			if text != "" && k.compare(first) >= 0 {
				break
			}
			if found := k.check(c, v); found != "" {
				first, text = k, found
				break
			}
		}
	}
	return text
}

// validateChildren validates the members or items of a value. It returns the message for the first mismatch, or "".
func (c *checker) validateChildren(v rawjson.Span, frame int) string {
	below := len(c.stack)
	for one := range c.children(v) {
		var name []byte
		if one.Name != nil {
			name = unquote(one.Name)
		}
		for i := frame; i < below && c.chargeBytes(stepCost/8+len(name)); i++ {
			switch r := c.stack[i].schema.compiledRule(); {
			case one.Name != nil:
				c.pushForMember(r, name, below)
			case one.Index < len(r.tuple):
				c.push(r.tuple[one.Index], below)
			default:
				c.push(r.otherItems, below)
			}
		}
		if len(c.stack) == below {
			continue
		}
		if text := c.validateFrame(one.Span, below); text != "" {
			if c.probes == 0 {
				c.path = append(c.path, formatPathStep(one))
			}
			return text
		}
	}
	return ""
}

// pushForMember adds the subschemas of r that apply to a member to a frame.
func (c *checker) pushForMember(r *rule, name []byte, frame int) {
	property := r.properties[string(name)]
	c.push(property, frame)
	known := property != nil
	for _, p := range r.patterns {
		if !c.exhausted && c.matchesPattern(p.name, string(name)) {
			c.push(p.schema, frame)
			known = true
		}
	}
	if !known {
		c.push(r.otherProperties, frame)
	}
}

func (c *checker) digest(v rawjson.Span) digest {
	if !c.chargeBytes(stepCost + v.End - v.Start) {
		return digest{}
	}
	d, _ := c.digester.digest(c.rawText(v))
	return d
}

// hasMember reports whether a value is an object with a member of that name.
func (c *checker) hasMember(v rawjson.Span, name string) bool {
	for one := range c.children(v) {
		if one.IsNamed(name) {
			return true
		}
	}
	return false
}

func (c *checker) rawText(v rawjson.Span) []byte { return c.text[v.Start:v.End] }

func (c *checker) countChildren(v rawjson.Span) int {
	n := 0
	for range c.children(v) {
		n++
	}
	return n
}

var identifier = regexp.MustCompile(`^[A-Za-z_$][A-Za-z0-9_$]*$`)

// formatPathStep formats a child as one step in the path of a mismatch, such as .name or [0].
func formatPathStep(one rawjson.Child) string {
	if one.Name == nil {
		return "[" + strconv.Itoa(one.Index) + "]"
	}
	name := rawjson.Unquote(one.Name)
	if identifier.MatchString(name) {
		return "." + name
	}
	return "['" + strings.NewReplacer(`\`, `\\`, "'", `\'`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\f", `\f`).Replace(name) + "']"
}
