package notes

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Languages with a special meaning.
const (
	LanguageAuto  = "auto"      // guess the language
	plainLanguage = "plaintext" // for content whose language can't be guessed
)

// Size limits of notes, and the retry limit for concurrent changes.
const (
	noteHashSymbols = 8
	noteCodeSymbols = 6        // of public notes
	longCodeSymbols = 10       // of other notes: 62^10 is 60 bits, so nobody finds a note by guessing codes
	noteBodyFactor  = 3        // a request's body may be this many times as long as the note's content
	noteBodyExtra   = 64 << 10 // plus this many bytes
	noteTries       = 4        // attempts to read or edit a note that others change at the same time
)

// NewNote describes a note to be made.
type NewNote struct {
	Title    string // "": none
	Content  []byte
	Language string // "auto" or "": guessed
	Privacy  meta.Privacy
	Password string // "": none
	Expiry   NoteExpiry
	Burn     bool                   // the first reader is the only one
	Reserved func(hash string) bool // reports note ids that must not be used; may be nil
}

// NoteExpiry is the lifetime that a client asked for. At most one field is set. With the zero value, a new note never
// expires, and an edited note keeps its expiry.
type NoteExpiry struct {
	Keep, Never bool
	Span        time.Duration // counted from the creation or the edit
}

// NoteEdit is a change of a note. Fields that are nil stay as they are.
type NoteEdit struct {
	Title         *string // "": none
	Content       *[]byte
	Language      *string // "auto": guess it again
	Privacy       *meta.Privacy
	Password      *string // empty: no change
	ClearPassword bool    // removes the password; Password is then ignored
	Expiry        NoteExpiry
	Revision      uint64 // that the note must still have; 0: any
}

// NoteReader is a client that reads a note, with the password or unlock token that it sent.
type NoteReader struct {
	Caller   accounts.Caller // the zero value is anonymous
	Web      bool            // count wrong passwords by address, not by key
	Addr     netip.Addr      // set for readers on the web
	Password string
	Unlock   string // token from UnlockNote
}

// anonymousUnlessReadScope returns r, with an anonymous Caller if its key lacks the read scope.
func (r NoteReader) anonymousUnlessReadScope() NoteReader {
	if !r.Caller.Can(meta.TokenRead) {
		r.Caller = accounts.Caller{}
	}
	return r
}

// NoteView is a note with its content, for one reader. Close it after use.
type NoteView struct {
	Note    meta.Note // for a burn-after-read note: as it was before this read
	Content []byte
	Views   int64      // including this one
	Owner   *NoteOwner // nil: the account does not exist any more

	release func()
}

// NoteOwner is what other accounts may see of a note's owner.
type NoteOwner struct {
	Number int64
	Name   string
}

// Close returns the memory that was reserved for the note's content to the node's memory budget.
func (v *NoteView) Close() { v.release() }

// SetLanguageGuess sets the function that detects a note's programming language. That function returns ""
// if it recognizes none. Call SetLanguageGuess before the first request.
func (s *Service) SetLanguageGuess(guess func(title string, text []byte) string) {
	s.guessLanguage = func(title string, content []byte) string { return cmp.Or(guess(title, content), plainLanguage) }
}

// NoteBodyLimit returns the maximum size in bytes of a request body that contains a note. The limit leaves room for the
// longest allowed content, for escape sequences in it, and for the other fields.
func (s *Service) NoteBodyLimit() int64 {
	return noteBodyFactor*s.state.Settings().PasteWizard.ContentMaxBytes + noteBodyExtra
}

// ReserveMemory reserves room in the memory budget for a body or content of size bytes.
// If size is negative, it reserves room for the largest allowed body. The caller must
// call release when it no longer needs the data. ReserveMemory returns KindUnavailable
// (overloaded) if no memory becomes free in time.
func (s *Service) ReserveMemory(ctx context.Context, size int64) (release func(), err error) {
	return s.content.ReserveMemory(ctx, "notes.ReserveMemory", size, s.NoteBodyLimit())
}

// CreateNote stores content and makes a note for it in the caller's account. It returns
// KindUnauthenticated (auth_missing) if the caller has no account, and KindTooLarge
// (payload_too_large) if the content is too large.
func (s *Service) CreateNote(ctx context.Context, c accounts.Caller, n NewNote) (meta.Note, error) {
	const op = "notes.CreateNote"
	if err := accounts.RequireAccount(op, c); err != nil {
		return meta.Note{}, err
	}
	if err := accounts.RequirePermission(op, c, accounts.Change); err != nil {
		return meta.Note{}, err
	}
	prepared, err := s.prepareContent(ctx, op, n.Burn, n.Content)
	if err != nil {
		return meta.Note{}, err
	}
	defer prepared.release()
	cmd := meta.CreateNote{Account: c.Account, Title: n.Title, Language: n.Language, Privacy: n.Privacy, Burn: n.Burn}
	if cmd.Language == LanguageAuto || cmd.Language == "" {
		cmd.Language = s.guessLanguage(n.Title, n.Content)
	}
	if n.Password != "" {
		if cmd.Password, err = s.passwords.hash(ctx, n.Password); err != nil {
			return meta.Note{}, err
		}
	}
	codeSymbols := noteCodeSymbols
	if n.Privacy != meta.PrivacyPublic {
		codeSymbols = longCodeSymbols
	}
	made, err := ids.CreateWithRandomID(op, noteHashSymbols, n.Reserved, func(hash string) (meta.Note, error) {
		cmd.Hash, cmd.Code = hash, ids.Random(codeSymbols)
		if cmd.Sealed, err = prepared.sealedKey(s.sealers, hash); err != nil {
			return meta.Note{}, err
		}
		return content.Commit[meta.Note](ctx, s.content, c, content.Claim{Account: c.Account}, content.Bytes(prepared.content), func(cid storage.CID, r []storage.Receipt) meta.Command {
			cmd.CID, cmd.Receipts, cmd.Created = cid, r, state.TruncateToSecond(s.state.Now())
			cmd.Expires = n.Expiry.expiresAt(cmd.Created)
			return cmd
		})
	})
	if err == nil {
		s.counts.NotesMade.Add(1)
	}
	return made, err
}

// List returns a page of the caller's notes that still have content, and the number of notes
// on all pages.
func (s *Service) List(ctx context.Context, c accounts.Caller, o lists.Order) (page []meta.Note, total int, err error) {
	if err := accounts.RequireViewPermission("notes.List", c); err != nil {
		return nil, 0, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, 0, err
	}
	return lists.SelectPage(ctx, o, lists.Pastes, func(each func(meta.Listed)) error {
		return s.state.Applied.ListNotes(c.Account, s.state.ClusterTime(), each)
	},
		func(hash string) (meta.Note, bool, error) {
			n, found, err := s.state.Applied.Note(hash)
			return n, found && n.HasContent(), err
		}, func(n meta.Note) int { return len(n.Title) })
}

// expiresAt returns the expiry time of a note whose lifetime begins at `now`, or 0 if it never expires.
// Both times are in Unix milliseconds.
func (e NoteExpiry) expiresAt(now int64) int64 {
	if e.Span == 0 {
		return 0
	}
	return now + e.Span.Milliseconds()
}

// preparedContent is the content of a note in the form in which it is stored.
type preparedContent struct {
	content []byte
	key     []byte // the key that encrypts the content; nil: it is not encrypted
	release func() // ends the reservation of memory for the encrypted copy
}

// prepareContent checks the size of a note's content, and encrypts it for a burn-after-read note. It reserves memory
// for the encrypted copy, so the caller must call the result's release function.
func (s *Service) prepareContent(ctx context.Context, op string, burn bool, text []byte) (preparedContent, error) {
	if err := content.CheckSize(op, s.state.Settings().PasteWizard.ContentMaxBytes, int64(len(text))); err != nil {
		return preparedContent{}, err
	}
	if !burn {
		return preparedContent{content: text, release: func() {}}, nil
	}
	release, err := s.ReserveMemory(ctx, int64(len(text)))
	if err != nil {
		return preparedContent{}, err
	}
	sealed, key, err := encryptContent(text)
	if err != nil {
		release()
		return preparedContent{}, err
	}
	return preparedContent{content: sealed, key: key, release: release}, nil
}

// sealedKey returns the content's key in the encrypted form that the note's record stores. It
// returns nil for content that is not encrypted.
func (k preparedContent) sealedKey(sealers secrets.Source, hash string) ([]byte, error) {
	if k.key == nil {
		return nil, nil
	}
	sealer, err := sealers(cluster.SealNotes)
	if err != nil {
		return nil, err
	}
	return EncryptNoteKey(sealer, hash, k.key), nil
}

// findNote returns an up-to-date note, even a burned or expired one.
func (s *Service) findNote(ctx context.Context, op, hash string) (meta.Note, error) {
	if !ids.IsPlausible(s.state.Applied, hash, noteHashSymbols) {
		return meta.Note{}, state.NotFoundError(op)
	}
	return state.LookUpLatest(ctx, s.state, state.NotFoundError(op), func() (meta.Note, bool, error) {
		n, found, err := s.state.Applied.Note(hash)
		return n, found && !s.isPastRetention(n), err
	})
}

// isPastRetention reports whether a note expired more than ExpiredKeepDays (a setting) days ago.
// Such a note is reported as not_found, even if its record still exists. A burned note is
// never forgotten.
func (s *Service) isPastRetention(n meta.Note) bool {
	return n.Forgotten(s.state.ClusterTime(), s.state.Settings().PasteWizard.ExpiredKeepDays)
}

// mayManage reports whether the caller may change a note, as its owner or as an
// administrator.
func mayManage(c accounts.Caller, n meta.Note) bool {
	return c.Account != "" && c.Account == n.Account || c.Can(meta.TokenAdmin)
}

// isVisibleTo reports whether the caller may know that a note exists. Other users must not
// learn of private notes, nor of notes that are hidden because they were reported.
func (s *Service) isVisibleTo(c accounts.Caller, n meta.Note) bool {
	switch {
	case mayManage(c, n):
		return true
	case n.Privacy == meta.PrivacyPrivate:
		return false
	}
	hidden, err := s.state.Applied.IsHidden(meta.Item{Kind: meta.ItemNote, ID: n.Hash})
	return err == nil && !hidden // a note stays hidden if its reports can't be read
}

// checkVisible returns not_found if the caller must not learn that a note exists.
func (s *Service) checkVisible(op string, c accounts.Caller, n meta.Note) error {
	if !s.isVisibleTo(c, n) {
		return state.NotFoundError(op)
	}
	return nil
}

// checkNotGone returns KindGone for a note that was burned (note_burned) or has expired
// (note_expired).
func (s *Service) checkNotGone(op string, n meta.Note) error {
	switch {
	case n.Burned != 0:
		return &storage.Error{Op: op, Kind: storage.KindGone, Code: errcode.NoteBurned}
	case n.Expired(s.state.ClusterTime()):
		return &storage.Error{Op: op, Kind: storage.KindGone, Code: errcode.NoteExpired}
	}
	return nil
}

// CheckNote reports whether ReadNote would succeed now, as far as that is possible
// without reading the content. It does not read, burn or count anything.
//
// CheckNote checks for these errors in this order: KindNotFound (not_found), KindGone
// (note_burned, note_expired), KindForbidden (password_required, password_invalid),
// KindRateLimited (password_attempts). At any point it may return KindUnavailable
// (no_leader, overloaded).
func (s *Service) CheckNote(ctx context.Context, r NoteReader, hash string) (meta.Note, error) {
	return s.findReadableNote(ctx, "notes.CheckNote", r, hash)
}

func (s *Service) findReadableNote(ctx context.Context, op string, r NoteReader, hash string) (meta.Note, error) {
	r = r.anonymousUnlessReadScope()
	n, err := s.findNote(ctx, op, hash)
	if err == nil {
		err = s.checkVisible(op, r.Caller, n)
	}
	if err == nil {
		err = s.checkNotGone(op, n)
	}
	if err == nil {
		err = s.checkPassword(ctx, op, r, n)
	}
	audit.From(ctx).Add(audited.Target{Action: audited.Read, Kind: audited.Note, ID: hash, Error: audit.ErrorCode(err)})
	if err != nil {
		return meta.Note{}, err
	}
	return n, nil
}

// errNoteChanged means that a note has changed since it was looked up. The caller
// looks it up again.
var errNoteChanged = errors.New("the note has changed")

// ReadNote returns a note to a reader and counts the view. A burn-after-read note is destroyed by
// this read, so only one reader in the whole cluster gets its content. It returns the errors of
// CheckNote, KindUnavailable (content_unavailable, note_changing), or KindUnknown (outcome_unknown)
// if the note may have been burned although this reader does not get it.
func (s *Service) ReadNote(ctx context.Context, r NoteReader, hash string) (*NoteView, error) {
	const op = "notes.ReadNote"
	for range noteTries {
		n, err := s.findReadableNote(ctx, op, r, hash)
		if err != nil {
			return nil, err
		}
		v, err := s.loadNoteView(ctx, op, r.Caller, n)
		if !errors.Is(err, errNoteChanged) {
			return v, err
		}
	}
	return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "note_changing"}
}

// loadNoteView returns a note with its content. The caller has checked that the reader
// may have it.
func (s *Service) loadNoteView(ctx context.Context, op string, c accounts.Caller, n meta.Note) (*NoteView, error) {
	release, err := s.ReserveMemory(ctx, n.CID.Size())
	if err != nil {
		return nil, err
	}
	v := &NoteView{Note: n, release: release}
	if err := s.addContentAndViews(ctx, op, c, v); err != nil {
		release()
		return nil, err
	}
	if number, name, found := s.accounts.PublicProfile(n.Account); found {
		v.Owner = &NoteOwner{Number: number, Name: name}
	}
	return v, nil
}

// addContentAndViews adds the content and the number of views. It reads and checks the whole
// content before it burns the note or counts the view.
func (s *Service) addContentAndViews(ctx context.Context, op string, c accounts.Caller, v *NoteView) error {
	var err error
	if v.Content, err = s.readNoteContent(ctx, op, v.Note); err != nil {
		return err
	}
	if v.Note.Burn {
		v.Views, err = s.burn(ctx, c, v.Note)
	} else {
		v.Views, err = s.counts.ViewNote(v.Note.Hash)
	}
	return err
}

// readNoteContent returns the checked content of a note. Its error does not wrap the cause, which would
// reveal the content's CID.
func (s *Service) readNoteContent(ctx context.Context, op string, n meta.Note) ([]byte, error) {
	text, err := s.content.ReadAll(ctx, n.CID)
	if err == nil && n.Burn {
		text, err = s.decrypt(n, text)
	}
	if err == nil {
		return text, nil
	}
	// If the note was burned, edited or deleted since it was looked up, its content
	// may already be gone.
	if latest, err := s.findNote(ctx, op, n.Hash); err == nil && latest.CID != n.CID || storage.KindOf(err) == storage.KindNotFound {
		return nil, errNoteChanged
	}
	return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable}
}

// decrypt decrypts the content of a burn-after-read note.
func (s *Service) decrypt(n meta.Note, sealed []byte) ([]byte, error) {
	sealer, err := s.sealers(cluster.SealNotes)
	if err != nil {
		return nil, err
	}
	key, _, err := DecryptNoteKey(sealer, n)
	if err != nil {
		return nil, err
	}
	return decryptContent(sealed, key)
}

// NoteByCode looks up a note by the code in its short URL. It also returns burned and expired notes. It returns
// KindNotFound (not_found) if there is no such note, or if it is somebody else's private note.
func (s *Service) NoteByCode(ctx context.Context, r NoteReader, code string) (meta.Note, error) {
	const op = "notes.NoteByCode"
	if !ids.HasFormat(code, noteCodeSymbols) && !ids.IsPlausible(s.state.Applied, code, longCodeSymbols) {
		return meta.Note{}, state.NotFoundError(op)
	}
	return state.LookUpLatest(ctx, s.state, state.NotFoundError(op), func() (meta.Note, bool, error) {
		n, found, err := s.state.Applied.NoteByCode(code)
		return n, found && s.isVisibleTo(r.anonymousUnlessReadScope().Caller, n) && !s.isPastRetention(n), err
	})
}

// Found says whether an id refers to a note, to a paste, or to nothing that the reader may see. Notes
// and pastes share one id space.
type Found uint8

// The values of Found.
const (
	FoundNothing Found = iota // also for somebody else's private note
	FoundNote                 // which may be burned or expired
	FoundPaste
)

// Find returns whether an id refers to a note, a paste or nothing that the reader r may see. It asks
// the leader only if this node's metadata has no such note or paste.
//
// For a private note that the reader may not see, Find does the same work as for an unknown id. So
// the response time does not reveal that the note exists. Private pastes are treated like unknown
// ids too, even for their owners, because Find does not check the paste API's keys.
func (s *Service) Find(ctx context.Context, r NoteReader, id string) (Found, error) {
	if !ids.IsPlausible(s.state.Applied, id, noteHashSymbols) {
		return FoundNothing, nil
	}
	r = r.anonymousUnlessReadScope()
	what, found, err := state.LookUp(ctx, s.state, func() (Found, bool, error) {
		n, found, err := s.state.Applied.Note(id)
		if err != nil || found && s.isVisibleTo(r.Caller, n) {
			return FoundNote, err == nil, err
		}
		p, found, err := s.state.Applied.Paste(id, s.state.Now())
		return FoundPaste, found && !p.Private, err
	})
	if err != nil || !found {
		return FoundNothing, err
	}
	return what, nil
}
