package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Sizes of the content that each advice case stores. A large blob has a file of its own, which can be on a drive.
const (
	smallBlobBytes = 2 << 10
	largeBlobBytes = 520 << 10
)

// operator runs a cluster in an [adviceCase], with the real command line.
type operator struct {
	*testcluster.Cluster

	t        *testing.T
	dir      string // for the operator's own files
	log      nodeLog
	key      string
	contents [][]byte     // must be intact in the end
	skipped  atomic.Int64 // nanoseconds by which a case has advanced the nodes' monotonic clocks

	asked    int            // the node that commands connect to
	finding  health.Finding // whose advice is being followed
	followed bool           // a step was taken from that advice
}

// nodeLog collects the log lines of all nodes, except those for debugging.
type nodeLog struct {
	mu    sync.Mutex // protects lines
	lines []string
}

func (l *nodeLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !bytes.Contains(line, []byte("level=DEBUG")) {
		l.lines = append(l.lines, string(line))
	}
	return len(line), nil
}

func (l *nodeLog) has(parts ...string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.lines, func(line string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	})
}

func (o *operator) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

// path returns the path of one of the operator's own files.
func (o *operator) path(name string) string { return filepath.Join(o.dir, name) }

func (o *operator) write(path, text string) {
	o.t.Helper()
	o.must(os.MkdirAll(filepath.Dir(path), 0o700))
	o.must(os.WriteFile(path, []byte(text), 0o600))
}

// until polls until `missing` returns "". In virtual time it waits long enough for the slowest timer, and polls less
// often as time passes.
func (o *operator) until(what string, missing func() string) {
	o.t.Helper()
	limit, began := time.Minute, time.Now()
	if o.Sim() != nil {
		limit = 15 * time.Minute
	}
	wait.Until(o.t, limit, what, func() string {
		m := missing()
		if m != "" {
			time.Sleep(time.Since(began) / 20)
		}
		return m
	})
}

// try runs a command line without the program's name. It adds only the address and the token that the command needs.
func (o *operator) try(args ...string) (string, error) {
	var out bytes.Buffer
	root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
	if cmd, _, err := root.Find(args); err == nil && cmd.Flags().Lookup("admin-token") != nil {
		args = append(args, "--url=http://"+o.Addr(o.asked), "--admin-token="+o.AdminToken())
	}
	root.SetArgs(args)
	err := root.ExecuteContext(cli.WithTransport(o.t.Context(), o.Transport()))
	return out.String(), err
}

// cli is like try, but the command must succeed.
func (o *operator) cli(args ...string) string {
	o.t.Helper()
	out, err := o.try(args...)
	if err != nil {
		o.t.Fatalf("ringbin %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// doctor returns what "ringbin doctor" finds at an admin port.
func (o *operator) doctor(admin string) []health.Finding {
	o.t.Helper()
	out, err := o.try("doctor", "--output=json", "--admin-url=http://"+admin) // it fails if there are findings
	var all []diagnosisJSON
	if json.Unmarshal([]byte(out), &all) != nil || len(all) != 1 {
		o.t.Fatalf("ringbin doctor: %v\n%s", err, out)
	}
	return all[0].Findings
}

// checkNow makes a node check its health, and returns the findings. Otherwise a node that has just started would have none.
func (o *operator) checkNow(i int) []health.Finding {
	o.t.Helper()
	s, err := o.Node(i).Service().Operations.ClusterStatus(o.t.Context(), accounts.Caller{Operator: true})
	o.must(err)
	return s.Findings
}

func describeFindings(findings []health.Finding) string {
	var b strings.Builder
	for _, f := range findings {
		fmt.Fprintf(&b, "\n%s: %s", f.Code, f.Text)
	}
	return "the findings are:" + b.String()
}

// readAdvice waits until the asked node reports a reason together with some others, and makes its advice the one to
// follow. It does nothing if that is the current one.
func (o *operator) readAdvice(code string, with ...string) {
	o.t.Helper()
	if o.finding.Code != code {
		o.readAdviceAt(o.Node(o.asked).Addresses().Admin, code, with...)
	}
}

func (o *operator) readAdviceAt(admin, code string, with ...string) {
	o.t.Helper()
	o.until("reason "+code, func() string {
		findings := o.doctor(admin)
		for _, c := range append(with, code) {
			i := slices.IndexFunc(findings, func(f health.Finding) bool { return f.Code == c })
			if i < 0 {
				return describeFindings(findings)
			}
			o.finding = findings[i]
		}
		return ""
	})
}

// told checks that the advice asks for the step that the case takes next.
func (o *operator) told(step string) {
	o.t.Helper()
	if o.followed = true; !strings.Contains(o.finding.Do, step) {
		o.t.Fatalf("the advice for %s does not say %q: %s", o.finding.Code, step, o.finding.Do)
	}
}

// notTold checks that the advice does not suggest a step that would do harm now.
func (o *operator) notTold(step string) {
	o.t.Helper()
	if strings.Contains(o.finding.Do, step) {
		o.t.Fatalf("the advice for %s says %q: %s", o.finding.Code, step, o.finding.Do)
	}
}

// named checks that the finding's text names the node, file or drive that the case acts on.
func (o *operator) named(subject string) {
	o.t.Helper()
	if !strings.Contains(o.finding.Text, subject) {
		o.t.Fatalf("%s does not name %s: %s", o.finding.Code, subject, o.finding.Text)
	}
}

// detail returns what follows a marker in the finding's text.
func (o *operator) detail(marker string) string {
	o.t.Helper()
	o.named(marker)
	_, rest, _ := strings.Cut(o.finding.Text, marker)
	return rest
}

// quoted returns the first command in the advice that begins with the given words. `values` are pairs of a placeholder
// and its value.
func (o *operator) quoted(begins string, values ...string) []string {
	o.t.Helper()
	for _, m := range quotedCommand.FindAllStringSubmatch(o.finding.Do, -1) {
		if !strings.HasPrefix(m[1], begins) {
			continue
		}
		o.followed = true
		args := strings.Fields(m[1])
		for i, arg := range args {
			if at := slices.Index(values, arg); at%2 == 0 {
				args[i] = values[at+1]
			}
		}
		return args
	}
	o.t.Fatalf("the advice for %s has no command %q: %s", o.finding.Code, begins, o.finding.Do)
	return nil
}

// run runs a command that the advice quotes, and returns its output; see [operator.quoted].
func (o *operator) run(begins string, values ...string) string {
	o.t.Helper()
	return o.cli(o.quoted(begins, values...)...)
}

// restartWith stops a node, changes its options and starts it.
func (o *operator) restartWith(i int, change func(*node.Config)) {
	o.t.Helper()
	o.Stop(i)
	o.Reconfigure(i, change)
	o.Restart(i)
}

// waitWithout waits until no running node has a finding that matches.
func (o *operator) waitWithout(what string, matches func(health.Finding) bool) {
	o.t.Helper()
	o.until(what, func() string {
		for i := range o.Len() {
			if o.Running(i) == nil {
				continue
			}
			if findings := o.checkNow(i); slices.ContainsFunc(findings, matches) {
				return fmt.Sprintf("on node %d, %s", i, describeFindings(findings))
			}
		}
		return ""
	})
}

// waitCleared waits until the reason whose advice was followed is gone.
func (o *operator) waitCleared() {
	o.t.Helper()
	o.waitWithout("end of "+o.finding.Code, func(f health.Finding) bool { return f.Code == o.finding.Code })
}

// waitHealthy waits until following the advice has left no other problem, apart from those of a small cluster.
func (o *operator) waitHealthy() {
	o.t.Helper()
	o.WaitReady()
	o.waitWithout("healthy cluster", func(f health.Finding) bool {
		members := len(o.Status(o.asked).Nodes)
		small := f.Code == health.CodeSingleCopy && members == 1 || f.Code == health.CodeNoTolerance && members == 2
		return f.Severity != health.SeverityInfo && !small
	})
}

func randomContent(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // never fails
	return b
}

// storeContent uploads small and large blobs.
func (o *operator) storeContent() {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	for _, size := range []int{smallBlobBytes, smallBlobBytes, smallBlobBytes, largeBlobBytes, largeBlobBytes, largeBlobBytes} {
		b := randomContent(size)
		_, err := o.PutUntil(ctx, o.asked, o.key, b, 30)
		o.must(err)
		o.contents = append(o.contents, b)
	}
}

func (o *operator) cids() (all []storage.CID) {
	for _, b := range o.contents {
		all = append(all, storage.SumCID(b))
	}
	return all
}

// checkContent reads all content through every running node. When the test ends, the cluster repeats that after fsck
// and a restart.
func (o *operator) checkContent() {
	o.t.Helper()
	for i := range o.Len() {
		if o.Running(i) == nil {
			continue
		}
		for _, want := range o.contents {
			if got, err := o.Client(i, "").Get(storage.SumCID(want)); err != nil || !bytes.Equal(got, want) {
				o.t.Errorf("%s through node %d: %d of %d bytes, %v", storage.SumCID(want), i, len(got), len(want), err)
			}
		}
	}
}

// asksForYes reports whether a command has only shown what it would do.
func asksForYes(err error) bool {
	return exitcode.ForError(err) == exitcode.Usage && strings.Contains(err.Error(), "nothing was changed: run the command again with --yes")
}
