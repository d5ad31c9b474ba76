package operations

import (
	"context"

	"ringbin/storage/meta"
)

// recordUndoChoice keeps the upgrade to Level8 from turning undo on, if a patch asks for it to stay off.
func (s *Service) recordUndoChoice(ctx context.Context, p meta.SettingsPatch) {
	keepsOff := p.Undo != nil && !*p.Undo && !s.state.Settings().Undo
	if keepsOff && s.fsm.Level() < meta.Level8 {
		s.RecordOperatorChange(ctx, meta.ChangeKeepsUndoOff)
	}
}
