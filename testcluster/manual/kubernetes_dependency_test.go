package manual

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// parentChart returns the directory of a chart that has ringbin's as a dependency, once for each list of further fields.
func parentChart(t *testing.T, values string, dependencies ...string) string {
	t.Helper()
	description := []byte("apiVersion: v2\nname: parent\nversion: 1.0.0\ndependencies:\n")
	for _, fields := range dependencies {
		description = fmt.Appendf(description, "  - {name: ringbin, version: '*', %s}\n", fields)
	}

	dir := t.TempDir()
	err := errors.Join(
		os.CopyFS(filepath.Join(dir, "charts", "ringbin"), os.DirFS(filepath.Join(root, chartDir))),
		os.WriteFile(filepath.Join(dir, "Chart.yaml"), description, 0o600),
		os.WriteFile(filepath.Join(dir, "values.yaml"), []byte(values), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// allObjects are values with which the chart renders every template.
const allObjects = "{serviceMonitor: {enabled: true}, ingress: {enabled: true, hosts: [a]}, plainHTTP: true}"

// renderedObjects returns the documents of a rendering, without comments.
func renderedObjects(rendered string) []string {
	return strings.Split(regexp.MustCompile(`(?m)(^| )# .*`).ReplaceAllString(rendered, ""), "---\n")[1:]
}

func TestChartAsDependency(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fields, values, want string
	}{
		{"condition: ringbin.enabled", "{ringbin: {enabled: true}, global: {team: a}}", "serviceName: app-ringbin-nodes"},
		{"condition: ringbin.enabled", "ringbin: {enabled: false}", ""},
		{"tags: [storage]", "tags: {storage: true}", "serviceName: app-ringbin-nodes"},
		{"tags: [storage]", "tags: {storage: false}", ""},
		{"alias: cold_Store", "", "serviceName: app-cold-store-nodes"},
		{"alias: a", "a: {podSecurityContext: {enabled: false}}", "runAsNonRoot: true\n        fsGroupChangePolicy"},
	} {
		out, err := helmTemplate(t, "", "app", parentChart(t, c.values, c.fields))
		isEmpty := strings.TrimSpace(out) == ""
		if err != nil || !strings.Contains(out, c.want) || isEmpty != (c.want == "") {
			t.Errorf("%+v: %v: %.300s", c, err, out)
		}
	}
}

// TestChartUnderTwoAliases checks that no name, label, selector, secret or address of one cluster occurs in the other.
func TestChartUnderTwoAliases(t *testing.T) {
	t.Parallel()
	const release = "ringbin-hot-cold" // it contains the chart's name and both aliases
	parent := parentChart(t, "hot: "+allObjects+"\ncold: "+allObjects, "alias: hot", "alias: cold")
	out, err := helmTemplate(t, "", release, parent)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	counts := map[string]int{}
	for _, object := range renderedObjects(out) {
		names := slices.Compact(regexp.MustCompile(release+`(-hot|-cold)?`).FindAllString(object, -1))
		if len(names) != 1 {
			t.Fatalf("this object has the names %q:\n%s", names, object)
		}
		counts[names[0]]++
	}
	if counts[release+"-hot"] != 7 || counts[release+"-cold"] != 7 {
		t.Errorf("the objects by name are %v, want 7 for each alias", counts)
	}

	out, err = helmTemplate(t, "", "app", parentChart(t, "", "alias: a", "alias: a-nodes"))
	if err == nil || !strings.Contains(out, "another cluster's service") {
		t.Errorf("two services can have one name: %v: %.300s", err, out)
	}
}

// TestChartKeepsClusterThatGetsAlias matters because a new name would silently start an empty cluster.
func TestChartKeepsClusterThatGetsAlias(t *testing.T) {
	t.Parallel()
	parent := parentChart(t, "", "alias: store")
	running := installed{name: "app-ringbin", image: "ringbin:1.4.0", replicas: 3, ready: 3}

	out, err := renderBeside(t, running, "", "app", parent)
	if err == nil || !strings.Contains(out, "fullnameOverride: set it to app-ringbin") {
		t.Errorf("want a refusal that names fullnameOverride, got %v: %.300s", err, out)
	}

	out, err = renderBeside(t, running, "store: {fullnameOverride: app-ringbin}", "app", parent)
	if err != nil || strings.Contains(out, "app-store") {
		t.Errorf("the advice does not keep the names: %v: %.300s", err, out)
	}
}

// TestChartKeepsImmutableFields pins what Kubernetes refuses to change, as every release since 1.4.0 has installed it.
func TestChartKeepsImmutableFields(t *testing.T) {
	t.Parallel()
	for release, name := range map[string]string{"ringbin": "ringbin", "my-ringbin": "my-ringbin", "app": "app-ringbin"} {
		objects := renderedObjects(mustRenderChart(t, release, "drives: [{size: 1Ti, storageClass: hdd}]"))
		got := strings.Join(strings.Fields(objects[len(objects)-1]), " ")

		for _, want := range []string{
			"kind: StatefulSet metadata: name: NAME ",
			"serviceName: NAME-nodes ",
			"podManagementPolicy: Parallel selector: matchLabels: {app.kubernetes.io/name: NAME} template:",
			"volumeClaimTemplates: - metadata: name: data spec: accessModes: [ReadWriteOnce] resources: requests: {storage: 100Gi} " +
				`- metadata: name: drive1 spec: accessModes: [ReadWriteOnce] storageClassName: "hdd" resources: requests: {storage: 1Ti}`,
		} {
			if !strings.Contains(got, strings.ReplaceAll(want, "NAME", name)) {
				t.Errorf("the release %s lacks %q", release, want)
			}
		}
	}
}

func TestChartSetsNamespace(t *testing.T) {
	t.Parallel()
	objects := renderedObjects(mustRenderChart(t, "ringbin", allObjects, "--namespace", "007"))
	if len(objects) != 7 {
		t.Fatalf("%d objects, want 7", len(objects))
	}

	for _, text := range objects {
		var object struct{ Metadata struct{ Namespace any } }
		if err := yaml.Unmarshal([]byte(text), &object); err != nil || object.Metadata.Namespace != "007" {
			t.Errorf("the namespace is %#v (%v) in:\n%.200s", object.Metadata.Namespace, err, text)
		}
	}
}
