package jsonpath

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringbin/api/jsonbin/internal/pattern"
)

// Parse parses a path. A path without a leading $ starts at the root, too. All errors
// are ErrPath.
func Parse(path string) (*Path, error) {
	if path == "" || utf8.RuneCountInString(path) > charsMax || !utf8.ValidString(path) {
		return nil, pathError(fmt.Sprintf("a path must have 1 to %d characters in UTF-8", charsMax))
	}

	p := &pathParser{rest: path}
	hasRoot := p.consume("$")
	beginsWithStep := strings.HasPrefix(path, ".") || strings.HasPrefix(path, "[")
	if !hasRoot && !beginsWithStep {
		p.rest = "." + path
	}

	var steps []step
	for p.rest != "" {
		before := path[:max(0, len(path)-len(p.rest))]
		s, err := p.parseStep()
		if err != nil {
			return nil, fmt.Errorf("in the step at character %d: %w", utf8.RuneCountInString(before)+1, err)
		}
		steps = append(steps, s)
	}
	return &Path{steps, pattern.Memory(p.cost.size)}, nil
}

// pathParser holds the rest of a path that is not parsed yet.
type pathParser struct {
	rest string
	cost regexpCost
}

// consume consumes token if it comes next, and reports whether it did.
func (p *pathParser) consume(token string) bool {
	var ok bool
	p.rest, ok = strings.CutPrefix(p.rest, token)
	return ok
}

func (p *pathParser) skipBlanks() { p.rest = strings.TrimLeft(p.rest, " \t") }

func (p *pathParser) parseStep() (step, error) {
	s := step{isDeep: p.consume("..")}
	afterDot := s.isDeep || p.consume(".")
	allowsBrackets := s.isDeep || !afterDot

	if allowsBrackets && p.consume("[") {
		err := p.parseBrackets(&s)
		return s, err
	}
	if afterDot && p.consume("*") {
		s.selectors = []selector{wildcard{}}
		return s, nil
	}

	name := word.FindString(p.rest)
	if !afterDot || name == "" {
		return s, pathError("expected .name, .* or [")
	}
	p.rest = p.rest[len(name):]
	s.selectors = []selector{nameSelector(name, s.isDeep)}
	return s, nil
}

// word matches an unquoted member name at the start of a string.
var word = regexp.MustCompile(`^[a-zA-Z0-9_$\-\x{80}-\x{10ffff}]+`)

func nameSelector(name string, isDeep bool) selector {
	if isDeep {
		return deepName(name)
	}
	return property(name)
}

// parseBrackets reads the selectors of a step up to the closing bracket.
func (p *pathParser) parseBrackets(s *step) error {
	for {
		p.skipBlanks()
		one, err := p.parseSelector()
		if err != nil {
			return err
		}
		s.selectors = append(s.selectors, one)

		p.skipBlanks()
		if p.consume("]") {
			break
		}
		if !p.consume(",") {
			return pathError("expected , or ]")
		}
	}

	if name, ok := s.selectors[0].(property); ok && len(s.selectors) == 1 {
		s.selectors[0] = nameSelector(string(name), s.isDeep)
	}
	return nil
}

func (p *pathParser) parseSelector() (selector, error) {
	switch {
	case p.consume("*"):
		return wildcard{}, nil
	case p.consume("?("):
		s, err := p.parseScript()
		return filter{s}, err
	case p.consume("("):
		s, err := p.parseScript()
		return computed{s}, err
	}

	if text := quoted.FindString(p.rest); text != "" {
		p.rest = p.rest[len(text):]
		return property(text[1 : len(text)-1]), nil
	}

	end := strings.IndexAny(p.rest, ",]")
	if end < 0 {
		return nil, pathError("a [ is not closed")
	}
	text := strings.TrimRight(p.rest[:end], " \t")
	p.rest = p.rest[end:]

	if index, ok := parseInteger(text); ok {
		return item(index), nil
	}
	if strings.Contains(text, ":") {
		return parseSlice(text)
	}
	isName := text != "" && word.FindString(text) == text && !strings.Contains("-0123456789", text[:1])
	if !isName {
		return nil, pathError("expected an index, a slice, a quoted name, * or ?(filter)")
	}
	return property(text), nil
}

// parseScript parses the JavaScript expression inside [(...)] or [?(...)]. The expression ends at the first ")]".
func (p *pathParser) parseScript() (script, error) {
	source, rest, ok := strings.Cut(p.rest, ")]")
	if !ok {
		return script{}, pathError("a filter must end in )]")
	}
	p.rest = "]" + rest
	return parseScript(source, &p.cost)
}

// quoted matches a member name in quotes. Like the npm package jsonpath, the parser does not decode its escapes.
var quoted = regexp.MustCompile(`^('([^'\\]|\\['bfnrt/\\]|\\u[a-fA-F0-9]{4})*'|"([^"\\]|\\["bfnrt/\\]|\\u[a-fA-F0-9]{4})*")`)

// indexMax caps the magnitude of integers in a JSONPath, so that adding them never overflows. The
// cap changes no result, because no array is that long.
const indexMax = 1 << 53

var integer = regexp.MustCompile(`^-?(0|[1-9][0-9]*)$`)

func parseInteger(text string) (int, bool) {
	if !integer.MatchString(text) {
		return 0, false
	}
	n, _ := strconv.Atoi(text) // on overflow, Atoi returns the largest or smallest int
	return min(max(n, -indexMax), indexMax), true
}

const errSlice pathError = "a slice is start:end:step with integers, and its step cannot be 0"

// parseSlice parses an array slice, start:end:step. Each of the three numbers may be missing.
func parseSlice(text string) (selector, error) {
	parts := strings.Split(text, ":")
	if len(parts) > 3 {
		return nil, errSlice
	}

	var bounds [3]*int
	for i, part := range parts {
		part = strings.Trim(part, " \t")
		if part == "" {
			continue
		}
		n, ok := parseInteger(part)
		if !ok {
			return nil, errSlice
		}
		bounds[i] = &n
	}

	s := slice{first: bounds[0], last: bounds[1], gap: 1}
	if bounds[2] != nil {
		s.gap = *bounds[2]
	}
	if s.gap == 0 {
		return nil, errSlice
	}
	return s, nil
}
