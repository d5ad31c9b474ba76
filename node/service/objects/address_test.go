package objects

import "testing"

// TestBucketAt checks which hosts belong to the API, and which bucket they name.
func TestBucketAt(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]struct {
		bucket string
		at     bool
	}{
		"s3.test": {"", true}, "s3.test:8080": {"", true}, "S3.Test.": {"", true}, "photos.s3.test": {"photos", true},
		"a.b.s3.test:443": {"a.b", true}, "test": {}, "xs3.test": {}, "s3.test.example": {}, "127.0.0.1:8080": {}, "[::1]:8080": {}, "": {},
	} {
		if bucket, at := BucketFromHost(host, "s3.test"); at != want.at || bucket != want.bucket {
			t.Errorf("%s: %q, %t", host, bucket, at)
		}
		if bucket, at := BucketFromHost(host, ""); at || bucket != "" {
			t.Errorf("%s without a domain: %q, %t", host, bucket, at)
		}
	}
}
