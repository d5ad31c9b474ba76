package pastewizard

import (
	"net/http"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/notes"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Values of the field "reply", with which a program reads a note through its link. Like a browser, it needs no token.
// The field takes the place of "confirm".
const (
	replyInfo = "info" // a noteInfo; the note is not read
	replyText = "text" // the content; this burns a burn-after-read note
)

// noteInfo describes a note without its content.
type noteInfo struct {
	Hash      string  `json:"hash"`
	Title     string  `json:"title"`
	Burn      bool    `json:"burn_after_read"`
	Password  bool    `json:"password_protected"`
	Encrypted bool    `json:"encrypted"`
	Private   bool    `json:"private"`
	Own       bool    `json:"own"`
	CreatedAt string  `json:"created_at"`
	ExpireAt  *string `json:"expire_at"`
	Views     int64   `json:"view_count"`
}

// replyToProgram responds to a note's form with JSON or plain text instead of a page. Errors have the API's format.
func (v *visit) replyToProgram(hash string, in *input) {
	v.W.Header().Set("Cache-Control", "no-store")
	if err := v.sendReply(hash, in); err != nil {
		web.RecordOf(v.R).Err = err
		writeErrorBody(v.W, err)
	}
}

func (v *visit) sendReply(hash string, in *input) error {
	reader, reply := v.readerCredentials(hash), in.text("reply")
	if reader.Password = in.parsePassword(); reply != replyInfo && reply != replyText {
		in.addFault("reply")
	}
	if in.err != nil {
		return in.err
	}
	if key := web.AccountKey(v.R); key != "" {
		if err := v.authenticateReader(&reader, key); err != nil {
			return err
		}
	}
	if reply == replyText {
		view, err := v.service().Notes.ReadNote(v.R.Context(), reader, hash)
		if err != nil {
			return err
		}
		defer view.Close()
		return v.sendText(view, false)
	}
	n, err := v.service().Notes.CheckNote(v.R.Context(), reader, hash)
	if err != nil {
		return err
	}
	writeJSON(v.W, http.StatusOK, noteInfo{
		Hash: n.Hash, Title: n.Title, Burn: n.Burn, Password: n.Password != "", Encrypted: v.isEncrypted(n), Private: n.Privacy == meta.PrivacyPrivate,
		Own: n.Account == reader.Caller.Account, CreatedAt: formatTime(n.Created), ExpireAt: formatTimeOrNull(n.Expires), Views: n.Views,
	})
	return nil
}

// authenticateReader identifies a reader by a full-access key. A wrong key counts as a guessed secret.
func (v *visit) authenticateReader(reader *notes.NoteReader, key string) (err error) {
	reader.Caller, err = v.service().Accounts.AuthenticateOwner(v.R.Context(), key)
	if storage.KindOf(err) == storage.KindUnauthenticated {
		if limited := v.service().Limits.Admit(v.R.Context(), limits.RateWrongSecrets, accounts.Caller{}, v.clientAddr()); limited != nil {
			return limited
		}
	}
	return accounts.ExplainWrongKind(err, invalidToken, accounts.KindHashBinKey, key)
}
