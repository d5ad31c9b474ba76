package client

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"ringbin/cluster"
	"ringbin/node/datadir"
)

// Secrets are the values that must never appear in plain text in a log line, a metric, a file or a
// response (invariant I20). The only exception is the response that returns a new key to its creator.
type Secrets struct {
	mu sync.Mutex // protects the fields below
	// Secrets are indexed by their ends, because those of one kind begin alike.
	byEnd   map[[endBytes]byte][]namedSecret
	lastTwo [1 << 16]bool // the last two bytes of the keys of byEnd, which spare most lookups
	short   []namedSecret // with fewer than endBytes
}

const endBytes = 8

type namedSecret struct {
	name  string
	value []byte
}

// Add adds a secret. The name is used in error messages.
func (s *Secrets) Add(name string, secret []byte) {
	if len(secret) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(secret) < endBytes {
		s.short = append(s.short, namedSecret{name, secret})
		return
	}
	if s.byEnd == nil {
		s.byEnd = map[[endBytes]byte][]namedSecret{}
	}
	end := [endBytes]byte(secret[len(secret)-endBytes:])
	s.byEnd[end] = append(s.byEnd[end], namedSecret{name, secret})
	s.lastTwo[binary.LittleEndian.Uint16(end[endBytes-2:])] = true
}

// secretEncodings returns a cluster's secret and the keys derived from it, in every
// encoding in which they might be printed.
func secretEncodings(secret []byte, trust *cluster.Trust) *Secrets {
	s := &Secrets{}
	_, text, _ := bytes.Cut(bytes.TrimSpace(secret), []byte(":"))
	s.Add("cluster secret", text)
	s.Add("admin token", []byte(trust.AdminToken()))
	s.Add("backup token", []byte(trust.BackupToken()))
	_, tail, _ := strings.Cut(trust.AdminToken(), "rb_admin_")
	s.Add("admin token without its tag", []byte(tail))
	raw := map[string][]byte{"gossip key": trust.GossipKeys()[0]}
	if b, err := base64.RawURLEncoding.DecodeString(string(text)); err == nil {
		raw["cluster secret"] = b
	}
	for name, b := range raw {
		s.Add(name+", raw", b)
		s.Add(name+", hex", []byte(hex.EncodeToString(b)))
		s.Add(name+", base64", []byte(base64.RawStdEncoding.EncodeToString(b)))
	}
	return s
}

// In returns the names of the secrets that b contains, sorted. It reads b once, however many there are.
func (s *Secrets) In(b []byte) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := map[string]bool{}
	for _, secret := range s.short {
		if bytes.Contains(b, secret.value) {
			found[secret.name] = true
		}
	}
	for end := endBytes; end <= len(b); end++ {
		if !s.lastTwo[binary.LittleEndian.Uint16(b[end-2:])] {
			continue
		}
		for _, secret := range s.byEnd[[endBytes]byte(b[end-endBytes:])] {
			if bytes.HasSuffix(b[:end], secret.value) {
				found[secret.name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// SearchFiles fails the test if a file below dir contains a secret. It skips ballast files, which
// are large and have no content.
func (s *Secrets) SearchFiles(tb testing.TB, dir string) {
	tb.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == datadir.Ballast {
			return err
		}
		b, err := os.ReadFile(path)
		for _, name := range s.In(b) {
			tb.Errorf("I20: %s shows the %s", path, name)
		}
		return err
	})
	if err != nil {
		tb.Errorf("files: %v", err)
	}
}

// watchedMax is the largest body, in bytes, that is searched for secrets. Longer
// bodies are content that the client uploaded itself.
const watchedMax = 64 << 10

// checkResponse fails the test if a response contains a known secret. The response that creates an API key
// must contain that key, so callers register a new key as a secret only afterwards.
func (s *Secrets) checkResponse(tb testing.TB, request string, a Answer) {
	tb.Helper()
	var b bytes.Buffer
	_ = a.Header.Write(&b) // writing to memory never fails
	if len(a.Body) <= watchedMax {
		b.Write(a.Body)
	}
	for _, name := range s.In(b.Bytes()) {
		tb.Errorf("I20: the answer to %s shows the %s", request, name)
	}
}
