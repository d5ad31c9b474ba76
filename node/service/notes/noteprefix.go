package notes

import (
	"bytes"
	"context"

	"ringbin/storage/meta"
)

// HasPrefix reports whether the content of a note from [Service.CheckNote] begins with the mark of a format. It neither
// burns the note nor counts a view, so the prefix must be a constant: a client's own could spell out the content.
func (s *Service) HasPrefix(ctx context.Context, n meta.Note, prefix string) (bool, error) {
	release, err := s.ReserveMemory(ctx, n.CID.Size())
	if err != nil {
		return false, err
	}
	defer release()

	text, err := s.readNoteContent(ctx, "notes.HasPrefix", n)
	return bytes.HasPrefix(text, []byte(prefix)), err
}
