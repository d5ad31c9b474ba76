package forms

import "ringbin/api/site"

// PriceTerm returns the term of a form that pays for uploads.
func PriceTerm(centsPerGiB int64) Term {
	if centsPerGiB == 0 {
		return Term{Name: "price", Statement: "Uploads are free"}
	}
	return Term{Name: "price", Statement: "Uploads cost " + site.FormatMoney(centsPerGiB) + " per GiB for 30 days"}
}
