package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Headers about tags.
const (
	taggingHeader   = "X-Amz-Tagging"
	directiveHeader = "X-Amz-Tagging-Directive"
	tagCountHeader  = "X-Amz-Tagging-Count"
)

// tagging is the tags of an object or of a bucket. PUT and GET use the same XML.
type tagging struct {
	XMLName   xml.Name `xml:"Tagging"`
	Namespace string   `xml:"xmlns,attr,omitempty"`
	Set       struct {
		Tags []meta.Tag `xml:"Tag"`
	} `xml:"TagSet"`
}

func newTagging(tags []meta.Tag) tagging {
	t := tagging{Namespace: namespace}
	t.Set.Tags = tags
	return t
}

// parseTaggingHeader returns the tags in the header X-Amz-Tagging, which is encoded like a URL query.
func parseTaggingHeader(h http.Header) (tags []meta.Tag, err error) {
	for pair := range strings.SplitSeq(h.Get(taggingHeader), "&") {
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		key, err := url.QueryUnescape(name)
		if err == nil {
			value, err = url.QueryUnescape(value)
		}
		if err != nil {
			return nil, &storage.Error{Op: "s3.parseTaggingHeader", Kind: storage.KindInvalid, Code: errcode.InvalidTag, Text: "x-amz-tagging must be percent-encoded, as a=1&b=2"}
		}
		tags = append(tags, meta.Tag{Key: key, Value: value})
	}
	return tags, nil
}

// formTaggingToHeader converts the XML in a form's field "tagging" to a value for the header X-Amz-Tagging.
func formTaggingToHeader(field string) (string, error) {
	var in tagging
	if err := decodeXML(context.Background(), []byte(field), &in); err != nil { // a field is too short to need cancelling
		return "", &storage.Error{Op: "s3.formTaggingToHeader", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Text: "The field tagging must be XML, as for PutObjectTagging. " + errorResponseFor(err).text, Err: err}
	}
	var pairs []string
	for _, t := range in.Set.Tags {
		pairs = append(pairs, url.QueryEscape(t.Key)+"="+url.QueryEscape(t.Value))
	}
	return strings.Join(pairs, "&"), nil
}

// copiesSourceTags reports whether a copy gets the tags of its source.
func copiesSourceTags(h http.Header) (bool, error) {
	switch h.Get(directiveHeader) {
	case "", "COPY":
		return true, nil
	case "REPLACE":
		return false, nil
	}
	return false, invalidArgumentError(strings.ToLower(directiveHeader), "must be COPY or REPLACE")
}

// setTagCountHeader tells a client how many tags an object has.
func (c *call) setTagCountHeader(o objects.Object) {
	if n := len(o.Properties.Tags); n > 0 {
		c.w.Header().Set(tagCountHeader, strconv.Itoa(n))
	}
}

func (c *call) getObjectTags() error {
	o, err := c.s.Objects.Object(c.r.Context(), c.caller, c.objectName())
	if err != nil {
		return err
	}
	if o.TagsHidden {
		return codedError(errcode.AccessDenied)
	}
	c.setVersionHeader(o.Version)
	return c.respond(newTagging(o.Properties.Tags))
}

func (c *call) putObjectTags() error {
	var in tagging
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	return c.updateProperties(objects.Change{Tags: new(append([]meta.Tag{}, in.Set.Tags...))}) // a nil slice would change nothing
}

func (c *call) deleteObjectTags() error {
	return c.updateProperties(objects.Change{Tags: &[]meta.Tag{}})
}

func (c *call) getBucketTags() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextTags)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return notConfiguredError("NoSuchTagSet")
	}
	sendXML(c.w, http.StatusOK, text)
	return nil
}

// encodeBucketTags validates a bucket's tags and returns the XML in which they are stored, or nil for an empty list.
func encodeBucketTags(tags []meta.Tag) ([]byte, error) {
	if err := objects.CheckTags("s3.encodeBucketTags", tags, objects.BucketTagsMax); err != nil || len(tags) == 0 {
		return nil, err
	}
	text, err := xml.Marshal(newTagging(tags))
	if err != nil {
		return nil, storage.E("s3.encodeBucketTags", storage.KindInternal, err)
	}
	return text, nil
}

func (c *call) putBucketTags() error {
	var in tagging
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	text, err := encodeBucketTags(in.Set.Tags)
	if err != nil {
		return err
	}
	if err := c.s.Objects.SetText(c.r.Context(), c.caller, c.bucket, meta.TextTags, text); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK) // minio-js takes 204 for an error
}

func (c *call) deleteBucketTags() error {
	if err := c.s.Objects.SetText(c.r.Context(), c.caller, c.bucket, meta.TextTags, nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}
