package access

import (
	"net/netip"
	"testing"
)

func TestStatementMatches(t *testing.T) {
	t.Parallel()
	type input struct {
		s Statement
		p Principal
		q Request
	}
	const object, bucket = GetObject | Enter, ListObjects | Enter
	holds := Condition{Key: PrincipalAccount, Values: []string{"ann"}}
	fails := Condition{Key: PrincipalAccount, Values: []string{"bob"}}
	on := func(resources ...string) func(*input) { return func(in *input) { in.s.Resources = resources } }

	for name, row := range map[string]struct {
		change func(*input)
		want   Actions
	}{
		"base":                  {func(*input) {}, object},
		"another account":       {func(in *input) { in.p.Account = "bob" }, 0},
		"anonymous":             {func(in *input) { in.p.Account = "" }, 0},
		"all principals":        {func(in *input) { in.s.Accounts = []string{Everybody} }, object},
		"no principal":          {func(in *input) { in.s.Accounts = nil }, 0},
		"other actions":         {func(in *input) { in.q.Actions = PutObject }, 0},
		"a version":             {func(in *input) { in.q.Version = true }, DeleteObject},
		"another name":          {func(in *input) { in.q.Name = "out/a" }, Enter},
		"a longer bucket":       {func(in *input) { in.q.Bucket = "photos2" }, 0},
		"a shorter bucket":      {func(in *input) { in.q.Bucket = "photo" }, 0},
		"some object":           {func(in *input) { in.q = Request{Actions: All, Bucket: "photos", Extent: SomeObject} }, object},
		"some object elsewhere": {func(in *input) { in.q = Request{Actions: All, Bucket: "videos", Extent: SomeObject} }, 0},
		"no resource":           {on(), 0},
		"the exact name":        {on("photos/in/a"), object},
		"the empty name":        {on("photos/"), 0},
		"the bucket":            {on("photos"), bucket},
		"both resources":        {on("photos", "photos/*"), object | bucket},
		"a wildcard for both":   {on("ph?t*"), object | bucket},
		"all conditions hold":   {func(in *input) { in.s.Conditions = []Condition{holds, holds} }, object},
		"the first one fails":   {func(in *input) { in.s.Conditions = []Condition{fails, holds} }, Enter},
		"the last one fails":    {func(in *input) { in.s.Conditions = []Condition{holds, fails} }, Enter},
	} {
		in := input{p: ann, q: To(All, "photos", "in/a"), s: Statement{
			Accounts: []string{"", "ann"}, Actions: object | bucket, Versions: DeleteObject, Resources: []string{"photos/in/*"},
		}}
		row.change(&in)
		if got := in.s.match(&in.p, &in.q, in.q.Bucket+"/"+in.q.Name, in.q.Actions); got != row.want {
			t.Errorf("%s: %#x, want %#x", name, got, row.want)
		}
	}
}

// effect says which statements a condition satisfies.
type effect struct{ allows, denies bool }

func effectOf(c Condition, p Principal, q Request) effect {
	decide := func(s Statement) Decision {
		s.Conditions = []Condition{c}
		return Decide(p, q, []Layer{layer(BucketLayer, s)})
	}
	return effect{decide(allow(All)).Allowed, decide(deny(All)).Denied}
}

func TestConditions(t *testing.T) {
	t.Parallel()
	// A result is the effect of a condition, and that of its negation.
	type result [2]effect
	var (
		holds      = result{{true, true}, {}}
		fails      = result{{}, {true, true}}
		always     = result{{true, true}, {true, true}}
		onlyDenies = result{{denies: true}, {denies: true}}
		onlyAllows = result{{allows: true}, {allows: true}}
	)
	is := func(k Key, values ...string) Condition { return Condition{Key: k, Values: values} }
	office := is(SourceAddress, "192.0.2.0/24", "2001:db8::/32")
	tls := is(SecureTransport, "true")
	site := is(Referrer, "other", "site/*")
	siteIfExists := Condition{Key: Referrer, Values: site.Values, IfExists: true}
	noSite := Condition{Key: Referrer, Absent: true}
	clusterKey := is(ClusterKeyAlgorithm, "AES256")
	clientKey := is(ClientKeyAlgorithm, "AES256")

	from := func(addr string) Principal {
		return Principal{Facts: Facts{Known: true, Address: netip.MustParseAddr(addr).As16()}}
	}
	via := func(referrer string) Principal { return Principal{Facts: Facts{Known: true, Referrer: referrer}} }
	known := Principal{Facts: Facts{Known: true}}
	anyFacts := Principal{Facts: Facts{Any: true}}
	put := To(PutObject, "photos", "in/")
	list := Request{Actions: ListObjects, Bucket: "photos", Name: "in/", Delimiter: "/"}

	for name, row := range map[string]struct {
		c    Condition
		p    Principal
		q    Request
		want result
	}{
		"address: last inside":     {office, from("192.0.2.255"), put, holds},
		"address: first outside":   {office, from("192.0.3.0"), put, fails},
		"address: second network":  {office, from("2001:db8::1"), put, holds},
		"address: invalid network": {is(SourceAddress, "x"), from("192.0.2.1"), put, fails},
		"address: unknown":         {office, known, put, onlyDenies},
		"address: no facts":        {office, ann, put, onlyDenies},
		"address: any facts":       {office, anyFacts, put, onlyAllows},

		"TLS: used":      {tls, Principal{Facts: Facts{Known: true, Secure: true}}, put, holds},
		"TLS: not used":  {tls, known, put, fails},
		"TLS: no facts":  {tls, ann, put, onlyDenies},
		"TLS: any facts": {tls, anyFacts, put, onlyAllows},

		"referrer: same":      {site, via("site/a"), put, holds},
		"referrer: other":     {site, via("blog/a"), put, fails},
		"referrer: none":      {is(Referrer, "*"), known, put, fails},
		"referrer: no facts":  {site, ann, put, onlyDenies},
		"referrer: any facts": {site, anyFacts, put, onlyAllows},
		"if exists: none":     {siteIfExists, known, put, always},
		"if exists: same":     {siteIfExists, via("site/a"), put, holds},
		"if exists: other":    {siteIfExists, via("blog/a"), put, fails},
		"absent: none":        {noSite, known, put, holds},
		"absent: sent":        {noSite, via("site/a"), put, fails},

		"account: same":        {is(PrincipalAccount, "ann"), ann, put, holds},
		"account: other":       {is(PrincipalAccount, "bob"), ann, put, fails},
		"account: anonymous":   {is(PrincipalAccount, "anonymous"), known, put, holds},
		"account: any facts":   {is(PrincipalAccount, "ann"), anyFacts, put, fails},
		"account: early check": {is(PrincipalAccount, "bob"), ann, put.With(NotChosen), fails},

		"prefix: same":          {is(Prefix, "in/*"), ann, list, holds},
		"prefix: other":         {is(Prefix, "out/*"), ann, list, fails},
		"prefix: empty":         {is(Prefix, ""), ann, To(ListVersions, "photos", ""), holds},
		"prefix: no listing":    {is(Prefix, "*"), ann, put, fails},
		"delimiter: same":       {is(Delimiter, "/"), ann, list, holds},
		"delimiter: other":      {is(Delimiter, ""), ann, list, fails},
		"delimiter: no listing": {is(Delimiter, "*"), ann, put, fails},
		"delimiter: locating":   {is(Delimiter, "/"), ann, list.For(GetLocation), holds},
		"delimiter: no use":     {is(Delimiter, "/"), ann, list.For(GetLifecycle), fails},
		"prefix: only locating": {is(Prefix, ""), ann, To(GetLocation, "photos", ""), fails},

		"SSE-S3: used":        {clusterKey, ann, put.With(ClusterKey), holds},
		"SSE-S3: SSE-C":       {clusterKey, ann, put.With(ClientKey), fails},
		"SSE-S3: plain":       {clusterKey, ann, put, fails},
		"SSE-S3: early check": {clusterKey, ann, put.With(NotChosen), onlyAllows},
		"SSE-C: used":         {clientKey, ann, put.With(ClientKey), holds},
		"SSE-C: SSE-S3":       {clientKey, ann, put.With(ClusterKey), fails},
		"SSE-C: early check":  {clientKey, ann, put.With(NotChosen), onlyAllows},
	} {
		negated := row.c
		negated.Negated = true
		got := result{effectOf(row.c, row.p, row.q), effectOf(negated, row.p, row.q)}
		if got != row.want {
			t.Errorf("%s: %+v, want %+v", name, got, row.want)
		}
	}
}

func TestPolicyPredicates(t *testing.T) {
	t.Parallel()
	protects := Policy{{Deny: true, Resources: []string{"b/in/*"}}}
	opens := Policy{{Resources: []string{"b/in/*"}}}
	tests := func(k Key) Policy { return Policy{{}, {Conditions: []Condition{{Key: Prefix}, {Key: k}}}} }

	for name, row := range map[string]struct{ got, want bool }{
		"public":                {allow(All).IsPublic(), true},
		"public: a Deny":        {deny(All).IsPublic(), false},
		"public: one account":   {Statement{Accounts: []string{"ann"}}.IsPublic(), false},
		"only denies":           {protects.OnlyDenies(), true},
		"only denies: empty":    {Policy{}.OnlyDenies(), false},
		"only denies: an Allow": {Policy{deny(All), allow(All)}.OnlyDenies(), false},
		"only first":            {protects.DeniesOnlyFirst("b/in/a", "b/out"), true},
		"only first: both":      {protects.DeniesOnlyFirst("b/in/a", "b/in/b"), false},
		"only first: neither":   {protects.DeniesOnlyFirst("b/a", "b/out"), false},
		"only first: an Allow":  {opens.DeniesOnlyFirst("b/in/a", "b/out"), false},
		"facts":                 {tests(SourceAddress).TestsFacts(), true},
		"facts: other keys":     {tests(Delimiter).TestsFacts(), false},
	} {
		if row.got != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

func TestKeyIDMatchesOnlyItself(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{KeyID, "*" + KeyID, "*" + KeyID + "*"} {
		template := Policy{{Resources: []string{pattern}, Conditions: []Condition{{Values: []string{pattern}}}}}
		template.ForKey("other") // must leave the template unchanged
		s := template.ForKey("a*?")[0]

		for name, want := range map[string]bool{"a*?": true, "ab?": false, "a*b": false, "a?*": false, "other": false} {
			if matchPattern(s.Resources[0], name) != want || matchPattern(s.Conditions[0].Values[0], name) != want {
				t.Errorf("pattern %q and name %q: want %t", pattern, name, want)
			}
		}
	}
}

func TestNamedActions(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string][2]Actions{
		"s3:DeleteObject":        {DeleteObject, 0},
		"s3:DeleteObjectVersion": {0, DeleteObject},
		"S3:getobject":           {GetObject | GetAttributes, 0},
		"s3:GetObjectAttributes": {GetAttributes, 0},
		"s3:PutObject":           {PutObject, 0},
		"s3:ListBucket*":         {List | HeadBucket, 0},
		"s3:Get":                 {},
	} {
		if actions, versions := Named(pattern); [2]Actions{actions, versions} != want {
			t.Errorf("%s: %#x and %#x, want %#x", pattern, actions, versions, want)
		}
	}
}
