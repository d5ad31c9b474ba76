package s3

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// isOpenedInBrowser reports whether a person has opened a public or presigned URL. Programs get S3's own responses.
func isOpenedInBrowser(r *http.Request) bool {
	return web.IsFollowedLink(r) && r.Header["Amz-Sdk-Invocation-Id"] == nil
}

// mayBeLink reports whether a browser could have sent a request by following a link.
func mayBeLink(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Header["Authorization"] == nil
}

// isShownAsText reports whether browsers show a media type as plain text. HTML and XML name their own charset.
func isShownAsText(mediaType string) bool {
	if strings.HasPrefix(mediaType, "text/") {
		return mediaType != "text/html" && !strings.HasSuffix(mediaType, "xml")
	}
	return slices.Contains([]string{"application/json", "application/javascript", "application/x-javascript"}, mediaType)
}

// contentTypeForLink returns the Content-Type of an object. For a text that a browser opens, it names the charset in
// which the dashboard previews that text, because uploads rarely declare one and browsers then guess badly.
func (c *call) contentTypeForLink(o objects.Object, content objects.Content) (string, error) {
	const op = "s3.contentTypeForLink"
	stored := o.Header.ContentType
	mediaType, isValid := web.MediaType(stored)
	isText := isValid && isShownAsText(mediaType) && o.Header.ContentEncoding == ""
	if !isText || !mayBeLink(c.r) {
		return stored, nil
	}

	c.w.Header().Add("Vary", "Accept")
	if !isOpenedInBrowser(c.r) {
		return stored, nil
	}

	if err := content.Prepare(); err != nil {
		return "", err
	}
	start, err := io.ReadAll(io.LimitReader(content, naming.PreviewMax))
	if err != nil {
		return "", storage.E(op, storage.KindUnavailable, err)
	}
	if _, err := content.Seek(0, io.SeekStart); err != nil {
		return "", storage.E(op, storage.KindUnavailable, err)
	}

	charset := naming.PreviewCharset(start, fields.Charset(stored), o.Size > naming.PreviewMax)
	if charset == "" {
		return stored, nil
	}
	return mediaType + "; charset=" + charset, nil
}
