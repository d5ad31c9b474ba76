package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// leakedKey uses an S3 key on the three nodes $A, $B and $C as the page describes, rotates one log in between, and
// waits until the last lines are written. Its function ssh stands for the machines of the page.
const leakedKey = `
ssh() { local host=${1#root@}; eval "${2//\/var\/log\/ringbin/${host%.example}}"; }
logged() { until grep -qsF "$2" $1/audit.log; do sleep 0.1; done; }
s3() { curl -sS --aws-sigv4 aws:amz:ringbin:s3 -u $1:a-long-secret -H x-amz-content-sha256:UNSIGNED-PAYLOAD -H "X-Forwarded-For: $2" "${@:3}"; }
admin() { curl -fsS -H "X-Admin-Token: $TOKEN" -H 'Content-Type: application/json' "${@:2}" $A/api/admin/$1; }
ACCOUNT=$(admin accounts -d '{"email":"ann@example.com","name":"Ann"}' | jq -r .id) LEAKED=nas-backup
admin accounts/$ACCOUNT/apikeys -d '{"api":"s3","name":"a","access_key":"nas-backup","secret":"a-long-secret","buckets":["photos"]}'
admin accounts/$ACCOUNT/apikeys -d '{"api":"s3","name":"b","access_key":"nas-backup2","secret":"a-long-secret"}'
s3 nas-backup2 192.0.2.1 -f -X PUT $A/photos && s3 nas-backup2 192.0.2.1 -f -X PUT -d cat $A/photos/2026/cat.jpg
s3 $LEAKED 203.0.113.9 -f $A/photos/2026/cat.jpg
logged a GetObject && mv a/audit.log a/audit.log.1 && gzip a/audit.log.1
s3 $LEAKED 203.0.113.9 -f -X DELETE $B/photos/2026/cat.jpg
s3 $LEAKED 203.0.113.9 -f -X PUT -d pay $C/photos/ransom.txt
s3 $LEAKED 203.0.113.9 $A/payroll/2026.csv
A=$B admin accounts/$ACCOUNT/credentials/$LEAKED -X DELETE
s3 $LEAKED 203.0.113.9 $B/photos/2026/dog.jpg
logged a payroll && logged b dog.jpg && logged c ransom.txt`

// TestAuditLogPage runs the commands of docs/operate/audit-log.md on the logs of three processes.
func TestAuditLogPage(t *testing.T) {
	testenv.Long(t) // not parallel: the check for leaked goroutines would find those of other tests' shells
	for _, program := range []string{"curl", "jq", "gzip"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("no %s on this machine: the commands of docs/operate/audit-log.md need it", program)
		}
	}
	dir, names := t.TempDir(), []string{"a", "b", "c"}
	for _, name := range names {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	bin := processes.Build(t)
	p := processes.Start(t, bin, len(names), processes.Options{Args: func(i int) []string {
		return []string{"--name", names[i], "--audit-log", filepath.Join(dir, names[i], "audit.log"), "--trusted-proxies", "127.0.0.0/8"}
	}})
	env := append(os.Environ(), "TOKEN="+p.OperatorToken(), "PATH="+filepath.Dir(bin)+":"+os.Getenv("PATH"))
	for i, name := range names {
		env = append(env, fmt.Sprintf("%s=http://%s", strings.ToUpper(name), p.Addr(i)))
	}
	sh := bash(t, dir, env)
	if output, ok := sh.run(leakedKey); !ok {
		t.Fatalf("using the key: %s", output)
	}
	var steps []step
	for _, b := range blocks(t, "docs/operate/audit-log.md") {
		steps = append(steps, b.steps()...)
	}
	tryAll(t, steps, func(step) []*shell { return []*shell{sh} }, func(text string) string { return text })
}
