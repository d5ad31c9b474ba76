package rawjson

import (
	"strings"
	"testing"
)

func TestExplain(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"{\n  \"é\": 1,\r\n}": "line 2, column 9 has a trailing comma before }",
		`[1, ]`:               "line 1, column 3 has a trailing comma before ]",
		"{\n// note\n}":       "line 2, column 1 has a comment",
		`{“a”: 1}`:            "column 2 has the quote “",
		`{'a': 1}`:            "the quote '",
		"{\u00a0}":            "a no-break space",
		`{"a": 1 "b": 2}`:     `column 9 has an unexpected '"'`,
		`{"a": [1`:            "it ends before",
		" \n":                 "it is empty",
		"{\"a\": \"\xe9\"}":   "not in UTF-8",
		`"text"`:              "neither an object nor an array",

		strings.Repeat("[", DepthMax+1) + strings.Repeat("]", DepthMax+1): "more than 1000 levels",
	} {
		if got := Explain([]byte(text)); !strings.Contains(got, want) {
			t.Errorf("%.20q: %s, want %s", text, got, want)
		}
	}
}
