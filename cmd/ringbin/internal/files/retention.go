package files

import (
	"github.com/spf13/pflag"

	"ringbin/cmd/ringbin/internal/option"
)

// addExpiresFlag adds the flag for the lifetime of a paste or a link.
func addExpiresFlag(f *pflag.FlagSet, period *string, usage string) {
	f.StringVar(period, "expires", "", usage)
	option.MarkAsRetention(f.Lookup("expires"))
}
