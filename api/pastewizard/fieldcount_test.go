package pastewizard

import (
	"strings"
	"testing"
)

func TestFieldsAreCounted(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		contentType, head, unit string
		want                    bool
	}{
		{typeJSON, `{`, `"a":0,`, true},
		{typeJSON, `{"a":"\\","b":[`, `0,`, true},
		{typeJSON, `{"content":"\"`, `a,&`, false},
		{typeForm, ``, `a=1&`, true},
		{typeForm, `content=`, `a,%26`, false},
	} {
		if got := hasTooManyFields(tt.contentType, []byte(tt.head+strings.Repeat(tt.unit, fieldsMax+1))); got != tt.want {
			t.Errorf("%+v: %t", tt, got)
		}
	}
}
