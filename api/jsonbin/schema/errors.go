package schema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The errors of Check and Compile wrap one of these.
var (
	ErrInvalid   = errors.New("the schema is invalid, unsupported or too costly")
	ErrRemoteRef = errors.New("a $ref leaves the schema")
)

// locationMax limits the characters of the location in an error, because names can be as long as the schema.
const locationMax = 500

// refusalError says where and why a schema is refused.
type refusalError struct {
	kind error
	text string
}

// Error returns the location and the reason, such as "#/properties/age/minimum: must be a number".
func (e *refusalError) Error() string { return e.text }

// Unwrap returns ErrInvalid or ErrRemoteRef.
func (e *refusalError) Unwrap() error { return e.kind }

func newRefusalError(kind error, at *node, reason string) error {
	return &refusalError{kind, fmt.Sprintf("%.*s: %s", locationMax, at.location(), reason)}
}

var escapeToken = strings.NewReplacer("~", "~0", "/", "~1")

// location returns the JSON pointer of a node, in the form that $ref uses.
func (n *node) location() string {
	var tokens []string
	for ; n.parent != nil; n = n.parent {
		if i := slices.Index(n.parent.items, n); i >= 0 {
			tokens = append(tokens, strconv.Itoa(i))
		} else {
			tokens = append(tokens, escapeToken.Replace(n.name))
		}
	}
	tokens = append(tokens, "#")
	slices.Reverse(tokens)
	return strings.Join(tokens, "/")
}

// excerpt returns the beginning of a node's text, for a message.
func (n *node) excerpt() string { return fmt.Sprintf("%.100s", n.text) }
