package hashbin

import (
	"fmt"

	"github.com/dustin/go-humanize"
)

// formatCents formats an amount in cents: "$1,234.05", or "-$1.00" below zero.
func formatCents(cents int64) string {
	sign := ""
	if cents < 0 {
		sign, cents = "-", -cents
	}
	return fmt.Sprintf("%s$%s.%02d", sign, humanize.Comma(cents/100), cents%100)
}
