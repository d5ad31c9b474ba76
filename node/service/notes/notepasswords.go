package notes

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/alexedwards/argon2id"
	"golang.org/x/text/unicode/norm"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits and times of the passwords of notes.
const (
	passwordsAtOnce  = 2               // hashes that one node computes at a time; each takes 19 MiB and about 30 ms
	passwordWait     = 5 * time.Second // longest wait until a hash can be computed
	passwordBytesMax = 1024

	attemptsKeptMax = 100_000          // pairs of reader and note whose attempts a node remembers
	attemptsMax     = 10               // wrong passwords per reader and note; a whole network gets a multiple
	attemptsSpan    = 60 * time.Second // how long a wrong password counts; at attemptsMax all are refused unchecked

	unlockedFor = 10 * time.Minute // how long the token from UnlockNote can be used instead of the password
)

// passwordHashing are the parameters for new password hashes. Each hash contains its own
// parameters, so old hashes stay valid when passwordHashing changes.
var passwordHashing = &argon2id.Params{Memory: 19456, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}

// passwords hashes and checks the passwords of notes on one node.
type passwords struct {
	turns    chan struct{}
	attempts *fairshare.Recent[*attempts] // by note and reader
}

func newPasswords() *passwords {
	return &passwords{
		turns:    make(chan struct{}, passwordsAtOnce),
		attempts: fairshare.NewRecent[*attempts](attemptsKeptMax),
	}
}

// acquireSlot waits for a free slot to compute a password hash. It returns KindUnavailable (overloaded) if
// that takes longer than passwordWait.
func (p *passwords) acquireSlot(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, passwordWait)
	defer cancel()
	select {
	case p.turns <- struct{}{}:
		return func() { <-p.turns }, nil
	case <-ctx.Done():
		return nil, passwordsBusyError(ctx.Err())
	}
}

func passwordsBusyError(err error) error {
	return &storage.Error{Op: "notes.passwordsBusyError", Kind: storage.KindUnavailable, Code: errcode.Overloaded, Err: err}
}

// hash returns the hash of a password. It returns KindInvalid (password_too_long) if the
// password is too long, and KindUnavailable (overloaded) if the node computes too many
// other hashes.
func (p *passwords) hash(ctx context.Context, password string) (string, error) {
	const op = "notes.hash"
	if len(password) > passwordBytesMax {
		return "", storage.Invalid(op, "password_too_long", "password", "at most 1024 bytes")
	}
	release, err := p.acquireSlot(ctx)
	if err != nil {
		return "", err
	}
	defer release()
	hash, err := argon2id.CreateHash(password, passwordHashing)
	return hash, storage.Wrap(op, storage.KindInternal, err)
}

// check compares a password with a hash. It counts wrong passwords by note and reader.
// check returns KindForbidden (password_invalid) if the password is wrong,
// KindRateLimited (password_attempts) if too many were wrong before, and KindUnavailable
// (overloaded) if the node computes too many other hashes.
func (p *passwords) check(ctx context.Context, note string, reader fairshare.Tenant, password, hash string) error {
	const op = "notes.check"
	right := true // only a password that was checked counts as wrong
	for name, times := range reader.Counted {
		tried := p.attempts.GetOrCreate(note+" "+name, func() *attempts { return &attempts{max: attemptsMax * int(times)} })
		if err := tried.reserveGuess(ctx); err != nil {
			return err
		}
		defer func() { tried.finishGuess(right) }()
	}
	release, err := p.acquireSlot(ctx)
	if err != nil {
		return err
	}
	defer release()
	right = false
	if len(password) <= passwordBytesMax {
		if right, err = matchesInAnyForm(password, hash); err != nil {
			return storage.E(op, storage.KindInternal, err)
		}
	}
	if !right {
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.PasswordInvalid}
	}
	return nil
}

// matchesInAnyForm compares a password with a hash as it was sent, and then with composed and with decomposed accents.
// Stored hashes are made of the bytes as sent.
func matchesInAnyForm(password, hash string) (bool, error) {
	forms := []string{password, norm.NFC.String(password), norm.NFD.String(password)}
	for i, form := range forms {
		if slices.Contains(forms[:i], form) {
			continue
		}
		if right, err := argon2id.ComparePasswordAndHash(form, hash); right || err != nil {
			return right, err
		}
	}
	return false, nil
}

// attempts limits one reader's password guesses for one note. It counts recent wrong guesses plus guesses that are
// still being checked, and keeps the sum at or below the field `max`. So sending many guesses in parallel gives no more
// tries than sending them one by one.
type attempts struct {
	max int // never changes

	mu       sync.Mutex // protects the fields below
	wrong    []time.Time
	checking int
	checked  chan struct{} // closed when the next check ends; nil: nobody waits
}

// reserveGuess reserves one of the reader's remaining password guesses. If checks in progress have reserved them all,
// it waits until one of those checks ends.
func (a *attempts) reserveGuess(ctx context.Context) error {
	for {
		taken, checked, err := a.tryReserveGuess(time.Now())
		if taken || err != nil {
			return err
		}
		select {
		case <-checked:
		case <-ctx.Done():
			return passwordsBusyError(ctx.Err())
		}
	}
}

// tryReserveGuess tries to reserve one of the reader's remaining password guesses. If checks in progress have reserved
// them all, the caller may retry once the channel `checked` is closed. tryReserveGuess returns KindRateLimited
// (password_attempts) after too many wrong passwords.
func (a *attempts) tryReserveGuess(now time.Time) (taken bool, checked <-chan struct{}, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.wrong) > 0 && now.Sub(a.wrong[0]) >= attemptsSpan {
		a.wrong = a.wrong[1:]
	}
	switch {
	case len(a.wrong) >= a.max:
		return false, nil, &storage.Error{
			Op: "notes.tryReserveGuess", Kind: storage.KindRateLimited, Code: errcode.PasswordAttempts, Details: map[string]any{"attempts": a.max},
		}
	case len(a.wrong)+a.checking < a.max:
		a.checking++
		return true, nil, nil
	case a.checked == nil:
		a.checked = make(chan struct{})
	}
	return false, a.checked, nil
}

func (a *attempts) finishGuess(right bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.checking--
	if !right {
		a.wrong = append(a.wrong, time.Now())
	}
	if a.checked != nil {
		close(a.checked)
		a.checked = nil
	}
}

// checkPassword returns nil if a reader needs no password for a note, has unlocked
// it, or has sent the right password.
func (s *Service) checkPassword(ctx context.Context, op string, r NoteReader, n meta.Note) error {
	switch {
	case n.Password == "" || mayManage(r.Caller, n) || s.isUnlockTokenValid(n, r.Unlock):
		return nil
	case r.Password == "":
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.PasswordRequired}
	}
	reader := fairshare.AccountTenant(r.Caller.Key)
	if r.Web {
		reader = fairshare.ClientTenant(r.Addr)
	}
	return s.passwords.check(ctx, n.Hash, reader, r.Password, n.Password)
}

// UnlockNote checks the password of a note and returns an unlock token. Every node accepts the
// token instead of the password for ten minutes. The token is empty if the reader needs no
// password. It returns the same errors as CheckNote.
func (s *Service) UnlockNote(ctx context.Context, r NoteReader, hash string) (unlock string, err error) {
	r = r.anonymousUnlessReadScope()
	r.Unlock = "" // a token can't be renewed without the password
	n, err := s.findReadableNote(ctx, "notes.UnlockNote", r, hash)
	if err != nil || n.Password == "" || mayManage(r.Caller, n) {
		return "", err
	}
	until := s.state.Now() + unlockedFor.Milliseconds()
	text := binary.BigEndian.AppendUint64(nil, uint64(until))
	text = append(text, unlockMAC(s.trust.UnlockKeys()[0], n, until)...)
	return base64.RawURLEncoding.EncodeToString(text), nil
}

// isUnlockTokenValid reports whether a token from UnlockNote is valid for the note's current password.
func (s *Service) isUnlockTokenValid(n meta.Note, unlock string) bool {
	text, err := base64.RawURLEncoding.DecodeString(unlock)
	if err != nil || len(text) != 8+sha256.Size {
		return false
	}
	until := int64(binary.BigEndian.Uint64(text))
	if until <= s.state.Now() {
		return false
	}
	good := false
	for _, key := range s.trust.UnlockKeys() {
		good = hmac.Equal(text[8:], unlockMAC(key, n, until)) || good
	}
	return good
}

// unlockMAC returns the HMAC of a note's id (Hash), its password revision and an expiry in Unix
// milliseconds. No two notes have the same HMAC input, because ids are never reused and both
// numbers have a fixed length.
func unlockMAC(key []byte, n meta.Note, until int64) []byte {
	mac := hmac.New(sha256.New, key)
	text := binary.BigEndian.AppendUint64([]byte(n.Hash), n.PasswordRevision)
	_, _ = mac.Write(binary.BigEndian.AppendUint64(text, uint64(until))) // never fails
	return mac.Sum(nil)
}
