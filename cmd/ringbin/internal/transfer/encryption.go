package transfer

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/storage/meta"
)

// A transfer only ever adds encryption, so a bucket's encryption is not one of the `settings`, which follow the source.

const (
	sseHeader          = "X-Amz-Server-Side-Encryption"
	sseAlgorithm       = "AES256"
	encryptionResource = "encryption"
)

// What an import says about encryption that it cannot carry over.
const (
	lossEncryption = "encrypted at the source, but not in ringbin"
	encryptionOff  = "the setting s3.encryption is off"
	lossKMS        = "encrypted with ringbin's own keys (SSE-S3) instead of a key management service"
	cannotEncrypt  = "ringbin does not encrypt objects while " + encryptionOff + ". Turn it on, or encrypt the nodes' volumes and declare that with s3.encrypted_volumes"
)

var errClientKey = itemError{error: errors.New(
	"it is encrypted with a client's key (SSE-C), which an export does not have: download it with an S3 client and that key")}

// encryptionDocument returns the configuration for e, or "" for none.
func encryptionDocument(e meta.BucketEncryption) string {
	rule := ""
	if e.ByDefault {
		rule += "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + sseAlgorithm + "</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
	}
	if e.BlocksClientKeys {
		rule += "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"
	}
	if rule == "" {
		return ""
	}
	return "<ServerSideEncryptionConfiguration><Rule>" + rule + "</Rule></ServerSideEncryptionConfiguration>"
}

// readClusterLimits returns the settings that matter to a transfer.
func readClusterLimits(ctx context.Context, s3 *client.Client) (s3api.ImportLimits, error) {
	return callXML[s3api.ImportLimits](ctx, s3, client.Request{Path: "/?" + s3api.DetailsParameter + "=true&" + s3api.ImportResource})
}

// readTargetLimits is readClusterLimits for a cluster that is about to be written to. It refuses one below the floor,
// which could ignore the headers of an import.
func readTargetLimits(ctx context.Context, s3 *client.Client) (s3api.ImportLimits, error) {
	limits, err := readClusterLimits(ctx, s3)
	if isUnsupported(err) || err == nil && limits.Level < meta.LevelFloor {
		return limits, oldnodes.Refusal("A node of " + s3.URL())
	}
	return limits, err
}

func readEncryption(ctx context.Context, s3 *client.Client, bucket string) (meta.BucketEncryption, error) {
	text, _, err := call(ctx, s3, client.Request{Path: "/" + url.PathEscape(bucket) + "?" + encryptionResource})
	if isUnset(err) || isUnsupported(err) {
		err = nil
	}
	s, invalid := s3api.ParseSetting(encryptionResource, string(text))
	return s.Encryption, cmp.Or(err, invalid)
}

// addEncryption adds `want` to a bucket's encryption, and reports whether the bucket lacked any of it. It changes nothing
// unless `write` is set. It writes also if nothing seems to lack, because with s3.encryption=always all buckets report a default.
func addEncryption(ctx context.Context, s3 *client.Client, bucket string, want meta.BucketEncryption, write bool) (lacked bool, err error) {
	if want == (meta.BucketEncryption{}) {
		return false, nil
	}
	has, err := readEncryption(ctx, s3, bucket)
	if err != nil {
		return false, err
	}
	both := meta.BucketEncryption{ByDefault: has.ByDefault || want.ByDefault, BlocksClientKeys: has.BlocksClientKeys || want.BlocksClientKeys}
	if write {
		_, _, err = call(ctx, s3, settingRequest(bucket, encryptionResource, encryptionDocument(both)))
	}
	return both != has, err
}

// exportEncryption adds a bucket's encryption to its settings.
func (x bucketExport) exportEncryption(ctx context.Context, s3 *client.Client, b *entry) error {
	e, err := readEncryption(ctx, s3, b.ID)
	e.ByDefault = e.ByDefault && x.encrypts
	if text := encryptionDocument(e); text != "" {
		b.Settings[encryptionResource] = text
	}
	return err
}

// readSourceEncryption reads the part of the source bucket's encryption that the cluster can provide.
func (b *bucketImport) readSourceEncryption(ctx context.Context) error {
	text, _, err := b.from.readSetting(ctx, encryptionResource)
	parsed, invalid := s3api.ParseSetting(encryptionResource, text)
	want, algorithm := parsed.Encryption, parsed.Algorithm
	switch {
	case err != nil && !isItemError(err):
		return err
	case httpStatusOf(err) == http.StatusForbidden:
		b.addRemark("bucket %s: the source does not tell this key whether it has default encryption, so none is carried over", b.name)
	case err != nil && httpStatusOf(err) != http.StatusBadRequest: // some servers reject what they do not know
		b.settings.drop(encryptionResource, "it cannot be read: %v", err)
	case invalid != nil:
		b.settings.drop(encryptionResource, "%v", invalid)
	case !want.ByDefault, algorithm == sseAlgorithm && (b.cluster.Encryption.IsOn() || b.cluster.EncryptedVolumes):
	case b.cluster.Encryption.IsOn():
		b.addRemark("bucket %s: new objects are %s", b.name, lossKMS)
	default:
		b.settings.drop(encryptionResource, cannotEncrypt)
	}
	want.ByDefault = want.ByDefault && b.cluster.Encryption.IsOn()
	b.settings.encryption = want
	return nil
}

// mergeEncryption gives the bucket the source's encryption, and reports whether it lacked any of it.
func (b *bucketImport) mergeEncryption(ctx context.Context) (lacked bool, err error) {
	if !b.exists && b.DryRun {
		return b.settings.encryption != meta.BucketEncryption{}, nil
	}
	err = b.to.retry(ctx, func(c *client.Client) (err error) {
		lacked, err = addEncryption(ctx, c, b.name, b.settings.encryption, b.writes())
		return err
	})
	if err == nil && lacked && b.Verify {
		err = skipItemError("it differs")
	}
	return lacked, err
}

// keepEncryption makes the copy of a version encrypted if the response `h` says that the version is, and the cluster can.
func (b *bucketImport) keepEncryption(d *description, h http.Header) {
	if !d.encrypted || !b.cluster.Encryption.IsOn() {
		return
	}
	d.headers[sseHeader] = sseAlgorithm
	if h.Get(sseHeader) != sseAlgorithm {
		d.losses = append(d.losses, lossKMS)
	}
}

// checkStaysEncrypted leaves out a version that would be stored as plaintext, unless the user has accepted that.
func (b *bucketImport) checkStaysEncrypted(v version, d *description) error {
	if !d.encrypted || b.cluster.Encryption.IsOn() || b.cluster.EncryptedVolumes {
		return nil
	}
	if b.accepted.coversSetting(encryptionResource) {
		d.losses = append(d.losses, lossEncryption+", because "+encryptionOff)
		return nil
	}

	err := skipItemError("it is encrypted at the source, and %s. To store it unencrypted, add %s", cannotEncrypt, b.acceptPlaintextOption())
	if b.accepted.coversKey(v.Key) {
		return err
	}
	return fixableError{err} // --accept-lost-versions would leave a permanent gap
}

// checkCopyEncrypted returns an error if ringbin has a plaintext copy of an encrypted version, unless the user has accepted that.
func (b *bucketImport) checkCopyEncrypted(key string, source, ringbin description) error {
	if !source.encrypted || ringbin.encrypted || b.cluster.EncryptedVolumes {
		return nil
	}
	if b.accepted.coversSetting(encryptionResource) {
		b.note(key, lossEncryption)
		return nil
	}
	return fixableError{skipItemError("it is %s. Turn on s3.encryption, delete the key with all its versions in ringbin, and import it again. "+
		"To keep it unencrypted, add %s", lossEncryption, b.acceptPlaintextOption())}
}

func (b *bucketImport) acceptPlaintextOption() string {
	return "--accept-lost-setting " + b.name + "/" + encryptionResource
}
