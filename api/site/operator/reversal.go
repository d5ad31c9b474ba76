package operator

import (
	"strings"

	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

type reversalPage struct {
	meta.Reversal

	Repeated bool
}

// reverseDeposit shows its result instead of redirecting, because the amount may be less than the deposit. Reloading
// that page takes nothing more.
func (p *Pages) reverseDeposit(v *forms.Visit) error {
	r := accounts.NewReversal{Account: v.Params.ByName("id"), Reference: v.Field("reference"), UpToBalance: v.Field("up_to_balance") != ""}
	if strings.TrimSpace(v.Field("amount")) != "" {
		cents, err := v.CentsField("amount")
		if err != nil {
			return err
		}
		r.AmountCents = &cents
	}

	done, repeated, err := p.s.Accounts.ReverseDeposit(v.R.Context(), v.Caller, r, nil)
	if err != nil {
		return err
	}
	return v.Show("reversal", "Deposit reversed", reversalPage{done, repeated})
}
