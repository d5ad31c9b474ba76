package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func malformedError(element, want string) error {
	return storage.Invalid("policy.parse", errcode.MalformedPolicy, element, want)
}

func unsupportedError(what string) error {
	return &storage.Error{Op: "policy.parse", Kind: storage.KindInvalid, Code: errcode.NotImplemented, Field: what}
}

// TooLargeError returns the error for a text above [access.PolicyBytesMax].
func TooLargeError() error { return malformedError("Policy", "must not exceed 20 KiB") }

// detailPlace is the key in an error's details for the statement and the line that it is about.
const detailPlace = " place"

// atStatement adds to an error where in the text its statement begins.
func atStatement(err error, text []byte, number int) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}
	if e.Details == nil {
		e.Details = map[string]any{}
	}
	e.Details[detailPlace] = fmt.Sprintf("Statement %d, from line %d: ", number, lineOfStatement(text, number))
	return e
}

// lineOfStatement returns the line on which a statement begins in a policy with valid syntax.
func lineOfStatement(text []byte, number int) int {
	var top struct{ Statement json.RawMessage }
	var all []json.RawMessage
	_ = json.Unmarshal(text, &top) // the syntax is valid
	if json.Unmarshal(top.Statement, &all) != nil {
		all = []json.RawMessage{top.Statement}
	}
	start, end := 0, bytes.Index(text, top.Statement)
	for _, statement := range all[:number] {
		start = end + bytes.Index(text[end:], statement)
		end = start + len(statement)
	}
	return 1 + bytes.Count(text[:start], []byte("\n"))
}

// Describe gives an error about a policy a text that names its place. It returns other errors unchanged.
func Describe(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || e.Code != errcode.NotImplemented && e.Code != errcode.MalformedPolicy && e.Code != errcode.InvalidGrants {
		return err
	}
	text, _ := e.Details[detailPlace].(string)
	switch {
	case e.Text != "":
		text += e.Text
	case e.Code == errcode.NotImplemented:
		text += "ringbin does not support " + e.Field
	default:
		text += fmt.Sprintf("%s: %v", e.Field, e.Details[e.Field])
	}
	return &storage.Error{Op: e.Op, Kind: storage.KindInvalid, Code: errcode.InvalidParameter, Text: text}
}

// value is compact JSON, or nil for a missing element.
type value []byte

type member struct {
	name  string
	value value
}

// items returns the elements of an array. It treats any other value as an array of one.
func (v value) items() (all []value) {
	if len(v) == 0 {
		return nil
	}
	if v[0] != '[' {
		return []value{v}
	}
	for item := range rawjson.Children(v, rawjson.Span{End: len(v)}) {
		all = append(all, v[item.Start:item.End])
	}
	return all
}

// texts returns the values of an element, which must be a string or an array of strings.
func (v value) texts(element string) (all []string, err error) {
	for _, item := range v.items() {
		if item[0] != '"' {
			return nil, malformedError(element, "must be a string or an array of strings")
		}
		all = append(all, rawjson.Unquote(item))
	}
	if len(all) == 0 {
		return nil, malformedError(element, "is missing")
	}
	return all, nil
}

// members returns the members of an object in their order. It refuses a repeated name, which readers resolve differently.
func (v value) members(element string) (all []member, err error) {
	if len(v) == 0 || v[0] != '{' {
		return nil, malformedError(element, "must be a JSON object")
	}
	seen := map[string]bool{}
	for m := range rawjson.Children(v, rawjson.Span{End: len(v)}) {
		name := rawjson.Unquote(m.Name)
		if seen[strings.ToLower(name)] {
			return nil, malformedError(name, "must not occur twice")
		}
		all, seen[strings.ToLower(name)] = append(all, member{name, v[m.Start:m.End]}), true
	}
	return all, nil
}

// elements returns the members of an object by name, and refuses those that are not `known`.
func (v value) elements(element string, known ...string) (map[string]value, error) {
	members, err := v.members(element)
	all := map[string]value{}
	for _, m := range members {
		switch {
		case slices.Contains([]string{"NotPrincipal", "NotAction", "NotResource"}, m.name):
			return nil, unsupportedError(m.name + " in a policy")
		case !slices.Contains(known, m.name):
			return nil, malformedError(m.name, "is not an element of "+element)
		}
		all[m.name] = m.value
	}
	return all, err
}
