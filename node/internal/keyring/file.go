package keyring

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/node/optionfile"
	"ringbin/storage/meta"
)

// A node reads its cluster secret only when it starts. If the file is overwritten later, the node's memory may have the
// last copy, so each health check reads the file again.

// PackagedSecretFile is the file of which the packaged systemd service gets a private copy at each start.
const PackagedSecretFile = "/etc/ringbin/cluster.secret" //nolint:gosec // a path

// secretFile is the file from which a node would get its cluster secret at its next start.
type secretFile struct {
	path string
	load func() (*cluster.Trust, error) // nil: there is no such file
}

// secretFileWait is how long a health check waits for the file, which may be on a network mount that hangs.
const secretFileWait = time.Second

var errSecretFileSlow = errors.New("the secret file is still being read")

// withTimeLimit returns a file whose load fails with errSecretFileSlow instead of blocking. A system call cannot be
// cancelled, so nothing waits for the one read that may hang.
func (f secretFile) withTimeLimit() secretFile {
	if f.load == nil {
		return f
	}

	type result struct {
		trust *cluster.Trust
		err   error
	}

	var reading atomic.Bool
	return secretFile{f.path, func() (*cluster.Trust, error) {
		wasReading := reading.Swap(true)
		if wasReading {
			return nil, errSecretFileSlow
		}

		done := make(chan result, 1)
		go func() {
			trust, err := f.load()
			reading.Store(false)
			done <- result{trust, err}
		}()

		select {
		case r := <-done:
			return r.trust, r.err
		case <-time.After(secretFileWait):
			return nil, errSecretFileSlow
		}
	}}
}

// findSecretFile returns the file to watch. `credentials` is the directory of systemd's private copies, or "", and
// `original` is where the copy may be from.
func (kr *Keyring) findSecretFile(cfg Config, credentials, original string) secretFile {
	at := func(path string) secretFile {
		path, _ = filepath.Abs(path) // without a working directory, the node could not have read a relative path
		return secretFile{path, func() (*cluster.Trust, error) { return optionfile.LoadClusterSecret(nil, path) }}
	}
	switch {
	case cfg.SecretGiven:
		return secretFile{}
	case cfg.SecretFile == "":
		return secretFile{kr.view.Dir.Path(datadir.SecretFile), func() (*cluster.Trust, error) {
			text, err := kr.view.Dir.ReadFile(datadir.SecretFile)
			if err != nil {
				return nil, err
			}
			return optionfile.LoadClusterSecret(text, "")
		}}
	case credentials != "" && filepath.Dir(cfg.SecretFile) == credentials:
		kept, err := at(original).load()
		if err == nil && slices.Equal(secretIDs(kept), secretIDs(kr.trust)) {
			return at(original)
		}
		kr.view.Logger.Warn("the node cannot read the original of its cluster secret, so it will not notice if that file is overwritten",
			"do", "keep the secret in "+original+", and let the node's user read it")
		return secretFile{}
	}

	info, err := os.Stat(cfg.SecretFile)
	special := err == nil && !info.Mode().IsRegular()
	if special || cfg.SecretFile == "/dev/stdin" || strings.HasPrefix(cfg.SecretFile, "/dev/fd/") {
		return secretFile{} // it can be read only once
	}
	return at(cfg.SecretFile)
}

func secretIDs(t *cluster.Trust) []peer.SecretID {
	ids := []peer.SecretID{}
	numbers := t.Numbers()
	for i, fingerprint := range t.Fingerprints() {
		ids = append(ids, peer.SecretID{Number: numbers[i], Fingerprint: fingerprint})
	}
	return ids
}

// SecretsStatus returns the result of the last [Keyring.CheckSecretFile].
func (kr *Keyring) SecretsStatus() peer.SecretsStatus {
	if st := kr.fileStatus.Load(); st != nil {
		return *st
	}
	return peer.SecretsStatus{}
}

// CheckSecretFile compares the file with the secrets in use. While it lacks one, the operator can ask for them.
func (kr *Keyring) CheckSecretFile() {
	st := peer.SecretsStatus{Running: secretIDs(kr.trust), Path: kr.file.path}
	if kr.file.load != nil {
		next, err := kr.file.load()
		switch {
		case err == nil:
			st.File = secretIDs(next)
			st.Lost = kr.lostByRestart(next)
		case errors.Is(err, errSecretFileSlow): // the last result stays
			kr.fileStatus.CompareAndSwap(nil, &st)
			return
		case errors.Is(err, iofs.ErrNotExist):
			st.Lost = "does not exist"
		default:
			st.Lost = "cannot be used (" + backup.ErrorMessage(err) + ")"
		}
	}

	was := kr.fileStatus.Swap(&st)
	if st.Lost == "" {
		return
	}

	if was == nil || was.Lost != st.Lost {
		kr.view.Logger.Error("do not restart this node: it may hold the last copy of the cluster secret",
			"file", st.Path, "problem", st.Lost, "do", health.AdviceFor(health.CodeSecretFileLost).Do)
	}

	answered, err := kr.view.Dir.AnswerSecretRequest(kr.trust.RevealFile)
	if err != nil {
		kr.view.Logger.Error(`failed to answer "ringbin secret recover"`, "err", err)
	} else if answered {
		kr.view.Logger.Warn(`gave the cluster secret to "ringbin secret recover"`)
	}
}

// lostByRestart says what the node would lose by starting with other secrets, or returns "".
func (kr *Keyring) lostByRestart(next *cluster.Trust) string {
	running := kr.trust.Fingerprints()
	kept := next.Fingerprints()
	missing := slices.IndexFunc(running, func(mark string) bool { return !slices.Contains(kept, mark) })
	if missing < 0 {
		return ""
	}
	if kr.losesMasterKey(next) {
		return "no longer unlocks the encrypted objects"
	}

	// The advice for a node with the wrong secret is to replace its file and restart it.
	hasOther := slices.ContainsFunc(kept, func(mark string) bool { return !slices.Contains(running, mark) })
	mayBeCorrection := hasOther && kr.mayHaveWrongSecret()
	noLongerNeeded := missing > 0 && kr.resealed.Load()
	if mayBeCorrection || noLongerNeeded {
		return ""
	}
	return fmt.Sprintf("lacks secret number %d, which the node needs", kr.trust.Numbers()[missing])
}

// mayHaveWrongSecret reports whether the node's secret fails to decrypt stored secrets, or has never reached a leader.
func (kr *Keyring) mayHaveWrongSecret() bool {
	proven := kr.view.Dir.Identity().SecretMarks
	provenBefore := len(proven) > 0 && !wasSecretReplaced(proven, kr.trust.Fingerprints())
	unproven := !provenBefore && !kr.secretProven.Load()
	return unproven || kr.unreadable.Load() != nil
}

// losesMasterKey reports whether the secrets in use unseal a master key that the secrets `next` do not.
func (kr *Keyring) losesMasterKey(next *cluster.Trust) bool {
	opens := func(t *cluster.Trust, m meta.MasterKey) bool {
		sealer, err := secrets.Derive(t, cluster.SealMasterKeys)
		if err == nil {
			_, _, err = encryption.OpenMasterKey(sealer, m)
		}
		return err == nil
	}
	return slices.ContainsFunc(kr.view.FSM.MasterKeys(), func(m meta.MasterKey) bool {
		return opens(kr.trust, m) && !opens(next, m)
	})
}

// SecretPlace reports whether the data directory has the cluster secret. A secret file on a drive counts as one there.
func (kr *Keyring) SecretPlace() peer.SecretPlace {
	if !kr.cfg.SecretGiven && (kr.cfg.SecretFile == "" || kr.isSecretFileWithData()) {
		return peer.SecretOnlyInDataDir
	}

	text, err := kr.view.Dir.ReadFile(datadir.SecretFile)
	if err != nil {
		return peer.SecretElsewhere
	}

	kept, err := cluster.ParseTrust(text)
	if err != nil || wasSecretReplaced(kept.Fingerprints(), kr.trust.Fingerprints()) {
		return peer.SecretElsewhere
	}
	return peer.SecretCopyInDataDir
}

// isSecretFileWithData reports whether the secret file is below the data directory or a drive. Every status report asks,
// so it compares the paths of drives only as text: a drive that hangs must not block the report.
func (kr *Keyring) isSecretFileWithData() bool {
	named, resolved := absolutePaths(kr.cfg.SecretFile)
	_, dataDir := absolutePaths(kr.cfg.DataDir)
	return slices.ContainsFunc(append([]string{dataDir}, kr.cfg.Drives...), func(dir string) bool {
		prefix := filepath.Clean(dir) + string(filepath.Separator)
		return strings.HasPrefix(resolved, prefix) || dir != dataDir && strings.HasPrefix(named, prefix)
	})
}

// absolutePaths returns a path before and after its symbolic links. Both are the same if the file was moved or deleted
// since the start, so that the node has yet to prove that the secret exists elsewhere.
func absolutePaths(path string) (named, resolved string) {
	named, _ = filepath.Abs(path) // without a working directory, no relative path is usable
	if target, err := filepath.EvalSymlinks(named); err == nil {
		return named, target
	}
	return named, named
}
