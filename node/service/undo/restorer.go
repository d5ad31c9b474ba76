package undo

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/explain"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// restorer restores the names of one request.
type restorer struct {
	*Service

	caller  accounts.Caller
	request Request
}

func (r restorer) restore(ctx context.Context, p meta.Restoration) error {
	switch {
	case r.request.Place != Objects:
		return r.restoreItem(ctx, p)
	case p.Parts > 0:
		return r.restoreMultipart(ctx, p)
	}
	return r.propose(ctx, p.Content, func(receipts []storage.Receipt) meta.Command {
		return meta.RestoreObject{Record: p.Record, Bucket: r.request.Bucket, Match: p.Match, Receipts: receipts, Private: p.StaysPrivate}
	})
}

// propose proposes a command with receipts for some content, which may be zero.
func (r restorer) propose(ctx context.Context, cid storage.CID, with func([]storage.Receipt) meta.Command) error {
	return r.content.Retention().Revive(ctx, r.caller, cid, with)
}

func (r restorer) restoreItem(ctx context.Context, p meta.Restoration) error {
	if p.Parts > 0 {
		if err := r.restoreBinVersions(ctx, p); err != nil {
			return err
		}
	}

	revivesRenewal := p.LosesRenewal && r.state.Applied.Level() < meta.Level8
	err := r.propose(ctx, p.Content, func(receipts []storage.Receipt) meta.Command {
		return meta.RestoreItem{Record: p.Record, Receipts: receipts, Replaces: p.FilenameFrom}
	})
	if err != nil || !revivesRenewal {
		return err
	}
	return r.state.RunCommandFor(context.WithoutCancel(ctx), r.caller, meta.SetRenewal{Account: p.Record.Owner, CID: p.Content})
}

func (r restorer) restoreBinVersions(ctx context.Context, p meta.Restoration) error {
	versions, err := r.state.Applied.DisplacedParts(p.Record)
	if err != nil {
		return err
	}
	for _, v := range versions {
		if v.TakenDown {
			v.CID = storage.CID{}
		}
		err := r.propose(ctx, v.CID, func(receipts []storage.Receipt) meta.Command {
			return meta.RestoreBinVersion{Record: p.Record, Number: v.Number, Receipts: receipts}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreMultipart restores an object through a multipart upload. If the step fails, the upload stays for its
// repetition. If only this name fails, the upload is aborted, so that it does not use quota.
func (r restorer) restoreMultipart(ctx context.Context, p meta.Restoration) error {
	parts, err := r.state.Applied.DisplacedParts(p.Record)
	if err != nil {
		return err
	}
	upload, err := r.uploadFor(p)
	if err != nil {
		return err
	}

	err = r.addParts(ctx, p, upload, parts)
	if err == nil {
		err = r.complete(ctx, p, upload, parts)
	}
	if err != nil && !endsStep(err) {
		_ = r.state.RunCommandFor(ctx, r.caller, meta.AbortUpload{Upload: upload}) // otherwise it expires, if it was begun
	}
	return err
}

// Limits of the ids of uploads.
const (
	uploadIDRandomSymbols = 12
	leftoversMax          = 100 // unfinished uploads to a name among which that of an earlier attempt is sought
)

// uploadFor returns the id of the upload that an earlier attempt has left, or a new one. The first half of such an id
// identifies the record.
func (r restorer) uploadFor(p meta.Restoration) (string, error) {
	mark := fmt.Sprintf("%.6x", sha256.Sum256(p.Record.Row))
	if p.StaysPrivate { // the upload has the ACL, so one that was begun without it must not continue
		mark = fmt.Sprintf("%.6x", sha256.Sum256([]byte(mark)))
	}
	_, unfinished, _, err := r.state.Applied.Uploads(meta.UploadList{Bucket: r.request.Bucket, Prefix: p.Name, Limit: leftoversMax, Detail: meta.DetailBrief})
	for _, u := range unfinished {
		if u.Key == p.Name && strings.HasPrefix(u.ID, mark) {
			return u.ID, nil
		}
	}
	return mark + ids.Random(uploadIDRandomSymbols), err
}

func (r restorer) addParts(ctx context.Context, p meta.Restoration, upload string, parts []meta.Part) error {
	begun, err := r.state.Applied.Upload(upload, 0, meta.PartsMax)
	if err != nil {
		return err
	}
	for i, part := range parts {
		if i < len(begun.Parts) && isSamePart(begun.Parts[i], part) {
			continue
		}
		err := r.propose(ctx, part.CID, func(receipts []storage.Receipt) meta.Command {
			return meta.RestorePart{Record: p.Record, Bucket: r.request.Bucket, Upload: upload, Number: part.Number, Receipts: receipts, Private: p.StaysPrivate}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func isSamePart(a, b meta.Part) bool { return a.Number == b.Number && a.CID == b.CID && !a.TakenDown }

// complete compares the parts first, because S3 clients can see and change the upload.
func (r restorer) complete(ctx context.Context, p meta.Restoration, upload string, parts []meta.Part) error {
	u, err := r.state.Applied.Upload(upload, 0, meta.PartsMax)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(u.Parts, parts, isSamePart) {
		return &storage.Error{Op: "undo.complete", Kind: storage.KindConflict, Code: errcode.UploadChanged}
	}

	cmd := meta.RestoreObject{Record: p.Record, Bucket: r.request.Bucket, Match: p.Match, Upload: upload, Revision: u.Upload.Revision}
	for _, part := range parts {
		cmd.Overhead += part.CID.Size() - part.Size()
	}
	return r.state.RunCommandFor(ctx, r.caller, cmd)
}

// endsStep reports whether an error is that of the node or the cluster, and not of one name.
func endsStep(err error) bool {
	switch storage.KindOf(err) { //nolint:exhaustive // all other kinds end the step
	case storage.KindInvalid, storage.KindForbidden, storage.KindNotFound, storage.KindGone, storage.KindConflict, storage.KindPrecondition, storage.KindFull:
		return false
	}
	return storage.CodeOf(err) != errcode.NotEnoughReplicas
}

var refusalTexts = map[string]string{
	errcode.NotEnoughReplicas: "too few nodes have its content at the moment: check the cluster's health, and repeat the undo",
	errcode.UploadChanged:     "another client changed the upload of its parts: repeat the undo",
	errcode.NoSuchUpload:      "another client ended the upload of its parts: repeat the undo",
	errcode.VersionsMissing:   "restoring its versions took too long: repeat the undo",
	errcode.NotRestorable:     "undo no longer remembers it",
	errcode.AccessDenied:      "you may not write it",
}

// classify converts the result of restoring a name. It returns an error only if that ends the step.
func classify(err error) (outcome, error) {
	if err == nil || endsStep(err) {
		return outcome{}, err
	}

	code := storage.CodeOf(err)
	switch {
	case code == errcode.PreconditionFailed, code == errcode.NoSuchKey: // a client wrote or deleted it during the undo
		return outcomeOf(meta.Newer), nil
	case code == errcode.ContentBlocked:
		return outcomeOf(meta.ContentTakenDown), nil
	case code == errcode.ExpiredMeanwhile:
		return outcomeOf(meta.ExpiredMeanwhile), nil
	case errors.Is(err, content.ErrLost):
		return outcome{"lost", "no node has its content any more"}, nil
	}

	var text string
	if e, ok := errors.AsType[*storage.Error](content.ExplainQuotaError(err)); ok {
		text = cmp.Or(e.Text, explain.Limit(e))
	}
	return outcome{code, cmp.Or(refusalTexts[code], text, strings.ReplaceAll(code, "_", " "))}, nil
}
