package search_test

import (
	"testing"

	"golang.org/x/text/unicode/norm"

	"ringbin/node/search"
)

func TestQueryMatchesNamesInEveryNormalForm(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, name string
		want       bool
	}{
		{"", "anything", true},
		{" REPORT ", "my report.txt", true},
		{"résumé", "Résumé.txt", true},
		{"resume", "RÉSUMÉ.txt", true},
		{"한국어", "한국어.txt", true},
		{"ガイド", "ガイド.txt", true},
		{"ｶﾞｲﾄﾞ", "ガイド.txt", true},
		{"２０２６", "2026.txt", true},
		{"οδος", "ΟΔΟΣ.txt", true},
		{"οδός", "ΟΔΟΣ.txt", true},
		{"ΟΔΟΣ", "οδοστρωτήρας", true},
		{"istanbul", "İSTANBUL", true},
		{"ışık", "IŞIK", true},
		{"IŞIK", "ışık", true},
		{"STRASSE", "Straße", true},
		{"straße", "STRAẞE", true},
		{"привет", "ПРИВЕТ", true},
		{"name", "invalid \xff name", true},

		{"report", "repo", false},
		{"カイト", "ガイド", false},
		{"하", "한", false},
		{"мои", "мой", false},
		{"कुल", "कल", false},
	} {
		for _, textForm := range []norm.Form{norm.NFC, norm.NFD} {
			for _, nameForm := range []norm.Form{norm.NFC, norm.NFD} {
				text, name := textForm.String(c.text), nameForm.String(c.name)
				if got := search.For(text).Matches(name); got != c.want {
					t.Errorf("%+q matches %+q: %t, want %t", text, name, got, c.want)
				}
			}
		}
	}
}
