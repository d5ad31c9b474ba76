package notes

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// TestPrivateNoteLooksLikeNone checks that strangers get the same answer for a private
// note as for an unknown one, after the same steps: questions to the leader, lookups of
// pastes, and entries in the log.
func TestPrivateNoteLooksLikeNone(t *testing.T) {
	t.Parallel()
	s, l := bareNotes(t)
	hash, err := s.passwords.hash(t.Context(), "pw")
	if err != nil {
		t.Fatal(err)
	}
	s.testNote(t, "Private1", "x", func(c *meta.CreateNote) { c.Privacy = meta.PrivacyPrivate })
	s.testNote(t, "Expired1", "x", func(c *meta.CreateNote) { c.Privacy, c.Expires = meta.PrivacyPrivate, c.Created+1000 })
	s.testNote(t, "Locked12", "x", func(c *meta.CreateNote) { c.Privacy, c.Password = meta.PrivacyPrivate, hash })
	s.testNote(t, "Burning1", "x", func(c *meta.CreateNote) { c.Privacy, c.Burn = meta.PrivacyPrivate, true })
	s.testNote(t, "Public12", "x", nil)
	l.SetClock(s.state.ClusterTime() + 2000)

	var steps []string
	catchUp, within, now := s.state.CatchUp, s.state.Within, s.state.Now
	s.state.CatchUp = func(ctx context.Context) error {
		steps = append(steps, "ask the leader")
		return catchUp(ctx)
	}
	s.state.Within = func(ctx context.Context, age time.Duration) error {
		steps = append(steps, "be fresh")
		return within(ctx, age)
	}
	stranger := accounts.Caller{Account: "b", Scopes: accounts.TokenScopesOf([]string{meta.TokenRead, meta.TokenWrite})}
	for name, do := range map[string]func(c accounts.Caller, hash string) (any, error){
		"find": func(c accounts.Caller, hash string) (any, error) {
			s.state.Now = func() int64 { // Find needs the time to look for a paste, and for nothing else
				steps = append(steps, "look for a paste")
				return now()
			}
			defer func() { s.state.Now = now }()
			return s.Find(t.Context(), NoteReader{Caller: c}, hash)
		},
		"check": func(c accounts.Caller, hash string) (any, error) {
			return s.CheckNote(t.Context(), NoteReader{Caller: c, Password: "pw"}, hash)
		},
		"read": func(c accounts.Caller, hash string) (any, error) {
			v, err := s.ReadNote(t.Context(), NoteReader{Caller: c}, hash)
			return v == nil, err
		},
		"unlock": func(c accounts.Caller, hash string) (any, error) {
			return s.UnlockNote(t.Context(), NoteReader{Caller: c, Web: true, Password: "wrong"}, hash)
		},
		"short code": func(c accounts.Caller, hash string) (any, error) {
			return s.NoteByCode(t.Context(), NoteReader{Caller: c}, "c"+hash[3:])
		},
		"edit": func(c accounts.Caller, hash string) (any, error) {
			return s.EditNote(t.Context(), c, hash, NoteEdit{Content: new([]byte("y")), Language: new(LanguageAuto)})
		},
		"delete": func(c accounts.Caller, hash string) (any, error) { return nil, s.DeleteNote(t.Context(), c, hash) },
	} {
		for who, c := range map[string]accounts.Caller{"nobody": {}, "a stranger": stranger} {
			answer := func(hash string) string {
				steps = nil
				entries := l.EntryCount()
				v, err := do(c, hash)
				return fmt.Sprintf("%v, %v, after %q and %d entries", v, err, slices.Clone(steps), l.EntryCount()-entries)
			}
			unknown := answer("Unknown1")
			for _, hash := range []string{"Private1", "Expired1", "Locked12", "Burning1"} {
				if got := answer(hash); got != unknown {
					t.Errorf("%s by %s: %s is %s, an unknown note %s", name, who, hash, got, unknown)
				}
			}
			if got := answer("Public12"); got == unknown {
				t.Errorf("%s by %s: a public note, too, is %s", name, who, got)
			}
		}
	}
	if _, err := s.CheckNote(t.Context(), NoteReader{Caller: ann()}, "Private1"); err != nil {
		t.Errorf("the owner: %v", err)
	}
}
