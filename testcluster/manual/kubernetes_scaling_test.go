package manual

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

func TestChartShrinksOnlyAfterDeparture(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		running, ready, wanted int
		want                   string // in the result or in the refusal
	}{
		{3, 2, 2, "--bootstrap-expect=3"},
		{2, 2, 2, "--bootstrap-expect=3"},
		{2, 1, 1, "--bootstrap-expect=1"},
		{3, 3, 2, "ringbin-2 is still ready"},
		{2, 2, 1, "ringbin-1 is still ready"},
		{3, 1, 1, "one at a time"},
		{1, 1, 2, "use 1, or 3"},
	} {
		set := installed{name: "ringbin", image: "ringbin:latest", replicas: c.running, ready: c.ready}
		out, err := renderBeside(t, set, fmt.Sprint("replicas: ", c.wanted), "ringbin", chartDir)
		if !strings.Contains(out, c.want) {
			t.Errorf("%+v: %v: %.300s", c, err, out)
		}
	}
}

// TestThreePodsBecomeOne types the guide's commands with processes in place of the pods.
func TestThreePodsBecomeOne(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 3, processes.Options{Args: func(i int) []string {
		return []string{fmt.Sprint("--name=ringbin-", i)}
	}})
	first := p.CreateBucket("files").Client(p, 0)
	content := bytes.Repeat([]byte("content "), 1<<17)
	send := func(method, key string, body []byte) []byte {
		t.Helper()
		response, err := first.Do(method, "/files/"+key, nil, bytes.NewReader(body))
		if err != nil || response.Status != http.StatusOK {
			t.Fatalf("%s %s: %v, %d %.200s", method, key, err, response.Status, response.Body)
		}
		return response.Body
	}
	send(http.MethodPut, "before", content)

	sh := bash(t, t.TempDir(), []string{
		"PATH=" + filepath.Dir(bin) + ":" + os.Getenv("PATH"),
		"RINGBIN_URL=http://" + p.Admin(0),
		"RINGBIN_ADMIN_TOKEN=" + p.OperatorToken(),
	})
	const substitutes = `kubectl() { [ "$1" != exec ] || "${@:4}"; }; helm() { echo "${!#}"; }` + "\n"
	out, ok := sh.run(substitutes + section(t, kubernetesPage, "Scaling")[0].text)
	if !ok || !strings.HasSuffix(out, "replicas=1\n") {
		t.Fatalf("the commands failed: %s", out)
	}

	for _, departed := range []int{1, 2} {
		if exited, err := p.EndedWithin(departed, testenv.Scale(time.Minute)); !exited || err != nil {
			t.Fatalf("node %d: exited: %t, with the error %v", departed, exited, err)
		}
	}

	p.Stop(0)
	p.SetFlags(0, "--bootstrap-expect=1")
	p.Start(0)
	wait.Until(t, time.Minute, "health of the single node", func() string {
		reasons, err := p.Reasons(0)
		delete(reasons, "single_copy") // every single node reports it
		if err != nil || len(reasons) > 0 || !p.Ready(0) {
			return fmt.Sprint("not ready, or ", reasons, err)
		}
		return ""
	})

	send(http.MethodPut, "after", content[1:])
	if !bytes.Equal(send(http.MethodGet, "before", nil), content) {
		t.Error("the object has changed")
	}
}
