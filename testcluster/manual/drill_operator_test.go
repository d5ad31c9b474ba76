package manual

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// adviceMax is how often an operator follows advice for one command.
const adviceMax = 3

// ownerAdvice is a command in a message, with which root gives a directory to the user who has read it.
var ownerAdvice = regexp.MustCompile(`"((?:chown|install -d) [^"]+)"`)

// drill is an operator who has only the manual and the program's messages.
type drill struct {
	t         *testing.T
	files     string // of the package
	user      string
	condition condition

	machines []machine
	disks    []disk
	journal  journal
	examples []string // pairs of a value on the pages and the value that this operator types instead

	doomed   *disk // gets the condition before the next command of ringbin on its machine
	affected *disk // has the condition now
	advised  bool
}

func (d *drill) result() string {
	switch {
	case d.t.Failed():
		return "FAILED"
	case d.advised:
		return "advice"
	}
	return "ok"
}

// prepare types blocks as root, on a day on which nothing fails.
func (d *drill) prepare(some ...block) {
	d.t.Helper()
	for _, b := range some {
		for _, m := range d.machinesFor(b) {
			for _, s := range b.steps() {
				m.must(s.command)
			}
		}
		for _, m := range d.machines {
			m.exchangeCopies()
		}
	}
}

// follow types the commands below a heading.
func (d *drill) follow(page, heading string) {
	d.t.Helper()
	d.typeBlocks(section(d.t, page, heading)...)
}

func (d *drill) typeBlocks(some ...block) {
	d.t.Helper()
	for _, b := range some {
		for _, m := range d.machinesFor(b) {
			for _, s := range b.commands() {
				d.typeCommand(m, s)
			}
		}
	}
}

// machinesFor returns the machines that a block names, or else the first one.
func (d *drill) machinesFor(b block) []machine {
	d.t.Helper()
	named := machineComment.FindStringSubmatch(b.text)
	switch {
	case named == nil:
		return d.machines[:1]
	case named[1] == "each machine":
		return d.machines
	}
	i := slices.IndexFunc(d.machines, func(m machine) bool { return m.name == named[1] })
	if i < 0 {
		d.t.Fatalf("%s:%d: the drill has no machine %q", b.page, b.line, named[1])
	}
	return d.machines[i : i+1]
}

// typeCommand runs a command until it succeeds, or fails with the message that the step shows. It returns the output.
func (d *drill) typeCommand(m machine, s step) string {
	d.t.Helper()
	command := strings.NewReplacer(d.examples...).Replace(s.command)
	if !strings.HasPrefix(command, "ringbin ") {
		if d.affected != nil && *d.affected == (disk{m, dataPath}) && strings.HasPrefix(command, "systemctl start") {
			d.cure() // the commands have coped with the condition, but a service needs its disk
		}
		return m.must(command)
	}

	d.strike(m)
	_, refusal, mustFail := strings.Cut("\n"+s.shown, "\nringbin: ")
	refusal, _, _ = strings.Cut(refusal, "...")
	user := d.user
	for tries := 0; ; tries++ {
		out, ok := m.run("sudo -u " + user + " " + command)
		if ok != mustFail && strings.Contains(out, strings.TrimSpace(refusal)) {
			return out
		}
		report := fmt.Sprintf("%s:%d: %s\n%s", s.page, s.line, command, out)
		if ok || tries == adviceMax {
			d.t.Fatalf("the result differs from the page: %s", report)
		}

		d.advised = true
		switch giveAway := ownerAdvice.FindStringSubmatch(out); {
		case d.affected != nil && d.condition.advice.MatchString(out):
			d.cure()
		case user == asService && giveAway != nil:
			m.must(giveAway[1])
		case user == asService && strings.Contains(out, "run the command as root"):
			user = asRoot
		case d.affected != nil:
			d.t.Errorf("no advice for a disk that is %s: %s", d.condition.name, report)
			d.cure()
			continue
		default:
			d.t.Fatalf("no advice: %s", report)
		}
		d.t.Logf("followed the advice of %s", report)
	}
}

// strike puts the doomed disk into its condition if it is on m, as if the machine had rebooted with it.
func (d *drill) strike(m machine) {
	d.t.Helper()
	if d.doomed == nil || d.doomed.on != m || d.condition.cause == "" {
		return
	}
	struck := d.doomed
	d.doomed = nil
	if d.condition.cure != "" {
		d.affected = struck
	}

	_, wasRunning := m.run("kill -0 $(cat /run/ringbin.unit/pid)")
	m.must("systemctl stop ringbin")
	struck.must(d.condition.cause)
	if wasRunning && struck.dir != dataPath {
		m.startNode()
	}
}

func (d *drill) cure() {
	d.t.Helper()
	if d.affected != nil {
		d.affected.must(d.condition.cure)
		d.affected = nil
	}
}

// finish checks that a node has exactly the data of the journal, and accepts more.
func (d *drill) finish(m machine) {
	d.t.Helper()
	if d.doomed != nil && d.condition.cause != "" {
		d.t.Error("the procedure has no command that met the condition")
	}
	d.cure()
	for _, mounted := range d.disks {
		if files := mounted.filesOfRoot(); files != "" {
			d.t.Errorf("the service on %s does not own:\n%s", mounted.on.name, files)
		}
		mounted.must("mountpoint $dir/") // no command has replaced a link
	}
	m.awaitReady()
	d.journal.write(m)
	d.journal.compare(m)
}

func (m machine) startNode() {
	m.t.Helper()
	m.must("systemctl start ringbin")
	m.awaitReady()
}

func (m machine) awaitReady() {
	m.t.Helper()
	m.eventually("curl -fsS http://127.0.0.1:8083/readyz")
}

func (m machine) killNode() {
	m.t.Helper()
	m.must("kill -9 $(cat /run/ringbin.unit/pid); systemctl stop ringbin")
}
