package encryption

import (
	"fmt"
	"io"

	"github.com/minio/sio"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// EncryptMemory is the size in bytes of the buffer that the library takes for each stream, however short.
const EncryptMemory = meta.PackageBytes + meta.PackageOverhead

func (k *DataKey) config(part int, firstPackage int64) sio.Config {
	return sio.Config{
		MinVersion: sio.Version20, MaxVersion: sio.Version20, CipherSuites: []byte{sio.AES_256_GCM},
		Key: k.derive(forBlob, part, ""), SequenceNumber: uint32(firstPackage),
	}
}

// Encrypt returns the ciphertext of a part, or of a whole object if part is 0. Each call uses another nonce. If the
// plaintext fails or does not have `size` bytes, the ciphertext fails before its last package. A negative size is unknown.
func (k *DataKey) Encrypt(plaintext io.Reader, part int, size int64) io.Reader {
	return must(sio.EncryptReader(&strictReader{r: plaintext, size: size}, k.config(part, 0)))
}

// strictReader is the source of a stream of the library, which takes io.ErrUnexpectedEOF for a regular end, and can
// miss an error that comes with bytes. So strictReader wraps each failure, and repeats it.
type strictReader struct {
	r      io.Reader
	size   int64 // negative: unknown
	read   int64
	failed error
}

// Read implements io.Reader.
func (s *strictReader) Read(p []byte) (int, error) {
	if s.failed != nil {
		return 0, s.failed
	}
	n, err := s.r.Read(p)
	s.read += int64(n)
	ended := err == io.EOF // an error that only wraps io.EOF means that the source was cut off
	switch {
	case err != nil && !ended:
		s.failed = fmt.Errorf("%w", storage.WithoutEOF(err))
	case s.size >= 0 && (s.read > s.size || ended && s.read < s.size):
		s.failed = fmt.Errorf("%d bytes instead of %d: %w", s.read, s.size, io.ErrUnexpectedEOF)
	default:
		return n, err
	}
	return 0, s.failed
}
