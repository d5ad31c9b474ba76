package operator

import (
	"strings"

	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/quantity"
)

// parseQuota reads the field "quota", and returns 0 if it is empty. It requires a unit, because a bare number means
// bytes on the command line, which is rarely what the operator wants.
func parseQuota(v *forms.Visit) (int64, error) {
	text := strings.TrimSpace(v.Field("quota"))
	if text == "" {
		return 0, nil
	}
	if n, err := quantity.ParseInt(text); err == nil && n > 0 {
		return 0, &storage.Error{Op: "operator.parseQuota", Kind: storage.KindInvalid, Text: "Invalid quota: add a unit, as in " + text + "GiB"}
	}
	size, err := quantity.ParseSize(text)
	if err != nil || size < 0 {
		return 0, &storage.Error{
			Op: "operator.parseQuota", Kind: storage.KindInvalid, Err: err,
			Text: "Invalid quota: enter a size below 8EiB, such as 200GiB or 1.5TB, or leave the field empty",
		}
	}
	return size, nil
}
