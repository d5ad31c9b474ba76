package offline

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"strings"

	"filippo.io/age"

	"ringbin/storage"
)

// Facts of the age format, which each file of an encrypted backup has. The program age opens them, too.
const (
	encryptionAge = "age"
	sealedSuffix  = ".age"
	chunkBytes    = 64 << 10 // of content under one tag
	tagBytes      = 16
)

// labelNames derives the key for names. Existing backups depend on it.
const labelNames = "ringbin backup names v1"

// backupKey encrypts the files of a backup, and hides their names. Its public half is stored nowhere, so
// nobody without the key can write a file that it opens.
type backupKey struct {
	identity  *age.X25519Identity
	names     []byte // key of the HMAC
	emptySize int64  // of an encrypted file without content, in bytes
}

// NewBackupKey returns a new key for encrypted backups, as its file has it.
func NewBackupKey() (string, error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", storage.E("node.NewBackupKey", storage.KindInternal, err)
	}
	return identity.String(), nil
}

// readKey reads a file with one key, and any comments. Its errors contain nothing of the file.
func readKey(file string) (*backupKey, error) {
	const op, option = "node.readKey", "backup-key-file"
	text, err := readOption(option, file)
	if err != nil {
		return nil, err
	}
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	k := &backupKey{}
	if k.identity, err = age.ParseX25519Identity(strings.Join(lines, " ")); err != nil {
		return nil, badOption(option, "%s must have one key that begins with AGE-SECRET-KEY-1: \"ringbin backup key\" makes one", file)
	}
	if k.names, err = hkdf.Key(sha256.New, []byte(k.identity.String()), nil, labelNames, sha256.Size); err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	empty, err := k.encrypt(bytes.NewReader(nil))
	if err == nil {
		k.emptySize, err = io.Copy(io.Discard, empty)
	}
	return k, storage.Wrap(op, storage.KindInternal, err)
}

// hide returns a name from which nobody without the key learns the text. A CID must not be visible: it
// identifies content, and is enough to download an upload.
func (k *backupKey) hide(text string) string {
	h := hmac.New(sha256.New, k.names)
	_, _ = io.WriteString(h, text) // never fails
	return hex.EncodeToString(h.Sum(nil))
}

// id distinguishes the key from others. It is no secret.
func (k *backupKey) id() string { return k.hide("id")[:16] }

// size returns the size of an encrypted file with so many bytes of content.
func (k *backupKey) size(content int64) int64 {
	return k.emptySize + content + max(content-1, 0)/chunkBytes*tagBytes
}

func (k *backupKey) encrypt(r io.Reader) (io.Reader, error) {
	sealed, err := age.EncryptReader(r, k.identity.Recipient())
	return sealed, storage.Wrap("node.encrypt", storage.KindInternal, err)
}

func (k *backupKey) decrypt(r io.Reader) (io.Reader, error) {
	plain, err := age.Decrypt(r, k.identity)
	return plain, storage.Wrap("node.decrypt", storage.KindCorrupt, err)
}
