package access

import (
	"slices"
	"strings"
	"testing"
)

func TestRenamedPatternsMatchTheSame(t *testing.T) {
	t.Parallel()
	patterns := []string{"photos", "photos/*", "photos/a/*", "*", "photos*", "pho*/a/*", "ph?tos/a", "*/a", "*o*s/a*", "*s", "photos?a", "*.jpg", "*?", "p*t*", "other/*"}
	for _, pattern := range patterns {
		renamed := renamePatterns([]string{pattern}, "photos", "old")
		for _, rest := range []string{"", "/a", "/a/b", "/b/a", "/s/a", "/x.jpg", "/bus"} {
			got := slices.ContainsFunc(renamed, func(p string) bool { return matchPattern(p, "old"+rest) })
			if want := matchPattern(pattern, "photos"+rest); got != want {
				t.Errorf("%s became %q, which matches old%s: %t", pattern, renamed, rest, got)
			}
		}
	}
}

func TestDeniesForAnotherName(t *testing.T) {
	t.Parallel()
	d := Document{
		Text: []byte("\ufeff" + `{"Statement":[{"Effect":"Allow","Resource":"arn:aws:s3:::photos/*"},{"Effect":"Deny","Resource":"arn:aws:s3:::photos/photos/*"}]}`),
		Statements: Policy{
			{Number: 1, Resources: []string{"photos/*"}},
			{Number: 2, Deny: true, Resources: []string{"photos/photos/*"}},
		},
	}
	got, err := d.DeniesFor("photos", "old")
	if err != nil {
		t.Fatal(err)
	}
	if want := `"Statement":[{"Effect":"Deny","Resource":["arn:aws:s3:::old/photos/*"]}]}`; !strings.HasSuffix(string(got.Text), want) {
		t.Errorf("the text is %s", got.Text)
	}
	if s := got.Statements; len(s) != 1 || s[0].Number != 1 || !slices.Equal(s[0].Resources, []string{"old/photos/*"}) {
		t.Errorf("the statements are %+v", s)
	}
}

func TestFirstUncovered(t *testing.T) {
	t.Parallel()
	deny := func(actions Actions, resources ...string) Statement {
		return Statement{Number: 1, Deny: true, Accounts: []string{Everybody}, Actions: actions, Resources: resources}
	}
	conditional, named := deny(GetObject, "old/*"), deny(GetObject, "old/*")
	conditional.Conditions = []Condition{{Key: SecureTransport, Values: []string{"false"}}}
	named.Accounts = []string{"bob"}

	for name, row := range map[string]struct {
		other   Statement
		covered bool
	}{
		"the same":           {deny(GetObject, "old/a/*"), true},
		"a wider pattern":    {deny(GetObject, "old/*"), true},
		"every bucket":       {deny(GetObject, "*"), true},
		"more actions":       {deny(GetObject|PutObject, "old/a/*"), true},
		"only the old name":  {deny(GetObject, "photos/a/*"), false},
		"a narrower pattern": {deny(GetObject, "old/a/b*"), false},
		"another action":     {deny(PutObject, "old/*"), false},
		"a condition":        {conditional, false},
		"one account":        {named, false},
		"an Allow":           {Statement{Accounts: []string{Everybody}, Actions: GetObject, Resources: []string{"*"}}, false},
	} {
		p := Policy{deny(GetObject, "photos/a/*")}
		if got := p.FirstUncovered("photos", Policy{row.other}, "old") == 0; got != row.covered {
			t.Errorf("%s: covered is %t", name, got)
		}
	}
}
