package jsonbin

import (
	"bytes"
	"errors"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// readBody reads the whole request body, of at most limit bytes, as UTF-8 text. The argument `name` is the noun, such
// as "Record", in the error message for a larger body. release frees the memory of the body and is never nil.
func (c *call) readBody(name string, limit int64) (body []byte, release func(), err error) {
	body, release, err = web.ReadJSON(c.r, limit, web.OneCopy)
	return body, release, rewordBodyError(err, name)
}

// rewordBodyError gives an error from reading a request body the wording of the JSONBin API. The argument
// `name` is the noun, such as "Record", in the error message for a body that is too large.
func rewordBodyError(err error, name string) error {
	e, ok := errors.AsType[*storage.Error](err)
	switch {
	case !ok:
	case e.Kind == storage.KindTooLarge:
		e.Field = name
	case e.Code == errcode.IncompleteBody:
		e.Text = invalidJSON + ": the request body is incomplete"
	}
	return err
}

// isBlank reports whether a body has only white space.
func isBlank(body []byte) bool { return len(bytes.Trim(body, " \t\r\n")) == 0 }
