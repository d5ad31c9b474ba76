package main

import (
	"os"
	"strings"
	"testing"
)

const manualDir = "../../docs/reference/"

const sampleTable = chartMarker + "| Job | ringbin | A & B |\n|---|---|---|\n| Upload | 1.5 ±9% | 3.0 |\n\nText.\n"

func TestChartScalesBars(t *testing.T) {
	t.Parallel()
	got, err := drawChart(sampleTable)
	for _, want := range []string{`width="110" height="14" fill="#1f6feb"`, `width="220" height="14" fill="#9aa3ad"`, ">1.5 s<", ">A &amp; B<"} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s%v", want, got, err)
		}
	}
}

func TestUnusableTables(t *testing.T) {
	t.Parallel()
	for name, page := range map[string]string{
		"no marker":    strings.TrimPrefix(sampleTable, chartMarker),
		"missing cell": strings.Replace(sampleTable, "| 3.0 ", "", 1),
		"not a number": strings.Replace(sampleTable, "3.0", "failed", 1),
	} {
		if _, err := drawChart(page); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

func TestChartOfManualIsCurrent(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(manualDir + "performance.md")
	if err != nil {
		t.Fatal(err)
	}
	want, err := drawChart(string(page))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(manualDir + chartFile); err != nil || string(got) != want {
		t.Errorf("%s does not show the table in performance.md; run make compare: %v", chartFile, err)
	}
}
