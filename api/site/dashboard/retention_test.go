package dashboard

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// A form may charge only while its terms are the offer's.
func TestExtensionTerms(t *testing.T) {
	t.Parallel()
	newOffer := func() *retentionOffer {
		upload := meta.Reference{CID: storage.SumCID([]byte("shown")), Expires: 1000}
		return &retentionOffer{Uploads: []meta.Reference{upload}, Balance: 100, monthlyPrice: 3}
	}
	other := meta.Reference{CID: storage.SumCID([]byte("other")), Expires: 1000}

	for name, row := range map[string]struct {
		change    func(*retentionOffer)
		mayCharge bool
	}{
		"no change":             {func(*retentionOffer) {}, true},
		"another balance":       {func(o *retentionOffer) { o.Balance++ }, true},
		"another price":         {func(o *retentionOffer) { o.monthlyPrice++ }, false},
		"extended by this form": {func(o *retentionOffer) { o.Uploads[0].Expires++ }, false},
		"other content":         {func(o *retentionOffer) { o.Uploads[0] = other }, false},
		"a further upload":      {func(o *retentionOffer) { o.Uploads = append(o.Uploads, other) }, false},
	} {
		offer := newOffer()
		row.change(offer)

		if got := offer.ExtensionTerms().Fields() == newOffer().ExtensionTerms().Fields(); got != row.mayCharge {
			t.Errorf("%s: the form may charge: %t", name, got)
		}
	}
}
