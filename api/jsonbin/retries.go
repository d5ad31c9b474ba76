package jsonbin

import (
	"cmp"
	"strings"

	"ringbin/api/internal/retries"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// optionHeaders are the headers that decide what a write does.
var optionHeaders = []string{
	"X-Bin-Name", "X-Bin-Private", "X-Bin-Versioning", "X-Collection-Id", "X-Collection-Name", "X-Schema-Doc-Id", "X-Schema-Doc-Name",
	"X-Preserve-Latest", "If-Match", "If-None-Match", "If-Unmodified-Since",
}

// once calls write, unless the authorized request repeats one that has succeeded. content stands for the body.
func (c *call) once(content []byte, write func() error) (*state.Replay, error) {
	if err := c.acceptIdempotencyKey(); err != nil {
		return nil, err
	}
	fields := []string{c.r.Method, strings.TrimSuffix(c.r.URL.Path, "/")}
	for _, name := range optionHeaders {
		for _, value := range c.r.Header.Values(name) {
			fields = append(fields, name, value)
		}
	}

	first, err := retries.Once(c.s, c.w, c.r, state.Request{Fields: fields, Content: content}, write)
	if storage.CodeOf(err) == errcode.AuthRevoked {
		return nil, c.caller.KeyError(err)
	}
	return first, err
}

// acceptIdempotencyKey adds the header to the request's context. A key without a right to a public bin is no credential.
func (c *call) acceptIdempotencyKey() (err error) {
	credential := ""
	if c.caller.Account != "" {
		credential = cmp.Or(c.header("X-Master-Key"), c.header("X-Access-Key"))
	}
	c.r, err = retries.WithKey(c.r, c.caller, credential)
	return err
}

// replayedBin returns the bin that an earlier request has created.
func (c *call) replayedBin(first *state.Replay, name, collection string) meta.Bin {
	return meta.Bin{
		ID: first.BinID(), Account: c.caller.Account, Name: name, Collection: collection,
		Private: first.Private, Revision: first.Revision, Created: first.Created,
	}
}

// replayedUpdate returns the update that an earlier request has made.
func replayedUpdate(id string, first *state.Replay) meta.BinUpdate {
	return meta.BinUpdate{Bin: meta.Bin{ID: id, Private: first.Private, Revision: first.Revision}, Version: first.Version}
}
