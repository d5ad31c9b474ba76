package requestlog

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/periodic"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/apilog"
)

// Limits and times of logging requests.
const (
	logQueueMax      = 20_000                 // entries that wait to be written
	logGather        = 200 * time.Millisecond // time for collecting entries, so that they are stored within a second
	logOpenEvery     = 10 * time.Second       // between attempts to open a log that can't be written
	logDroppedWithin = time.Minute            // how long the health check reports a dropped entry
	logRetireEvery   = time.Hour              // between deletions of old entries

	endpointBytesMax = 100
)

// Entry describes one answered request that was made with an API key. The HTTP API's package fills
// it in. It contains no secrets, and no content or parameters of the request.
type Entry struct {
	API      string // the HTTP API, for example accounts.APIPasteWizard
	Caller   accounts.Caller
	Endpoint string // one of a fixed set of names in the API, for example "paste.php"
	Status   int
	Addr     netip.Addr // of the peer, or the one that a trusted proxy forwarded
}

// Add logs a request. It never waits. The entry is on this node's disk within a
// second. If the queue is full, the entry is dropped and counted.
func (s *Service) Add(e Entry) {
	s.add(apilog.Entry{
		API: e.API, Token: e.Caller.Token, Key: e.Caller.Key, Account: e.Caller.Account,
		Endpoint: strings.ToValidUTF8(e.Endpoint[:min(len(e.Endpoint), endpointBytesMax)], ""), Status: e.Status, Addr: formatAddr(e.Addr),
	})
}

// formatAddr returns an address in the form that is logged and searched for. It is
// empty if there is no address.
func formatAddr(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.Unmap().WithZone("").String()
}

// requestLog writes entries in the background, several at a time. A log that can't be
// opened or written does not delay requests. Their entries are dropped and counted, and
// the health check reports that. The node tries to open the log again from time to time.
//
// Entries are also dropped while the volume has so little free space that the node
// refuses uploads. The remaining space is for metadata, without which the node can't
// run. Clients must not be able to fill it with log entries.
type requestLog struct {
	fs             vfs.FS
	dir            string
	opts           apilog.Options
	logger         *slog.Logger
	ids            *apilog.IDs
	now            func() int64 // Unix milliseconds
	checkFreeSpace func() error // returns why the volume has no room for the log now, or nil

	retireEvery time.Duration // 0: logRetireEvery

	queue           chan apilog.Entry
	stored, dropped atomic.Int64

	mu   sync.Mutex  // protects the fields below; never held while waiting for the disk
	log  *apilog.Log // nil: it could not be opened
	lost time.Time   // when the last entry was dropped; zero: never

	// Used only by openLog, and then only by the goroutine that writes.
	tried    time.Time // when the log was last opened, or failed to open
	reported bool      // whether the current failure was logged
}

// openLog opens this node's log of API requests. If that fails, it still returns a requestLog,
// whose Run method retries later.
func openLog(fs vfs.FS, dir string, self storage.NodeID, o apilog.Options, now func() int64, checkFreeSpace func() error) *requestLog {
	o.FS = fs
	l := &requestLog{
		fs: fs, dir: dir, opts: o, logger: o.Logger, ids: apilog.NewIDs(self), now: now, checkFreeSpace: checkFreeSpace, queue: make(chan apilog.Entry, logQueueMax),
	}
	l.open()
	return l
}

// open opens the log of API requests. It closes a broken log first.
func (l *requestLog) open() {
	l.Close()
	l.tried = time.Now()
	log, err := apilog.Open(l.dir, l.opts)
	if err != nil {
		l.logger.Error("cannot open the request log", "err", err)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.log = log
}

// Close closes this node's log of API requests. Call Close after Run has returned.
func (l *requestLog) Close() {
	l.mu.Lock()
	log := l.log
	l.log = nil
	l.mu.Unlock()
	if log == nil {
		return
	}
	if err := log.Close(); err != nil {
		l.logger.Warn("failed to close the request log", "err", err)
	}
}

// current returns the open log, or nil if it could not be opened.
func (l *requestLog) current() *apilog.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log
}

func (l *requestLog) add(e apilog.Entry) {
	e.ID = l.ids.Next(l.now())
	select {
	case l.queue <- e:
	default:
		l.countDropped(1)
	}
}

func (l *requestLog) countDropped(n int) {
	l.dropped.Add(int64(n))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost = time.Now()
}

// Run writes queued entries to this node's log of API requests until ctx ends, and then the
// rest of the queue.
func (l *requestLog) Run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case e := <-l.queue:
			l.writeBatch(l.collectBatch(ctx, e))
		}
	}
	for {
		select {
		case e := <-l.queue:
			l.writeBatch(l.collectBatch(ctx, e))
		default:
			return
		}
	}
}

// collectBatch collects a batch for one write: `first`, plus the entries that arrive within the duration logGather. If
// ctx has ended, it does not wait and takes only what is in the queue.
func (l *requestLog) collectBatch(ctx context.Context, first apilog.Entry) []apilog.Entry {
	entries := []apilog.Entry{first}
	moment, cancel := context.WithTimeout(ctx, logGather)
	defer cancel()
	for len(entries) < apilog.AppendMax {
		select {
		case e := <-l.queue:
			entries = append(entries, e)
			continue
		default:
		}
		select {
		case e := <-l.queue:
			entries = append(entries, e)
		case <-moment.Done():
			return entries
		}
	}
	return entries
}

// writeBatch writes entries to the log of API requests. If the log can't be written, it drops
// them.
func (l *requestLog) writeBatch(entries []apilog.Entry) {
	log := l.current()
	if (log == nil || log.IsBroken()) && time.Since(l.tried) >= logOpenEvery {
		l.open()
		log = l.current()
	}
	err := l.checkFreeSpace()
	if err == nil && log == nil {
		err = logUnavailableError("requestlog.writeBatch")
	}
	if err == nil {
		err = log.Append(entries)
	}
	if err == nil {
		l.stored.Add(int64(len(entries)))
		if l.reported {
			l.logger.Info("requests are logged again", "dropped", l.dropped.Load())
		}
		l.reported = false
		return
	}
	l.countDropped(len(entries))
	if !l.reported {
		l.logger.Error("requests are not logged", "err", err)
	}
	l.reported = true
}

func logUnavailableError(op string) *storage.Error {
	return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "no_request_log"}
}

// runRetention deletes old entries periodically until ctx ends. The callback `oldest` returns two
// cutoffs: a time in Unix milliseconds for ordinary entries, and a day for entries about requests
// on bins.
func (l *requestLog) runRetention(ctx context.Context, oldest func() (millis, usageDay int64)) {
	periodic.Repeat(ctx, cmp.Or(l.retireEvery, logRetireEvery), nil, func(ctx context.Context) {
		log := l.current()
		if log == nil {
			return
		}
		millis, usageDay := oldest()
		if err := errors.Join(log.DropBefore(ctx, millis), log.DropUsageBefore(ctx, usageDay)); err != nil && ctx.Err() == nil {
			l.logger.Warn("failed to remove old entries from the request log", "err", err)
		}
	})
}

// retentionCutoff returns the time before which log entries are expired, given the current date. Both are in Unix
// milliseconds. Callers that delete entries pass a date that ignores recent clock jumps (see package clock), so that
// a wrong clock deletes nothing.
func (s *Service) retentionCutoff(date int64) int64 {
	return date - s.state.Settings().PasteWizard.LogRetentionDays*state.DayMillis
}

// Failing reports whether the log of API requests is or will be incomplete: it can't be
// written, entries were dropped recently, or a damaged log was moved aside.
func (l *requestLog) Failing() bool {
	l.mu.Lock()
	log, lost := l.log, l.lost
	l.mu.Unlock()
	if log == nil || log.IsBroken() || !lost.IsZero() && time.Since(lost) < logDroppedWithin {
		return true
	}
	aside, err := apilog.HasQuarantinedLog(l.fs, l.dir)
	return aside || err != nil
}

// query queries this node's log.
func (l *requestLog) query(ctx context.Context, q apilog.Query) (apilog.QueryResult, error) {
	log := l.current()
	if log == nil {
		return apilog.QueryResult{}, logUnavailableError("requestlog.query")
	}
	return log.Query(ctx, q)
}

// Metrics registers the metrics of this node's log of API requests.
func (l *requestLog) Metrics(counter func(name, help string, read func() float64)) {
	counter("api_log_stored_total", "Requests that this node has logged.", func() float64 { return float64(l.stored.Load()) })
	counter("api_log_dropped_total",
		"Requests that were not logged: the log failed or was too slow, the disk was full, or an account reached its daily limit.",
		func() float64 { return float64(l.dropped.Load()) })
}
