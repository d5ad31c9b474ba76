package s3

import (
	"encoding/xml"
	"errors"
	"net/http"
	"time"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Headers about versions.
const (
	versionHeader      = "X-Amz-Version-Id"
	markerHeader       = "X-Amz-Delete-Marker"
	sourceHeader       = "X-Amz-Copy-Source-Version-Id"
	codeInvalidVersion = "invalid_version"
)

// objectName returns the object or version that a request names.
func (c *call) objectName() objects.Name {
	return objects.Name{Bucket: c.bucket, Key: c.key, Version: c.query.Get("versionId"), ClientKey: c.protection.ClientKey, For: c.op.needs.actions & access.Read}
}

// checkVersionID refuses a malformed versionId, and any versionId on an operation that takes none.
func (c *call) checkVersionID(op operation) error {
	id := c.query.Get("versionId")
	switch {
	case !c.query.Has("versionId"):
	case !meta.IsVersionID(id):
		return codedError(codeInvalidVersion)
	case op.level != object, op.subresource == "" && op.method == put, op.method == post:
		return invalidArgumentError("versionId", "is not allowed here, because a write creates a new version")
	}
	return nil
}

// setVersionHeader sets the header with the version that was read or written. id is "" in a bucket that never had
// versions.
func (c *call) setVersionHeader(id string) {
	if id != "" {
		c.w.Header().Set(versionHeader, id)
	}
}

// setDeletionHeaders sets the headers that name the deleted version, or the delete marker that now hides the object.
func (c *call) setDeletionHeaders(d objects.Deleted) {
	c.setVersionHeader(d.Version)
	if d.Marker {
		c.w.Header().Set(markerHeader, "true")
	}
}

// setDeleteMarkerHeaders sets the headers that describe a delete marker, if the details of err name one.
func setDeleteMarkerHeaders(h http.Header, err error) {
	e, _ := errors.AsType[*storage.Error](err)
	if e == nil || e.Details[objects.DetailMarker] == nil {
		return
	}
	id, _ := e.Details[objects.DetailMarker].(string)
	modified, _ := e.Details[objects.DetailModified].(int64)
	h.Set(markerHeader, "true")
	h.Set(versionHeader, id)
	if e.Code == errcode.IsMarker {
		h.Set("Allow", del)
		h.Set("Last-Modified", time.UnixMilli(modified).UTC().Format(http.TimeFormat))
	}
}

// versioning is a bucket's versioning configuration. PUT and GET use the same XML.
type versioning struct {
	XMLName   xml.Name `xml:"VersioningConfiguration"`
	Namespace string   `xml:"xmlns,attr,omitempty"`
	Status    string   `xml:",omitempty"`
	MFADelete string   `xml:"MfaDelete,omitempty"`
}

const (
	enabled   = "Enabled"
	disabled  = "Disabled"
	suspended = "Suspended"
)

func (c *call) getVersioning() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	status := map[meta.Versioning]string{meta.VersionsEnabled: enabled, meta.VersionsSuspended: suspended}[b.Versioning]
	out := versioning{Namespace: namespace, Status: status}
	if b.Options&meta.OptionMFADisabled != 0 {
		out.MFADelete = disabled
	}
	return c.respond(out)
}

func (c *call) putVersioning() error {
	var in versioning
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	to, err := in.toRecord()
	if err != nil {
		return err
	}
	cmd := meta.UpdateBucket{Name: c.bucket, Versioning: &to, Options: meta.OptionMFADisabled.Change(in.MFADelete != "")}
	if err := c.s.Objects.Configure(c.r.Context(), c.caller, cmd); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

// listedVersion is a Version or a DeleteMarker in a list. Only a Version has a size.
type listedVersion struct {
	XMLName      xml.Name
	Key          string
	VersionID    string `xml:"VersionId"`
	IsLatest     bool
	LastModified string
	ETag         string `xml:",omitempty"`
	Size         *int64
	StorageClass string `xml:",omitempty"`
	Owner        owner
	listedMetadata
	listedOrigin
}

func (c *call) listVersions() error {
	encoding, text, err := c.keyEncoder()
	if err != nil {
		return err
	}
	limit, err := c.pageLimit("max-keys")
	if err != nil {
		return err
	}
	q := c.query
	l := objects.VersionList{
		Bucket: c.bucket, Prefix: q.Get("prefix"), Delimiter: q.Get("delimiter"),
		AfterKey: q.Get("key-marker"), AfterVersion: q.Get("version-id-marker"), Limit: limit, Brief: !c.listsMetadata(), SkipsMax: meta.ExpiredSkipsMax,
	}
	if l.AfterVersion != "" && (l.AfterKey == "" || !meta.IsVersionID(l.AfterVersion)) {
		return invalidArgumentError("version-id-marker", "requires the key-marker from the same response")
	}
	page, err := c.s.Objects.Versions(c.r.Context(), c.caller, l)
	if err != nil {
		return err
	}
	out := struct {
		XMLName             xml.Name `xml:"ListVersionsResult"`
		Namespace           string   `xml:"xmlns,attr"`
		Name                string
		Prefix              string
		KeyMarker           string
		VersionIDMarker     string `xml:"VersionIdMarker"`
		NextKeyMarker       string `xml:",omitempty"`
		NextVersionIDMarker string `xml:"NextVersionIdMarker,omitempty"`
		MaxKeys             int
		Delimiter           string `xml:",omitempty"`
		EncodingType        string `xml:",omitempty"`
		IsTruncated         bool
		Versions            []listedVersion
		CommonPrefixes      []listedPrefix
	}{
		Namespace: namespace, Name: c.bucket, Prefix: text(l.Prefix), KeyMarker: text(l.AfterKey), VersionIDMarker: l.AfterVersion,
		MaxKeys: limit, Delimiter: text(l.Delimiter), EncodingType: encoding, IsTruncated: page.More, CommonPrefixes: listedPrefixes(page.Prefixes, text),
	}
	for _, v := range page.Versions {
		one := listedVersion{
			XMLName: xml.Name{Local: "DeleteMarker"}, Key: text(v.Key), VersionID: v.Version, IsLatest: v.Latest, LastModified: formatTime(v.Modified), Owner: owner{page.Owner, page.Owner},
			listedOrigin: c.listedOrigin(page.Owner, v.Origin),
		}
		if !v.Marker {
			one.XMLName.Local, one.ETag, one.Size, one.StorageClass = "Version", quoteETag(v.ETag), new(v.Size), storageClass
			one.listedMetadata = c.listedMetadata(v.Object)
		}
		out.Versions = append(out.Versions, one)
	}
	if page.More {
		out.NextKeyMarker, out.NextVersionIDMarker = text(page.LastKey), page.Last
	}
	return c.respond(out)
}

func (in versioning) toRecord() (meta.Versioning, error) {
	if in.MFADelete != "" && in.MFADelete != disabled { // some clients always say that it is off
		return 0, unsupportedError("MfaDelete: " + in.MFADelete)
	}
	if in.Status != enabled && in.Status != suspended {
		return 0, malformedXMLError("Status must be Enabled or Suspended")
	}
	to := meta.VersionsSuspended
	if in.Status == enabled {
		to = meta.VersionsEnabled
	}
	return to, nil
}
