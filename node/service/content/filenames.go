package content

import (
	"context"
	"strings"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// CheckFilename returns KindInvalid unless an upload may have this filename.
func CheckFilename(name string) error {
	if !meta.ValidFilename(name) {
		return storage.Invalid("content.CheckFilename", errcode.InvalidParameter, "filename",
			`a relative path such as photos/cat.jpg: at most 1024 bytes of UTF-8, and no part is empty, "." or ".."`)
	}
	return nil
}

// checkFilenameFree predicts whether Apply will refuse a name to an upload-only key.
func (s *Service) checkFilenameFree(ctx context.Context, c accounts.Caller, name string, cid storage.CID) error {
	if !c.UploadsOnly() || s.state.Applied.CheckFilenameFree(c.Account, name, cid) == nil {
		return nil
	}
	// There may be a deletion that this node has not applied yet.
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	return s.state.Applied.CheckFilenameFree(c.Account, name, cid)
}

// checkRenewalCanMove refuses to give the filename of a renewed upload to other content while Apply would leave the
// renewal behind. The file would then expire, and its previous content would be charged forever.
func (s *Service) checkRenewalCanMove(ctx context.Context, account, name string, cid storage.CID) error {
	if name == "" || s.state.Applied.Level() >= meta.Level8 {
		return nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	renewed, err := s.state.Applied.IsFilenameRenewed(account, name, cid)
	if err != nil || !renewed {
		return err
	}
	return &storage.Error{
		Op: "content.checkRenewalCanMove", Kind: storage.KindConflict, Code: errcode.Conflict,
		Text: "The file with this name is renewed, and its renewal cannot move to new content until the cluster's upgrade is finished, " +
			"so nothing was stored: repeat the upload afterwards, or use another name",
	}
}

// Files lists the caller's uploads, sorted by filename. An upload appears once for each
// of its filenames that begins with prefix. It can include expired uploads.
func (r Retention) Files(ctx context.Context, c accounts.Caller, q meta.UploadQuery) (state.Page[meta.Reference], error) {
	const op = "content.Files"
	if err := accounts.RequirePermission(op, c, accounts.Spend); err != nil {
		return state.Page[meta.Reference]{}, err
	}
	if len(q.Prefix) > meta.FilenameMax || strings.Contains(q.Prefix, "\x00") {
		return state.Page[meta.Reference]{}, storage.Invalid(op, errcode.InvalidParameter, "prefix", "the beginning of a filename, at most 1024 bytes")
	}
	return state.ReadPage(ctx, r.s.state, q.Limit, func(limit int) ([]meta.Reference, string, error) {
		q.Limit = limit
		return r.s.state.Applied.FilesMatching(c.Account, q, r.s.state.Now())
	})
}

// DeleteFile removes one filename from the caller's live upload of cid. Removing the last filename
// deletes the upload, unless the caller has also uploaded the content without a filename.
func (s *Service) DeleteFile(ctx context.Context, c accounts.Caller, cid storage.CID, name string, idem *state.Idempotency) (meta.DeleteResult, bool, error) {
	if err := CheckFilename(name); err != nil {
		return meta.DeleteResult{}, false, err
	}
	return s.deleteReference(ctx, c, meta.DeleteReference{Account: c.Account, CID: cid, Filename: name}, idem)
}
