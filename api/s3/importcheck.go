package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/policy"
	"ringbin/node/service/objects"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The functions in this file run the parsers of this API without a request, so that an import knows what the cluster
// will refuse before it writes anything. Their errors have the text that a client would get, but name
// ringbin, because the user deals with two servers.

func asClientError(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.Replace(errorResponseFor(err).text, errorResponses[errcode.NotImplemented].text+":", "ringbin does not support", 1))
}

// ParsePolicy returns a bucket that has only this name and this policy.
func ParsePolicy(text []byte, bucket string) (meta.Bucket, error) {
	p, err := policy.ForBucket(text, bucket)
	return meta.Bucket{Name: bucket, Grants: p.Grants, Policy: p.Statements}, asClientError(err)
}

// Setting is a parsed document of a bucket's configuration. Besides Stored, only the fields for its subresource are set.
type Setting struct {
	Stored string // the document that a bucket returns once it has this setting

	Versioning meta.Versioning
	Lock       meta.BucketLock
	Rules      []meta.ExpiryRule
	Events     []meta.EventRule
	Tags       []meta.Tag
	Ownership  meta.Ownership
	Block      meta.BlockFlags
	Encryption meta.BucketEncryption
	Algorithm  string // of the default encryption, which may be one that ringbin lacks
}

var settingParsers = map[string]func(text string, s *Setting) error{
	"versioning": settingParser(func(in *versioning, s *Setting) (err error) {
		s.Versioning, err = in.toRecord()
		return err
	}),
	"object-lock": settingParser(func(in *bucketLock, s *Setting) (err error) {
		s.Lock, err = in.toRecord()
		*in = newBucketLock(s.Lock)
		return err
	}),
	"lifecycle": settingParser(func(in *lifecycle, s *Setting) (err error) {
		s.Rules, err = in.toRules()
		if err != nil {
			return err
		}
		*in = newLifecycle(s.Rules)
		return meta.CheckLifecycleRules(s.Rules)
	}),
	"cors": settingParser(func(in *corsRules, _ *Setting) error {
		_, err := EncodeCORS(in.Rules)
		return err
	}),
	"notification": settingParser(func(in *notification, s *Setting) (err error) {
		s.Events, err = in.toRules()
		return err
	}),
	"tagging": settingParser(func(in *tagging, s *Setting) error {
		s.Tags = in.Set.Tags
		_, err := encodeBucketTags(s.Tags)
		return err
	}),
	"ownershipControls": settingParser(func(in *ownershipControls, s *Setting) (err error) {
		s.Ownership, err = in.toRecord()
		return err
	}),
	"publicAccessBlock": settingParser(func(in *publicBlock, s *Setting) error {
		s.Block = in.flags()
		return nil
	}),
	"encryption": settingParser(func(in *bucketEncryption, s *Setting) error {
		for _, rule := range in.Rules {
			if rule.Default != nil && rule.Default.Algorithm != "" {
				s.Encryption.ByDefault, s.Algorithm = true, rule.Default.Algorithm
			}
			if rule.Blocked != nil && slices.Contains(rule.Blocked.Types, blocksClientKeys) {
				s.Encryption.BlocksClientKeys = true
			}
		}
		return nil
	}),
}

// settingParser returns the parser for documents of the type T. `convert` leaves the document as a bucket returns it.
func settingParser[T any](convert func(*T, *Setting) error) func(string, *Setting) error {
	return func(text string, s *Setting) error {
		in := new(T)
		if err := decodeXML(context.Background(), []byte(text), in); err != nil { // no request waits for it
			return err
		}
		if err := convert(in, s); err != nil {
			return err
		}
		stored, err := xml.Marshal(in)
		s.Stored = string(stored)
		return err
	}
}

// ParseSetting parses the document of a subresource. It returns an empty text, a policy and an ACL as they are.
func ParseSetting(subresource, text string) (Setting, error) {
	s := Setting{Stored: text}
	if parse := settingParsers[subresource]; parse != nil && text != "" {
		if err := parse(text, &s); err != nil {
			return Setting{Stored: text}, asClientError(err)
		}
	}
	return s, nil
}

// PublicBlockDocument returns the public access block that has these flags.
func PublicBlockDocument(flags meta.BlockFlags) string {
	text, _ := xml.Marshal(newPublicBlock(meta.NewPublicBlock(flags))) // booleans never fail
	return string(text)
}

// CheckSetting returns an error if the cluster would refuse a document that [ParseSetting] parses. l must have its details.
func (l ImportLimits) CheckSetting(subresource, text string) error {
	s, err := ParseSetting(subresource, text)
	if err != nil {
		return err
	}
	if s.Lock.Days > l.LockDays {
		return l.lockTooLongError()
	}
	for _, rule := range s.Events {
		if !slices.Contains(l.Targets, rule.Webhook) {
			return fmt.Errorf(`the account cannot use a webhook named %s: the operator can register it with "ringbin s3 target add"`, rule.Webhook)
		}
	}
	return asClientError(objects.CheckUploadDays(s.Rules, l.UploadDays))
}

// StoredHeader returns the value that an object has for a header of its upload.
func StoredHeader(name, value string) string {
	if value = web.HeaderToUTF8(value); name == "Content-Encoding" {
		return stripAWSChunked(value)
	}
	return value
}

// CheckObject returns an error if the cluster would refuse an upload with this key and these headers.
func (l ImportLimits) CheckObject(key string, h http.Header) error {
	w, err := (&call{r: &http.Request{Header: h}, key: key}).parseWriteHeaders()
	if err == nil {
		err = w.CheckLimits("s3.CheckObject")
	}
	if err == nil && time.UnixMilli(w.Properties.Lock.Until).After(time.Now().AddDate(0, 0, int(l.LockDays))) {
		return l.lockTooLongError()
	}
	return asClientError(err)
}

func (l ImportLimits) lockTooLongError() error {
	return fmt.Errorf("its retention exceeds the %d days that the setting s3.lock_days allows. The operator can raise it", l.LockDays)
}
