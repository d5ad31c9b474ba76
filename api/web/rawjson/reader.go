package rawjson

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// Errors of a [Reader].
var (
	// ErrBlank means that a text has only white space.
	ErrBlank = errors.New("no JSON")
	// ErrInvalid means that a text is not one object or array of valid JSON in UTF-8.
	ErrInvalid = errors.New("invalid JSON")
	// ErrTooDeep means that a text is nested more than DepthMax deep.
	ErrTooDeep = errors.New("JSON is nested too deep")
)

var errTruncated = fmt.Errorf("%w: it ends too early", ErrInvalid)

// Reader is the streaming form of [Compact]. It removes insignificant white space, and returns
// ErrInvalid or ErrTooDeep at the first byte that makes the text invalid. The text is valid only if
// Read has returned io.EOF. A Reader needs little memory, however long the strings are.
type Reader struct {
	r      io.Reader
	next   int    // one of the states below
	open   []byte // the containers around the current value, each as { or [
	isName bool   // the current string is the name of a member
	hex    int    // hexadecimal digits that an escape still lacks
	word   string // letters that true, false or null still lacks
	err    error

	// For Explain: the position of the last byte that was scanned, and that byte if it was unexpected.
	lines, column int
	last          byte
}

// NewReader returns a Reader of the text in r.
func NewReader(r io.Reader) *Reader {
	return &Reader{r: transform.NewReader(r, encoding.UTF8Validator)}
}

// The parser states for Reader.next. The comment on each says what may come next in the text.
const (
	beforeText   = iota // the outermost container
	beforeValue         // a value
	beforeItem          // the first item of an array, or its end
	beforeName          // the name of a member
	beforeMember        // the name of the first member, or the end of the object
	beforeColon         // the colon after a name
	afterValue          // a comma, or the end of the container
	afterText           // nothing but white space
	inString            // a character, or the quote at the end
	inEscape            // the character after a backslash
	inHex               // a hexadecimal digit of an escape
	inWord              // a letter of true, false or null

	// The states inside a number, each with what may come next. The number may end in afterZero or a later state.
	afterMinus // the first digit
	afterPoint // the first digit of the fraction
	afterE     // a sign, or the first digit of the exponent
	afterSign  // the first digit of the exponent
	afterZero  // a point or an exponent
	inInteger  // a digit, a point or an exponent
	inFraction // a digit or an exponent
	inExponent // a digit
)

// Read implements io.Reader.
func (c *Reader) Read(p []byte) (int, error) {
	for c.err == nil && len(p) > 0 {
		n, err := c.r.Read(p)
		kept := 0
		for _, b := range p[:n] {
			if utf8.RuneStart(b) {
				c.column++
			}
			if c.next == inString && b >= ' ' && b != '"' && b != '\\' { // fast path for plain string bytes
				p[kept] = b
				kept++
				continue
			}
			significant, bad := c.scanByte(b)
			if bad != nil {
				c.last, err = b, bad
				break
			}
			if significant {
				p[kept] = b
				kept++
			} else if b == '\n' {
				c.lines, c.column = c.lines+1, 0
			}
		}
		switch c.err = err; {
		case errors.Is(err, io.EOF):
			c.err = c.eofError(err)
		case errors.Is(err, encoding.ErrInvalidUTF8):
			c.err = fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		if kept > 0 {
			return kept, nil
		}
	}
	return 0, c.err
}

// eofError returns the error for Read to report when the input ends: the argument `eof` if the JSON is complete, and
// ErrBlank or ErrInvalid otherwise.
func (c *Reader) eofError(eof error) error {
	switch c.next {
	case afterText:
		return eof
	case beforeText:
		return ErrBlank
	}
	return errTruncated
}

func isSpace(b byte) bool { return b == ' ' || b == '\t' || b == '\n' || b == '\r' }

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

func isHex(b byte) bool { return isDigit(b) || b >= 'a' && b <= 'f' || b >= 'A' && b <= 'F' }

// scanByte reads one byte. significant is false for white space between tokens.
func (c *Reader) scanByte(b byte) (significant bool, err error) {
	if c.next >= afterMinus {
		if c.scanNumber(b) {
			return true, nil
		}
		if c.next >= afterZero {
			c.next = afterValue // b comes after the number
		}
	}
	var ok bool
	switch c.next {
	case inString:
		ok = c.scanCharacter(b)
	case inEscape:
		ok = c.scanEscape(b)
	case inHex:
		if c.hex--; c.hex == 0 {
			c.next = inString
		}
		ok = isHex(b)
	case inWord:
		ok = b == c.word[0]
		if c.word = c.word[1:]; c.word == "" {
			c.next = afterValue
		}
	default:
		if isSpace(b) && c.next < afterMinus {
			return false, nil
		}
		ok = c.scanToken(b)
	}
	switch {
	case !ok:
		return false, fmt.Errorf("%w: unexpected byte %#x", ErrInvalid, b)
	case len(c.open) > DepthMax:
		return false, ErrTooDeep
	}
	return true, nil
}

// scanToken handles the first byte of a JSON token. It returns false if the grammar does not allow that token here.
func (c *Reader) scanToken(b byte) bool {
	switch c.next {
	case beforeText:
		return IsContainer(b) && c.scanValue(b)
	case beforeItem:
		return b == ']' && c.scanClose(b) || c.scanValue(b)
	case beforeValue:
		return c.scanValue(b)
	case beforeMember:
		return b == '}' && c.scanClose(b) || c.beginMemberName(b)
	case beforeName:
		return c.beginMemberName(b)
	case beforeColon:
		c.next = beforeValue
		return b == ':'
	case afterValue:
		if b != ',' {
			return c.scanClose(b)
		}
		c.next = beforeValue
		if c.open[len(c.open)-1] == '{' {
			c.next = beforeName
		}
		return true
	}
	return false // after the text, or in a number that is not complete
}

func (c *Reader) beginMemberName(b byte) bool {
	c.next, c.isName = inString, true
	return b == '"'
}

// scanClose reads the end of the innermost container.
func (c *Reader) scanClose(b byte) bool {
	last := len(c.open) - 1
	closing := byte('}')
	if c.open[last] == '[' {
		closing = ']'
	}
	if c.open, c.next = c.open[:last], afterValue; last == 0 {
		c.next = afterText
	}
	return b == closing
}

// scanValue reads the first byte of a value.
func (c *Reader) scanValue(b byte) bool {
	switch {
	case b == '{':
		c.open, c.next = append(c.open, b), beforeMember
	case b == '[':
		c.open, c.next = append(c.open, b), beforeItem
	case b == '"':
		c.next, c.isName = inString, false
	case b == '-':
		c.next = afterMinus
	case b == '0':
		c.next = afterZero
	case isDigit(b):
		c.next = inInteger
	case b == 't':
		c.next, c.word = inWord, "true"[1:]
	case b == 'f':
		c.next, c.word = inWord, "false"[1:]
	case b == 'n':
		c.next, c.word = inWord, "null"[1:]
	default:
		return false
	}
	return true
}

// scanNumber reads a further byte of a number. It returns false if b does not belong to the number.
func (c *Reader) scanNumber(b byte) bool {
	at := c.next
	switch {
	case at == afterMinus && b == '0':
		c.next = afterZero
	case at == afterMinus && isDigit(b):
		c.next = inInteger
	case at == afterPoint && isDigit(b):
		c.next = inFraction
	case (at == afterE || at == afterSign) && isDigit(b):
		c.next = inExponent
	case at == afterE && (b == '+' || b == '-'):
		c.next = afterSign
	case (at == afterZero || at == inInteger) && b == '.':
		c.next = afterPoint
	case (at == afterZero || at == inInteger || at == inFraction) && (b == 'e' || b == 'E'):
		c.next = afterE
	default:
		return at > afterZero && isDigit(b) // one more digit of the same part
	}
	return true
}

// scanCharacter reads a byte of a string.
func (c *Reader) scanCharacter(b byte) bool {
	switch {
	case b == '\\':
		c.next = inEscape
	case b == '"' && c.isName:
		c.next = beforeColon
	case b == '"':
		c.next = afterValue
	}
	return b >= ' '
}

// scanEscape reads the character after a backslash.
func (c *Reader) scanEscape(b byte) bool {
	if b == 'u' {
		c.next, c.hex = inHex, 4
		return true
	}
	c.next = inString
	return strings.IndexByte(`"\/bfnrt`, b) >= 0
}
