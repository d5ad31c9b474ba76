package files

import (
	"testing"
	"time"
)

func TestExtensionPlanTerms(t *testing.T) {
	t.Parallel()
	lastMonth := time.Now().AddDate(0, 0, 100*yearDays-29)
	for name, tt := range map[string]struct {
		renew  string
		price  int64
		upload plannedUpload
		want   bool
	}{
		"the whole balance":          {"", 100, plannedUpload{}, true},
		"one cent more":              {"", 101, plannedUpload{}, false},
		"just within 100 years":      {"", 100, plannedUpload{Expires: lastMonth.AddDate(0, 0, -2)}, true},
		"beyond 100 years":           {"", 100, plannedUpload{Expires: lastMonth}, false},
		"expired":                    {"", 100, plannedUpload{Expired: true}, true},
		"renewal beyond the balance": {renewOn, 101, plannedUpload{}, true},
		"renewal in the last month":  {renewOn, 100, plannedUpload{Expires: lastMonth}, true},
		"renewal after expiry":       {renewOn, 100, plannedUpload{Expired: true}, false},
		"renewal that is already on": {renewOn, 100, plannedUpload{Expired: true, renews: true}, true},
	} {
		p := extensionPlan{Days: 30, Renew: tt.renew, PriceCents: tt.price, BalanceCents: 100, Uploads: []*plannedUpload{&tt.upload}}
		if err := p.check(); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
