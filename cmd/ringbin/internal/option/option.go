// Package option provides flags whose values package quantity parses. Environment variables and the configuration
// file set options through their flags, so all three sources accept the same input.
package option

import (
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"ringbin/storage/quantity"
)

// value is a flag of type T.
type value[T any] struct {
	p    *T
	kind string
	read func(string) (T, error)
	text func(T) string
}

// String implements pflag.Value.
func (v *value[T]) String() string { return v.text(*v.p) }

// Type implements pflag.Value. The help text shows the result after the flag's name.
func (v *value[T]) Type() string { return v.kind }

// Set implements pflag.Value.
func (v *value[T]) Set(text string) error {
	n, err := v.read(text)
	if err == nil {
		*v.p = n
	}
	return err
}

// SizeVar adds a flag for a number of bytes.
func SizeVar(f *pflag.FlagSet, p *int64, name string, byDefault int64, usage string) {
	*p = byDefault
	f.Var(&value[int64]{p, "size", quantity.ParseSize, quantity.SizeText}, name, usage)
}

// TimeVar adds a flag for a duration.
func TimeVar(f *pflag.FlagSet, p *time.Duration, name string, byDefault time.Duration, usage string) {
	*p = byDefault
	f.Var(&value[time.Duration]{p, "duration", quantity.ParseTime, quantity.TimeText}, name, usage)
}

// DaysVar adds a flag for a number of days.
func DaysVar(f *pflag.FlagSet, p *int, name string, byDefault int, usage string) {
	*p = byDefault
	f.Var(&value[int]{p, "days", quantity.ParseDays, strconv.Itoa}, name, usage)
}
