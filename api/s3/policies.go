package s3

import (
	"encoding/xml"
	"net/http"

	"ringbin/api/web/policy"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func (c *call) putPolicy() error {
	text, release, err := c.readVerifiedBody(true)
	defer release()
	if storage.KindOf(err) == storage.KindTooLarge {
		return policy.TooLargeError()
	}
	if err != nil {
		return err
	}
	p, err := policy.ForBucket(text, c.bucket)
	if err != nil {
		return err
	}
	if err := c.s.Objects.ReplacePolicy(c.r.Context(), c.caller, c.bucket, policy.OnAnyHost(p, nil), nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

func (c *call) deletePolicy() error {
	if err := c.s.Objects.ReplacePolicy(c.r.Context(), c.caller, c.bucket, objects.Policy{}, nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

func (c *call) getPolicy() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextPolicy)
	if err == nil {
		text, err = c.policyAsRequested(text)
	}
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return notConfiguredError("NoSuchBucketPolicy")
	}
	c.w.Header().Set("Content-Type", "application/json")
	_, _ = c.w.Write(text) // fails only if the connection is broken
	return nil
}

// getPolicyStatus handles GetBucketPolicyStatus. It reports whether the policy grants any public access.
func (c *call) getPolicyStatus() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	if !b.HasPolicy() {
		return notConfiguredError("NoSuchBucketPolicy")
	}
	return c.respond(struct {
		XMLName   xml.Name `xml:"PolicyStatus"`
		Namespace string   `xml:"xmlns,attr"`
		IsPublic  bool
	}{Namespace: namespace, IsPublic: b.HasPublicPolicy()})
}

// publicBlock is the configuration that restricts public access to a bucket. A missing element is false.
type publicBlock struct {
	XMLName    xml.Name `xml:"PublicAccessBlockConfiguration"`
	Namespace  string   `xml:"xmlns,attr,omitempty"`
	NewACLs    bool     `xml:"BlockPublicAcls"`
	ACLs       bool     `xml:"IgnorePublicAcls"`
	NewPolicy  bool     `xml:"BlockPublicPolicy"`
	ByPolicies bool     `xml:"RestrictPublicBuckets"`
}

func (p *publicBlock) fields() map[meta.BlockFlags]*bool {
	return map[meta.BlockFlags]*bool{
		meta.BlockPublicACLs: &p.NewACLs, meta.IgnorePublicACLs: &p.ACLs, meta.BlockPublicPolicy: &p.NewPolicy, meta.RestrictPublicBuckets: &p.ByPolicies,
	}
}

func (c *call) putPublicBlock() error {
	var in publicBlock
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	return c.setPublicBlock(meta.NewPublicBlock(in.flags()), http.StatusOK)
}

func (p *publicBlock) flags() (flags meta.BlockFlags) {
	for flag, on := range p.fields() {
		if *on {
			flags |= flag
		}
	}
	return flags
}

func (c *call) deletePublicBlock() error {
	return c.setPublicBlock(meta.BlockUnset, http.StatusNoContent)
}

func (c *call) setPublicBlock(block meta.PublicBlock, status int) error {
	if err := c.s.Objects.SetPublicBlock(c.r.Context(), c.caller, c.bucket, block); err != nil {
		return err
	}
	return c.respondEmpty(status)
}

func (c *call) getPublicBlock() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	if b.Block == meta.BlockUnset {
		return notConfiguredError("NoSuchPublicAccessBlockConfiguration")
	}
	return c.respond(newPublicBlock(b.Block))
}

func newPublicBlock(block meta.PublicBlock) publicBlock {
	out := publicBlock{Namespace: namespace}
	for flag, on := range out.fields() {
		*on = block.Has(flag)
	}
	return out
}
