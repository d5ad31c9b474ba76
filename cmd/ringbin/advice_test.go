package main

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const day = 24 * time.Hour

// adviceCase provokes a health reason, and follows the advice that "ringbin doctor" then gives. To add one, append it
// to the table of its subject. TestAdviceHelps stores content first, and afterwards checks that the reason has cleared,
// that the cluster is healthy and accepts uploads, and that all content is intact.
type adviceCase struct {
	code string
	name string // distinguishes several cases for one code

	nodes   int // founding nodes; 0: one
	options testcluster.Options
	// realTime is for cases that need real files, such as those of offline commands. The others run in virtual time.
	realTime bool
	// volumeBytes, if not 0, is the size of a real volume for the data directory of a single node.
	volumeBytes int64
	// configure changes a node's options before its first start.
	configure func(o *operator, i int, c *node.Config)

	// provoke causes the reason. Node o.asked, by default the first one, must then report it.
	provoke func(o *operator)
	// follow does what the advice says. It takes each step from the text, with [operator.told] or [operator.run].
	follow func(o *operator)

	// unprovoked says why no test can cause the reason on a node. Such a case has only this field and its code.
	unprovoked string
}

func adviceCases() []adviceCase {
	return slices.Concat(memberAdviceCases, contentAdviceCases, diskAdviceCases, settingAdviceCases, driveAdviceCases, codingAdviceCases, secretAdviceCases, backupTargetAdviceCases)
}

func TestEveryReasonHasAnAdviceCase(t *testing.T) {
	t.Parallel()
	for _, code := range health.ReasonCodes() {
		if !slices.ContainsFunc(adviceCases(), func(c adviceCase) bool { return c.code == code }) {
			t.Errorf("no case follows the advice for %s", code)
		}
	}
}

// TestAdviceHelps does what each advice says, and checks that this clears the reason and loses nothing.
//
//nolint:paralleltest // clusters in real time look for leaked goroutines, and would find those of other tests
func TestAdviceHelps(t *testing.T) {
	testenv.Long(t)
	for group, realTime := range map[string]bool{"virtual": false, "real": true} {
		t.Run(group, func(t *testing.T) {
			for _, c := range adviceCases() {
				if c.realTime == realTime {
					t.Run(strings.TrimSpace(c.code+" "+c.name), c.runInParallel)
				}
			}
		})
	}
}

func (c adviceCase) runInParallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	switch {
	case c.unprovoked != "":
		t.Skip(c.unprovoked)
	case c.realTime:
		c.test(t)
	default:
		testcluster.Simulate(t, 1, c.test)
	}
}

func (c adviceCase) test(t *testing.T) {
	t.Helper()
	o := &operator{t: t, dir: t.TempDir()}
	c.options.Log = &o.log
	volume := ""
	if c.volumeBytes > 0 {
		volume = testenv.SmallDisk(t, c.volumeBytes) // it must outlast the cluster
	}
	c.options.Configure = func(i int, cfg *node.Config) {
		if volume != "" {
			cfg.DataDir = filepath.Join(volume, "data")
		}
		if c.configure != nil {
			c.configure(o, i, cfg)
		}
	}
	o.Cluster = testcluster.Start(t, cmp.Or(c.nodes, 1), c.options)
	_, o.key = o.Account(1_000_000)
	o.storeContent()
	o.WaitConverged()

	c.provoke(o)
	o.readAdvice(c.code)
	c.follow(o)
	if !o.followed {
		t.Fatalf("the case takes no step from the advice %q", o.finding.Do)
	}
	o.waitCleared()
	o.waitHealthy()
	o.storeContent()
	o.checkContent()
}

var (
	quotedCommand = regexp.MustCompile(`"ringbin ([^"]+)"`)
	namedOption   = regexp.MustCompile(`--([a-z][a-z0-9-]*)`)
)

// TestAdviceNamesWhatExists checks the commands and options in all advice, also in the parts that no case follows.
func TestAdviceNamesWhatExists(t *testing.T) {
	t.Parallel()
	texts := map[string]bool{}
	for _, code := range health.ReasonCodes() {
		for _, other := range health.ReasonCodes() {
			for _, f := range health.Diagnose([]health.Reason{{Code: code, Members: []health.DownMember{{Removable: true}}, Standbys: []string{"b"}}, {Code: other}}) {
				texts[f.Meaning+" "+f.Do] = true
			}
		}
	}
	for text := range texts {
		commands := []string{"serve"} // an option belongs to a node, or to a command in the same text
		for _, m := range quotedCommand.FindAllStringSubmatch(text, -1) {
			commands = append(commands, m[1])
		}
		options := namedOption.FindAllStringSubmatch(text, -1)
		for _, line := range commands {
			cmd, err := parseLine(line)
			if err != nil || cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
				t.Errorf("%q is not a command (%v), in: %s", line, err, text)
				continue
			}
			options = slices.DeleteFunc(options, func(m []string) bool { return cmd.Flags().Lookup(m[1]) != nil })
		}
		for _, m := range options {
			t.Errorf("there is no option %s, in: %s", m[0], text)
		}
	}
}
