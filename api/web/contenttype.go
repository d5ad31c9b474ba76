package web

import "ringbin/api/web/fields"

// UploadType returns what an upload keeps of its Content-Type: the media type and the charset, or "" if the media type
// is malformed. Other parameters are dropped, because every node stores the result and every download sends it.
func UploadType(contentType string) string {
	mediaType, ok := MediaType(contentType)
	if !ok {
		return ""
	}
	if charset := fields.Charset(contentType); charset != "" {
		return mediaType + "; charset=" + charset
	}
	return mediaType
}
