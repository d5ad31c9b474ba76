// Package faults collects the errors after which a node must stop.
package faults

import (
	"errors"
	"log/slog"
	"sync/atomic"

	"ringbin/storage"
)

// failedMax is how many fatal faults are kept: the first is enough.
const failedMax = 1

// Recorder keeps the first error after which a node must stop. Any part of the node may report one.
type Recorder struct {
	logger  *slog.Logger
	failed  chan error
	onFatal func(error) // see node.Config.OnFatal

	hasFailed atomic.Bool
}

// New returns a recorder that also passes each fault to onFatal, which may be nil.
func New(logger *slog.Logger, onFatal func(error)) *Recorder {
	return &Recorder{logger: logger, failed: make(chan error, failedMax), onFatal: onFatal}
}

// Failed returns the channel that yields the fault.
func (f *Recorder) Failed() <-chan error { return f.failed }

// HasFailed reports whether the node stops for a reason of its own, rather than at its caller's request.
func (f *Recorder) HasFailed() bool { return f.hasFailed.Load() }

// RecordFatal records the first fault after which this node must stop. The caller of
// node.Open receives it from Node.Failed and closes the node.
func (f *Recorder) RecordFatal(what string, err error) {
	fault := storage.E("node: "+what, storage.KindInternal, err)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		fault.Text = e.Text
		fault.Err = e.Err // the text for users appears only once
	}
	_ = f.Announce(fault)
	f.logger.Error("node cannot continue", "what", what, "err", err)
	f.SignalFailed(fault)
}

// Announce passes an error to node.Config.OnFatal, unless it is nil, and returns it.
func (f *Recorder) Announce(err error) error {
	if err != nil && f.onFatal != nil {
		f.onFatal(err)
	}
	return err
}

// SignalFailed sends an error on Node.Failed, unless an earlier one is still unread.
func (f *Recorder) SignalFailed(why error) {
	f.hasFailed.Store(true)
	_ = f.Announce(why)
	select {
	case f.failed <- why:
	default:
	}
}
