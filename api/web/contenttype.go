package web

import "strings"

// charsetMax is the longest name of a charset that RFC 2978 allows.
const charsetMax = 40

// Charset returns the charset parameter of a Content-Type in lower case, or "" if it is missing or malformed.
// Unlike mime.ParseMediaType, it is not put off by other parameters that are malformed.
func Charset(contentType string) string {
	for parameter := range strings.SplitSeq(contentType, ";") {
		name, value, _ := strings.Cut(parameter, "=")
		if !strings.EqualFold(strings.TrimSpace(name), "charset") {
			continue
		}
		if value = strings.ToLower(strings.Trim(value, " \t\"'")); len(value) <= charsetMax && consistsOf(value, tokenChars) {
			return value
		}
	}
	return ""
}

// UploadType returns what an upload keeps of its Content-Type: the media type and the charset, or "" if the media type
// is malformed. Other parameters are dropped, because every node stores the result and every download sends it.
func UploadType(contentType string) string {
	mediaType, ok := MediaType(contentType)
	if !ok {
		return ""
	}
	if charset := Charset(contentType); charset != "" {
		return mediaType + "; charset=" + charset
	}
	return mediaType
}
