package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringbin/node/mailbox"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// PastOptions are the options of [WithPast].
type PastOptions struct {
	RestoreOptions // without Name, Index, DataDir, Drives and AllowLost

	// Either a bucket is read, or an account's other items. The account is an id, an email address or
	// [meta.AnonymousOwner].
	Bucket, Account string

	// ExcludesNextWrite is set if At is meant to be just before a write, so that needs no warning.
	ExcludesNextWrite bool
}

// Past is a temporary data directory with the metadata of a past moment. Its content stays in the backup.
type Past struct {
	Point

	DataDir string
	Clock   time.Time // what the cluster's clocks showed
	Account string    // the one that was asked for, or the bucket's owner; a new key can read all its data
	Bucket  string    // that was asked for, or ""

	PaymentReferences map[string]string // of that account, by ledger entry

	OpenBlob func(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error)
}

// WithPast prepares a Past, calls `use`, and deletes it.
func WithPast(ctx context.Context, o PastOptions, use func(context.Context, *Past) error) error {
	return withTargetForReading(ctx, o.Dir, o.Access, o.Logger, func(ctx context.Context, tg *target) error {
		state, err := tg.openPoint(ctx, o.At, o.AllowLostHistory)
		if err != nil {
			return err
		}
		state.scope = meta.PastScope{Bucket: o.Bucket, NoObjects: o.Bucket == ""}
		p := &Past{DataDir: filepath.Join(tg.work, "node"), Bucket: o.Bucket, OpenBlob: tg.openRange}
		if p.Account, err = o.FindAccount(state.fsm, state.point.Time); err == nil {
			err = state.protectFor(ctx, p.Account)
		}
		p.Point = *state.point
		if o.ExcludesNextWrite {
			p.Warnings = slices.DeleteFunc(p.Warnings, func(text string) bool { return text == state.nextWriteWarning })
		}
		if err == nil {
			err = p.WriteDataDir(state.fsm, state.at.base.Cluster, tg.logger)
		}
		if err = errors.Join(err, state.close()); err != nil {
			return err
		}
		return use(ctx, p)
	})
}

// FindAccount returns the account whose data is asked for, or an error if that data cannot be read.
func (o PastOptions) FindAccount(fsm *meta.FSM, at time.Time) (string, error) {
	absent := func(what string) error {
		text := fmt.Sprintf("the cluster had no %s at %s: check the name, or give a time at which it existed", what, formatDate(at.UnixMilli()))
		return &storage.Error{Op: "backup.WithPast", Kind: storage.KindNotFound, Text: text}
	}
	if o.Bucket != "" {
		b, found, err := fsm.Bucket(o.Bucket)
		if err != nil {
			return "", err
		}
		if !found {
			return "", absent("bucket " + o.Bucket)
		}
		return b.Account, o.checkMasterKeysOf(fsm, o.Bucket)
	}
	if o.Account == meta.AnonymousOwner {
		return o.Account, nil
	}
	find := fsm.Account
	if strings.Contains(o.Account, "@") {
		find = func(typed string) (meta.Account, bool, error) { return mailbox.Find(typed, fsm.AccountByEmail) }
	}
	a, found, err := find(o.Account)
	if err != nil {
		return "", err
	}
	if !found || a.IsDeleted() {
		return "", absent("account " + o.Account)
	}
	return a.ID, nil
}

func (p *pastState) protectFor(ctx context.Context, account string) error {
	if a, _, _ := p.fsm.Account(account); a.Deletion.Started { // the next read reports an error
		p.warn("the account's data was already being removed: an earlier moment may have more of it")
	}
	if err := p.protect(ctx); err != nil {
		return err
	}
	if p.isLatest { // the temporary node's clock runs, and a rule must not hide objects while they are copied
		if err := p.addCorrections(p.fsm.DisableLifecycleRules()); err != nil {
			return err
		}
	}
	if account != meta.AnonymousOwner {
		return nil
	}
	return p.addCorrections(p.fsm.AdoptAnonymousPastes(nil))
}

// WriteDataDir fills p.DataDir from a state of the cluster with the id `from`, which it changes.
func (p *Past) WriteDataDir(fsm *meta.FSM, from string, logger *slog.Logger) error {
	p.Clock = time.UnixMilli(fsm.Times().Clocks)
	if p.Bucket != "" { // the state may have kept a later transfer
		b, _, err := fsm.Bucket(p.Bucket)
		if err != nil {
			return err
		}
		p.Account = b.Account
	}
	if err := fsm.UnlockAccount(p.Account); err != nil {
		return err
	}
	references, err := fsm.PaymentReferences(p.Account)
	if err != nil {
		return err
	}
	p.PaymentReferences = references
	return writeTemporaryNode(p.DataDir, fsm, RestoreReport{From: from, Index: p.Index}, logger)
}

// openRange reads a range of a blob from the backup. A file can only be verified as a whole, so it reads all of it, and
// withholds the end of the range if it is damaged.
func (tg *target) openRange(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	body, err := tg.openBlob(ctx, cid)
	if err != nil {
		return nil, explainUnreadable(err)
	}
	r := &blobRange{Closer: body, from: body, skip: offset, left: length, buffer: make([]byte, min(length, storage.PieceBytes))}
	r.Pieces = storage.NewPieces(r.nextPiece)
	if err := r.LoadIfEmpty(); err != nil && length > 0 {
		return nil, errors.Join(err, body.Close())
	}
	return r, nil
}

type blobRange struct {
	*storage.Pieces
	io.Closer

	from       io.Reader
	skip, left int64
	buffer     []byte
}

func (r *blobRange) nextPiece() ([]byte, error) {
	if r.left == 0 {
		return nil, io.EOF
	}
	piece := r.buffer[:min(r.left, int64(len(r.buffer)))]
	_, err := io.CopyN(io.Discard, r.from, r.skip)
	r.skip = 0
	if err == nil {
		_, err = io.ReadFull(r.from, piece)
	}
	if err == nil && r.left == int64(len(piece)) {
		_, err = io.Copy(io.Discard, r.from)
	}
	if err != nil {
		return nil, explainUnreadable(err)
	}
	r.left -= int64(len(piece))
	return piece, nil
}

// explainUnreadable returns an error that a client repeats only if the backup's store has failed.
func explainUnreadable(err error) error {
	const op = "backup.openRange"
	if source, ok := errors.AsType[sourceError](err); ok && isMissingOrCorrupt(source.error) {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.Conflict, Text: "Its content is missing or damaged in the backup", Err: err}
	}
	return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable, Err: err}
}
