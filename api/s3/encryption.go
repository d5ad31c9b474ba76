package s3

import (
	"encoding/xml"
	"net/http"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// The program encrypts no objects itself. The operator may declare that the volumes of all nodes are encrypted
// (s3.encrypted_volumes). Only then do answers report objects as encrypted.

const (
	encryptionHeader = "X-Amz-Server-Side-Encryption"
	encryption       = "AES256" // the only one: others need keys that this server does not manage
)

// rejectUnsupportedEncryption refuses a request for server-side encryption that the nodes do not provide. If it were
// ignored, the client would believe that its data is encrypted.
func (c *call) rejectUnsupportedEncryption(wanted string) error {
	switch {
	case wanted == "":
		return nil
	case wanted != encryption:
		return unsupportedError("x-amz-server-side-encryption: " + wanted)
	case !c.s.Settings().S3.EncryptedVolumes:
		return &storage.Error{
			Op: "s3.rejectUnsupportedEncryption", Kind: storage.KindInvalid, Code: codeUnsupported,
			Text: "This server does not encrypt objects. If the volumes of all nodes are encrypted, the operator can declare this with the setting s3.encrypted_volumes",
		}
	}
	return nil
}

// setEncryptionHeader sets the encryption header if the operator has declared the volumes to be encrypted.
func (c *call) setEncryptionHeader() {
	if c.s.Settings().S3.EncryptedVolumes {
		c.w.Header().Set(encryptionHeader, encryption)
	}
}

// bucketEncryption is how the objects of a bucket are encrypted. PUT and GET use the same XML.
type bucketEncryption struct {
	XMLName   xml.Name         `xml:"ServerSideEncryptionConfiguration"`
	Namespace string           `xml:"xmlns,attr,omitempty"`
	Rules     []encryptionRule `xml:"Rule"`
}

type encryptionRule struct {
	Algorithm string `xml:"ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
	Key       string `xml:"ApplyServerSideEncryptionByDefault>KMSMasterKeyID,omitempty"`
	BucketKey bool   `xml:"BucketKeyEnabled"` // no effect: it applies only to keys in a key management service
}

func (c *call) getEncryption() error {
	if !c.s.Settings().S3.EncryptedVolumes {
		return notConfiguredHandler("ServerSideEncryptionConfigurationNotFoundError")(c)
	}
	rule := encryptionRule{Algorithm: encryption}
	// Clients with access to only part of the bucket get the default. Any other error recurs in respondIfExists.
	if b, err := c.s.Objects.Bucket(c.r.Context(), c.caller, c.bucket); err == nil {
		rule.BucketKey = b.Options&meta.OptionBucketKey != 0
	}
	return c.respondIfExists(bucketEncryption{Namespace: namespace, Rules: []encryptionRule{rule}})
}

// putEncryption accepts only the configuration that already applies: AES256 on encrypted volumes.
func (c *call) putEncryption() error {
	var in bucketEncryption
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	if len(in.Rules) != 1 || in.Rules[0].Algorithm == "" {
		return codedError(codeInvalidXML)
	}
	if in.Rules[0].Key != "" {
		return unsupportedError("KMSMasterKeyID")
	}
	if err := c.rejectUnsupportedEncryption(in.Rules[0].Algorithm); err != nil {
		return err
	}
	return c.setBucketKey(in.Rules[0].BucketKey, http.StatusOK)
}

// deleteEncryption resets a bucket to the default encryption, which every bucket always has.
func (c *call) deleteEncryption() error { return c.setBucketKey(false, http.StatusNoContent) }

func (c *call) setBucketKey(on bool, status int) error {
	if err := c.requireExists(); err != nil {
		return err
	}
	if err := c.s.Objects.Configure(c.r.Context(), c.caller, meta.UpdateBucket{Name: c.bucket, Options: meta.OptionBucketKey.Change(on)}); err != nil {
		return err
	}
	return c.respondEmpty(status)
}
