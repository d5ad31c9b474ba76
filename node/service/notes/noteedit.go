package notes

import (
	"context"
	"errors"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// findManagedNote finds a note that the caller may change. Other callers get the error
// not_owner, or not_found if the note is private.
func (s *Service) findManagedNote(ctx context.Context, op string, c accounts.Caller, hash string) (meta.Note, error) {
	n, err := s.findNote(ctx, op, hash)
	if err == nil {
		err = s.checkVisible(op, c, n)
	}
	if err == nil && !mayManage(c, n) {
		err = &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.NotOwner}
	}
	return n, err
}

// CheckManaged returns an error unless the note exists and the caller may change it.
func (s *Service) CheckManaged(ctx context.Context, c accounts.Caller, hash string) error {
	_, err := s.findManagedNote(ctx, "notes.CheckManaged", c, hash)
	return err
}

// OpenForEditing returns a note of the caller's account with its content, and counts no view. It refuses a
// burn-after-read note with KindConflict, because only the reader who burns it may get its content.
func (s *Service) OpenForEditing(ctx context.Context, c accounts.Caller, hash string) (*NoteView, error) {
	const op = "notes.OpenForEditing"
	if err := accounts.RequirePermission(op, c, accounts.Change); err != nil {
		return nil, err
	}
	n, err := s.findReadableNote(ctx, op, NoteReader{Caller: c}, hash)
	if err != nil {
		return nil, err
	}
	if n.Account != c.Account {
		return nil, state.NotFoundError(op)
	}
	if n.Burn {
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "A paste that burns after reading cannot be edited, because its text is shown only once"}
	}

	release, err := s.ReserveMemory(ctx, n.CID.Size())
	if err != nil {
		return nil, err
	}
	text, err := s.readNoteContent(ctx, op, n)
	if errors.Is(err, errNoteChanged) {
		err = &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "note_changing"}
	}
	if err != nil {
		release()
		return nil, err
	}
	return &NoteView{Note: n, Content: text, release: release}, nil
}

// EditNote changes a note of the caller. Administrators may change any note. EditNote returns
// KindNotFound (not_found) if there is no such note, or if it is somebody else's private note.
// It returns KindForbidden (not_owner) for other notes of somebody else, and KindGone for a
// note that was burned (note_burned) or has expired (note_expired). It returns KindTooLarge
// (payload_too_large) if the new content is too large. It returns KindUnavailable
// (note_changing) if every attempt lost a race with another edit, and KindConflict
// (revision_changed) if the note no longer has e.Revision.
func (s *Service) EditNote(ctx context.Context, c accounts.Caller, hash string, e NoteEdit) (meta.Note, error) {
	const op = "notes.EditNote"
	if err := accounts.RequirePermission(op, c, accounts.Change); err != nil {
		return meta.Note{}, err
	}
	for range noteTries {
		n, err := s.findManagedNote(ctx, op, c, hash)
		if err == nil {
			err = s.checkNotGone(op, n)
		}
		if err != nil {
			return meta.Note{}, err
		}
		if e.Revision != 0 && e.Revision != n.Revision {
			return meta.Note{}, &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.RevisionChanged}
		}
		edited, err := s.editNote(ctx, op, c, n, e)
		if storage.CodeOf(err) != errcode.RevisionChanged && err != errNoteChanged { //nolint:errorlint // it is never wrapped
			return edited, err
		}
	}
	return meta.Note{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "note_changing"}
}

func (s *Service) editNote(ctx context.Context, op string, c accounts.Caller, n meta.Note, e NoteEdit) (meta.Note, error) {
	cmd := meta.EditNote{
		Hash: n.Hash, Account: c.Account, Admin: c.Can(meta.TokenAdmin), Revision: e.Revision,
		Title: e.Title, Language: e.Language, Privacy: e.Privacy,
	}
	if e.Language != nil && *e.Language == LanguageAuto {
		language, err := s.guessEditedLanguage(ctx, op, n, e)
		if err != nil {
			return meta.Note{}, err
		}
		cmd.Language = &language
		if e.Content == nil {
			cmd.Revision = n.Revision // the guess is valid for this revision only
		}
	}
	var err error
	if cmd.Password, err = s.passwordHashAfterEdit(ctx, e); err != nil {
		return meta.Note{}, err
	}
	timed := func() meta.EditNote {
		if e.Expiry.Never || e.Expiry.Span != 0 {
			cmd.Expires = new(e.Expiry.expiresAt(state.TruncateToSecond(s.state.Now())))
		}
		return cmd
	}
	if e.Content == nil {
		return state.Submit[meta.Note](ctx, s.state, c, timed())
	}
	prepared, err := s.prepareContent(ctx, op, n.Burn, *e.Content)
	if err != nil {
		return meta.Note{}, err
	}
	defer prepared.release()
	sealed, err := prepared.sealedKey(s.sealers, n.Hash)
	if err != nil {
		return meta.Note{}, err
	}
	claim := content.Claim{Account: n.Account, Replaces: &n.CID}
	return content.Commit[meta.Note](ctx, s.content, c, claim, content.Bytes(prepared.content), func(cid storage.CID, r []storage.Receipt) meta.Command {
		cmd.Content = &meta.NoteContent{CID: cid, Sealed: sealed, Receipts: r}
		return timed()
	})
}

// guessEditedLanguage guesses the language of a note from the title and content that
// it has after an edit.
func (s *Service) guessEditedLanguage(ctx context.Context, op string, n meta.Note, e NoteEdit) (string, error) {
	title := n.Title
	if e.Title != nil {
		title = *e.Title
	}
	if e.Content != nil {
		return s.guessLanguage(title, *e.Content), nil
	}
	release, err := s.ReserveMemory(ctx, n.CID.Size())
	if err != nil {
		return "", err
	}
	defer release()
	text, err := s.readNoteContent(ctx, op, n)
	if err != nil {
		return "", err
	}
	return s.guessLanguage(title, text), nil
}

// passwordHashAfterEdit returns the password hash that an edit sets. It returns a pointer to "" if the edit removes the
// password, and nil if the password stays unchanged.
func (s *Service) passwordHashAfterEdit(ctx context.Context, e NoteEdit) (*string, error) {
	switch {
	case e.ClearPassword:
		return new(""), nil
	case e.Password == nil || *e.Password == "":
		return nil, nil // nil means no change
	}
	hash, err := s.passwords.hash(ctx, *e.Password)
	return &hash, err
}

// DeleteNote deletes a note of the caller, even a burned or expired one. Administrators
// may delete any note. DeleteNote returns KindNotFound (not_found) if there is no such
// note, and KindForbidden (not_owner) if it belongs to somebody else.
func (s *Service) DeleteNote(ctx context.Context, c accounts.Caller, hash string) error {
	if err := accounts.RequirePermission("notes.DeleteNote", c, accounts.Change); err != nil {
		return err
	}
	if _, err := s.findManagedNote(ctx, "notes.DeleteNote", c, hash); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.DeleteNote{Hash: hash, Account: c.Account, Admin: c.Can(meta.TokenAdmin)})
}
