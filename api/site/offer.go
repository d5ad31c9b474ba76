package site

import "ringbin/storage/meta"

// Offer is what a visitor should know before signing up.
type Offer struct {
	Price string // a sentence; "": billing is off
	Terms string // URL of the operator's terms; "": there are none
}

// OfferOf returns the price and the terms that the settings declare.
func OfferOf(settings meta.Settings) Offer {
	return Offer{Price: describePrice(settings.PriceCentsPerGiB), Terms: settings.TermsURL}
}

// describePrice returns a sentence about the price of uploads, or "" if billing is off.
func describePrice(centsPerGiB int64) string {
	if centsPerGiB == 0 {
		return ""
	}
	return "Paid uploads cost " + FormatMoney(centsPerGiB) + " per GiB for 30 days, rounded up to a whole cent for each upload."
}
