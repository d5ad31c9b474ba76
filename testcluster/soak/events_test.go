package soak

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/workload"
)

// The events that a run counts. Those that every node has by itself are counted on one node only.
const (
	eventTruncation  = "log truncation on node 0"
	eventInstall     = "snapshot install after an absence"
	eventCollection  = "garbage collection on node 0"
	eventScrub       = "scrub round on node 0"
	eventBackup      = "scheduled backup"
	eventPruning     = "pruning"
	eventReplacement = "node replacement"
	eventDriveFault  = "fault of a drive on node 0"
	eventCorruption  = "damaged blob on node 0"
	eventLifecycle   = "lifecycle rules: " + workload.KindObject
	eventDeletion    = "deletion: " + workload.KindBin
	expiryOf         = "expiry: "
)

// required lists the events that must happen once per minute of a run, on average.
var required = []string{
	eventTruncation, eventInstall, eventReplacement, eventCollection, eventScrub, eventBackup, eventPruning, eventLifecycle, eventDriveFault,
	expiryOf + workload.KindUpload, expiryOf + workload.KindPaste, expiryOf + workload.KindLink, expiryOf + workload.KindNote, eventDeletion,
}

// watchEvery is the time between two looks at the nodes' logs and metrics.
const watchEvery = time.Second

// watcher counts events in the logs and metrics of the nodes.
type watcher struct {
	p *processes.Cluster

	offsets [nodes]int64 // bytes of each log that were read; used only by look
	metrics metrics      // of node 0 at the last look; used only by look

	mu        sync.Mutex // protects the fields below
	counts    map[string]int
	warnings  map[string]warning // by level and message
	truncated [nodes]uint64      // the highest index that each node has dropped from its Raft log
	installs  [nodes]int         // snapshots that each node has installed
}

// warning counts the log lines with one message, and has the error of the last one.
type warning struct {
	count int
	err   string
}

func newWatcher(p *processes.Cluster) *watcher {
	return &watcher{p: p, counts: map[string]int{}, warnings: map[string]warning{}}
}

// poll reads the new lines of all logs, and the metrics of node 0 if it is up.
func (w *watcher) poll(nodeZeroUp bool) error {
	for i := range nodes {
		if err := w.readLog(i); err != nil {
			return err
		}
	}
	if !nodeZeroUp {
		return nil
	}
	now, err := metricsOf(w.p, 0)
	if err != nil {
		return nil //nolint:nilerr // the node was frozen just now, and the next look sees what has changed
	}
	for event, name := range map[string]string{
		eventCollection: "ringbin_replica_erased_blobs_total", eventScrub: "ringbin_scrub_last_round_timestamp_seconds",
	} {
		if now[name] > w.metrics[name] {
			w.count(event)
		}
	}
	w.metrics = now
	return nil
}

func (w *watcher) count(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[event]++
}

// logLine has the fields of a log line that show events.
type logLine struct {
	Level, Msg, Err string
	To              json.RawMessage // of "compacting logs": the last dropped index
	Pruned          int             `json:"pruned_files"`
}

func (w *watcher) readLog(i int) error {
	f, err := os.Open(w.p.LogPath(i))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	if _, err := f.Seek(w.offsets[i], io.SeekStart); err != nil {
		return err
	}
	text, err := io.ReadAll(f)
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	w.offsets[i] += int64(len(text))
	for line := range bytes.Lines(text) {
		var l logLine
		if json.Unmarshal(line, &l) == nil { // the banner is plain text
			w.record(i, l)
		}
	}
	return err
}

func (w *watcher) record(i int, l logLine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.Level == "ERROR" || l.Level == "WARN" && l.Msg != "request" { // the clients judge the responses
		text := l.Level + " " + l.Msg
		w.warnings[text] = warning{w.warnings[text].count + 1, l.Err}
	}
	switch l.Msg {
	case "compacting logs":
		index, _ := strconv.ParseUint(string(l.To), 10, 64) // without an index, the test fails while it waits for one
		w.truncated[i] = max(w.truncated[i], index)
		if i == 0 {
			w.counts[eventTruncation]++
		}
	case "Installed remote snapshot":
		w.installs[i]++
	case "dead node replaced":
		w.counts[eventReplacement]++
	case "backup finished":
		w.counts[eventBackup]++
		if l.Pruned > 0 {
			w.counts[eventPruning]++
		}
	}
}

// raftLog returns the highest index that a node has dropped from its log, and how many snapshots it has installed.
func (w *watcher) raftLog(i int) (truncated uint64, installs int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.truncated[i], w.installs[i]
}

// events returns how often each event has happened, including those that only the clients see.
func (w *watcher) events(load *workload.Steady) map[string]int {
	w.mu.Lock()
	counts := maps.Clone(w.counts)
	w.mu.Unlock()
	for kind, n := range load.ExpiredCounts() {
		switch kind {
		case workload.KindObject:
			counts[eventLifecycle] = n
		case workload.KindBin:
			counts[eventDeletion] = n
		default:
			counts[expiryOf+kind] = n
		}
	}
	return counts
}

// tooRare describes each required event that has happened less than `minimum` times.
func tooRare(counts map[string]int, minimum int) (rare []string) {
	for _, event := range required {
		if counts[event] < minimum {
			rare = append(rare, fmt.Sprintf("%s happened %d times, want at least %d", event, counts[event], minimum))
		}
	}
	return rare
}

// metrics are a node's metrics by name. Those that differ only in their labels are added up.
type metrics map[string]float64

func metricsOf(p *processes.Cluster, i int) (metrics, error) {
	text, err := p.AdminGet(i, "/metrics")
	m := metrics{}
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(line, " ")
		name, _, _ = strings.Cut(name, "{")
		if v, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' ')+1:]), 64); err == nil {
			m[name] += v
		}
	}
	return m, err
}
