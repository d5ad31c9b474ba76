package web

import (
	"strings"
	"testing"
)

func TestUploadType(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]string{
		"Text/CSS":               "text/css",
		"text/plain;charset=GBK": "text/plain; charset=gbk",
		`text/csv; header=present; Charset = "Windows-1251" ;`: "text/csv; charset=windows-1251",
		`text/plain; name="a b.txt"; charset=utf-8`:            "text/plain; charset=utf-8",
		"text/plain; charset=cp932":                            "text/plain; charset=cp932",
		"text/plain; charset=":                                 "text/plain",
		"text/plain; charset=utf-8, text/html":                 "text/plain; charset=unknown-8bit",
		"text/plain; charset=" + strings.Repeat("x", 41):       "text/plain; charset=unknown-8bit",
		"text; charset=utf-8":                                  "",
	} {
		if got := UploadType(sent); got != want {
			t.Errorf("%q is kept as %q, want %q", sent, got, want)
		}
	}
}
