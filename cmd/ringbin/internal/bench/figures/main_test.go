package main

import (
	"strings"
	"testing"
)

const runs = `{"nodes":3,"rows":[{"kind":"put","size_bytes":1024,"concurrency":64,"ops_per_second":900,"p50_ms":2,"server_cpu_us_per_op":700}]}
	{"nodes":3,"rows":[{"kind":"put","size_bytes":1024,"concurrency":64,"ops_per_second":100,"p50_ms":3,"server_cpu_us_per_op":900}]}
	{"nodes":3,"rows":[{"kind":"put","size_bytes":1024,"concurrency":64,"ops_per_second":200,"p50_ms":9,"server_cpu_us_per_op":100}]}`

const oneNode = `{"nodes":1,"rows":[{"kind":"put","size_bytes":1024,"concurrency":64,"ops_per_second":5000}]}`

func TestMediansOfRuns(t *testing.T) {
	t.Parallel()
	reports, err := readReports(strings.NewReader(runs + oneNode))
	if err != nil {
		t.Fatal(err)
	}
	got := renderMarkdown(reports)
	for _, want := range []string{
		"medians of 3 runs", "| HashBin upload | 1 KiB | 64 | 5000 | 0.00 | 0.00 | 0.00 | 0.00 |\n\n### 3 nodes",
		"| HashBin upload | 1 KiB | 64 | 200 | 0.00 | 3.0 | 0.00 | 0.70 |\n\n### Resource use",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}

func TestUnusableReports(t *testing.T) {
	t.Parallel()
	for name, input := range map[string]string{
		"empty":               "",
		"truncated":           runs + "{",
		"different workloads": runs + `{"rows":[]}`,
		"failed requests":     `{"rows":[{"kind":"put","failed":1}]}`,
	} {
		if _, err := readReports(strings.NewReader(input)); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}
