package operator

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/quantity"
)

// parseQuota reads the field "quota", and returns 0 if it is empty. A number without a unit counts MiB, which was the
// field's only unit in released versions.
func parseQuota(text string) (int64, error) {
	if text = strings.TrimSpace(text); text == "" {
		return 0, nil
	}
	if _, err := quantity.ParseInt(text); err == nil {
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
