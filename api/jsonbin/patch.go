package jsonbin

import (
	"errors"

	"ringbin/api/jsonbin/internal/mergepatch"
	"ringbin/api/web"
	"ringbin/node/fairshare"
	"ringbin/node/service/bins"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// How many copies of a text are in memory.
const (
	patchCopies = 3 // the body, compacted, and parsed
	mergeCopies = 3 // at most: the record, and a result as long as the record and the patch
)

// patchedBin is the result of a patch.
type patchedBin struct {
	record []byte
	update meta.BinUpdate
}

// patchBin changes the newest record of a bin with a JSON Merge Patch.
func (c *call) patchBin() error {
	c.setCacheHeaders()
	b, err := c.binToPatch()
	if err != nil {
		return err
	}
	c.setETag(b)

	c.expectPatchMemory(min(c.r.ContentLength, c.settings.RecordMaxBytes), patchCopies)
	text, release, err := c.readRecord("Patch", c.settings.RecordMaxBytes, blankPatch, true)
	defer release()
	if err != nil {
		return err
	}
	parsedSize := mergepatch.Memory(text)
	c.expectPatchMemory(parsedSize, 1)
	if _, err := fairshare.Reserve(c.r.Context(), "jsonbin.patchBin", parsedSize); err != nil {
		return err
	}
	changes, err := mergepatch.Parse(text)
	if err != nil {
		return explainedError(invalidPatch, err.Error())
	}

	var made patchedBin
	first, err := c.once(text, func() (err error) {
		made, err = c.applyPatch(b.ID, changes, len(text))
		return err
	})
	if first != nil {
		made, err = c.readPatchedBin(b.ID, first)
	}
	return c.respondToUpdate(made.record, made.update, err)
}

// expectPatchMemory announces the copies of size bytes that a patch keeps while it waits for its turn. They must leave enough
// memory for the merge of the patch whose turn it is, whose record may have any size by then.
func (c *call) expectPatchMemory(size, copies int64) {
	if size > fairshare.Allowance {
		fairshare.Expect(c.r.Context(), copies*size+mergeCopies*c.settings.RecordMaxBytes)
	}
}

// binToPatch makes the checks that need no body, and returns the bin.
func (c *call) binToPatch() (meta.Bin, error) {
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return meta.Bin{}, err
	}
	if t, _ := web.MediaType(c.header("Content-Type")); t != "application/merge-patch+json" && t != "application/json" {
		return meta.Bin{}, badRequestError(needPatchType)
	}

	b, err := c.binToUpdate(id)
	if err != nil {
		return b, err
	}
	if b.Private {
		if err := c.checkRight(meta.ScopeRead); err != nil {
			return b, err
		}
	}
	return b, c.rejectProtectionsOnUpdate(b)
}

// applyPatch merges and stores a patch of size bytes, and starts again if another write has come in between.
func (c *call) applyPatch(id string, changes *mergepatch.Patch, size int) (patchedBin, error) {
	p := c.s.Bins.BeginPatch(c.r.Context(), c.caller, id, c.parseIfMatch())
	defer p.Close()
	for {
		release := fairshare.Mark(c.r.Context())
		made, err := c.tryPatch(p, changes, size)
		if !errors.Is(err, bins.ErrBaseChanged) {
			return made, err
		}
		release()
	}
}

func (c *call) tryPatch(p *bins.Patch, changes *mergepatch.Patch, size int) (made patchedBin, err error) {
	const op = "jsonbin.tryPatch"
	ctx := c.r.Context()
	base, err := p.Base(ctx)
	if err != nil {
		return made, err
	}
	mergedMax := base.Size() + int64(size)
	if _, err := fairshare.Reserve(ctx, op, base.Size()+mergedMax); err != nil {
		return made, err
	}
	record, err := c.s.Bins.BinRecord(ctx, base)
	if err != nil {
		return made, err
	}

	made.record, err = changes.Apply(make([]byte, 0, mergedMax), record)
	switch {
	case err != nil:
		return made, explainedError(invalidPatch, err.Error())
	case int64(len(made.record)) > c.settings.RecordMaxBytes:
		return made, &storage.Error{Op: op, Kind: storage.KindTooLarge, Field: "Record", Details: map[string]any{"max_bytes": c.settings.RecordMaxBytes}}
	case string(made.record) == "{}" && !c.settings.AllowBlank:
		return made, badRequestError(blankBin)
	}

	made.update, err = validateAndWrite(c, base.Bin.Collection, base.Bin.Account, made.record, func(used *bins.SchemaUsed) (meta.BinUpdate, error) {
		return p.Commit(ctx, base, bins.BinUpdate{Record: made.record, Versioning: c.parseBoolHeader("X-Bin-Versioning"), Schema: used})
	})
	return made, err
}

// readPatchedBin returns the result for the retry of a patch. The first record is not kept, so it has the newest. The
// revision is the first one, because a client that merges its own copy would otherwise overwrite later writes with If-Match.
func (c *call) readPatchedBin(id string, first *state.Replay) (patchedBin, error) {
	ctx := c.r.Context()
	latest, err := c.s.Bins.LatestForPatch(ctx, c.caller, id)
	if err != nil {
		return patchedBin{}, err
	}
	if _, err := fairshare.Reserve(ctx, "jsonbin.readPatchedBin", latest.Size()); err != nil {
		return patchedBin{}, err
	}
	record, err := c.s.Bins.BinRecord(ctx, latest)
	return patchedBin{record, replayedUpdate(id, first)}, err
}
