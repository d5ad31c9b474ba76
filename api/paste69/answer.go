package paste69

import (
	"bytes"
	"encoding/json"
	"net/http"
	"time"

	"ringbin/api/web"
)

// object is a JSON object with ordered members.
type object []member

type member struct {
	name  string
	value any
}

// MarshalJSON writes the members in order.
func (o object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	b.WriteByte('{')
	for i, m := range o {
		if i > 0 {
			b.WriteByte(',')
		}
		if err := enc.Encode(m.name); err != nil {
			return nil, err
		}
		b.WriteByte(':')
		if err := enc.Encode(m.value); err != nil {
			return nil, err
		}
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// union is an answer that has each member twice, under the same name: inside the JSON object
// "data", and at the top level (flat). Some members have different values in the two places.
type union struct {
	data, flat object
	base       string
	absolute   bool // URLs in data are absolute, too
}

// union returns an empty union. URLs in data are relative on main routes. They are absolute on
// alias routes, which are alternative paths of the same endpoints.
func (c *call) union() *union { return &union{base: c.base(), absolute: c.alias} }

// like returns another empty union for the same request, for an item of a list.
func (u *union) like() *union { return &union{base: u.base, absolute: u.absolute} }

// put adds a member with the same value in "data" and at the top level.
func (u *union) put(name string, value any) { u.split(name, value, value) }

// split adds a member with one value in "data" and another one at the top level.
func (u *union) split(name string, data, flat any) {
	u.data = append(u.data, member{name, data})
	u.flat = append(u.flat, member{name, flat})
}

// link adds a member whose value is a URL of this server. At the top level the URL is always absolute.
func (u *union) link(name, path string) { u.split(name, u.inData(path), u.base+path) }

// inData returns a URL of this server in the form that the object "data" uses: relative or absolute.
func (u *union) inData(path string) string {
	if u.absolute {
		return u.base + path
	}
	return path
}

// items renders a list twice: for the object "data", and for the top level of the answer. It calls
// add for each item, to put the item's members into a union.
func items[T any](u *union, all []T, add func(*union, T)) (data, flat []object) {
	data, flat = []object{}, []object{}
	for _, v := range all {
		one := u.like()
		add(one, v)
		data, flat = append(data, one.data), append(flat, one.flat)
	}
	return data, flat
}

// send answers with the members of u, both inside "data" and at the top level. The argument
// `message` may be empty. Answers hold private data or secrets, so caches must not store them.
func (c *call) send(u *union, message string) error {
	out := object{{"success", true}}
	if message != "" {
		out = append(out, member{"message", message})
	}
	out = append(out, member{"data", u.data})
	return c.sendObject(append(out, u.flat...))
}

// done answers with success and a message, but no data.
func (c *call) done(message string) error {
	return c.sendObject(object{{"success", true}, {"message", message}})
}

func (c *call) sendObject(o object) error {
	c.secretHeaders()
	return web.WriteJSON(c.w, http.StatusOK, o)
}

// secretHeaders sets the headers of answers that hold private data or secrets.
func (c *call) secretHeaders() {
	h := c.w.Header()
	h.Set("Cache-Control", "private, no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Robots-Tag", "noindex")
}

// stamp formats a time in UTC, in whole seconds.
func stamp(ms int64) string {
	return time.UnixMilli(ms).UTC().Truncate(time.Second).Format(time.RFC3339)
}

// stampOrNull formats a time like stamp. It returns nil, which becomes null, for 0, because 0 means
// that there is no time.
func stampOrNull(ms int64) any {
	if ms == 0 {
		return nil
	}
	return stamp(ms)
}
