package backup

import (
	"fmt"
	"sync"
	"time"
)

// The stages of a restore, in order and as the operator reads them.
const (
	stageReadMetadata  = "reading metadata"
	stageCheckContent  = "checking local content"
	stageCopyContent   = "restoring content"
	stageWriteMetadata = "writing metadata"
)

// RestoreProgress is how far a restore is within a stage, in bytes. Total is 0 for the stages of metadata.
type RestoreProgress struct {
	Stage       string
	Done, Total int64
}

const outageNoticeEvery = time.Minute

// restoreMeter passes the progress and the notices of all goroutines of a restore to its caller, one at a time.
type restoreMeter struct {
	o *RestoreOptions

	mu         sync.Mutex // protects the fields below
	now        RestoreProgress
	lastOutage time.Time // when one was last announced
}

func (m *restoreMeter) begin(stage string, done, total int64) {
	m.mu.Lock()
	m.now = RestoreProgress{Stage: stage, Total: total}
	m.mu.Unlock()
	m.advance(done)
}

func (m *restoreMeter) advance(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now.Done += bytes
	if m.o.Progress != nil {
		m.o.Progress(m.now)
	}
}

func (m *restoreMeter) notify(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.o.Notice != nil {
		m.o.Notice(fmt.Sprintf(format, args...))
	}
}

func (m *restoreMeter) announceOutage(cause error) {
	m.mu.Lock()
	due := time.Since(m.lastOutage) >= outageNoticeEvery
	if due {
		m.lastOutage = time.Now()
	}
	m.mu.Unlock()
	if due {
		m.notify("waiting up to %.0f minutes for the backup to become readable: %s", m.o.OutageWait.Minutes(), ErrorMessage(cause))
	}
}

// blobMeter counts each byte of a blob once, however often it is read.
type blobMeter struct {
	total    *restoreMeter
	position int64
}

func (b *blobMeter) moveTo(position int64) {
	b.total.advance(position - b.position)
	b.position = position
}

// Write implements io.Writer.
func (b *blobMeter) Write(p []byte) (int, error) {
	b.moveTo(b.position + int64(len(p)))
	return len(p), nil
}
