package mailbox

import (
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	const ann = "ann@example.org"
	for _, text := range []string{
		ann, " ann@example.org\r\n", "\u00a0ann@example.org", "\u202aann@example.org\u202c", "<ann@example.org>",
		"Ann Lee <ann@example.org>", "Ann<ann@example.org>", `"Lee, Ann" <ann@example.org>`, "ann@example.org (Ann Lee)",
		`"Ann \"<A>\" Lee" <ann@example.org>`, "Ann J. Lee (Sales) <ann@example.org>", `"Ann @ Work" <ann@example.org>`, "Änne 李 <ann@example.org>",
		"=?utf-8?q?=C3=84nne?= <ann@example.org>", `"'Ann@example.org'" <ann@example.org>`,
		"=?windows-1252?Q?J=FCrgen?= <ann@example.org>",
		"mailto:ann@example.org", "MAILTO:ann%40example.org?subject=Hi&cc=bob@example.org", "mailto: ann@example.org",
	} {
		if got, err := Parse(text); got != ann {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}

	for _, bare := range []string{"admin@localhost", "ann@[192.0.2.1]", "o'neil+a%41@example.org", "\u212aate@example.org", "jörg@bücher.example"} {
		if got, err := Parse(bare); got != bare {
			t.Errorf("%q gives %q, %v", bare, got, err)
		}
	}

	for _, refused := range []string{
		"", "Ann", "Ann <>", "Ann <ann>", "Ann <ann@example.org", "Ann ann@example.org", "a..b@example.org", `"a,b"@example.org`,
		`"ann@example.org"`, "<ann@example.org>;", "Lee, Ann <ann@example.org>", "Ann [mailto:ann@example.org]", "Ann (ann@example.org)",
		"boss@example.org <ann@example.org>", `"boss@example.org" <ann@example.org>`, "boss@example.org (ann@example.org)",
		"Ann <ann@example.org> (boss@example.org)", "=?utf-8?q?boss=40example.org?= <ann@example.org>",
		"Ann <ann@example.org>, Bob <bob@example.org>", "bob@example.org, Ann <ann@example.org>", "<ann@example.org> bob@example.org",
		"Ann <ann@example.org>;", "ann@example.org <ann@example.org>", "=?windows-1252?q?boss=40example.org?= <ann@example.org>",
		"mailto:ann@example.org,bob@example.org", "Ann\r\nBcc: x <ann@example.org>", "mailto:ann@example.org%0D%0ABcc",
	} {
		if got, err := Parse(refused); err == nil || !strings.Contains(err.Error(), "a bare address") || Address(refused) != refused {
			t.Errorf("%q gives %q", refused, got)
		}
	}
}

func TestSplit(t *testing.T) {
	t.Parallel()
	for list, want := range map[string][]string{
		" ,; ":                              nil,
		"a@x,b@x; c@x\ngroup:staff user_1":  {"a@x", "b@x", "c@x", "group:staff", "user_1"},
		`"Lee, Ann" <a@x>, Bob Ray <b@x>`:   {`"Lee, Ann" <a@x>`, "Bob Ray <b@x>"},
		"Ann Lee <a@x>; Ray, Bob <b@x>;":    {"Ann Lee <a@x>", "Ray", "Bob <b@x>"},
		"a@x Bob <b@x> group:staff <c@x>":   {"a@x", "Bob <b@x>", "group:staff", "<c@x>"},
		"user_1 Ann <a@x>, user_2, B <b@x>": {"user_1", "Ann <a@x>", "user_2", "B <b@x>"},
		"staff, Ann <a@x>":                  {"staff", "Ann <a@x>"},
		"a@x <mailto:a@x>, b@x (Bob Ray)":   {"a@x <mailto:a@x>", "b@x (Bob Ray)"},
		"Ann (Sales) <a@x> B [mailto:b@x]":  {"Ann (Sales) <a@x>", "B", "[mailto:b@x]"},
		"Ann a@x":                           {"Ann", "a@x"},
	} {
		if got := Split(list); !slices.Equal(got, want) {
			t.Errorf("%q gives %q, want %q", list, got, want)
		}
	}
}

func TestFindPrefersTheLiteralText(t *testing.T) {
	t.Parallel()
	accounts := map[string]int{"a@x": 1, "<a@x>": 2, `"a@x"`: 3, "a..b@x": 4}
	lookUp := func(address string) (int, bool, error) { return accounts[address], accounts[address] != 0, nil }

	for text, want := range map[string]int{"a@x": 1, "Ann <a@x>": 1, "<a@x>": 2, " <a@x> ": 2, `"a@x"`: 3, "a..b@x": 4, "a@x <b@x>": 0} {
		if got, _, _ := Find(text, lookUp); got != want {
			t.Errorf("%q finds account %d, want %d", text, got, want)
		}
	}
}
