package operator

import (
	"strings"
	"testing"

	"ringbin/storage/meta"
)

func TestDescribeTakedown(t *testing.T) {
	t.Parallel()
	for want, item := range map[string]meta.ItemDetails{
		"every unencrypted paste":            {},
		"short links of all accounts to url": {Destination: "url"},
		"copies that share its key":          {HasOwnKey: true, HasParts: true},
		"the same first part":                {HasParts: true},
	} {
		var r report
		r.Details = item
		if got := r.DescribeTakedown(); !strings.Contains(got, want) {
			t.Errorf("%+v: %q lacks %q", item, got, want)
		}
	}
}
