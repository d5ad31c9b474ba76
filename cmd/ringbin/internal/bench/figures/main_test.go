package main

import (
	"strings"
	"testing"
	"time"
)

func TestMediansOfRuns(t *testing.T) {
	t.Parallel()
	const runs = `{"goals":[{"name":"put","unit":"us","figure":900,"ratio":2}]}
		{"goals":[{"name":"put","unit":"us","figure":100,"ratio":3}]}
		{"goals":[{"name":"put","unit":"us","figure":200,"ratio":9}]}`
	reports, err := readReports(strings.NewReader(runs))
	if err != nil {
		t.Fatal(err)
	}
	if got := figures(reports, "abc", time.Time{}); !strings.Contains(got, "runs: 3,") || !strings.Contains(got, "| put | 200 us | 3.0 |") {
		t.Error(got)
	}
	for _, bad := range []string{"", runs + "{"} {
		if _, err := readReports(strings.NewReader(bad)); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
