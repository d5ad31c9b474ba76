package webhook

import (
	"encoding/json"
	"strings"
	"testing"

	"ringbin/storage/meta"
)

func TestEventMessage(t *testing.T) {
	t.Parallel()
	for want, e := range map[string]meta.Event{
		`"userMetadata":{"X-Amz-Meta-Order-Id":"A-7","content-type":"image/png"}`: {ContentType: "image/png", Meta: map[string]string{"order-id": "A-7"}},
		`"userIdentity":{"principalId":"kim"}`:                                    {Account: "ann", Guest: "kim"},
		`"ownerIdentity":{"principalId":"ann"}`:                                   {Account: "ann", Guest: "kim"},
		`"userIdentity":{"principalId":"ann"}`:                                    {Account: "ann"},
	} {
		if got, err := json.Marshal(eventMessage(e)); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s lacks %s: %v", got, want, err)
		}
	}
}
