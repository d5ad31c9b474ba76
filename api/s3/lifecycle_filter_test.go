package s3

import (
	"reflect"
	"testing"

	"ringbin/storage/meta"
)

// A filter must keep every condition or be refused, because a rule that has lost one deletes more than it was asked to.
func TestLifecycleFilterDropsNoCondition(t *testing.T) {
	t.Parallel()
	const (
		prefix  = `<Prefix>logs/</Prefix>`
		tag     = `<Tag><Key>kind</Key><Value>old</Value></Tag>`
		greater = `<ObjectSizeGreaterThan>4</ObjectSizeGreaterThan>`
		less    = `<ObjectSizeLessThan>9</ObjectSizeLessThan>`
	)
	and := func(conditions string) string { return "<And>" + conditions + "</And>" }
	tags := []meta.Tag{{Key: "kind", Value: "old"}}

	for name, row := range map[string]struct {
		filter string
		want   *meta.ExpiryRule // nil if the filter is refused
	}{
		"a prefix":       {prefix, &meta.ExpiryRule{Prefix: "logs/"}},
		"a tag":          {tag, &meta.ExpiryRule{Tags: tags}},
		"a lower limit":  {greater, &meta.ExpiryRule{MinBytes: 5}},
		"an upper limit": {less, &meta.ExpiryRule{BelowBytes: 9}},
		"all in an And":  {and(prefix + tag + greater + less), &meta.ExpiryRule{Prefix: "logs/", Tags: tags, MinBytes: 5, BelowBytes: 9}},

		"two without an And":           {prefix + tag, nil},
		"a prefix beside an And":       {prefix + and(tag+less), nil},
		"a tag beside an And":          {tag + and(prefix+less), nil},
		"a lower limit beside an And":  {greater + and(prefix+tag), nil},
		"an upper limit beside an And": {less + and(prefix+tag), nil},
		"an empty And":                 {and(""), nil},
	} {
		var filter lifecycleFilter
		if err := decodeXML(t.Context(), []byte("<Filter>"+row.filter+"</Filter>"), &filter); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		got := &meta.ExpiryRule{}
		if err := filter.applyToRule(got); err != nil {
			got = nil
		} else if row.want != nil {
			row.want.Syntax = got.Syntax // it selects no objects
		}
		if !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, row.want)
		}
	}
}
