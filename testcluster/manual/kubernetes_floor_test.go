package manual

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestChartRefusesRollingUpdateFromBelowFloor renders the chart beside a StatefulSet that runs an image.
func TestChartRefusesRollingUpdateFromBelowFloor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		image   string
		running int
		values  string
		refused bool
	}{
		{"ringbin:1.3.0", 3, "", true},
		{"registry.example:5000/ringbin:v1.2.0-amd64@sha256:0123", 3, "", true},
		{"ringbin:1.3.0", 3, "image: {tag: latest}", true},
		{"ringbin:1.3.0", 1, "replicas: 3", true},
		{"ringbin:1.3.0", 0, "", false},
		{"ringbin:1.3.0", 1, "replicas: 1", false},
		{"ringbin:1.3.0", 3, "image: {tag: 1.4.0}", false},
		{"ringbin:1.4.0", 3, "", false},
		{"ringbin:1.4.0-amd64", 3, "", false},
		{"ringbin:latest", 3, "", false}, // the node itself refuses if it must
		{"10.0.0.1:5000/ringbin", 3, "", false},
	} {
		out, err := renderBeside(t, installed{name: "ringbin", image: c.image, replicas: c.running}, c.values, "ringbin", chartDir)

		namesWays := strings.Contains(out, "scale statefulset ringbin --replicas=0") && strings.Contains(out, "upgrade to 1.4.0 first")
		if (err != nil) != c.refused || namesWays != c.refused {
			t.Errorf("%+v: %v: %.400s", c, err, out)
		}
	}
}

// installed describes the StatefulSet that Helm finds in the namespace.
type installed struct {
	name, image     string
	replicas, ready int
}

// renderBeside is helmTemplate with a Kubernetes API, as in "helm upgrade".
func renderBeside(t *testing.T, set installed, values string, args ...string) (string, error) {
	t.Helper()
	server := httptest.NewServer(statefulSetAPI(set))
	defer server.Close()

	args = append(args, "--dry-run=server", "--take-ownership", "--disable-openapi-validation", "--kube-apiserver", server.URL)
	return helmTemplate(t, values, args...)
}

// statefulSetAPI is as much of Kubernetes' API as Helm needs to look up the StatefulSet.
func statefulSetAPI(set installed) http.Handler {
	group := func(name string) string {
		return fmt.Sprintf(`{"name": "%[1]s", "versions": [{"groupVersion": "%[1]s/v1", "version": "v1"}]}`, name)
	}
	resource := func(version, kind, name string) string {
		return fmt.Sprintf(`{"groupVersion": %q, "resources": [{"kind": %q, "name": %q, "namespaced": true}]}`, version, kind, name)
	}

	mux := http.NewServeMux()
	for path, body := range map[string]string{
		"/version":                   `{"major": "1", "minor": "34", "gitVersion": "v1.34.0"}`,
		"/api":                       `{"versions": ["v1"]}`,
		"/apis":                      `{"groups": [` + group("apps") + "," + group("policy") + "," + group("networking.k8s.io") + `]}`,
		"/api/v1":                    resource("v1", "Service", "services"),
		"/apis/apps/v1":              resource("apps/v1", "StatefulSet", "statefulsets"),
		"/apis/policy/v1":            resource("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets"),
		"/apis/networking.k8s.io/v1": resource("networking.k8s.io/v1", "NetworkPolicy", "networkpolicies"),

		"/apis/apps/v1/namespaces/default/statefulsets/" + set.name: fmt.Sprintf(
			`{"apiVersion": "apps/v1", "kind": "StatefulSet", "status": {"readyReplicas": %d},
			"spec": {"replicas": %d, "template": {"spec": {"containers": [{"image": %q}]}}}}`, set.ready, set.replicas, set.image),
	} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(body)) // Helm reports a failure
		})
	}
	return mux
}
