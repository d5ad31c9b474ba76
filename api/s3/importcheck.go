package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"ringbin/api/web/policy"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// The functions in this file run the parsers of this API without a request, so that an import knows what the cluster
// will refuse before it writes anything. Their errors have the text that a client would get, but name
// ringbin, because the user deals with two servers.

func asClientError(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.Replace(errorResponseFor(err).text, errorResponses[codeUnsupported].text+":", "ringbin does not support", 1))
}

// ParsePolicy returns the grants of another server's bucket policy. It refuses any other statement, because servers
// differ in whom a Deny or a condition binds.
func ParsePolicy(text []byte, bucket string) ([]meta.Grant, error) {
	p, err := policy.ForBucket(text, bucket)
	if err == nil && len(p.Statements) > 0 {
		return nil, errors.New(`an import carries over no Deny, Condition or wildcard bucket: review the policy, and set it with "ringbin bucket policy"`)
	}
	return p.Grants, asClientError(err)
}

// ParseLifecycle returns the rules of a lifecycle configuration.
func (l ImportLimits) ParseLifecycle(ctx context.Context, text []byte) (rules []meta.ExpiryRule, err error) {
	var in lifecycle
	if err = decodeXML(ctx, text, &in); err == nil {
		rules, err = in.toRules()
	}
	if err == nil {
		err = objects.CheckUploadDays(rules, l.UploadDays)
	}
	if err == nil {
		err = meta.CheckLifecycleRules(rules)
	}
	return rules, asClientError(err)
}

// CheckSetting returns an error if the cluster would refuse a document for one of the subresources object-lock, cors,
// tagging and notification. It cannot tell whether the webhooks of notifications exist.
func (l ImportLimits) CheckSetting(ctx context.Context, subresource string, text []byte) (err error) {
	switch subresource {
	case "object-lock":
		var in bucketLock
		var lock meta.BucketLock
		if err = decodeXML(ctx, text, &in); err == nil {
			lock, err = in.toRecord()
		}
		if err == nil && lock.Days > l.LockDays {
			return l.lockTooLongError()
		}
	case "cors":
		var in corsRules
		if err = decodeXML(ctx, text, &in); err == nil {
			_, err = EncodeCORS(in.Rules)
		}
	case "tagging":
		var in tagging
		if err = decodeXML(ctx, text, &in); err == nil {
			_, err = encodeBucketTags(in.Set.Tags)
		}
	case "notification":
		var in notification
		if err = decodeXML(ctx, text, &in); err == nil {
			_, err = in.toRules()
		}
	}
	return asClientError(err)
}

// CheckObject returns an error if the cluster would refuse an upload with this key and these headers.
func (l ImportLimits) CheckObject(key string, h http.Header) error {
	w, err := (&call{r: &http.Request{Header: h}, key: key}).parseWriteHeaders()
	if err == nil {
		err = w.CheckLimits("s3.CheckObject")
	}
	if err == nil && time.UnixMilli(w.Traits.Lock.Until).After(time.Now().AddDate(0, 0, int(l.LockDays))) {
		return l.lockTooLongError()
	}
	return asClientError(err)
}

func (l ImportLimits) lockTooLongError() error {
	return fmt.Errorf("its retention exceeds the %d days that the setting s3.lock_days allows. The operator can raise it", l.LockDays)
}
