// Package encrypted reads and writes pastes that only people with the key can read. The key is in the link's fragment
// (after the #), which browsers never send. The script of the pages, page.js, does the same in a browser.
//
// An encrypted paste is text, so every API takes it:
//
//	ringbin-encrypted:1:BASE64
//
// 1 is the version. BASE64, with padding, has a nonce of 12 bytes and the output of AES-256-GCM, whose
// additional data is the text before BASE64. The plain text is the name of the paste, a zero byte, and the
// content. The key is 32 random bytes in base64url without padding.
package encrypted

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"strings"
)

// Prefix begins each encrypted paste. The version follows.
const Prefix = "ringbin-encrypted:"

const header = Prefix + "1:"

// Name is the file name under which every encrypted paste is stored. The real name is encrypted, so nodes never see it.
const Name = "encrypted.txt"

// Sizes of a key and of a nonce, in bytes.
const (
	keyBytes   = 32
	nonceBytes = 12
)

// Errors of [Open].
var (
	ErrVersion = errors.New("a newer version of ringbin has encrypted this paste")
	ErrKey     = errors.New("the key of this link, the part after the #, is wrong")
)

// IsEncrypted reports whether a paste that begins with head is encrypted.
func IsEncrypted(head []byte) bool { return bytes.HasPrefix(head, []byte(Prefix)) }

// IsKey reports whether the part of a link after its # may be a key.
func IsKey(fragment string) bool {
	key, err := base64.RawURLEncoding.Strict().DecodeString(fragment)
	return err == nil && len(key) == keyBytes && !strings.ContainsAny(fragment, "\r\n")
}

// Seal encrypts a paste under a new key.
func Seal(name string, content []byte) (text []byte, key string) {
	secret, nonce := make([]byte, keyBytes), make([]byte, nonceBytes)
	_, _ = rand.Read(secret) // never fails
	_, _ = rand.Read(nonce)
	name = strings.ReplaceAll(name, "\x00", "") // a zero byte ends the name
	plain := append(append(make([]byte, 0, len(name)+1+len(content)), name...), 0)
	sealed := newGCM(secret).Seal(nonce, nonce, append(plain, content...), []byte(header))
	return base64.StdEncoding.AppendEncode([]byte(header), sealed), base64.RawURLEncoding.EncodeToString(secret)
}

// Open decrypts a paste. It returns ErrVersion or ErrKey if it can't. White space at the end of the text does
// no harm.
func Open(text []byte, key string) (name string, content []byte, err error) {
	body, known := bytes.CutPrefix(text, []byte(header))
	if !known {
		return "", nil, ErrVersion
	}
	sealed, err := base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(body))
	if err != nil || len(sealed) < nonceBytes || !IsKey(key) {
		return "", nil, ErrKey
	}
	secret, _ := base64.RawURLEncoding.DecodeString(key) // IsKey has checked it
	plain, err := newGCM(secret).Open(nil, sealed[:nonceBytes], sealed[nonceBytes:], []byte(header))
	if err != nil {
		return "", nil, ErrKey
	}
	before, after, _ := bytes.Cut(plain, []byte{0})
	return string(before), after, nil
}

func newGCM(secret []byte) cipher.AEAD {
	block, err := aes.NewCipher(secret)
	if err != nil {
		panic(err) // the length is right
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // AES has the right block size
	}
	return aead
}
