package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"filippo.io/age"

	"ringbin/node/internal/periodic"
)

// A running node whose secret file is lost hands its cluster secret over through the data directory. No API can do that,
// because the operator's token is derived from the secret. The right to write here proves that the caller is root or the
// node's user. The request is a new public key and the answer is encrypted with it, so the secret never reaches this disk.
const (
	secretRequestFile = "secret.request"
	secretAnswerFile  = "secret.answer"
	secretAnswerPoll  = 100 * time.Millisecond
)

// AnswerSecretRequest answers a waiting [RequestSecret], if there is one, with the result of `secret`.
func (d *Dir) AnswerSecretRequest(secret func() []byte) (answered bool, err error) {
	request, err := d.ReadFile(secretRequestFile)
	if isNotExist(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	key, complete := strings.CutSuffix(string(request), "\n")
	if !complete {
		return false, nil
	}
	if err := d.fs.Remove(d.Path(secretRequestFile)); isNotExist(err) { // a concurrent health check answers it
		return false, nil
	} else if err != nil {
		return false, err
	}
	recipient, err := age.ParseX25519Recipient(key)
	if err != nil {
		return false, err
	}
	var answer bytes.Buffer
	w, err := age.Encrypt(&answer, recipient)
	if err != nil {
		return false, err
	}
	if _, err := w.Write(secret()); err != nil {
		return false, err
	}
	if err := w.Close(); err != nil {
		return false, err
	}
	return true, d.WriteFile(secretAnswerFile, answer.Bytes())
}

// RequestSecret returns the secret file with which the node in a data directory was started. It waits until that node
// answers or ctx ends.
func RequestSecret(ctx context.Context, path string) ([]byte, error) {
	dir, err := os.OpenRoot(path) // the caller may be root, and must not follow links that lead elsewhere
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // it has nothing to flush
	if _, err := dir.Stat(IdentityFile); err != nil {
		return nil, fmt.Errorf("%s is not a node's data directory: %w", path, err)
	}
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, err
	}
	clean := func() { // what remains is of no use without the identity
		_ = dir.Remove(secretRequestFile)
		_ = dir.Remove(secretAnswerFile)
	}
	clean()
	defer clean()
	f, err := dir.OpenFile(secretRequestFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	err = f.Chmod(0o644) // the node may run as another user
	if err == nil {
		_, err = fmt.Fprintln(f, identity.Recipient())
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	for {
		if answer, err := dir.ReadFile(secretAnswerFile); err == nil {
			if r, err := age.Decrypt(bytes.NewReader(answer), identity); err == nil { // otherwise it answers an earlier request
				return io.ReadAll(r)
			}
		}
		if periodic.Sleep(ctx, secretAnswerPoll) != nil {
			return nil, ctx.Err()
		}
	}
}
