package main

import (
	"crypto/md5" // the checksum of S3
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/testcluster"
)

const (
	defaultSSE       = `<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>`
	blockedSSEC      = `<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>`
	encryptByDefault = `<ServerSideEncryptionConfiguration><Rule>` + defaultSSE + `</Rule></ServerSideEncryptionConfiguration>`
)

var clusterKeyHeader = []string{"X-Amz-Server-Side-Encryption", "AES256"}

// clientKeyHeader returns the headers of SSE-C for a key of 32 bytes.
func clientKeyHeader(key string) []string {
	const prefix = "X-Amz-Server-Side-Encryption-Customer-"
	sum := md5.Sum([]byte(key))
	return []string{prefix + "Algorithm", "AES256", prefix + "Key", base64.StdEncoding.EncodeToString([]byte(key)), prefix + "Key-Md5", base64.StdEncoding.EncodeToString(sum[:])}
}

func startEncryptingHost(t *testing.T) *host {
	t.Helper()
	h := hostOf(t, testcluster.Start(t, 1, testcluster.Options{}), 0)
	h.setEncryption("requested")
	return h
}

func (h *host) setEncryption(value string) {
	h.t.Helper()
	h.must("", "PATCH /api/admin/settings", `{"s3":{"encryption":"`+value+`"}}`, "X-Admin-Token", h.token, "Content-Type", "application/json")
}

// addEncryptedBucket creates a bucket with the objects plain, asked and parts, and then makes it encrypt by default and block SSE-C.
func (h *host) addEncryptedBucket(name string, withClientKey ...string) {
	h.t.Helper()
	h.must("s3", "PUT /"+name, "")
	h.must("s3", "PUT /"+name+"/plain", "open")
	h.must("s3", "PUT /"+name+"/asked", "secret", clusterKeyHeader...)
	h.putInParts("/"+name+"/parts", []int{1}, clusterKeyHeader...)
	for _, key := range withClientKey {
		h.must("s3", "PUT /"+name+"/"+key, "mine", clientKeyHeader(strings.Repeat("k", 32))...)
	}
	h.must("s3", "PUT /"+name+"?encryption", strings.Replace(encryptByDefault, defaultSSE, defaultSSE+blockedSSEC, 1))
}

// encryptionOf lists what is encrypted in a copy of a bucket from addEncryptedBucket.
func (h *host) encryptionOf(bucket string) string {
	h.t.Helper()
	var all []string
	for _, key := range []string{"plain", "asked", "parts"} {
		a := h.ask("s3", "GET /"+bucket+"/"+key, "")
		same(h.t, bucket+"/"+key, a.Status, http.StatusOK)
		if a.Header.Get(clusterKeyHeader[0]) != "" {
			all = append(all, key)
		}
	}
	config := h.ask("s3", "GET /"+bucket+"?encryption", "").Body
	for _, rule := range [][2]string{{"default", defaultSSE}, {"block", blockedSSEC}} {
		if strings.Contains(config, rule[1]) {
			all = append(all, rule[0])
		}
	}
	return strings.Join(all, " ")
}

func expectParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}

func TestAccountTransferKeepsEncryption(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	from, to := startEncryptingHost(t), startHost(t, 0)
	export := func(h *host, code int) (dir, said, index string) {
		dir = t.TempDir()
		r, _ := runTransfer(t, code, h.user, "export", dir)
		text, _ := os.ReadFile(filepath.Join(dir, "items.jsonl"))
		return dir, fmt.Sprint(r.LeftOut, r.Remarks), string(text)
	}
	from.addEncryptedBucket("first", "own")
	dir, said, _ := export(from, exitcode.Failed)
	expectParts(t, said, "first/own it is encrypted with a client's key (SSE-C)", "contains as plaintext")
	text, _ := os.ReadFile(filepath.Join(dir, "buckets", "first", "asked"))
	same(t, "the exported object", string(text), "secret")

	for _, args := range [][]string{{"--dry-run"}, nil} {
		r, _ := to.imports(exitcode.Failed, dir, args...)
		expectParts(t, fmt.Sprint(r.LeftOut), "first/asked", "first/parts", "only its setting encryption", "--accept-lost-setting first/encryption")
	}
	same(t, "an encrypted object", to.ask("s3", "GET /first/asked", "").Status, http.StatusNotFound)
	r, _ := to.imports(exitcode.OK, dir, "--accept-lost-setting=first/encryption")
	expectParts(t, fmt.Sprint(r.Remarks), "not in ringbin, because the setting s3.encryption is off")
	same(t, "with the setting off", to.encryptionOf("first"), "block")

	to.operate("settings", "set", "s3.encrypted_volumes=true")
	if _, said, index := export(to, exitcode.OK); said != "[] []" || strings.Contains(index, "AES256") {
		t.Errorf("a declaration is exported as encryption: %s %s", said, index)
	}

	to.setEncryption("requested")
	from = from.withAccount("bob", 0)
	from.addEncryptedBucket("second")
	dir, _, _ = export(from, exitcode.OK)
	for _, want := range [][3]int{{4, 0, 0}, {0, 4, 0}} {
		r, _ := to.imports(exitcode.OK, dir)
		same(t, "copied, unchanged, left out", totals(r), want)
		same(t, "remarks", r.Remarks, []string{})
		same(t, "with the setting on", to.encryptionOf("second"), "asked parts default block")
	}
}

func TestBucketImportKeepsEncryption(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.setEncryption("requested")
	m.from.addEncryptedBucket("off", "own")
	_, said := m.run(exitcode.Failed, "off")
	expectParts(t, said, "off/own", "(SSE-C)", "only its setting encryption", "off/asked", "off/parts", "--accept-lost-setting off/encryption")
	m.run(exitcode.OK, "off", "--accept-lost-setting=off/encryption", "--accept-lost-object=off/*", "--dry-run")
	m.run(exitcode.Failed, "off", "--accept-lost-versions", "--accept-lost-setting=other/encryption")
	for _, key := range []string{"asked", "parts"} {
		same(t, key+" without consent", m.to.ask("s3", "GET /off/"+key, "").Status, http.StatusNotFound)
	}

	_, said = m.run(exitcode.OK, "off", "--accept-lost-setting=off/encryption", "--accept-lost-object=off/own")
	expectParts(t, said, "2 versions", "not in ringbin, because the setting s3.encryption is off")
	same(t, "with the setting off", m.to.encryptionOf("off"), "block")

	m.to.setEncryption("requested")
	_, said = m.run(exitcode.Failed, "off", "--verify")
	expectParts(t, said, "only its setting encryption: it differs", "off/asked it is encrypted at the source, but not in ringbin")
	_, said = m.run(exitcode.Failed, "off", "--delete", "--accept-lost-object=off/own")
	expectParts(t, said, "off/asked it is encrypted at the source, but not in ringbin")

	for _, tt := range []struct{ bucket, setting, own, want string }{
		{"new", "requested", "", "asked parts default block"},
		{"own", "requested", encryptByDefault, "plain asked parts default block"},
		{"all", "always", "", "plain asked parts default block"},
	} {
		m.to.setEncryption(tt.setting)
		if m.from.addEncryptedBucket(tt.bucket); tt.own != "" {
			m.to.must("s3", "PUT /"+tt.bucket, "")
			m.to.must("s3", "PUT /"+tt.bucket+"?encryption", tt.own)
		}
		for i, option := range []string{"--dry-run", "--delete", "--compare-tags-and-locks", "--verify"} {
			r, said := m.run(exitcode.OK, tt.bucket, option)
			if i > 0 {
				same(t, tt.bucket+" "+option, said, "[] []")
			}
			if i > 1 {
				same(t, "copied, unchanged, left out", totals(r), [3]int{0, 4, 0})
			}
		}
		m.to.setEncryption("requested")
		same(t, tt.bucket, m.to.encryptionOf(tt.bucket), tt.want)
	}

	m.from.addEncryptedBucket("kms")
	m.source.on(`/kms/asked|\?encryption`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		recorded.Header().Set(clusterKeyHeader[0], "aws:kms")
		rewriting("AES256", "aws:kms")(w, r, func() *httptest.ResponseRecorder { return recorded })
	})
	_, said = m.run(exitcode.OK, "kms")
	same(t, "remarks about KMS in "+said, strings.Count(said, "instead of a key management service"), 2)
	same(t, "from KMS", m.to.encryptionOf("kms"), "asked parts default block")
}

// The operator reviews an object's plaintext, although its CID leads to ciphertext.
func TestReportsOfEncryptedObjects(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	h := startEncryptingHost(t)
	h.addEncryptedBucket("mail", "own")
	h.must("s3", "PUT /mail?policy", publicMail)
	for key, want := range map[string]string{"asked": "begins with\n    secret", "parts": "begins with\n    the end of", "own": "only its owner has the key"} {
		link, read := h.url+"/mail/"+key, []string(nil)
		if key == "own" {
			read = clientKeyHeader(strings.Repeat("k", 32))
		}
		h.must("", "GET /mail/"+key, "", read...)
		h.must("", "POST /report", "reason=spam&link="+url.QueryEscape(link), "Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "same-origin")
		expectParts(t, h.operate("admin", "reports", "show", link), "encryption: SSE-", want)
		h.operate("admin", "rm", link, "--reason=spam")
		same(t, key+" after its takedown", h.ask("s3", "GET /mail/"+key, "", read...).Status, http.StatusForbidden)
	}
}
