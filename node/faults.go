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
	logger *slog.Logger
	failed chan error
}

func newFaults(logger *slog.Logger) *faults {
	return &faults{logger: logger, failed: make(chan error, failedMax)}
}

// recordFatal records the first fault after which this node must stop. The caller of
// [Open] receives it from [Node.Failed] and closes the node.
func (f *faults) recordFatal(what string, err error) {
	f.logger.Error("node cannot continue", "what", what, "err", err)
	fault := storage.E("node: "+what, storage.KindInternal, err)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		fault.Text, fault.Err = e.Text, e.Err // the text for users appears only once
	}
	f.signalFailed(fault)
}

// signalFailed sends an error on [Node.Failed], unless an earlier one is still unread.
func (f *faults) signalFailed(why error) {
	select {
	case f.failed <- why:
	default:
	}
}
