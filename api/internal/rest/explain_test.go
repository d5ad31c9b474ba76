package rest

import (
	"net/url"
	"testing"
)

// A delimiter would make conditions on listings hold for GetBucketLocation, which they never do for a client's request.
func TestOnlyQuestionsAboutListingsHaveADelimiter(t *testing.T) {
	t.Parallel()
	for action, want := range map[string]string{"ListBucket": "/", "ListBucketVersions": "/", "GetBucketLocation": ""} {
		q, _, err := parseQuestion(url.Values{"action": {action}, "resource": {"photos"}, "delimiter": {"/"}})
		if err != nil || q.Delimiter != want {
			t.Errorf("%s has the delimiter %q: %v", action, q.Delimiter, err)
		}
	}
}
