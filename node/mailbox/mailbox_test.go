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
		"ann@example.org\u200b", "\ufeffann@example.org", "a\u00adnn@exam\u200dple\u2060.org", "ann\u200e@example.org\ufe0f", "mailto:ann@example.org%E2%80%8B",
		`"ann@example.org"`, "'ann@example.org'", "`ann@example.org`", "“ann@example.org”", "„ann@example.org“", "« ann@example.org »", "‘ann@example.org",
		"ann@example.org.", "ann@example.org,", "ann@example.org ;", "ann@example.org:", "ann@example.org。", ", ann@example.org", "ann@example.org'",
		"<ann@example.org>;", "Ann <ann@example.org>;", `'"Lee, Ann" <ann@example.org>',`, "(ann@example.org).", "[mailto:ann@example.org]",
		`"<mailto:ann@example.org>",`, "ann@ｅｘａｍｐｌｅ．ｏｒｇ",
		"Ann Lee <ann@example.org<mailto:ann@example.org>>", "ann@example.org<mailto:ann@example.org>", "ANN@example.org <ann@example.org>;",
		"'ann@example.org<mailto:ann@example.org>' <ann@example.org<mailto:ann@example.org>>", "Lee, Ann <ann@example.org>", "Ann (ann@example.org)",
		"Ann [mailto:ann@example.org]", "From: ann@example.org [mailto:ann@example.org]", "To: ann@example.org", `"ann@example.org via List" <ann@example.org>`,
		"[ann@example.org](mailto:ann@example.org)", "[Ann](mailto:ann%40example.org?subject=Hi)", "**[ann@example.org](mailto:ann@example.org)**.",
		"**ann@example.org**,", "_ann@example.org_", "**`ann@example.org`**", "[**ann@example.org**](mailto:ann@example.org)", "- Ann (@ann) <ann@example.org>",
	} {
		if got, err := Parse(text); got != ann {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}

	for text, want := range map[string]string{
		"o’neil@example.org": "o'neil@example.org", `[a\_b@example.org](mailto:a_b@example.org)`: "a_b@example.org", "Ann <ann@[192.0.2.1]>": "ann@[192.0.2.1]",
	} {
		if got, err := Parse(text); got != want {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
	for _, bare := range []string{"admin@localhost", "ann@[192.0.2.1]", "o'neil+a%41@example.org", "\u212aate@example.org", "jörg@bücher.example", "'t@example.org", "_a_@example.org", "*@example.org", "Ann@Example.ORG", "ann@straße.example"} {
		if got, err := Parse(bare); got != bare {
			t.Errorf("%q gives %q, %v", bare, got, err)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	t.Parallel()
	for cause, texts := range map[string][]string{
		"a bare address": {
			"", "Ann", "Ann <>", "Ann <ann>", "Ann <ann@example.org", "Ann ann@example.org", "Ann\u00a0ann@example.org", "a..b@example.org", `"a,b"@example.org`,
			"ann@example,org", "ann,lee@example.org", "ann@exa'mple.org", "ann@xn--a.org", "\xff@example.org", "ann@example[.]org", "ann(.)lee@example.org",
			"mailto:ann@example.org%0D%0ABcc",
		},
		"names both": {
			"boss@example.org <ann@example.org>", `"boss@example.org" <ann@example.org>`, "boss@example.org (ann@example.org)",
			"Ann <ann@example.org> (boss@example.org)", "=?utf-8?q?boss=40example.org?= <ann@example.org>",
			"Ann <ann@example.org>, Bob <bob@example.org>", "bob@example.org, Ann <ann@example.org>", "<ann@example.org> bob@example.org",
			"=?windows-1252?q?boss=40example.org?= <ann@example.org>", "mailto:ann@example.org,bob@example.org", "ann@example.org; bob@example.org",
			"Ann <ann@example.org<mailto:bob@example.org>>", "[ann@example.org](mailto:bob%40example.org)", "kate@example.org <\u212aate@example.org>",
		},
	} {
		for _, text := range texts {
			got, err := Parse(text)
			if err == nil || !strings.Contains(err.Error(), cause) || Address(text) != text {
				t.Errorf("%q gives %q, %v", text, got, err)
			}
			if err := CheckSingle(text); (err != nil) != (cause == "names both") {
				t.Errorf("CheckSingle(%q): %v", text, err)
			}
		}
	}
}

func TestSpellingsOfADomain(t *testing.T) {
	t.Parallel()
	const one = "jörg@bücher.example"
	forms := []string{one, "jo\u0308rg@bu\u0308cher.example", "jörg@xn--bcher-kva.example", "jörg@XN--BCHER-KVA.example", "jörg@BÜCHER.example"}
	for _, typed := range forms {
		if got, err := Parse(typed); got != one {
			t.Errorf("%+q gives %+q, %v", typed, got, err)
		}
		for _, stored := range forms {
			lookUp := func(address string) (string, bool, error) { return stored, strings.EqualFold(address, stored), nil }
			if _, found, _ := Find(typed, lookUp); !found || !Same(typed, stored) {
				t.Errorf("%+q does not find %+q", typed, stored)
			}
		}
	}

	if got := WithASCIIDomain(one); got != "jörg@xn--bcher-kva.example" {
		t.Errorf("in ASCII: %q", got)
	}
	if Same("\u212aate@example.org", "kate@example.org") || Same("ann@straße.example", "ann@strasse.example") {
		t.Error("two mailboxes count as one")
	}
}

// FuzzParse checks that the one form is read as itself. Otherwise an account's link could go to another mailbox.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"'Ann <a@b.c>';", "mailto:a%40b\u200b", "a@\u0646\u0627\u0645\u0647\u200c\u0627\u06cc.example", "e\u200b\u0301@xn--bcher-kva"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		address, err := Parse(text)
		if err != nil {
			return
		}
		for _, form := range []string{address, WithASCIIDomain(address)} {
			if again := Address(form); again != address {
				t.Errorf("%+q gives %+q, but %+q gives %+q", text, address, form, again)
			}
		}
	})
}

func TestSplit(t *testing.T) {
	t.Parallel()
	for list, want := range map[string][]string{
		" ,; ":                                     nil,
		"a@x,b@x; c@x\ngroup:staff user_1":         {"a@x", "b@x", "c@x", "group:staff", "user_1"},
		`"Lee, Ann" <a@x>, Bob Ray <b@x>`:          {`"Lee, Ann" <a@x>`, "Bob Ray <b@x>"},
		"Ann Lee <a@x>; Ray, Bob <b@x>;":           {"Ann Lee <a@x>", "Ray", "Bob <b@x>"},
		"a@x Bob <b@x> group:staff <c@x>":          {"a@x", "Bob <b@x>", "group:staff", "<c@x>"},
		"user_1 Ann <a@x>, user_2, B <b@x>":        {"user_1", "Ann <a@x>", "user_2", "B <b@x>"},
		"staff, Ann <a@x>":                         {"staff", "Ann <a@x>"},
		"a@x <mailto:a@x>, b@x (Bob Ray)":          {"a@x <mailto:a@x>", "b@x (Bob Ray)"},
		"Ann (Sales) <a@x> B [mailto:b@x]":         {"Ann (Sales) <a@x>", "B [mailto:b@x]"},
		"A B <a@x<mailto:a@x>>; [B C](mailto:b@x)": {"A B <a@x<mailto:a@x>>", "[B C](mailto:b@x)"},
		"Ann a@x": {"Ann", "a@x"},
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
