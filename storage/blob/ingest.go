package blob

import "sync"

// ingestedMax is the maximum number of tables that a database ingests together.
const ingestedMax = 64

// ingests groups the tables that wait at the same time into one ingest, so that they share the
// fsyncs of directory and manifest. Pebble runs one ingest at a time anyway. A table that arrives
// during an ingest goes into the next one.
type ingests struct {
	mu      sync.Mutex // protects the fields below; held only briefly
	busy    bool
	waiting []*ingested
}

// ingested is an SSTable file in the staging directory that is waiting for Pebble to ingest it.
type ingested struct {
	path  string
	ready chan struct{} // closed when the table is ingested, or when its goroutine must ingest the next group
	done  bool          // set before ready is closed
	err   error
}

// ingestGrouped ingests the SSTable at path, grouped with the tables of concurrent calls, and returns when that is
// done. One call in each group runs its callback `take` on all of the group's paths; the others wait for it.
func (q *ingests) ingestGrouped(path string, take func(paths []string) error) error {
	t := &ingested{path: path, ready: make(chan struct{})}
	q.mu.Lock()
	q.waiting = append(q.waiting, t)
	first := !q.busy
	q.busy = true
	q.mu.Unlock()
	if !first {
		if <-t.ready; t.done {
			return t.err
		}
	}
	q.mu.Lock()
	n := min(len(q.waiting), ingestedMax)
	group := q.waiting[:n:n]
	q.waiting = q.waiting[n:]
	q.mu.Unlock()

	ingestGroup(group, take)

	q.mu.Lock()
	if q.busy = len(q.waiting) > 0; q.busy {
		close(q.waiting[0].ready)
	}
	q.mu.Unlock()
	for _, other := range group[1:] { // the first is t
		other.done = true
		close(other.ready)
	}
	return t.err
}

// ingestGroup ingests a group of tables. If Pebble refuses the group, ingestGroup ingests each table alone,
// so that one bad table does not fail the others.
func ingestGroup(group []*ingested, take func(paths []string) error) {
	paths := make([]string, len(group))
	for i, t := range group {
		paths[i] = t.path
	}
	err := take(paths)
	if err == nil || len(group) == 1 {
		group[0].err = err
		return
	}
	for _, t := range group {
		t.err = take([]string{t.path})
	}
}
