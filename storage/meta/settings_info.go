package meta

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/quantity"
)

// Nothing in this file runs in Apply: it turns input into a [SettingsPatch] before the command is proposed, and
// settings into text. So it may change without a new feature level.

// settingUnit is what a numeric setting counts.
type settingUnit uint8

const (
	unitNone settingUnit = iota
	unitBytes
	unitDays
	unitSeconds // of a period whose end destroys data
	unitMillis
)

// parse reads a plain number, which counts in the unit u, or a size or duration with a unit of its own.
func (u settingUnit) parse(text string) (int64, error) {
	n, err := quantity.ParseInt(text)
	if err == nil {
		return n, nil
	}
	switch u {
	case unitBytes:
		return quantity.ParseSize(text)
	case unitDays:
		days, err := quantity.ParseDays(text)
		return int64(days), err
	case unitSeconds:
		return parseWholeUnits(quantity.ParseRetention, text, time.Second, "seconds")
	case unitMillis:
		return parseWholeUnits(quantity.ParseDuration, text, time.Millisecond, "milliseconds")
	case unitNone:
	}
	return 0, err
}

func parseWholeUnits(parse func(string) (time.Duration, error), text string, unit time.Duration, name string) (int64, error) {
	d, err := parse(text)
	if err == nil && d%unit != 0 {
		err = fmt.Errorf("%q is not a whole number of %s", text, name)
	}
	return int64(d / unit), err
}

// format returns text that parse reads as n.
func (u settingUnit) format(n int64) string {
	switch u {
	case unitBytes:
		return quantity.FormatSize(n)
	case unitSeconds:
		return quantity.FormatRetention(time.Duration(n) * time.Second)
	case unitMillis:
		return quantity.FormatDuration(time.Duration(n) * time.Millisecond)
	case unitDays:
		if n != 0 {
			return strconv.FormatInt(n, 10) + "d"
		}
	case unitNone:
	}
	return strconv.FormatInt(n, 10)
}

// shortSize formats a size with few digits. It rounds only if no binary or decimal unit fits.
func shortSize(n int64) (text string, exact bool) {
	const digitsMax = 4
	if text := quantity.FormatShortSize(n); n < 0 || len(strings.TrimRight(text, "kKMGTPEiB")) <= digitsMax {
		return text, true
	}
	value, unit := float64(n), -1
	for ; value >= 1<<10; unit++ {
		value /= 1 << 10
	}
	return fmt.Sprintf("%.1f%ciB", value, "KMGTPE"[unit]), false
}

// SettingInfo describes one setting, and parses and prints its values.
type SettingInfo struct {
	Name    string // with dots between the names of nested groups: paste69.rates.read_key.burst
	Text    string // what it does
	Range   string // the values that it accepts, in words
	Default string // in a new cluster; "": empty

	unit     settingUnit
	typ      reflect.Type
	expected string // the valid values with their unit, as the end of an error message
}

// DescribeSettings describes all settings, in the order of their fields.
func DescribeSettings() []SettingInfo { return describeSettings(NewClusterSettings(0)) }

// describeSettings describes all settings, with the defaults and the ranges that follow from s.
func describeSettings(s Settings) (all []SettingInfo) {
	forEachSetting("", reflect.ValueOf(&s).Elem(), func(name string, v reflect.Value) {
		var rule settingRule
		if i := slices.IndexFunc(settingRules, func(r settingRule) bool { return r.name == name }); i >= 0 {
			rule = settingRules[i]
		}
		info := SettingInfo{
			Name: name, Text: rule.text, Range: cmp.Or(rule.expected, rule.describeRange(&s, v)),
			unit: rule.unit, typ: v.Type(), expected: rule.describeExpected(&s, v),
		}
		info.Default = cmp.Or(volumeDefaults[name], info.format(v))
		all = append(all, info)
	})
	return all
}

// FindSetting returns the description of the setting with the given name.
func FindSetting(name string) (info SettingInfo, found bool) {
	for _, info := range DescribeSettings() {
		if info.Name == name {
			return info, true
		}
	}
	return SettingInfo{}, false
}

// volumeDefaults are the defaults that depend on the size of the disks.
var volumeDefaults = map[string]string{
	"anonymous_quota_bytes": "10% of the smallest node's volume",
	"free_quota_bytes":      "10% of the smallest node's volume, at most 10 GiB",
	"anonymous_daily_bytes": "1% of the smallest node's volume, at most 1 GiB",
}

// describeRange describes the valid values of the setting v, given the other settings in s.
func (r settingRule) describeRange(s *Settings, v reflect.Value) string {
	switch {
	case r.choices != nil:
		return formatAlternatives(r.choices)
	case v.Kind() == reflect.Bool:
		return "true or false"
	case v.Kind() == reflect.String:
		return "text"
	case v.Kind() == reflect.Slice:
		return "a list, separated by commas"
	}
	upper := r.unit.format(r.maximum)
	if next := r.unit.format(r.maximum + 1); r.unit == unitBytes && len(next) < len(upper) {
		upper = "less than " + next
	}
	return r.unit.format(r.lowerBound(s)) + " to " + upper
}

// describeExpected is like describeRange, but also names the unit.
func (r settingRule) describeExpected(s *Settings, v reflect.Value) string {
	bounds := r.describeRange(s, v)
	switch {
	case r.expected != "":
		return r.expected
	case v.Kind() == reflect.Slice:
		return fmt.Sprintf("a list of at most %d entries", r.maximum)
	case v.Kind() == reflect.String && r.choices == nil:
		return fmt.Sprintf("text of at most %d bytes", r.maximum)
	case !v.CanInt():
		return bounds
	}
	return [...]string{
		unitNone: "a number of " + r.counts, unitBytes: "a size in bytes or with a unit,", unitDays: "a number of days",
		unitSeconds: "a duration in seconds or with a unit,", unitMillis: "a duration in milliseconds or with a unit,",
	}[r.unit] + " from " + bounds
}

// InvalidSettingError returns the error for a setting whose value is invalid after s is patched with p. It names the
// unit and the range. Apply cannot return this text itself, because its refusals are frozen.
func (s Settings) InvalidSettingError(p SettingsPatch, name string) error {
	want := "a valid value"
	for _, info := range describeSettings(s.patched(p)) {
		if info.Name == name {
			want = info.expected
		}
	}
	return storage.Invalid("meta.InvalidSettingError", errcode.InvalidParameter, name, "must be "+want)
}

// CheckPatch returns the [Settings.InvalidSettingError] for the first value that Apply would refuse, or nil.
func (s Settings) CheckPatch(p SettingsPatch) error {
	if e, ok := errors.AsType[*storage.Error](checkSettings(new(s.patched(p)))); ok {
		return s.InvalidSettingError(p, e.Field)
	}
	return nil
}

// ResetPatch returns the patch that gives the named settings their values in `defaults`.
func (s Settings) ResetPatch(names []string, defaults Settings) (p SettingsPatch, err error) {
	for _, name := range names {
		info, found := FindSetting(name)
		if !found {
			return p, storage.Invalid("meta.ResetPatch", errcode.InvalidParameter, "names", strconv.Quote(name)+" is not a setting")
		}
		err = errors.Join(err, info.Set(&p, s, info.Value(defaults)))
	}
	return p, err
}

// IsFlag reports whether the setting is either true or false.
func (i SettingInfo) IsFlag() bool { return i.typ.Kind() == reflect.Bool }

// Value returns the setting's value in s as JSON.
func (i SettingInfo) Value(s Settings) json.RawMessage {
	v := reflect.ValueOf(s)
	for name := range strings.SplitSeq(i.Name, ".") {
		v = fieldByJSONName(v, name)
	}
	if v.Kind() == reflect.Slice && v.IsNil() {
		return json.RawMessage("[]")
	}
	value, _ := json.Marshal(v.Interface()) // numbers, texts and lists cannot fail
	return value
}

// Format converts a JSON value to text that [SettingInfo.Parse] reads: 5GiB, 1d, or "80, 443". The result `exact` is
// false for a size that was rounded.
func (i SettingInfo) Format(value json.RawMessage) (text string, exact bool) {
	v, err := i.decode(value)
	switch {
	case err != nil: // from a node of another version
		return string(value), true
	case i.unit == unitBytes:
		return shortSize(v.Int())
	}
	return i.format(v), true
}

func (i SettingInfo) format(v reflect.Value) string {
	switch {
	case v.CanInt():
		return i.unit.format(v.Int())
	case v.Kind() == reflect.Slice:
		items := make([]string, v.Len())
		for n := range items {
			items[n] = i.format(v.Index(n))
		}
		return strings.Join(items, ", ")
	}
	return fmt.Sprint(v)
}

// Parse converts a value as people write it to JSON. It checks the type but not the range, which may depend on
// other settings and on the node's version. Texts and lists may also be in JSON, as "ringbin settings get" prints them.
func (i SettingInfo) Parse(text string) (json.RawMessage, error) {
	v, err := i.parse(i.typ, text)
	if err == nil && v.IsZero() && i.typ == reflect.TypeFor[CodingSetting]() { // an unset shell variable must not mean "off"
		err = errors.New("the value is empty")
	}
	if err != nil {
		return nil, i.withExpected(err)
	}
	return json.Marshal(v.Interface())
}

// withExpected adds the unit and the range to an error of [SettingInfo.parse].
func (i SettingInfo) withExpected(err error) error {
	if i.IsFlag() {
		return err
	}
	return fmt.Errorf("%w; expected %s", err, i.expected)
}

func (i SettingInfo) parse(typ reflect.Type, text string) (reflect.Value, error) {
	text = strings.TrimSpace(text)
	v := reflect.New(typ).Elem()
	switch {
	case v.CanInt():
		n, err := i.unit.parse(text)
		if err == nil && v.OverflowInt(n) {
			err = fmt.Errorf("%q is out of range", text)
		}
		v.SetInt(n)
		return v, err
	case v.Kind() == reflect.Bool:
		on, err := quantity.ParseBool(text)
		v.SetBool(on)
		return v, err
	case strings.IndexAny(text, `"[`) == 0 && json.Unmarshal([]byte(text), v.Addr().Interface()) == nil:
		return v, nil
	case v.Kind() == reflect.String:
		v.SetString(text)
		return v, nil
	case strings.ContainsAny(text, `"'`):
		return v, fmt.Errorf("%q is not a list such as a,b: remove the quotes", text)
	}
	list := reflect.MakeSlice(typ, 0, 0)
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		item, err := i.parse(typ.Elem(), word)
		if err != nil {
			return v, err
		}
		list = reflect.Append(list, item)
	}
	return list, nil
}

// Set adds a new value for the setting to a patch. A size or duration may be a JSON string with a unit. The error
// is KindInvalid, with the code invalid_json if the value has the wrong type.
//
// A patch can only replace a [Rate] as a whole, so Set takes its other half from the current settings.
func (i SettingInfo) Set(p *SettingsPatch, current Settings, value json.RawMessage) error {
	v, err := i.decode(value)
	if err != nil {
		return err
	}
	to, from := reflect.ValueOf(p).Elem(), reflect.ValueOf(current)
	for name := range strings.SplitSeq(i.Name, ".") {
		to, from = fieldByJSONName(to, name), fieldByJSONName(from, name)
		if to.Kind() == reflect.Pointer && to.IsNil() {
			to.Set(reflect.New(to.Type().Elem()))
			if from.Type() == reflect.TypeFor[Rate]() {
				to.Elem().Set(from)
			}
		}
		to = reflect.Indirect(to)
	}
	to.Set(v)
	return nil
}

// decode reads a JSON value of the setting's type.
func (i SettingInfo) decode(value json.RawMessage) (reflect.Value, error) {
	const op = "meta.Set"
	var text string
	if i.unit != unitNone && json.Unmarshal(value, &text) == nil {
		v, err := i.parse(i.typ, text)
		if err != nil {
			return v, storage.Invalid(op, errcode.InvalidParameter, i.Name, i.withExpected(err).Error())
		}
		return v, nil
	}
	v := reflect.New(i.typ).Elem()
	if json.Unmarshal(value, v.Addr().Interface()) == nil && !hasNullItem(value) {
		return v, nil
	}
	if _, err := strconv.ParseInt(string(value), 10, strconv.IntSize); v.CanInt() && errors.Is(err, strconv.ErrRange) {
		return v, storage.Invalid(op, errcode.InvalidParameter, i.Name, "must be "+i.expected)
	}
	want := describeType(i.typ)
	if !i.IsFlag() {
		want += ": " + i.expected
	}
	return v, storage.Invalid(op, errcode.InvalidJSON, i.Name, "must be "+want)
}

// hasNullItem reports whether a JSON value is a list that contains null, which would be decoded as "" or 0.
func hasNullItem(value json.RawMessage) bool {
	var items []json.RawMessage
	return json.Unmarshal(value, &items) == nil && slices.ContainsFunc(items, func(item json.RawMessage) bool { return bytes.Equal(item, []byte("null")) })
}

func describeType(typ reflect.Type) string {
	switch typ {
	case reflect.TypeFor[bool]():
		return "true or false"
	case reflect.TypeFor[string]():
		return "a string"
	case reflect.TypeFor[[]string]():
		return "a list of strings"
	case reflect.TypeFor[[]int64]():
		return "a list of integers"
	}
	return "an integer"
}

// fieldByJSONName returns the field of a struct that has the given name in JSON.
func fieldByJSONName(v reflect.Value, name string) reflect.Value {
	return v.FieldByNameFunc(func(goName string) bool {
		f, _ := v.Type().FieldByName(goName)
		return jsonName(f) == name
	})
}
