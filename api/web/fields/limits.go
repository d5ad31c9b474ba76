package fields

import (
	"errors"
	"fmt"

	"ringbin/api/web/rawjson"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// limitError is the cause of the error for a body that may be well-formed, but exceeds a limit of its reader.
type limitError string

// Error returns the message for clients.
func (e limitError) Error() string { return string(e) }

// exceededError returns the error for a body above a limit. The text names the limit and the next step.
func exceededError(format string, args ...any) error {
	cause := limitError(fmt.Sprintf(format, args...))
	return &storage.Error{Op: "fields.exceededError", Kind: storage.KindInvalid, Code: errcode.InvalidBody, Text: WithAdvice(invalidBody, cause), Err: cause}
}

// ExceedsLimit reports whether a body was refused for a limit of its reader. The error then has a text for clients.
func ExceedsLimit(err error) bool {
	_, ok := errors.AsType[limitError](err)
	return ok
}

func tooManyPartsError() error {
	return exceededError("a form can have at most %d parts. Send fewer in one request", PartsMax)
}

func longPartHeadersError() error {
	return exceededError("the headers of a form's part can have at most %d KiB. Shorten them", partHeaderMax>>10)
}

func longValueError(name string) error {
	return exceededError("the field %.64q can have at most %d KiB. Shorten it", name, ValueMax>>10)
}

func tooManyMembersError() error {
	return exceededError("a JSON object with fields can have at most %d members. Remove the unused ones", membersMax)
}

func tooDeepError() error {
	return exceededError("JSON with fields can be nested at most %d levels deep. Remove the nested members", rawjson.DepthMax)
}
