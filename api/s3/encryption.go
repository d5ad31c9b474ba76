package s3

import (
	"cmp"
	"crypto/md5" //nolint:gosec // S3 defines the digest of a client's key as MD5
	"encoding/base64"
	"net/http"
	"regexp"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// This file has the headers of server-side encryption. While the setting s3.encryption is off, the operator's
// declaration s3.encrypted_volumes stands in for SSE-S3: clients can request it, and responses report it.

const (
	encryptionHeader = "X-Amz-Server-Side-Encryption"
	encryption       = "AES256" // the only one: others need a key management service

	// The headers of a client's key begin with one of these.
	clientKeyHeaders = encryptionHeader + "-Customer-"
	sourceKeyHeaders = "X-Amz-Copy-Source-Server-Side-Encryption-Customer-"
)

const codeKeyAlgorithm = "invalid_encryption_algorithm"

// parseClientKeys checks the keys that a request sends, and keeps them in c.
func (c *call) parseClientKeys() (err error) {
	for name := range c.query {
		if isClientKeyField(name) {
			return invalidArgumentError(strings.ToLower(name), "must be a header, because proxies and browsers log URLs")
		}
	}
	if c.protection.ClientKey, err = c.parseClientKey(clientKeyHeaders); err != nil {
		return err
	}
	c.sourceKey, err = c.parseClientKey(sourceKeyHeaders)
	return err
}

// parseEncryption checks the encryption that a request asks for, and keeps it in c.
func (c *call) parseEncryption() (err error) {
	if err := c.parseClientKeys(); err != nil {
		return err
	}
	wanted := c.r.Header.Get(encryptionHeader)
	switch {
	case wanted == "":
		return nil
	case c.protection.ClientKey != nil:
		return invalidArgumentError("x-amz-server-side-encryption", "cannot be combined with a client's key (SSE-C): send only one of them")
	}
	if c.protection.Cluster, err = c.checkClusterEncryption(wanted); c.protection.Cluster && (c.r.Method == get || c.r.Method == head) {
		return invalidRequestError("x-amz-server-side-encryption is only for uploads: remove it, because the server decrypts such objects automatically")
	}
	return err
}

// checkClusterEncryption refuses an algorithm that the nodes do not provide. If it were ignored, the client would believe
// that its data is encrypted. The result `encrypts` is false if only the declaration provides it.
func (c *call) checkClusterEncryption(algorithm string) (encrypts bool, err error) {
	if algorithm != encryption {
		return false, unsupportedError("x-amz-server-side-encryption: " + algorithm)
	}
	if c.onlyDeclaresEncryption() {
		return false, nil
	}
	if encrypts, err = c.s.Objects.Encrypts(c.r.Context()); err == nil && !encrypts && !c.onlyDeclaresEncryption() {
		err = objects.EncryptionOffError()
	}
	return encrypts, err
}

func (c *call) onlyDeclaresEncryption() bool {
	s := c.s.Settings().S3
	return s.EncryptedVolumes && !s.Encryption.IsOn()
}

// parseClientKey returns the key in the three headers that begin with prefix, or nil. No error quotes their values.
func (c *call) parseClientKey(prefix string) (*objects.ClientKey, error) {
	names, values := clientKeyFields[prefix], [3]string{}
	for i, name := range names {
		values[i] = strings.Join(c.r.Header[name], ",")
	}
	if values == [3]string{} {
		return nil, nil
	}
	for i, name := range names {
		if values[i] == "" {
			return nil, invalidArgumentError(strings.ToLower(name), "is missing: SSE-C needs the algorithm, the key and the key's MD5")
		}
	}
	key, err := base64.StdEncoding.DecodeString(values[1])
	sum := md5.Sum(key) //nolint:gosec // see the import
	switch {
	case !c.isConfidential() && c.s.Config().PlainHTTP:
		return nil, invalidArgumentError(strings.ToLower(names[1]), "must be sent over HTTPS, which a node with --plain-http does not serve")
	case !c.isConfidential():
		return nil, invalidArgumentError(strings.ToLower(names[1]),
			"must be sent over HTTPS. Behind a proxy, the node needs --trusted-proxies, and the proxy must set X-Forwarded-Proto")
	case values[0] != encryption:
		return nil, storage.Invalid("s3.parseClientKey", codeKeyAlgorithm, strings.ToLower(names[0]), "must be "+encryption)
	case err != nil || len(key) != objects.ClientKeyBytes:
		return nil, invalidArgumentError(strings.ToLower(names[1]), "must be a key of 32 bytes in base64")
	case values[2] != base64.StdEncoding.EncodeToString(sum[:]):
		return nil, invalidArgumentError(strings.ToLower(names[2]), "must be the MD5 of the key's 32 bytes, in base64")
	}
	return objects.NewClientKey([objects.ClientKeyBytes]byte(key)), nil
}

// clientKeyFields has the canonical names of the algorithm, the key and its digest, by their prefix.
var clientKeyFields = map[string][3]string{
	clientKeyHeaders: {clientKeyHeaders + "Algorithm", clientKeyHeaders + "Key", clientKeyHeaders + "Key-Md5"},
	sourceKeyHeaders: {sourceKeyHeaders + "Algorithm", sourceKeyHeaders + "Key", sourceKeyHeaders + "Key-Md5"},
}

func isClientKeyField(name string) bool {
	return strings.EqualFold(name, clientKeyFields[clientKeyHeaders][1]) || strings.EqualFold(name, clientKeyFields[sourceKeyHeaders][1])
}

// isAboutClientKey reports whether a form's field, whose name is in lower case, belongs to a client's key.
func isAboutClientKey(field string) bool {
	return strings.HasPrefix(field, strings.ToLower(clientKeyHeaders))
}

// isConfidential reports whether the client is on this machine, or has used TLS up to this node or a trusted proxy.
func (c *call) isConfidential() bool {
	cfg, r := c.s.Config(), cmp.Or(c.form, c.r)
	if cfg.PlainHTTP && !web.IsLoopbackHost(r.Host) {
		return false // a container's port forwarder can make remote clients appear on loopback
	}

	scheme, _ := web.RequestOrigin(r, cfg.TrustedProxies, cfg.BehindTLS)
	return web.ClientAddr(r, cfg.TrustedProxies).IsLoopback() || scheme == "https" && (r.TLS != nil || web.IsFromTrustedProxy(r, cfg.TrustedProxies))
}

// signedClientKey matches a client's key or its digest in the text that a signature covers.
var signedClientKey = regexp.MustCompile(`(?i)((?:server-side-encryption-customer-key(?:-md5)?|x-amz-security-token)[:=])[^\n&]*`)

// withoutClientKeys removes clients' keys and session tokens from a canonical request. Clients log the errors that show it.
func withoutClientKeys(signed string) string {
	return signedClientKey.ReplaceAllString(signed, "${1}(hidden)")
}

// requireClientKey refuses a request for the attributes of an object that lacks the object's key, as Amazon S3 does.
func (c *call) requireClientKey(o objects.Object) error {
	if o.Encryption == meta.WithClientKey && c.protection.ClientKey == nil {
		return objects.KeyMissingError()
	}
	return nil
}

// setEncryptionHeaders reports how an object or an upload is encrypted.
func (c *call) setEncryptionHeaders(mode meta.EncryptionMode) {
	h := c.w.Header()
	switch {
	case mode == meta.WithClientKey:
		names := clientKeyFields[clientKeyHeaders]
		h.Set(names[0], encryption)
		if c.protection.ClientKey != nil {
			h.Set(names[2], c.r.Header.Get(names[2]))
		}
		if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead { // a cache must not serve a public object without its key
			h.Add("Vary", names[1])
		}
	case mode == meta.WithClusterKey, c.onlyDeclaresEncryption():
		h.Set(encryptionHeader, encryption)
	}
}
