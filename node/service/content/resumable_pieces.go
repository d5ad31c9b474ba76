package content

import (
	"context"
	"errors"
	"io"

	"ringbin/node/internal/ids"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// pieceBytesUsual bounds what a client must send again: the loss of a node costs at most two pieces. It fits into the
// spool's memory, and is large enough that the flushes for each piece do not limit a fast link.
const pieceBytesUsual = 8 << 20

// pieceBytesMin returns the size below which a piece is merged with the next bytes. So an upload stays within
// [meta.PartsMax] pieces however small its chunks are.
func pieceBytesMin(length int64) int64 { return length/meta.PartsMax + 1 }

// pieceBytes returns how many bytes of a chunk form a piece.
func pieceBytes(length int64) int64 { return max(pieceBytesUsual, pieceBytesMin(length)) }

// newPieceHeader returns the [meta.PieceHeaderBytes] that precede the content of a piece. No reader interprets them. They
// are random, because a client that could predict them could make a piece share its blob with other content.
func newPieceHeader() []byte { return []byte(ids.Random(meta.PieceHeaderBytes)) }

// piece is a range of a resumable upload in this node's spool, after its header.
type piece struct {
	*Received

	start, end int64
	from       int64 // where the bytes begin that the cluster lacks
}

// extends reports whether the piece begins with the last stored one.
func (p *piece) extends() bool { return p.start < p.from }

// readWhole calls `use` with the content of stored pieces, followed by that of a spooled one.
func (s *Service) readWhole(ctx context.Context, pieces []meta.Part, tail *piece, use func(io.Reader) error) error {
	stored := s.readPieces(ctx, pieces)
	defer stored.close()

	spooled, err := tail.Open()
	if err != nil {
		return err
	}
	defer func() { _ = spooled.Close() }() // it was only read
	if _, err := io.CopyN(io.Discard, spooled, meta.PieceHeaderBytes); err != nil {
		return err
	}
	return use(io.MultiReader(stored, spooled))
}

// piecesReader reads the content of stored pieces.
type piecesReader struct {
	ctx     context.Context // io.Reader takes no context
	s       *Service
	left    []meta.Part
	current storage.PieceReader // of left[0]; nil: not opened yet
}

func (s *Service) readPieces(ctx context.Context, pieces []meta.Part) *piecesReader {
	return &piecesReader{ctx: ctx, s: s, left: pieces}
}

// Read implements io.Reader.
func (r *piecesReader) Read(p []byte) (int, error) {
	if len(r.left) == 0 {
		return 0, io.EOF
	}
	blob := r.left[0].CID
	if r.current == nil {
		opened, err := r.s.openBlob(r.ctx, blob, meta.PieceHeaderBytes, meta.PieceBytes(blob))
		if err != nil {
			return 0, r.explain(blob, err)
		}
		r.current = opened
	}

	n, err := r.current.Read(p)
	if err == io.EOF { //nolint:errorlint // an error that only wraps it is a broken transfer
		r.close()
		r.left = r.left[1:]
		return n, nil
	}
	if err != nil {
		return n, r.explain(blob, err)
	}
	return n, nil
}

var errPieceLost = errors.New("no node has a piece of the upload")

// explain returns the error for a piece that cannot be read. It does not wrap the cause, which readers could take for
// the end or a fault of the client's body.
func (r *piecesReader) explain(blob storage.CID, cause error) error {
	if lost, err := r.s.replicas.IsLost(r.ctx, blob); err == nil && lost {
		e := noSuchUploadError()
		e.Err = errPieceLost
		return e
	}
	return &storage.Error{Op: "content.readPieces", Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable, Err: errors.New(cause.Error())}
}

func (r *piecesReader) close() {
	if r.current != nil {
		_ = r.current.Close() // it was only read
		r.current = nil
	}
}
