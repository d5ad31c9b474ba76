package manual

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// textFields has values with X in each kind of field that holds text, and the name of that field in an error.
var textFields = map[string]string{
	"fullnameOverride: X":               "fullnameOverride",
	"image: {tag: X, pullSecrets: [X]}": "image/tag image/pullSecrets/0",
	"ingress: {enabled: true, hosts: [X], className: X, tlsSecret: X, annotations: {a: X}}": "hosts/0 className tlsSecret ingress/annotations/a",
	"options: {oidc-client-id: X, trusted-proxies: [X]}":                                    "oidc-client-id trusted-proxies/0",
	"secrets: {cluster: X, init: X, files: [X]}":                                            "secrets/cluster secrets/init secrets/files/0",
	"serviceMonitor: {enabled: true, labels: {a: X}}":                                       "labels/a",
	"service: {annotations: {a: X}}":                                                        "service/annotations/a",
	"storage: {storageClass: X}":                                                            "storageClass",
	"tolerations: [{key: X, value: X}]":                                                     "tolerations/0/key tolerations/0/value",
	"monitoringNamespace: X":                                                                "monitoringNamespace",
	"nodeSelector: {a: X}":                                                                  "nodeSelector/a",
	"podAnnotations: {a: X}":                                                                "podAnnotations/a",
}

// TestChartNeverAltersText passes texts that YAML reads as numbers or booleans. Only a string keeps the exact text.
func TestChartNeverAltersText(t *testing.T) {
	t.Parallel()
	values := strings.Join(slices.Collect(maps.Keys(textFields)), "\n")
	fields := strings.Join(slices.Collect(maps.Values(textFields)), " ")
	// No such text is a valid name.
	withoutName := strings.Replace(values, "fullnameOverride: X", "", 1)

	for _, text := range []string{"283746192837465123", "007", "1e3", "1.10", "0x1f", "no"} {
		out, err := renderChart(t, "ringbin", strings.ReplaceAll(values, "X", text))
		for field := range strings.FieldsSeq(fields) {
			// Helm 3 separates the parts of a field's name with dots.
			isNamed := strings.Contains(strings.ReplaceAll(out, ".", "/"), field)
			if err == nil || !isNamed {
				t.Errorf("%s accepts %s without quotes: %v", field, text, err)
			}
		}

		quoted := strconv.Quote(text)
		out = mustRenderChart(t, "ringbin", strings.ReplaceAll(withoutName, "X", quoted))
		// The tag is part of a longer text, and the host appears twice.
		if got, want := strings.Count(out, quoted), strings.Count(withoutName, "X"); got != want || !strings.Contains(out, "ringbin:"+text+"\n") {
			t.Errorf("%s appears %d times as a string, want %d:\n%s", text, got, want, out)
		}
	}
}

func TestChartTakesExactTextFromFlags(t *testing.T) {
	t.Parallel()
	out := mustRenderChart(t, "ringbin", "", "--set", "options.oidc-name=1.10,options.smtp-user=007,options.cache-bytes=64000000",
		"--set-string", "options.oidc-client-id=283746192837465123")
	for _, want := range []string{`"1.10"`, `"007"`, `"64000000"`, `"283746192837465123"`} {
		if !strings.Contains(out, "value: "+want) {
			t.Errorf("the result lacks the value %s", want)
		}
	}
}

// TestChartEscapesDollars: Kubernetes expands $(NAME) and $$ in the value of a variable.
func TestChartEscapesDollars(t *testing.T) {
	t.Parallel()
	out := mustRenderChart(t, "ringbin", `options: {oidc-name: "a$(HOME)$$b"}`)
	if want := `value: "a$$(HOME)$$$$b"`; !strings.Contains(out, want) {
		t.Errorf("the result lacks %s", want)
	}
}
