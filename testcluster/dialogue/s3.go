package dialogue

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"
	"time"
)

// SignS3 signs a request for the S3 API with AWS Signature Version 4. The body is not signed. It
// uses the real time, because the API checks the date against the machine's clock, not the node's.
func (q *Request) SignS3(id, secret string) {
	stamp := time.Now().UTC().Format("20060102T150405Z")
	q.Header = append(q.Header, "X-Amz-Content-Sha256: UNSIGNED-PAYLOAD", "X-Amz-Date: "+stamp)
	host := q.HeaderValue("Host")
	if host == "" {
		host = Host
	}
	lines := []string{"host:" + host}
	for _, line := range q.Header {
		if name, value, _ := strings.Cut(line, ":"); strings.HasPrefix(strings.ToLower(name), "x-amz-") {
			lines = append(lines, strings.ToLower(name)+":"+strings.TrimSpace(value))
		}
	}
	slices.Sort(lines)
	var names []string
	for _, line := range lines {
		name, _, _ := strings.Cut(line, ":")
		names = append(names, name)
	}
	signed := strings.Join(names, ";")
	path, query, _ := strings.Cut(q.Target, "?")
	values, _ := url.ParseQuery(query) // the node refuses an invalid one
	request := sha256.Sum256([]byte(strings.Join([]string{
		q.Method, path, strings.ReplaceAll(values.Encode(), "+", "%20"), strings.Join(lines, "\n"), "", signed, "UNSIGNED-PAYLOAD",
	}, "\n")))
	scope := stamp[:len("20060102")] + "/ringbin/s3/aws4_request"
	key := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), "AWS4-HMAC-SHA256\n"+stamp+"\n"+scope+"\n"+hex.EncodeToString(request[:])) {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(part))
		key = h.Sum(nil)
	}
	q.Header = append(q.Header, "Authorization: AWS4-HMAC-SHA256 Credential="+id+"/"+scope+",SignedHeaders="+signed+",Signature="+hex.EncodeToString(key))
}
