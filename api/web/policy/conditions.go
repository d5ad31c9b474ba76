package policy

import (
	"net/netip"
	"strings"

	"ringbin/storage/access"
)

// condition is one key under one operator.
type condition struct {
	operator, key string
	values        value
}

// operand is the type of value that a key has and an operator compares.
type operand uint8

const (
	textOperand operand = iota + 1
	addressOperand
	truthOperand
)

// conditionKeys has the supported keys in lower case.
var conditionKeys = map[string]struct {
	key     access.Key
	operand operand
}{
	"s3:prefix":                       {access.Prefix, textOperand},
	"s3:delimiter":                    {access.Delimiter, textOperand},
	"aws:sourceip":                    {access.SourceAddress, addressOperand},
	"aws:securetransport":             {access.SecureTransport, truthOperand},
	"aws:referer":                     {access.Referrer, textOperand},
	"aws:principalaccount":            {access.PrincipalAccount, textOperand},
	"s3:x-amz-server-side-encryption": {access.ClusterKeyAlgorithm, textOperand},

	"s3:x-amz-server-side-encryption-customer-algorithm": {access.ClientKeyAlgorithm, textOperand},
}

var operators = map[string]operand{
	"StringEquals": textOperand, "StringNotEquals": textOperand, "StringLike": textOperand, "StringNotLike": textOperand,
	"IpAddress": addressOperand, "NotIpAddress": addressOperand, "Bool": truthOperand,
}

func parseConditions(v value) (all []condition, err error) {
	if v == nil {
		return nil, nil
	}
	tests, err := v.members("Condition")
	for _, operator := range tests {
		keys, err := operator.value.members(operator.name)
		if err != nil {
			return nil, err
		}
		if len(keys) == 0 {
			return nil, malformedError(operator.name, "must have a key to test")
		}
		for _, key := range keys {
			all = append(all, condition{operator.name, key.name, key.value})
		}
	}
	return all, err
}

func (c condition) compile(s statement) (out access.Condition, err error) {
	key, known := conditionKeys[strings.ToLower(c.key)]
	operator, ifExists := strings.CutSuffix(c.operator, "IfExists")
	out = access.Condition{Key: key.key, IfExists: ifExists, Negated: strings.Contains(operator, "Not")}
	switch {
	case known && c.operator == "Null":
		absent, err := c.truth()
		return access.Condition{Key: key.key, Absent: true, Negated: absent == "false"}, err
	case !known || operators[operator] != key.operand:
		return out, unsupportedError("Condition " + c.operator + " of " + c.key + " in a policy")
	case key.operand == truthOperand:
		truth, err := c.truth()
		out.Values = []string{truth}
		return out, err
	}
	out.Values, err = c.values.texts(c.key)
	for i := 0; i < len(out.Values) && err == nil; i++ {
		if key.operand == addressOperand {
			out.Values[i], err = c.network(out.Values[i])
		} else {
			out.Values[i], err = s.compilePattern(c.key, out.Values[i], strings.HasSuffix(operator, "Like"))
		}
	}
	return out, err
}

// truth returns the value "true" or "false", which may be written with or without quotes.
func (c condition) truth() (string, error) {
	if all := c.values.items(); len(all) == 1 {
		if text := strings.ToLower(strings.Trim(string(all[0]), `"`)); text == "true" || text == "false" {
			return text, nil
		}
	}
	return "", malformedError(c.key, "must be true or false")
}

// network returns an address or a network in CIDR notation.
func (c condition) network(text string) (string, error) {
	network, _ := netip.ParsePrefix(text) // invalid on error
	if addr, err := netip.ParseAddr(text); err == nil {
		network = netip.PrefixFrom(addr, addr.BitLen())
	}
	if !network.IsValid() || network.Addr().Is4In6() {
		return "", malformedError(c.key, text+" must be an address or a network, such as 192.0.2.0/24 or 2001:db8::/32")
	}
	return network.Masked().String(), nil
}
