package transfer

import (
	"context"
)

// dryRun reports the items that an import would leave out, as far as that is known without writing: damaged or
// missing files, and conflicts with what the account has.
func (im *importer) dryRun(ctx context.Context, tasks []task) error {
	for _, t := range tasks {
		for i, e := range t.entries {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if refused := im.predictSkip(e, t.had[min(i, len(t.had)):]); refused != nil {
				if err := im.recordOutcome(e, false, refused); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// predictSkip returns why an import would leave out e, or nil. If the account has that version, it is the first in
// `had`.
func (im *importer) predictSkip(e entry, had []entry) error {
	switch {
	case len(had) == 0:
		return im.dir.verifyFile(e)
	case e.Kind == kindFile:
		return checkFileMatches(e, had[0])
	case !e.matchesExistingItem(had[0]):
		return skipItemError("the account already has different content under this id")
	}
	return checkExpiryNotEarlier(e, had[0])
}
