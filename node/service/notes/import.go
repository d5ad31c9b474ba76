package notes

import (
	"cmp"
	"context"

	"github.com/alexedwards/argon2id"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// ImportNote stores text as a note imported from another host. The note keeps its id (Hash), its
// short code and its password hash. A note without a code gets a new one. The state machine refuses
// the command unless the caller is the operator.
func (s *Service) ImportNote(ctx context.Context, c accounts.Caller, cmd meta.CreateNote, text []byte) error {
	const op = "notes.ImportNote"
	if cmd.Password != "" {
		// Accept only hashes with ringbin's own Argon2 parameters, since they decide how much
		// memory and time each password check costs.
		if params, _, _, err := argon2id.DecodeHash(cmd.Password); err != nil || *params != *passwordHashing {
			return storage.Invalid(op, errcode.InvalidParameter, "password_argon2id", "a hash as ringbin exports it")
		}
	}
	prepared, err := s.prepareContent(ctx, op, cmd.Burn, text)
	if err != nil {
		return err
	}
	defer prepared.release()
	if cmd.Sealed, err = prepared.sealedKey(s.sealers, cmd.Hash); err != nil {
		return err
	}
	cmd.Imported, cmd.Code, cmd.Language = true, cmp.Or(cmd.Code, ids.Random(longCodeSymbols)), cmp.Or(cmd.Language, plainLanguage)
	_, err = content.Commit[meta.Note](ctx, s.content, c, content.Claim{Account: cmd.Account}, content.Bytes(prepared.content),
		func(cid storage.CID, r []storage.Receipt) meta.Command {
			cmd.CID, cmd.Receipts = cid, r
			return cmd
		})
	return err
}
