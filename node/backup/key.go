package backup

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

// Constants of the age format, in which all files of an encrypted backup are stored. The age tool can
// decrypt them, too.
const (
	encryptionAge = "age"
	sealedSuffix  = ".age"
	chunkBytes    = 64 << 10 // bytes of plaintext per authentication tag
	tagBytes      = 16
)

// labelNames is the HKDF label of the key that hides file names. Existing backups depend on it.
const labelNames = "ringbin backup names v1"

// backupKey encrypts the files of a backup, and hides their names. The public key, which is enough
// to encrypt, is stored nowhere. So nobody without the private key can forge a file of the backup.
type backupKey struct {
	identity  *age.X25519Identity
	names     []byte // key of the HMAC
	emptySize int64  // of an encrypted file without content, in bytes
}

// NewKey returns a new key for encrypted backups, in the format of the key file.
func NewKey() (string, error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", storage.E("backup.NewKey", storage.KindInternal, err)
	}
	return identity.String(), nil
}

// readKey reads a key file, which has one key and may have comments. Its errors never quote the file's content.
func readKey(file string) (*backupKey, error) {
	const op, option = "backup.readKey", "backup-key-file"
	text, err := readOptionFile(option, file)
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
		return nil, badOptionError(option, "%s must have one key that begins with AGE-SECRET-KEY-1: \"ringbin backup key\" generates one", file)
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

// hashedName returns the HMAC of text, for use as a file name that does not reveal the text. File names must not show a
// blob's content hash (CID), because anybody who knows the hash can download the content.
func (k *backupKey) hashedName(text string) string {
	h := hmac.New(sha256.New, k.names)
	_, _ = io.WriteString(h, text) // never fails
	return hex.EncodeToString(h.Sum(nil))
}

// fingerprint returns a fingerprint of the key. It is no secret.
func (k *backupKey) fingerprint() string { return k.hashedName("id")[:16] }

// encryptedSize returns the size of an encrypted file whose plaintext has `content` bytes.
func (k *backupKey) encryptedSize(content int64) int64 {
	return k.emptySize + content + max(content-1, 0)/chunkBytes*tagBytes
}

func (k *backupKey) encrypt(r io.Reader) (io.Reader, error) {
	sealed, err := age.EncryptReader(r, k.identity.Recipient())
	return sealed, storage.Wrap("backup.encrypt", storage.KindInternal, err)
}

func (k *backupKey) decrypt(r io.Reader) (io.Reader, error) {
	plain, err := age.Decrypt(r, k.identity)
	return plain, storage.Wrap("backup.decrypt", storage.KindCorrupt, err)
}
