package drivemanager

import (
	"context"
	"slices"
	"strings"

	"ringbin/node/internal/localview"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// driveEvents records in the cluster's event log when a drive of this node leaves or enters service.
type driveEvents struct {
	view *localview.View

	state   *state.State
	catchUp func(context.Context) error
	drives  func() []storage.DriveStatus

	// out has the paths whose last event is an outage. It is nil until the log has been read, so that a
	// restart neither repeats an outage nor leaves it open.
	out map[string]bool
}

// recordChanges writes an event for each path whose state differs from its last event. What fails is
// written by a later call.
func (e *driveEvents) recordChanges(ctx context.Context) {
	if e.out == nil {
		if err := e.readLog(ctx); err != nil {
			return
		}
	}

	for _, d := range e.drives() {
		event := meta.RecordActivity{Kind: meta.ActivityDriveBack, Node: e.view.SelfID(), Drive: d.Path}
		switch {
		case d.Displaced:
			continue
		case d.Out() && !e.out[d.Path]:
			event.Kind = meta.ActivityDriveOut
			event.Drive = d.Path + " is " + d.StateText()
		case !d.State.InService() || !e.out[d.Path]:
			continue
		}

		if err := e.state.RunCommand(ctx, event); err != nil {
			e.view.Logger.Debug("the state of a drive is not in the event log yet", "drive", d.Path, "err", err)
			return
		}
		e.out[d.Path] = d.Out()
	}
}

func (e *driveEvents) readLog(ctx context.Context) error {
	if err := e.catchUp(ctx); err != nil {
		return err
	}

	self, _ := e.view.FSM.Node(e.view.SelfID())
	events, err := e.view.FSM.DriveActivities(e.view.FSM.Now())
	if err != nil {
		return err
	}

	e.out = map[string]bool{}
	for _, d := range e.drives() {
		// The stored events have the path only as part of their text.
		last := slices.IndexFunc(events, func(a meta.Activity) bool {
			return a.Subject == self.Name && (a.Text == d.Path || strings.HasPrefix(a.Text, d.Path+" is "))
		})
		e.out[d.Path] = last >= 0 && events[last].Kind == meta.ActivityDriveOut
	}
	return nil
}
