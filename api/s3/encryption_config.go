package s3

import (
	"encoding/xml"
	"net/http"

	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// bucketEncryption is how the objects of a bucket are encrypted. PUT and GET use the same XML.
type bucketEncryption struct {
	XMLName   xml.Name         `xml:"ServerSideEncryptionConfiguration"`
	Namespace string           `xml:"xmlns,attr,omitempty"`
	Rules     []encryptionRule `xml:"Rule"`
}

type encryptionRule struct {
	Default   *defaultEncryption `xml:"ApplyServerSideEncryptionByDefault"`
	BucketKey bool               `xml:"BucketKeyEnabled"` // no effect: it applies only to keys in a key management service
	Blocked   *blockedEncryption `xml:"BlockedEncryptionTypes"`
}

type defaultEncryption struct {
	Algorithm string `xml:"SSEAlgorithm"`
	Key       string `xml:"KMSMasterKeyID,omitempty"`
}

type blockedEncryption struct {
	Types []string `xml:"EncryptionType"`
}

// The values of EncryptionType.
const (
	blocksClientKeys = "SSE-C"
	blocksNothing    = "NONE"
)

func (c *call) getEncryption() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	rule := encryptionRule{BucketKey: b.Options&meta.OptionBucketKey != 0}
	if b.Encryption.ByDefault || c.s.Settings().S3.Encryption.Requires(b) || c.onlyDeclaresEncryption() {
		rule.Default = &defaultEncryption{Algorithm: encryption}
	}
	if b.Encryption.BlocksClientKeys {
		rule.Blocked = &blockedEncryption{Types: []string{blocksClientKeys}}
	}
	if rule.Default == nil && rule.Blocked == nil {
		return notConfiguredError("ServerSideEncryptionConfigurationNotFoundError")
	}
	return c.respond(bucketEncryption{Namespace: namespace, Rules: []encryptionRule{rule}})
}

func (c *call) putEncryption() (err error) {
	var in bucketEncryption
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	if len(in.Rules) != 1 {
		return codedError(errcode.InvalidXML)
	}
	rule, config := in.Rules[0], meta.BucketEncryption{}
	switch d := rule.Default; {
	case d == nil && rule.Blocked != nil:
	case d == nil || d.Algorithm == "":
		return codedError(errcode.InvalidXML)
	case d.Key != "":
		return unsupportedError("KMSMasterKeyID")
	default:
		if config.ByDefault, err = c.checkDefaultEncryption(d.Algorithm); err != nil {
			return err
		}
	}
	if b := rule.Blocked; b != nil && len(b.Types) > 0 {
		if config.BlocksClientKeys = b.Types[0] == blocksClientKeys; len(b.Types) > 1 || !config.BlocksClientKeys && b.Types[0] != blocksNothing {
			return malformedXMLError("BlockedEncryptionTypes takes one EncryptionType: SSE-C or NONE")
		}
	}
	return c.setEncryption(config, rule.BucketKey, http.StatusOK)
}

// checkDefaultEncryption returns whether a bucket that asks for a default gets one. While only s3.encrypted_volumes provides
// it, the bucket stays as it is: the declaration applies to all buckets, and uploads must still work after it ends.
func (c *call) checkDefaultEncryption(algorithm string) (byDefault bool, err error) {
	b, err := c.s.Objects.EncryptionOf(c.r.Context(), c.caller, c.bucket) // also brings the settings up to date
	if err != nil {
		return false, err
	}
	encrypts, err := c.checkClusterEncryption(algorithm)
	return encrypts || b.ByDefault, err
}

func (c *call) deleteEncryption() error {
	return c.setEncryption(meta.BucketEncryption{}, false, http.StatusNoContent)
}

func (c *call) setEncryption(config meta.BucketEncryption, bucketKey bool, status int) error {
	if err := c.requireExists(); err != nil {
		return err
	}
	change := meta.UpdateBucket{Name: c.bucket, Encryption: &config, Options: meta.OptionBucketKey.Change(bucketKey)}
	if err := c.s.Objects.Configure(c.r.Context(), c.caller, change); err != nil {
		return err
	}
	return c.respondEmpty(status)
}
