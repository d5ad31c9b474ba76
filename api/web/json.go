package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"ringbin/api/internal/syntax"
	"ringbin/api/web/fields"
	"ringbin/api/web/rawjson"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// JSONMax is the largest JSON body of a request, in bytes.
const JSONMax = 64 << 10

// EncodeJSON returns v as compact JSON, without escapes for < > &. It panics if v can't be written.
func EncodeJSON(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic("web: cannot encode the response as JSON: " + err.Error())
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// WriteJSON responds with v as [EncodeJSON]. It keeps a Content-Type that is already set. It always returns
// nil, so that a handler can end with it.
func WriteJSON(w http.ResponseWriter, status int, v any) error {
	body := EncodeJSON(v)
	h := w.Header()
	if h.Get("Content-Type") == "" {
		h.Set("Content-Type", "application/json")
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // an error means that the client is gone, which the server notices too
	return nil
}

// OrNull returns a pointer to v for a response in JSON. For the zero value it returns nil, which becomes
// null.
func OrNull[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// Object is a JSON object that a client sent. Handlers read its members one by one, and then call Err to learn
// which of them were invalid. Names are case-sensitive, and if a name occurs twice, the last value wins. Unknown
// members are ignored, and null is the same as absent.
type Object struct {
	members map[string]json.RawMessage
	asked   map[string]json.RawMessage
	wrong   []Fault // members of the wrong type
	invalid []Fault // integers out of range
}

// ReadJSONObject reads a request's body as one JSON object, whatever its Content-Type. It returns KindTooLarge if
// the body exceeds JSONMax, and KindInvalid if the body is incomplete or not a JSON object. The error has a
// message for the client if the character encoding is wrong, see [fields.JSONToUTF8].
func ReadJSONObject(r *http.Request) (*Object, error) {
	const op = "web.ReadJSONObject"
	if r.ContentLength > JSONMax {
		return nil, tooLargeError(op, JSONMax, r.ContentLength)
	}
	var body []byte
	if r.Body != nil {
		var err error
		text := fields.JSONToUTF8(r.Body, r.Header.Get("Content-Type"))
		if body, err = io.ReadAll(io.LimitReader(text, JSONMax+1)); storage.CodeOf(err) == errcode.InvalidJSON {
			return nil, err
		} else if err != nil {
			return nil, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: err}
		}
	}
	if len(body) > JSONMax {
		return nil, tooLargeError(op, JSONMax, -1)
	}
	return parseObject(body)
}

func tooLargeError(op string, limit, size int64) error {
	details := map[string]any{"max_bytes": limit}
	if size >= 0 {
		details["size_bytes"] = size
	}
	return &storage.Error{Op: op, Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: details}
}

func parseObject(body []byte) (*Object, error) {
	o := &Object{asked: map[string]json.RawMessage{}}
	err := json.Unmarshal(body, &o.members)
	if err == nil && o.members == nil {
		err = errors.New("not a JSON object")
	}
	if err != nil {
		text := "The request body is not a valid JSON object: " + rawjson.ExplainObject(body)
		return nil, &storage.Error{Op: "web.ReadJSONObject", Kind: storage.KindInvalid, Code: errcode.InvalidJSON, Text: text, Err: err}
	}
	return o, nil
}

// member returns the value of a member, or nil if it is absent or null.
func (o *Object) member(name string) json.RawMessage {
	raw := o.members[name]
	if len(raw) == 0 || string(raw) == "null" {
		return nil
	}
	o.asked[name] = raw
	return raw
}

func decodeMember[T any](o *Object, name, want string) *T {
	raw := o.member(name)
	if raw == nil {
		return nil
	}
	v := new(T)
	if err := json.Unmarshal(raw, v); err != nil {
		o.wrong = append(o.wrong, Fault{name, want})
		return nil
	}
	return v
}

// Has reports whether a member is there and not null.
func (o *Object) Has(name string) bool { return o.member(name) != nil }

// StringMember returns a string member, or nil if it is absent.
func (o *Object) StringMember(name string) *string {
	return decodeMember[string](o, name, "must be a string")
}

// BoolMember returns a boolean member, or nil if it is absent.
func (o *Object) BoolMember(name string) *bool {
	return decodeMember[bool](o, name, "must be true or false")
}

// StringListMember returns a member that is a list of strings, or nil if it is absent.
func (o *Object) StringListMember(name string) *[]string {
	const want = "must be a list of strings"
	items := decodeMember[[]*string](o, name, want)
	if items == nil {
		return nil
	}
	list := make([]string, 0, len(*items))
	for _, s := range *items {
		if s == nil {
			o.wrong = append(o.wrong, Fault{name, want})
			return nil
		}
		list = append(list, *s)
	}
	return &list
}

// IntMember returns an integer member, or nil if it is absent. For a number like 1.0 or 1e2 it records an error for
// o.Err.
func (o *Object) IntMember(name string) *int64 {
	raw := o.member(name)
	if raw == nil {
		return nil
	}
	if !syntax.ConsistsOf(strings.TrimPrefix(string(raw), "-"), syntax.Digits) {
		o.wrong = append(o.wrong, Fault{name, "must be an integer"})
		return nil
	}
	v, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil {
		o.invalid = append(o.invalid, Fault{name, "out of range"})
		return nil
	}
	return &v
}

// Err returns an error that lists the invalid members among those read so far, or nil. If some have the wrong
// type, it lists only those. Otherwise it lists the integers that are out of range.
func (o *Object) Err() error {
	if err := InvalidFieldsError("web.Err", errcode.InvalidJSON, o.wrong...); err != nil {
		return err
	}
	return InvalidFieldsError("web.Err", errcode.InvalidParameter, o.invalid...)
}

// CanonicalJSON returns the members that the handler has read so far, as JSON with a fixed order and spacing.
// Handlers use it to find out whether two requests with the same Idempotency-Key are equal.
func (o *Object) CanonicalJSON() string {
	plain := make(map[string]any, len(o.asked))
	for name, raw := range maps.All(o.asked) {
		dec := json.NewDecoder(bytes.NewReader(raw))
		dec.UseNumber()
		var v any
		if err := dec.Decode(&v); err != nil {
			v = string(raw) // it was parsed before: not reached
		}
		plain[name] = v
	}
	b, err := json.Marshal(plain)
	if err != nil {
		panic("web: parsed JSON can't be written: " + err.Error())
	}
	return string(b)
}

// Members returns all members, for a handler that does not know their names in advance.
func (o *Object) Members() map[string]json.RawMessage { return o.members }
