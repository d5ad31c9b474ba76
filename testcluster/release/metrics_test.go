//go:build !quick

package release_test

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// family is what queries depend on in a metric.
type family struct {
	kind   string          // counter, gauge, histogram or summary
	labels map[string]bool // each label's name, and also name="value" for fixedLabels
}

// fixedLabels have values that do not depend on the traffic, and that alert rules select.
var fixedLabels = []string{"code", "reason", "le"}

// removedLabels explains why an alert rule no longer needs a label's value.
var removedLabels = map[string]string{
	`code="secret_ignored"`: "a node that would ignore its configured secret refuses to start",
	`code="digest_failed"`:  "mail_failed covers all mail, and the changelog has the upgrade step",
}

// removedMetrics explains why no query needs a metric any more.
var removedMetrics = map[string]string{
	"ringbin_scrub_bytes":        "the release lists it as deprecated",
	"ringbin_scrub_found_copies": "the release lists it as deprecated",
}

var (
	labelPair  = regexp.MustCompile(`(\w+)="[^"]*"`)
	metricName = regexp.MustCompile(`\b[a-z]+_\w+`)
	metricRow  = regexp.MustCompile("(?m)^\\| `(ringbin_\\w+)` \\|")
)

// metricsStay checks that this version has each metric that a release documents, with the type and the labels that the
// released program gave it.
func metricsStay(t *testing.T, old, now string) {
	t.Helper()
	flags := []string{"--drive", addReleasedDrive(t, t.TempDir())} // some metrics exist only for a drive
	p := processes.Start(t, old, 1, processes.Options{Args: func(int) []string { return flags }})
	before := scrape(t, p)
	p.Replace(0, now)
	p.WaitReady()
	after := scrape(t, p)

	manual := releasedManual(t)
	for _, m := range metricRow.FindAllStringSubmatch(manual, -1) {
		if before[m[1]] == nil {
			t.Errorf("%s documents %s, but its node does not report it, so it cannot be compared", releasedName, m[1])
		}
	}
	documented := metricName.FindAllString(manual, -1)
	checked, gone := 0, []string{}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		was, is := before[name], after[name]
		// ringbin's own metrics all count as documented.
		if !strings.HasPrefix(name, "ringbin_") && !slices.Contains(documented, name) {
			if is == nil {
				gone = append(gone, name)
			}
			continue
		}
		if removedMetrics[name] != "" {
			continue
		}
		checked++
		if is == nil || is.kind != was.kind {
			t.Errorf("the %s %s of %s is gone, or has another type", was.kind, name, releasedName)
			continue
		}
		for label := range was.labels {
			if !is.labels[label] && removedLabels[label] == "" {
				t.Errorf("%s lacks the label %s, which it has in %s", name, label, releasedName)
			}
		}
	}
	t.Logf("%d metrics of %s compared; undocumented metrics of libraries that this scrape lacks: %q", checked, releasedName, gone)
	if checked == 0 {
		t.Error("the metrics of the released program were not understood")
	}
}

// releasedManual returns the text of the release's files about monitoring.
func releasedManual(t *testing.T) string {
	t.Helper()
	var all []byte
	for _, file := range []string{"reference/metrics.md", "operate/monitoring.md", "monitoring/alerts.yml", "monitoring/dashboard.json"} {
		b, err := os.ReadFile(filepath.Join(releasedSource, "docs", file))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return string(all)
}

// adminGet returns the body of a successful response from an admin port.
func adminGet(t *testing.T, addr, path string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testenv.Scale(patience)}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s, %v: %s", path, resp.Status, err, text)
	}
	return string(text)
}

// scrape returns the metrics of node 0 by name. It uploads first, because some metrics exist only after a request.
func scrape(t *testing.T, p *processes.Cluster) map[string]*family {
	t.Helper()
	if _, _, err := p.Client(0, p.Account(openingCents)).Put(bytes.Repeat([]byte("metrics "), 20), 30); err != nil {
		t.Fatal(err)
	}
	all, current := map[string]*family{}, &family{labels: map[string]bool{}}
	for line := range strings.Lines(adminGet(t, p.Admin(0), "/metrics")) {
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, kind, _ := strings.Cut(strings.TrimSpace(rest), " ")
			current = &family{kind: kind, labels: map[string]bool{}}
			all[name] = current
		}
		if strings.HasPrefix(line, "#") {
			continue
		}
		for _, m := range labelPair.FindAllStringSubmatch(line, -1) {
			current.labels[m[1]] = true
			if slices.Contains(fixedLabels, m[1]) {
				current.labels[m[0]] = true
			}
		}
	}
	return all
}
