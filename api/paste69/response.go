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

// responseBuilder builds a JSON response in which each member appears twice: inside the object "data", and at the
// top level, as in {"data": {"id": 1}, "id": 1}. Some members have different values in the two places.
type responseBuilder struct {
	data, flat object
	base       string
	absolute   bool // URLs in data are absolute, too
}

// newResponse returns an empty builder for the JSON response to this request. URLs inside the response's "data"
// object are relative, unless the request came in on an alias route (an alternative path of an endpoint).
func (c *call) newResponse() *responseBuilder {
	return &responseBuilder{base: c.baseURL(), absolute: c.alias}
}

// newSibling returns an empty response builder with the same URL settings as u. It is used to build one item of a list.
func (u *responseBuilder) newSibling() *responseBuilder {
	return &responseBuilder{base: u.base, absolute: u.absolute}
}

// add adds a member to the JSON response twice, with the same value: inside its "data" object and at its top level.
func (u *responseBuilder) add(name string, value any) { u.addWithSeparateValues(name, value, value) }

// addWithSeparateValues adds a member to the JSON response twice, with different values: the argument `data` inside
// the response's "data" object, and the argument `flat` at its top level.
func (u *responseBuilder) addWithSeparateValues(name string, data, flat any) {
	u.data = append(u.data, member{name, data})
	u.flat = append(u.flat, member{name, flat})
}

// addURL adds a member whose value is the URL of a path on this server. The copy at the top level of
// the response is always absolute. The copy inside the "data" object may be relative; see dataURL.
func (u *responseBuilder) addURL(name, path string) {
	u.addWithSeparateValues(name, u.dataURL(path), u.base+path)
}

// dataURL returns the URL of path for the response's "data" object: absolute if u.absolute is set, otherwise relative.
func (u *responseBuilder) dataURL(path string) string {
	if u.absolute {
		return u.base + path
	}
	return path
}

// renderDataAndFlatItems renders a list twice, because a response repeats its members inside its "data" object and
// at its top level. It calls add once per item to fill in both renderings of that item.
func renderDataAndFlatItems[T any](u *responseBuilder, all []T, add func(*responseBuilder, T)) (data, flat []object) {
	data, flat = []object{}, []object{}
	for _, v := range all {
		one := u.newSibling()
		add(one, v)
		data, flat = append(data, one.data), append(flat, one.flat)
	}
	return data, flat
}

// sendSuccess writes a JSON success response that has the members of u twice: inside "data" and at the top
// level. It omits an empty message. Responses may hold private data or secrets, so it forbids caching.
func (c *call) sendSuccess(u *responseBuilder, message string) error {
	out := object{{"success", true}}
	if message != "" {
		out = append(out, member{"message", message})
	}
	out = append(out, member{"data", u.data})
	return c.respondWithJSONObject(append(out, u.flat...))
}

// respondWithMessage responds with success and a message, but no data.
func (c *call) respondWithMessage(message string) error {
	return c.respondWithJSONObject(object{{"success", true}, {"message", message}})
}

func (c *call) respondWithJSONObject(o object) error {
	c.setPrivateHeaders()
	return web.WriteJSON(c.w, http.StatusOK, o)
}

// setPrivateHeaders sets the headers of answers that hold private data or secrets.
func (c *call) setPrivateHeaders() {
	h := c.w.Header()
	h.Set("Cache-Control", "private, no-store")
	h.Set("Referrer-Policy", "no-referrer")
}

// formatTime formats a time in UTC, in whole seconds.
func formatTime(ms int64) string {
	return time.UnixMilli(ms).UTC().Truncate(time.Second).Format(time.RFC3339)
}

// formatTimeOrNull formats a time like stamp. It returns nil, which becomes null, for 0, because 0 means
// that there is no time.
func formatTimeOrNull(ms int64) any {
	if ms == 0 {
		return nil
	}
	return formatTime(ms)
}
