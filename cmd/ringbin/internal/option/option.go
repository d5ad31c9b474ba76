// Package option provides flags whose values package quantity parses. Environment variables and the configuration
// file set options through their flags, so all three sources accept the same input.
package option

import (
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ringbin/node/optionfile"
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
	f.Var(&value[int64]{p, "size", quantity.ParseSize, quantity.FormatSize}, name, usage)
}

// DurationVar adds a flag for a duration.
func DurationVar(f *pflag.FlagSet, p *time.Duration, name string, byDefault time.Duration, usage string) {
	*p = byDefault
	f.Var(&value[time.Duration]{p, "duration", quantity.ParseDuration, quantity.FormatDuration}, name, usage)
}

// RetentionVar adds a flag for a duration after which data is erased. See [quantity.ParseRetention].
func RetentionVar(f *pflag.FlagSet, p *time.Duration, name, usage string) {
	*p = 0
	f.Var(&value[time.Duration]{p, "duration", quantity.ParseRetention, quantity.FormatRetention}, name, usage)
}

// MarkAsRetention makes a string flag, whose period a node parses, reject what [quantity.CheckRetention] rejects.
func MarkAsRetention(f *pflag.Flag) {
	f.Value = checked{f.Value, func(period string) (string, error) { return period, quantity.CheckRetention(period) }}
}

// DaysVar adds a flag for a number of days.
func DaysVar(f *pflag.FlagSet, p *int, name string, byDefault int, usage string) {
	*p = byDefault
	f.Var(&days{value: value[int]{p, "days", quantity.ParseDays, strconv.Itoa}}, name, usage)
}

// days is a flag of [DaysVar].
type days struct {
	value[int]

	typed string
}

// Set implements pflag.Value.
func (d *days) Set(text string) error {
	d.typed = text
	return d.value.Set(text)
}

// TypedSpan returns the value of a flag of [DaysVar] in the units that the user gave. It is zero for a plain number.
func TypedSpan(f *pflag.Flag) quantity.Span {
	d, ok := f.Value.(*days)
	if !ok {
		return quantity.Span{}
	}
	span, _ := quantity.ParseSpan(d.typed) // a plain number is no span
	return span
}

// checked is a flag of package pflag whose text passes through a function first.
type checked struct {
	pflag.Value

	prepare func(string) (string, error)
}

// Set implements pflag.Value.
func (c checked) Set(text string) error {
	text, err := c.prepare(text)
	if err != nil {
		return err
	}
	return c.Value.Set(text)
}

var spaceAfterComma = regexp.MustCompile(`,\s+`)

// Normalize makes a flag of package pflag read its value as the other flags do. Integers are decimal, although pflag
// would read 0100 as octal, and the items of a list may have a space after their comma, or a line each.
func Normalize(f *pflag.Flag) {
	switch strings.TrimRight(f.Value.Type(), "0123456789") {
	case "int", "uint":
		f.Value = checked{f.Value, normalizeDecimal}
	case "stringSlice":
		f.Value = checked{f.Value, normalizeList}
	}
}

// normalizeList returns a list as one line of CSV, because pflag ignores all further lines.
func normalizeList(text string) (string, error) {
	text = spaceAfterComma.ReplaceAllString(text, ",")
	if !strings.Contains(text, "\n") {
		return text, nil
	}
	lines := csv.NewReader(strings.NewReader(strings.TrimSpace(text)))
	lines.FieldsPerRecord, lines.TrimLeadingSpace = -1, true
	records, err := lines.ReadAll()
	if err != nil {
		return "", err
	}
	var joined strings.Builder
	items := slices.DeleteFunc(slices.Concat(records...), func(item string) bool { return item == "" })
	err = csv.NewWriter(&joined).WriteAll([][]string{items})
	return strings.TrimSuffix(joined.String(), "\n"), err
}

func normalizeDecimal(text string) (string, error) {
	n, err := quantity.ParseInt(text)
	return strconv.FormatInt(n, 10), err
}

// MarkAsPath makes a string flag reject the values that [CheckPath] rejects.
func MarkAsPath(f *pflag.Flag) {
	f.Value = checked{f.Value, func(path string) (string, error) { return path, CheckPath(path) }}
}

// MarkAsOutputFile makes a flag that names an output file read "-" as "", which stands for standard output.
func MarkAsOutputFile(f *pflag.Flag) {
	f.Value = checked{f.Value, func(path string) (string, error) {
		if path == "-" {
			return "", nil
		}
		return path, nil
	}}
}

// CheckPath returns an error for a path that only a shell could interpret, such as ~/data.
func CheckPath(path string) error {
	if want := optionfile.InvalidPathReason(path); want != "" {
		return errors.New("must be " + want)
	}
	return nil
}
