package operator

import (
	"strings"

	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/quantity"
)

// parseQuota reads the field "quota", and returns 0 if it is empty. The forms require a unit, because a bare number means
// bytes on the command line. Without their field "units" it counts MiB, as scripts for released versions expect.
func parseQuota(v *forms.Visit) (int64, error) {
	text := strings.TrimSpace(v.Field("quota"))
	if text == "" {
		return 0, nil
	}
	if n, err := quantity.ParseInt(text); err == nil {
		if n > 0 && v.Field("units") != "" {
			return 0, &storage.Error{Op: "operator.parseQuota", Kind: storage.KindInvalid, Text: "Invalid quota: add a unit, as in " + text + "GiB"}
		}
		text += "MiB"
	}
	size, err := quantity.ParseSize(text)
	if err != nil {
		return 0, &storage.Error{
			Op: "operator.parseQuota", Kind: storage.KindInvalid, Err: err,
			Text: "Invalid quota: enter a size below 8EiB, such as 200GiB or 1.5TB, or leave the field empty",
		}
	}
	return size, nil
}
