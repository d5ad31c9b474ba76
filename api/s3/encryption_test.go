package s3

import (
	"maps"
	"net/http"
	"strings"
	"testing"
)

// TestEncryption checks that encryption is promised only if the operator has declared it.
func TestEncryption(t *testing.T) {
	t.Parallel()
	rule := func(algorithm string) string {
		return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm +
			"</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
	}
	for _, tt := range []struct {
		method, path, body string
		header             http.Header
		without, with      int // status without the setting, and with it
		want               string
	}{
		{put, "/photos/a", "hello", http.Header{encryptionHeader: {"AES256"}}, 501, 200, "s3.encrypted_volumes"},
		{put, "/photos/b", "hello", http.Header{encryptionHeader: {"aws:kms"}}, 501, 501, "aws:kms"},
		{put, "/photos/c", "hello", http.Header{"X-Amz-Server-Side-Encryption-Customer-Algorithm": {"AES256"}}, 501, 501, "customer-algorithm"},
		{put, "/photos/d", "hello", nil, 200, 200, ""},
		{head, "/photos/d", "", nil, 200, 200, ""},
		{post, "/photos/e?uploads", "", http.Header{encryptionHeader: {"AES256"}}, 501, 200, "s3.encrypted_volumes"},
		{get, "/photos?encryption", "", nil, 404, 200, "ServerSideEncryptionConfiguration"},
		{put, "/photos?encryption", rule("AES256"), nil, 501, 200, "s3.encrypted_volumes"},
		{put, "/photos?encryption", rule("aws:kms"), nil, 501, 501, "aws:kms"},
		{del, "/photos?encryption", "", nil, 204, 204, ""},
	} {
		for _, declared := range []bool{false, true} {
			r, _ := newBucket(t)
			r.settings.S3.EncryptedVolumes = declared
			if tt.method == head {
				upload{payload: unsignedPayload}.send(t, r.url+tt.path, []byte("hello"))
			}
			q, err := http.NewRequestWithContext(t.Context(), tt.method, r.url+tt.path, strings.NewReader(tt.body))
			if err != nil {
				t.Fatal(err)
			}
			maps.Copy(q.Header, tt.header)
			sign(q, "KEY", testSecret, "ringbin")
			response := roundTrip(t, q)
			want := tt.without
			if declared {
				want = tt.with
			}
			shown := response.header.Get(encryptionHeader) == "AES256"
			if response.status != want || want >= 400 && !strings.Contains(response.text, tt.want) || shown != (declared && want == 200 && strings.HasPrefix(tt.path, "/photos/")) {
				t.Errorf("%s %s %v, declared %t: %+v", tt.method, tt.path, tt.header, declared, response)
			}
		}
	}
}
