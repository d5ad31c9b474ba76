package api

import "testing"

func TestOverviewWarnsOfKeys(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.shows("/dashboard", "Expires within a week 0 nothing", "!Needs attention")

	keys := "/api/admin/accounts/" + b.account + "/apikeys"
	b.operator(keys, `{"name":"<b>nas","api":"s3","expiresInDays":2}`)
	b.operator(keys, `{"name":"phone","expiresInDays":10}`)
	b.operator(keys, `{"name":"desktop","expiresInDays":20}`)
	b.shows("/dashboard", "Expires within a week 1 Review", "2 keys expire", "still use. <b>nas", "in 2 days phone")
}
