package s3

import (
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Values of x-amz-checksum-type. The checksum covers either the object's bytes or the checksums of its parts.
const (
	typeWhole     = "FULL_OBJECT"
	typeComposite = "COMPOSITE"
)

func uploadChecksumType(s meta.UploadSums) string {
	if s.Whole {
		return typeWhole
	}
	return typeComposite
}

func checksumType(sum meta.ObjectChecksum) string {
	return uploadChecksumType(meta.UploadSums{Whole: !strings.Contains(sum.Value, "-")})
}

// checksumElements is a checksum in XML. At most one of the algorithms is set.
type checksumElements struct {
	CRC32     string `xml:"ChecksumCRC32,omitempty"`
	CRC32C    string `xml:"ChecksumCRC32C,omitempty"`
	CRC64NVME string `xml:"ChecksumCRC64NVME,omitempty"`
	SHA1      string `xml:"ChecksumSHA1,omitempty"`
	SHA256    string `xml:"ChecksumSHA256,omitempty"`
	SHA512    string `xml:"ChecksumSHA512,omitempty"`
	Type      string `xml:"ChecksumType,omitempty"`
}

func (e *checksumElements) byAlgorithm() map[string]*string {
	return map[string]*string{
		"crc32": &e.CRC32, "crc32c": &e.CRC32C, "crc64nvme": &e.CRC64NVME, "sha1": &e.SHA1, "sha256": &e.SHA256, "sha512": &e.SHA512,
	}
}

func newChecksum(sum meta.ObjectChecksum) (e checksumElements) {
	if value := e.byAlgorithm()[sum.Algorithm]; value != nil {
		*value, e.Type = sum.Value, checksumType(sum)
	}
	return e
}

// newPartChecksum returns the XML elements for the checksum of one part of a multipart upload. It omits
// ChecksumType, which applies only to whole objects.
func newPartChecksum(sum meta.ObjectChecksum) checksumElements {
	e := newChecksum(sum)
	e.Type = ""
	return e
}

func (e *checksumElements) checksum() meta.ObjectChecksum {
	for algorithm, value := range e.byAlgorithm() {
		if *value != "" {
			return meta.ObjectChecksum{Algorithm: algorithm, Value: *value}
		}
	}
	return meta.ObjectChecksum{}
}

// uploadChecksum is the checksum algorithm and type of a multipart upload, in XML.
type uploadChecksum struct {
	Algorithm string `xml:"ChecksumAlgorithm,omitempty"`
	Type      string `xml:"ChecksumType,omitempty"`
}

func newUploadChecksum(s meta.UploadSums) uploadChecksum {
	if s.Algorithm == "" {
		return uploadChecksum{}
	}
	return uploadChecksum{strings.ToUpper(s.Algorithm), uploadChecksumType(s)}
}

// requestedChecksumOptions returns the checksum algorithm and type that a client wants for a multipart upload or a
// copy.
func requestedChecksumOptions(h http.Header) (meta.UploadSums, error) {
	algorithm, kind := h.Get(checksumHeader+"Algorithm"), h.Get(checksumHeader+"Type")
	s := meta.UploadSums{Algorithm: strings.ToLower(algorithm), Whole: kind == typeWhole}
	switch {
	case algorithm == "" && kind == "":
	case algorithm == "":
		return s, invalidRequestError("x-amz-checksum-type needs x-amz-checksum-algorithm")
	case objects.Hashes[s.Algorithm] == nil:
		return s, unsupportedError("x-amz-checksum-algorithm: " + algorithm)
	case kind != "" && kind != typeWhole && kind != typeComposite:
		return s, invalidRequestError("x-amz-checksum-type must be FULL_OBJECT or COMPOSITE")
	case s.Whole && !objects.CanCombineChecksums(s.Algorithm):
		return s, invalidRequestError("With " + algorithm + ", x-amz-checksum-type must be COMPOSITE")
	case s.Algorithm == "crc64nvme":
		if kind == typeComposite {
			return s, invalidRequestError("With " + algorithm + ", x-amz-checksum-type must be FULL_OBJECT")
		}
		s.Whole = true
	}
	return s, nil
}

func invalidRequestError(text string) error {
	return &storage.Error{Op: "s3.invalidRequestError", Kind: storage.KindInvalid, Code: codeInvalidRequest, Text: text}
}

// parseFullObjectChecksum returns the checksum of the whole object from the headers of a CompleteMultipartUpload
// request.
func parseFullObjectChecksum(h http.Header) meta.ObjectChecksum {
	for algorithm := range objects.Hashes {
		if value := h.Get(checksumHeader + algorithm); value != "" {
			return meta.ObjectChecksum{Algorithm: algorithm, Value: value}
		}
	}
	return meta.ObjectChecksum{}
}

// setETagAndChecksum sets the ETag header of an object. If the request has X-Amz-Checksum-Mode: ENABLED, it also sets
// the checksum header of the object or of the requested part.
func (c *call) setETagAndChecksum(o objects.Object) {
	sum := o.Checksum
	if !strings.EqualFold(c.r.Header.Get("X-Amz-Checksum-Mode"), "ENABLED") {
		sum = meta.ObjectChecksum{}
	} else if o.Parts > 0 && c.query.Has(partNumber) {
		sum = c.partChecksum(o)
	}
	c.setChecksumHeaders(o.ETag, sum)
	if sum.Algorithm != "" {
		c.w.Header().Set(checksumHeader+"Type", checksumType(o.Checksum)) // the object's type, even for a part
	}
}

// partChecksum returns the checksum of the part of o that the query parameter partNumber selects. It returns the zero
// Checksum if the object has been overwritten since o was read.
func (c *call) partChecksum(o objects.Object) meta.ObjectChecksum {
	_, number, err := c.parsePartQuery()
	if err != nil {
		return meta.ObjectChecksum{}
	}
	found, parts, _, err := c.s.Objects.ObjectParts(c.r.Context(), c.caller, c.objectName(), number-1, 1)
	if err != nil || found.ETag != o.ETag || len(parts) == 0 {
		return meta.ObjectChecksum{}
	}
	return parts[0].Checksum
}

// getAttributes handles GetObjectAttributes. It responds with the attributes listed in X-Amz-Object-Attributes.
func (c *call) getAttributes() error {
	type part struct {
		PartNumber int
		Size       int64
		checksumElements
	}
	type parts struct {
		PartsCount           int
		PartNumberMarker     int
		NextPartNumberMarker int
		MaxParts             int
		IsTruncated          bool
		Part                 []part
	}
	limit, after := int64(pageMax), int64(0)
	for name, field := range map[string]*int64{"X-Amz-Max-Parts": &limit, "X-Amz-Part-Number-Marker": &after} {
		if text := c.r.Header.Get(name); text != "" {
			var ok bool
			if *field, ok = web.ParseUint(text, partNumberMax); !ok {
				return invalidArgumentError(strings.ToLower(name), "must be a number up to 10000")
			}
		}
	}
	limit = min(limit, pageMax)
	o, all, more, err := c.s.Objects.ObjectParts(c.r.Context(), c.caller, c.objectName(), int(after), int(limit))
	if err != nil {
		return err
	}
	if err := c.requireClientKey(o); err != nil {
		return err
	}
	out := struct {
		XMLName      xml.Name `xml:"GetObjectAttributesResponse"`
		Namespace    string   `xml:"xmlns,attr"`
		ETag         string   `xml:",omitempty"`
		Checksum     *checksumElements
		ObjectParts  *parts
		StorageClass string `xml:",omitempty"`
		ObjectSize   *int64
	}{Namespace: namespace}
	for name := range strings.SplitSeq(strings.Join(c.r.Header.Values("X-Amz-Object-Attributes"), ","), ",") {
		switch strings.TrimSpace(name) {
		case "ETag":
			out.ETag = o.ETag
		case "Checksum":
			if o.Checksum.Algorithm != "" {
				out.Checksum = new(newChecksum(o.Checksum))
			}
		case "ObjectParts":
			if o.Parts == 0 {
				continue
			}
			out.ObjectParts = &parts{PartsCount: o.Parts, PartNumberMarker: int(after), MaxParts: int(limit), IsTruncated: more}
			for _, p := range all {
				out.ObjectParts.Part = append(out.ObjectParts.Part, part{p.Number, p.Size, newPartChecksum(p.Checksum)})
				out.ObjectParts.NextPartNumberMarker = p.Number
			}
		case "StorageClass":
			out.StorageClass = storageClass
		case "ObjectSize":
			out.ObjectSize = new(o.Size)
		}
	}
	c.setVersionHeader(o.Version)
	c.w.Header().Set("Last-Modified", time.UnixMilli(o.Modified).UTC().Format(http.TimeFormat))
	return c.respond(out)
}
