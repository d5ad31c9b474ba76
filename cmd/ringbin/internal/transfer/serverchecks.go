package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/client"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// This file has the checks that only a running server can answer. Other sources pass them.

// publicKeysMax is how many objects are tried to find out whether the source's policy is in effect.
const publicKeysMax = 3

// inspectServer is [bucketImport.inspect] for a bucket on another server.
func (b *bucketImport) inspectServer(ctx context.Context, source listedBucket, own ownBucket) error {
	b.identity, b.url, b.exists = b.From.Client.URL(), b.From.Client.URL(), own.Name != ""
	if !source.CreationDate.IsZero() {
		b.identity = formatMillis(source.CreationDate.UnixMilli())
	}
	server, _, h, err := b.connect(ctx, b.name, "?max-keys=1")
	if err != nil {
		return err
	}
	b.from, b.server, b.anonymous = server, server, b.sourceBucket(b.name, "")
	product := h.Get("Server")
	server.seaweedFS, b.isAmazon, b.isMinIO = strings.HasPrefix(product, "SeaweedFS"), product == "AmazonS3", strings.HasPrefix(product, "MinIO")
	if err := b.inspect(ctx); err != nil {
		return err
	}
	if err := b.checkIsNotItself(ctx, source, own); err != nil {
		return err
	}
	if b.isAnotherSource() {
		return skipItemError("it is not the bucket that was imported before: it has another creation date or URL, and none of the imported objects. " +
			"Check --from and the source's data. To start again, delete the bucket in ringbin")
	}
	if b.plan.sample.Key == "" {
		return nil
	}
	b.remarkAnonymousAccess(ctx)
	return b.checkPermissions(ctx, b.plan.sample)
}

// isAnotherSource recognizes a server with an empty data directory, which looks as if everything had been deleted.
func (b *bucketImport) isAnotherSource() bool {
	hasNewIdentity := b.record.Source != "" && b.record.Source != b.identity
	lacksAllImported := b.plan.imported > 0 && b.plan.matched == 0
	return hasNewIdentity && lacksAllImported
}

// checkIsNotItself refuses a source that is this very bucket, as it is once the old server's name points to ringbin.
func (b *bucketImport) checkIsNotItself(ctx context.Context, source listedBucket, own ownBucket) error {
	if !b.exists || !b.settings.isRingbin || source.CreationDate.Unix() != own.Created.Unix() {
		return nil
	}
	owners := map[string]bool{}
	for _, side := range []*remote{b.server, b.to} {
		text, _, err := side.call(ctx, client.Request{Path: side.path() + "?acl"})
		if err != nil {
			return err
		}
		owners[parseXML(string(text)).find("ID")] = true
	}
	if len(owners) == 1 {
		return skipItemError("the source is this very bucket: give the old server's URL with --from")
	}
	return nil
}

// checkPermissions makes sure that the key can read the tags and locks of a version. Without that permission, servers omit
// their headers without an error.
func (b *bucketImport) checkPermissions(ctx context.Context, v version) error {
	needed := []string{"tagging"}
	if b.isLocked() {
		needed = append(needed, "retention", "legal-hold")
	}
	for _, name := range needed {
		_, _, err := b.server.call(ctx, b.server.versionRequest(http.MethodGet, v, name))
		if httpStatusOf(err) == http.StatusForbidden {
			return skipItemError("the %s of its objects would be lost, because the key cannot read that of %q %w", name, v.Key, err)
		}
		if err = b.isolateSourceError(ctx, err); err != nil && !isItemError(err) {
			return err
		}
	}
	return nil
}

// isFromSource reports whether err is a response of the source.
func (im *importRun) isFromSource(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && im.From.Client != nil && e.Node == im.From.Client.URL()
}

func (b *bucketImport) sourceResponds(ctx context.Context) bool {
	if b.server == nil {
		return true
	}
	_, _, err := b.server.call(ctx, client.Request{Path: b.server.path() + "?max-keys=1"})
	return err == nil
}

// isolateSourceError limits a failure to the current key if the source still answers otherwise. MinIO responds to every
// read of a damaged object with 503.
func (b *bucketImport) isolateSourceError(ctx context.Context, err error) error {
	_, atSource := errors.AsType[sourceError](err)
	unavailable := atSource && !isItemError(err) && httpStatusOf(err) == http.StatusServiceUnavailable
	if unavailable && b.sourceResponds(ctx) {
		return itemError{error: err}
	}
	return err
}

// allowsAnonymous reports whether the wanted policy allows the import's own anonymous request at the source, and whether
// it allows that of some client.
func (b *bucketImport) allowsAnonymous(action access.Actions, name string) (own, some bool) {
	allows := func(facts access.Facts) bool {
		return meta.Client{Principal: access.Principal{Facts: facts}}.WithoutCredentials().Decide(&b.settings.policy, access.To(action, b.name, name)).Allowed
	}
	return allows(access.Facts{Known: true, Secure: strings.HasPrefix(b.url, "https:")}), allows(access.Facts{Any: true})
}

// sampleKey remembers the objects with which the source's permissions and settings are tested.
func (b *bucketImport) sampleKey(h history) {
	p := &b.plan
	for _, v := range h.source {
		// The source may deny just those versions whose loss was accepted, so any other is a better sample.
		isBetter := p.sample.Key == "" || b.accepted.coversVersion(p.sample) && !b.accepted.coversVersion(v)
		if !v.Marker && isBetter {
			p.sample = v
		}
	}
	// ringbin serves a folder's index.html to anonymous clients, not its own object.
	if len(h.source) == 0 || h.source[len(h.source)-1].Marker || strings.HasSuffix(h.key, "/") {
		return
	}
	switch own, some := b.allowsAnonymous(access.GetObject, h.key); {
	case !some:
		p.private = cmp.Or(p.private, h.source[len(h.source)-1])
	case !own:
		p.conditionalKey = h.key
	case len(p.publicKeys) < publicKeysMax:
		p.publicKeys = append(p.publicKeys, h.key)
	}
}

// remarkAnonymousAccess reports public access that is not carried over, such as that of SeaweedFS's anonymous identity,
// which S3 does not show.
func (b *bucketImport) remarkAnonymousAccess(ctx context.Context) {
	const remark = "bucket %s is public at the source, where anonymous clients can %s, but that is private in ringbin. To publish it, give it a policy"
	if b.settings.isRingbin { // it shows all of its public access
		return
	}
	if v := b.plan.private; v.Key != "" {
		if _, _, err := b.anonymous.call(ctx, b.anonymous.keyRequest(http.MethodHead, v.Key, nil)); err == nil {
			if d, _ := b.head(ctx, b.from, v); d.headers[aclHeader] != publicRead { // the copy reports an error
				b.addRemark(remark, b.name, fmt.Sprintf("read objects such as %q", v.Key))
			}
		}
	}
	if _, some := b.allowsAnonymous(access.ListObjects, ""); !some {
		if _, err := b.anonymous.listPage(ctx, url.Values{"max-keys": {"1"}}); err == nil {
			b.addRemark(remark, b.name, "list it")
		}
	}
}

// checkPolicyIsInEffect reads from the source without a key. S3 does not show everything that can override a policy, such
// as the public access block of an Amazon account. MinIO has no such thing, so a condition that the import may not meet is
// taken on trust there.
func (b *bucketImport) checkPolicyIsInEffect(ctx context.Context) (err error) {
	if b.server == nil || b.settings.isRingbin { // it returns only what is in effect
		return nil
	}
	keys := b.plan.publicKeys
	if keys == nil && b.plan.conditionalKey != "" && !b.isMinIO {
		keys = []string{b.plan.conditionalKey}
	}
	for _, key := range keys {
		request := b.server.keyRequest(http.MethodHead, key, nil)
		if _, _, err = b.anonymous.call(ctx, request); err == nil {
			break
		}
		if _, _, signedErr := b.server.call(ctx, request); !isItemError(signedErr) {
			break
		} else if httpStatusOf(signedErr) == http.StatusNotFound { // it was deleted meanwhile
			err = nil
		}
	}
	prefixes := []string{""}
	for _, g := range b.settings.policy.Grants {
		prefixes = append(prefixes, g.Prefix)
	}
	at := slices.IndexFunc(prefixes, func(prefix string) bool {
		own, some := b.allowsAnonymous(access.ListObjects, prefix)
		return own || some && keys == nil && !b.isMinIO
	})
	if at >= 0 && err == nil {
		_, err = b.anonymous.listPage(ctx, url.Values{"prefix": {prefixes[at]}, "max-keys": {"1"}})
	}
	if err != nil && isItemError(err) {
		return skipItemError("the bucket stays private, because an anonymous request that the policy allows failed %w", err)
	}
	return err
}
