package s3

import (
	"encoding/base64"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// This file has the extensions that "ringbin bucket import" uses; see [meta.Import].

// The headers of an import's writes. They begin with x-amz-, so a signature must cover them, and the holder of a
// presigned URL cannot add them.
const (
	OriginHeader   = "X-Amz-Ringbin-Origin"
	IfOriginHeader = "X-Amz-Ringbin-If-Origin"
	NullHeader     = "X-Amz-Ringbin-Null-Version"
	ModifiedHeader = "X-Amz-Ringbin-Modified"
	ETagHeader     = "X-Amz-Ringbin-Etag"
	// RecordHeader has the text for ImportResource in base64, with the change of a bucket's setting.
	RecordHeader = "X-Amz-Ringbin-Import-Record"
)

// Query parameters of an import.
const (
	// ImportResource selects the [ImportLimits] of the cluster, or the text that an import keeps with a bucket.
	ImportResource = "ringbin-import"
	// OriginsParameter, with the value true, adds origins to the owner's listings of versions and uploads.
	OriginsParameter = "ringbin-origins"
	// DetailsParameter, with the value true, completes the [ImportLimits].
	DetailsParameter = "ringbin-details"
)

// parseImport returns the fields of an import's write, or nil if the request has none of their headers.
func parseImport(h http.Header) (*meta.Import, error) {
	in := meta.Import{Origin: h.Get(OriginHeader), IfOrigin: h.Get(IfOriginHeader), Null: h.Get(NullHeader) == "true", ETag: h.Get(ETagHeader)}
	if text := h.Get(NullHeader); text != "" && !in.Null {
		return nil, invalidArgumentError(strings.ToLower(NullHeader), "must be true")
	}
	if text := h.Get(ModifiedHeader); text != "" {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil || at.UnixMilli() <= 0 {
			return nil, invalidArgumentError(strings.ToLower(ModifiedHeader), "must be a time such as 2026-01-31T12:00:00.000Z")
		}
		in.Modified = at.UnixMilli()
	}
	switch {
	case in == meta.Import{}:
		return nil, nil
	case in.Origin == "" && in != meta.Import{IfOrigin: in.IfOrigin}:
		return nil, invalidArgumentError(strings.ToLower(OriginHeader), "is required with the headers of a new version")
	}
	return &in, nil
}

// parseImportRecord makes the request's change of a setting store the record in RecordHeader too.
func (c *call) parseImportRecord() error {
	text, err := base64.StdEncoding.DecodeString(c.r.Header.Get(RecordHeader))
	if err != nil {
		return invalidArgumentError(strings.ToLower(RecordHeader), "must be base64")
	}
	if len(text) > 0 {
		c.r = c.r.WithContext(objects.WithImportRecord(c.r.Context(), text))
	}
	return nil
}

// listedOrigin is what OriginsParameter adds to an entry of a listing.
type listedOrigin struct {
	Origin       string `xml:",omitempty"`
	OriginEdited bool   `xml:",omitempty"`
}

// listedOrigin returns the origin of an entry if the request asks for it, and comes from the account `owner`.
func (c *call) listedOrigin(owner string, o meta.ObjectOrigin) listedOrigin {
	if c.query.Get(OriginsParameter) != "true" || c.caller.Account != owner {
		return listedOrigin{}
	}
	return listedOrigin{o.ID, o.Edited}
}

// ImportLimits are the cluster settings that decide what an import can carry over.
type ImportLimits struct {
	XMLName          xml.Name `xml:"ImportLimits"`
	MaxUploadBytes   int64
	LockDays         int64
	UploadDays       int64
	EncryptedVolumes bool
	Encryption       meta.EncryptionSetting
	// HasMasterKey is true once s3.encryption has been on. Until then, only EncryptedVolumes makes a response report SSE-S3.
	HasMasterKey bool `xml:",omitempty"`

	// The fields below need DetailsParameter.

	Level   meta.Level `xml:",omitempty"`
	Targets []string   `xml:"Target"`     // the webhooks that the account may use
	Secure  bool       `xml:",omitempty"` // aws:SecureTransport of this request
}

func (c *call) getImportLimits() error {
	level, targets, err := c.s.Objects.ImportSupport(c.r.Context(), c.caller)
	if err != nil {
		return err
	}

	s := c.s.Settings()
	l := ImportLimits{
		MaxUploadBytes: s.MaxUploadBytes, LockDays: s.LockDays(), UploadDays: s.UploadDays(),
		EncryptedVolumes: s.S3.EncryptedVolumes, Encryption: s.S3.Encryption, HasMasterKey: c.s.Objects.HasMasterKey(),
	}
	if c.query.Get(DetailsParameter) == "true" {
		l.Level, l.Targets, l.Secure = level, targets, c.caller.Facts.Secure
	}
	return c.respond(l)
}

func (c *call) getImportRecord() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextImport)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return notConfiguredError("NoSuchImport")
	}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = c.w.Write(text) // fails only if the connection is broken
	return nil
}

func (c *call) putImportRecord() error {
	text, release, err := c.readVerifiedBody(true)
	defer release()
	if err == nil {
		err = c.s.Objects.SetText(c.r.Context(), c.caller, c.bucket, meta.TextImport, text)
	}
	if err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}
