package notes

import (
	"context"
	"crypto/cipher"
	"crypto/rand"
	"time"

	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// burnRetryTimeout limits how long resolveUnknownBurn tries to find out whether a burn-after-read note was
// burned.
const burnRetryTimeout = 5 * time.Second

// burn destroys a burn-after-read note and returns its view count. The caller has already fetched
// and checked the whole content. If burn returns no error, this reader may have the content, and no
// other reader ever gets it (invariant I9):
//
//   - The replicated state machine decides which burn succeeds. The note must be
//     open, unexpired and still have the revision whose content was fetched. The same
//     step burns the note, so only one of several burns succeeds.
//   - All attempts of one reader use the same request id. The state machine runs the
//     command once, and answers later attempts with the first result. The note's record
//     also keeps the id that succeeded, for ever.
//   - The reader gets the content only after this node has applied the burn. If the outcome
//     stays unknown, the note may be destroyed without anybody having read it.
//
// burn returns errNoteChanged if another burn succeeded, or if the note was edited or has expired.
func (s *Service) burn(ctx context.Context, c accounts.Caller, n meta.Note) (views int64, err error) {
	h := s.state.Log.WithRequestID(meta.Header{Actor: c.Actor()})
	cmd := meta.BurnNote{Hash: n.Hash, Revision: n.Revision}
	if err := state.CheckSender(c, cmd); err != nil {
		return 0, err
	}
	res, err := s.state.Log.Propose(ctx, h, cmd)
	if storage.KindOf(err) == storage.KindUnknown {
		res, err = s.resolveUnknownBurn(ctx, h, cmd, err)
	}
	if err == nil && res.Err != nil {
		err = res.Err
	}
	if err != nil {
		return 0, err
	}
	b, _, err := state.ResultValue[meta.Burn](res)
	switch {
	case err != nil:
		return 0, err
	case !b.Won:
		return 0, errNoteChanged
	}
	s.counts.NotesBurned.Add(1)
	return b.Note.Views, nil
}

// resolveUnknownBurn finds out whether an attempt to destroy a burn-after-read note succeeded, when its outcome is
// unknown. It proposes the command again with the same request id. Before and after proposing, it also checks the
// note's record, because this node may have applied the first attempt even if the leader is now unreachable.
func (s *Service) resolveUnknownBurn(ctx context.Context, h meta.Header, cmd meta.BurnNote, unknown error) (meta.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, burnRetryTimeout)
	defer cancel()
	if res, won := s.wasBurnedByRequest(h.ID, cmd.Hash); won {
		return res, nil
	}
	if res, err := s.state.Log.Propose(ctx, h, cmd); err == nil {
		return res, nil
	}
	if res, won := s.wasBurnedByRequest(h.ID, cmd.Hash); won {
		return res, nil
	}
	return meta.Result{}, unknown // even if this attempt certainly failed, the first one may have succeeded
}

// wasBurnedByRequest reports whether the request with this id is the one that destroyed a burn-after-read note. If so,
// it also returns that request's result.
func (s *Service) wasBurnedByRequest(id meta.RequestID, hash string) (meta.Result, bool) {
	n, found, err := s.state.Applied.Note(hash)
	if err != nil || !found || n.Burned == 0 || n.BurnedBy != id {
		return meta.Result{}, false
	}
	return meta.Result{Value: meta.Burn{Note: n, Won: true}}, true
}

// The content of a burn-after-read note is stored only in encrypted form. That includes its content id (CID), which
// embeds short content. The key is in the note's record, and is itself encrypted. Burning the note deletes the key, so
// leftover copies of the content can't be decrypted.

// noteKeyBytes is the length of the key of a note's content, for AES-256.
const noteKeyBytes = 32

// encryptContent encrypts the content of a note with a new random key.
func encryptContent(content []byte) (sealed, key []byte, err error) {
	key = make([]byte, noteKeyBytes)
	_, _ = rand.Read(key) // never fails: crypto/rand ends the process instead
	aead, err := secrets.NewAEAD(key)
	if err != nil {
		return nil, nil, err
	}
	return aead.Seal(nil, zeroNonce(aead), content, nil), key, nil //nolint:gosec // the key seals this once
}

// tagBytes is by how much encryptContent lengthens the content.
const tagBytes = 16

// TextSize returns the size of a note's text, without what its encryption adds.
func TextSize(n meta.Note) int64 {
	if n.Burn {
		return max(n.CID.Size()-tagBytes, 0)
	}
	return n.CID.Size()
}

// decryptContent decrypts content in place.
func decryptContent(sealed, key []byte) ([]byte, error) {
	aead, err := secrets.NewAEAD(key)
	if err != nil {
		return nil, err
	}
	content, err := aead.Open(sealed[:0], zeroNonce(aead), sealed, nil)
	if err != nil {
		return nil, secrets.UndecryptableError("the content is not what the key was drawn for")
	}
	return content, nil
}

// zeroNonce returns a nonce of zeros. Each key encrypts only once, so no nonce is
// used twice with a key.
func zeroNonce(aead cipher.AEAD) []byte { return make([]byte, aead.NonceSize()) }

// EncryptNoteKey encrypts a note's content key, so that it can be stored in the note's record.
func EncryptNoteKey(s *secrets.Sealer, hash string, key []byte) []byte {
	return s.Seal(key, []byte(hash))
}

// DecryptNoteKey decrypts the key of a note's content. The result `current` is false if an older
// cluster secret encrypted the key. It must then be encrypted again.
func DecryptNoteKey(s *secrets.Sealer, n meta.Note) (key []byte, current bool, err error) {
	return s.Open(n.Sealed, []byte(n.Hash))
}
