package cli

import "testing"

type textError string

func (e textError) Error() string { return string(e) }

func TestErrorTextIsJoinedIntoOneLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{"a", "a"},
		{"a\nb", "a; b"},
		{"a\n\n  b\t c\r\n", "a; b c"},
		{"unknown\n\nDid you mean this?\n\tput\n", "unknown; Did you mean this? put"},
		{"", ""},
	} {
		if got := ErrorLine(textError(c.text)); got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}
