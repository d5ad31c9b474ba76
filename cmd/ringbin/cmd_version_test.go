package main

import (
	"strings"
	"testing"
)

func TestOneVersion(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"docs/operate/upgrading.md":        "This is version " + release + ".",
		"docs/kubernetes/ringbin.yaml":     "image: ringbin:" + release + "\n",
		"docs/kubernetes/chart/Chart.yaml": "version: " + release + "\nappVersion: " + release + "\n",
	} {
		if !strings.Contains(source(t, file), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}
