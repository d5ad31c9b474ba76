package pastewizard

import (
	"fmt"

	"ringbin/api/internal/retries"
	"ringbin/api/web"
	"ringbin/node/service/state"
)

// optionFields are the fields beside the content that decide what a write to a paste does.
var optionFields = []fieldName{"hash", "title", "language", "privacy", "expiry", "password", "clear_password", "burn_after_read", "highlight"}

// once calls write, unless the request repeats one that has succeeded.
func (c *call) once(content []byte, write func() error) (*state.Replay, error) {
	credential, err := c.credential()
	if err != nil {
		return nil, err
	}
	if c.r, err = retries.WithKey(c.r, c.caller, credential); err != nil {
		return nil, err
	}

	q := state.Request{Fields: []string{c.endpoint.name}, Content: content}
	for _, name := range optionFields {
		v := c.fields[name]
		q.Fields = append(q.Fields, fmt.Sprintf("%d %s%s", v.kind, v.text, []byte(v.raw)))
	}
	return retries.Once(c.service(), c.w, c.r, q, write)
}

// credential returns the key or token of an authenticated request.
func (c *call) credential() (string, error) {
	if key := web.AccountKey(c.r); key != "" {
		return key, nil
	}
	return c.token()
}
