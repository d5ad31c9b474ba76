package node

import (
	"errors"
	"log/slog"

	"ringbin/storage"
)

// failedMax is how many fatal faults are kept: the first is enough.
const failedMax = 1

// faults keeps the first error after which a node must stop. Any part of the node may report one.
type faults struct {
	logger  *slog.Logger
	failed  chan error
	onFatal func(error) // see Config.OnFatal
}

// newFaults returns a recorder that also passes each fault to onFatal, which may be nil.
func newFaults(logger *slog.Logger, onFatal func(error)) *faults {
	return &faults{logger: logger, failed: make(chan error, failedMax), onFatal: onFatal}
}

// Failed returns the channel that yields the fault.
func (f *faults) Failed() <-chan error { return f.failed }

// recordFatal records the first fault after which this node must stop. The caller of
// [Open] receives it from [Node.Failed] and closes the node.
func (f *faults) recordFatal(what string, err error) {
	fault := storage.E("node: "+what, storage.KindInternal, err)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		fault.Text, fault.Err = e.Text, e.Err // the text for users appears only once
	}
	_ = f.announce(fault)
	f.logger.Error("node cannot continue", "what", what, "err", err)
	f.signalFailed(fault)
}

// announce passes an error to Config.OnFatal, unless it is nil, and returns it.
func (f *faults) announce(err error) error {
	if err != nil && f.onFatal != nil {
		f.onFatal(err)
	}
	return err
}

// signalFailed sends an error on [Node.Failed], unless an earlier one is still unread.
func (f *faults) signalFailed(why error) {
	select {
	case f.failed <- f.announce(why):
	default:
	}
}
