package operate

import "testing"

func TestEmptySchemeIsNotOff(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", " ", `""`} {
		if value, err := settingToJSON(codingSetting, text); err == nil {
			t.Errorf("%q became %s", text, value)
		}
	}
}
