package site

import (
	"context"
	"io"

	"ringbin/api/web/encrypted"
	"ringbin/node"
	"ringbin/storage/meta"
)

// IsEncryptedNote reports whether a note was encrypted by its author's client. All of those have one title, which plain
// text may have too. If the content cannot be read, the title decides, so that no reader burns a note without its key.
func IsEncryptedNote(ctx context.Context, s *node.Service, n meta.Note) bool {
	if n.Title != encrypted.Name {
		return false
	}
	isEncrypted, err := s.Notes.HasPrefix(ctx, n, encrypted.Prefix)
	return isEncrypted || err != nil
}

// IsEncryptedPaste is like [IsEncryptedNote], for a paste.
func IsEncryptedPaste(ctx context.Context, s *node.Service, p meta.Paste) bool {
	if p.Filename != encrypted.Name {
		return false
	}
	content, err := s.Pastes.Content(ctx, p)
	if err != nil {
		return true
	}
	defer func() { _ = content.Close() }() // only read

	head, err := io.ReadAll(io.LimitReader(content, int64(len(encrypted.Prefix))))
	return encrypted.IsEncrypted(head) || err != nil
}
