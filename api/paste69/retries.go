package paste69

import (
	"fmt"

	"ringbin/api/internal/retries"
	"ringbin/node/service/pastes"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// acceptIdempotencyKey prepares [call.once]. deleteKey is the one that authorizes the write, if any.
func (c *call) acceptIdempotencyKey(deleteKey string) (err error) {
	credential := deleteKey
	if c.caller.Account != "" {
		credential += c.apiKey()
	}
	c.r, err = retries.WithKey(c.r, c.caller, credential)
	return err
}

// once calls write, unless the request repeats one that has succeeded. The fields describe the request as parsed, because
// clients draw a new multipart boundary for each attempt.
func (c *call) once(fields []string, write func() error) (*state.Replay, error) {
	return retries.Once(c.service(), c.w, c.r, state.Request{Fields: fields}, write)
}

// changeOnce is [call.once] for the change of an item. For a retry, it returns the item as it is now, from `find`.
func changeOnce[T meta.Paste | meta.Link](c *call, fields []string, change, find func() (T, error)) (item T, err error) {
	if err := c.acceptIdempotencyKey(c.deleteKeyFromRequest()); err != nil {
		return item, err
	}
	first, err := retries.Once(c.service(), c.w, c.r, state.Request{Fields: fields, Withdraws: true}, func() (err error) {
		item, err = change()
		return err
	})
	if first != nil {
		return find()
	}
	return item, err
}

func describeExpiry(e pastes.Expiry) string { return fmt.Sprint(e.Never, e.At, e.Months, e.Seconds) }

// describeChange describes a field that is nil if it stays unchanged.
func describeChange(value *string) string {
	if value == nil {
		return ""
	}
	return "=" + *value
}
