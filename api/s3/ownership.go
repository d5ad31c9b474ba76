package s3

import (
	"encoding/xml"
	"net/http"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// ownershipHeader sets the ownership control of a new bucket.
const ownershipHeader = "X-Amz-Object-Ownership"

// parseOwnership parses the value of a header or element. An empty one is OwnershipUnset.
func parseOwnership(field, name string) (meta.Ownership, error) {
	o, ok := meta.ParseOwnership(name)
	if !ok {
		return 0, invalidArgumentError(field, "must be BucketOwnerEnforced, BucketOwnerPreferred or ObjectWriter")
	}
	return o, nil
}

// ownershipControls says who owns a bucket's objects, and whether ACLs apply. PUT and GET use the same XML.
type ownershipControls struct {
	XMLName   xml.Name `xml:"OwnershipControls"`
	Namespace string   `xml:"xmlns,attr,omitempty"`
	Ownership string   `xml:"Rule>ObjectOwnership"`
}

func (in ownershipControls) toRecord() (meta.Ownership, error) {
	if in.Ownership == "" {
		return 0, malformedXMLError("OwnershipControls must have one Rule with an ObjectOwnership")
	}
	return parseOwnership("ObjectOwnership", in.Ownership)
}

func (c *call) getOwnership() error {
	if err := c.requireExists(); err != nil {
		return err
	}
	b, err := c.bucketSettings()
	if access.DecisionOf(err).RefusedByPolicy() {
		return err
	}
	if err != nil && storage.KindOf(err) != storage.KindForbidden { // clients with partial access get 404, as from released versions
		return err
	}
	if b.Ownership == meta.OwnershipUnset {
		return notConfiguredError("OwnershipControlsNotFoundError")
	}
	return c.respond(ownershipControls{Namespace: namespace, Ownership: b.Ownership.String()})
}

func (c *call) putOwnership() error {
	var in ownershipControls
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	to, err := in.toRecord()
	if err != nil {
		return err
	}
	return c.setOwnership(to, http.StatusOK)
}

func (c *call) deleteOwnership() error {
	if err := c.requireExists(); err != nil {
		return err
	}
	return c.setOwnership(meta.OwnershipUnset, http.StatusNoContent)
}

func (c *call) setOwnership(to meta.Ownership, status int) error {
	if err := c.s.Objects.Configure(c.r.Context(), c.caller, meta.UpdateBucket{Name: c.bucket, Ownership: &to}); err != nil {
		return err
	}
	return c.respondEmpty(status)
}
