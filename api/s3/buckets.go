package s3

import (
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (c *call) listBuckets() error {
	limit, err := c.pageLimit("max-buckets")
	if err != nil {
		return err
	}
	if limit == 0 {
		return invalidArgumentError("max-buckets", "must be a positive integer")
	}
	after, err := c.parseContinuation()
	if err != nil {
		return err
	}
	all, err := c.s.Objects.Reachable(c.r.Context(), c.caller, false)
	if err != nil {
		return err
	}
	prefix, region := c.query.Get("prefix"), c.query.Get("bucket-region")
	all = slices.DeleteFunc(all, func(b objects.Reached) bool {
		return !strings.HasPrefix(b.Name, prefix) || b.Name <= after || region != "" && region != Region
	})
	type item struct {
		Name         string
		CreationDate string
	}
	out := struct {
		XMLName   xml.Name `xml:"ListAllMyBucketsResult"`
		Namespace string   `xml:"xmlns,attr"`
		Owner     owner
		Buckets   []item `xml:"Buckets>Bucket"`
		Prefix    string `xml:",omitempty"`
		Next      string `xml:"ContinuationToken,omitempty"`
	}{Namespace: namespace, Owner: c.owner(), Prefix: prefix}
	if len(all) > limit {
		all = all[:limit]
		out.Next = newContinuationToken(all[limit-1].Name)
	}
	for _, b := range all {
		out.Buckets = append(out.Buckets, item{b.Name, formatTime(b.Created)})
	}
	return c.respond(out)
}

// acceptExisting replaces the refusal of CreateBucket by BucketAlreadyOwnedByYou if the caller may upload into the existing
// bucket. Clients such as rclone send that request before an upload, and continue only after this error.
func (c *call) acceptExisting(refusal error) error {
	isRefused := storage.KindOf(refusal) == storage.KindForbidden || storage.CodeOf(refusal) == errcode.BucketExists
	if !isRefused || !c.s.Objects.IsUploadTarget(c.r.Context(), c.caller, c.bucket) {
		return refusal
	}
	return &storage.Error{Op: "s3.acceptExisting", Kind: storage.KindConflict, Code: errcode.BucketOwned}
}

// createBucket creates a bucket with the tags in the request's body. It accepts any region.
func (c *call) createBucket() error {
	var in struct {
		XMLName xml.Name   `xml:"CreateBucketConfiguration"`
		Region  string     `xml:"LocationConstraint"`
		Tags    []meta.Tag `xml:"Tags>Tag"`
	}
	if err := c.readXML(&in, true); err != nil && !errors.Is(err, io.EOF) { // most clients send no body
		return err
	}
	tags, err := encodeBucketTags(in.Tags)
	if err != nil {
		return err
	}
	ownership, err := parseOwnership(strings.ToLower(ownershipHeader), c.r.Header.Get(ownershipHeader))
	if err != nil {
		return err
	}
	public := c.initialACL(access.PutBucketACL)
	_, err = c.s.Objects.CreateBucket(c.r.Context(), c.caller, objects.NewBucket{
		Name: c.bucket, Public: public != nil && *public, Lock: strings.EqualFold(c.r.Header.Get(bucketHeader), "true"), Tags: tags, Ownership: ownership,
	})
	if err != nil {
		return c.acceptExisting(err)
	}
	c.w.Header().Set("Location", "/"+c.bucket)
	return c.respondEmpty(http.StatusOK)
}

func (c *call) headBucket() error {
	if err := c.requireExists(); err != nil {
		return err
	}
	c.w.Header().Set("X-Amz-Bucket-Region", Region)
	return c.respondEmpty(http.StatusOK)
}

func (c *call) deleteBucket() error {
	if err := c.s.Objects.DeleteBucket(c.r.Context(), c.caller, c.bucket); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

func (c *call) getLocation() error {
	return c.respondIfExists(struct {
		XMLName   xml.Name `xml:"LocationConstraint"`
		Namespace string   `xml:"xmlns,attr"`
		Region    string   `xml:",chardata"`
	}{Namespace: namespace, Region: Region})
}
