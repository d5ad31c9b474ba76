package main

import (
	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/option"
)

// hintAtMinutes says how an ambiguous period was read, where minutes are too plausible to be refused.
func hintAtMinutes(cmd *cobra.Command, name, period string) {
	if option.CheckRetention(period) != nil {
		printHint(cmd, "%s: the m in %q means minutes; for months, write mo", name, period)
	}
}
