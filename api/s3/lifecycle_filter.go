package s3

import (
	"math"
	"strconv"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// lifecycleFilter selects the objects of a rule. It has at most one condition, or else an And with all of them.
type lifecycleFilter struct {
	lifecycleConditions

	And *lifecycleConditions
}

// lifecycleConditions must all hold for an object. An empty tag or size is an error, because the rule would delete more
// without it.
type lifecycleConditions struct {
	Prefix  *string
	Tags    []meta.Tag `xml:"Tag"`
	Greater *string    `xml:"ObjectSizeGreaterThan"`
	Less    *string    `xml:"ObjectSizeLessThan"`
}

func (c lifecycleConditions) count() int {
	n := len(c.Tags)
	for _, element := range []*string{c.Prefix, c.Greater, c.Less} {
		if element != nil {
			n++
		}
	}
	return n
}

// applyToRule validates a Filter element and stores its conditions in the lifecycle rule `out`.
func (f lifecycleFilter) applyToRule(out *meta.ExpiryRule) error {
	c := f.lifecycleConditions
	switch {
	case f.count() > 1 || f.count() > 0 && f.And != nil:
		return malformedXMLError("Filter can have only one element: put all of its conditions inside And")
	case f.And != nil && f.And.count() == 0:
		return malformedXMLError("And must have conditions: Prefix, Tag, ObjectSizeGreaterThan or ObjectSizeLessThan")
	case f.And != nil:
		c = *f.And
	}
	out.Tags, out.Syntax.And, out.Syntax.NoPrefix = c.Tags, f.And != nil, c.Prefix == nil
	if c.Prefix != nil {
		out.Prefix = *c.Prefix
	}
	if c.Greater != nil {
		n, err := strconv.ParseInt(*c.Greater, 10, 64)
		if err != nil || n < 0 || n == math.MaxInt64 {
			return invalidArgumentError("ObjectSizeGreaterThan", "must be a number of bytes")
		}
		out.MinBytes = n + 1
	}
	if c.Less != nil {
		n, err := strconv.ParseInt(*c.Less, 10, 64)
		if err != nil || n < max(1, out.MinBytes) {
			return invalidArgumentError("ObjectSizeLessThan", "must be a positive number of bytes, and above the lower limit if there is one")
		}
		out.BelowBytes = n
	}
	return objects.CheckTags("s3.applyToRule", c.Tags, meta.RuleTagsMax)
}

// newLifecycleFilter returns the conditions of a stored rule.
func newLifecycleFilter(r meta.ExpiryRule) *lifecycleFilter {
	c := lifecycleConditions{Tags: r.Tags, Less: formatPositive(r.BelowBytes)}
	if !r.Syntax.NoPrefix {
		c.Prefix = &r.Prefix
	}
	if r.MinBytes > 0 {
		c.Greater = new(strconv.FormatInt(r.MinBytes-1, 10))
	}
	if r.Syntax.And {
		return &lifecycleFilter{And: &c}
	}
	return &lifecycleFilter{lifecycleConditions: c}
}
