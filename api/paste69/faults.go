package paste69

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Texts of errors. Clients may compare them, so they must not change.
const (
	textTooLarge     = "Request Entity Too Large"
	textOneFile      = "Only one file per request"
	textUnwantedFile = "This request takes no file. Upload the file with POST /p"
	textOneSource    = "Give only one of file, content or url"
	textNoFile       = "No file provided"
	textNotDeleted   = "Nothing was deleted. Send DELETE or POST to this URL"
	textEmptyFile    = "Empty file"
	textBucket       = "This form is for an S3 bucket: post it to /BUCKET, with the file as the last field"
	textAPIKey       = "api_key must be a header or query parameter" //nolint:gosec // a message
	textPrivate      = "Invalid value for private"
	textTwoExpiries  = "Give either expires_in or expires_at"
	textNoExpiry     = "One of expires_in or expires_at is required"
	textPaging       = "Invalid page or limit"
	textCursor       = "Lists have no cursor: use page and limit"
	textDates        = "Invalid date range"
	textNoEmail      = "Email is required"
	textEmail        = "Invalid email"
	textName         = "Invalid name"
)

// badRequestError returns an error for a client's mistake, with a text for the client. err is
// the cause, for operators.
func badRequestError(code, text string, err error) error {
	return &storage.Error{Op: "paste69", Kind: storage.KindInvalid, Code: code, Text: text, Err: err}
}

func tooLargeError(limit int64) error {
	return &storage.Error{
		Op: "paste69", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
		Details: map[string]any{"max_bytes": limit},
	}
}
