package access

import (
	"strings"
	"testing"
)

var ann = Principal{Account: "ann"}

// allow returns statement 1, which allows all principals some actions on all resources.
func allow(actions Actions) Statement {
	return Statement{Number: 1, Accounts: []string{Everybody}, Actions: actions, Resources: []string{"*"}}
}

// deny is like allow, and returns statement 2.
func deny(actions Actions) Statement {
	s := allow(actions)
	s.Number = 2
	s.Deny = true
	return s
}

func layer(kind LayerKind, statements ...Statement) Layer {
	return Layer{Kind: kind, Policy: statements}
}

func TestDecide(t *testing.T) {
	t.Parallel()
	const get, put, both = GetObject, PutObject, GetObject | PutObject
	type layers = []Layer
	key := func(s ...Statement) Layer { return layer(KeyLayer, s...) }
	bucket := func(s ...Statement) Layer { return layer(BucketLayer, s...) }
	allowed := func(a Actions) Decision { return Decision{Allowed: true, Actions: a, Layer: BucketLayer, Statement: 1} }
	refused := func(a Actions, by LayerKind) Decision { return Decision{Actions: a, Layer: by} }
	denied := func(a Actions, by LayerKind) Decision {
		return Decision{Denied: true, Actions: a, Layer: by, Statement: 2}
	}
	scopes := Layer{Kind: ScopeLayer, Rights: []Right{{Actions: get}, {Actions: put}}}
	byPath := allow(get)
	byPath.Resources = []string{"photos/a"}

	for name, row := range map[string]struct {
		layers layers
		want   Decision
	}{
		"all layers allow":           {layers{key(allow(All)), bucket(allow(All))}, allowed(both)},
		"no layer":                   {nil, Decision{}},
		"only an absent layer":       {layers{{}}, Decision{}},
		"an absent layer has no say": {layers{{}, bucket(allow(All)), {}}, allowed(both)},
		"the first allows nothing":   {layers{key(), bucket(allow(All))}, refused(both, KeyLayer)},
		"the last allows nothing":    {layers{key(allow(All)), bucket()}, refused(both, BucketLayer)},
		"the first narrows":          {layers{key(allow(get)), bucket(allow(All))}, allowed(get)},
		"the last narrows":           {layers{key(allow(All)), bucket(allow(put))}, allowed(put)},
		"each allows another action": {layers{key(allow(get)), bucket(allow(put))}, refused(get, BucketLayer)},
		"statements add up":          {layers{bucket(allow(get), allow(put))}, allowed(both)},
		"rights add up":              {layers{scopes, bucket(allow(All))}, allowed(both)},
		"an Allow for the path":      {layers{scopes, bucket(byPath)}, allowed(get)},
		"a Deny after an Allow":      {layers{bucket(allow(All), deny(All))}, denied(both, BucketLayer)},
		"a Deny in the first":        {layers{key(deny(All), allow(All)), bucket(allow(All))}, denied(both, KeyLayer)},
		"a Deny outranks a refusal":  {layers{key(), bucket(deny(All))}, denied(both, BucketLayer)},
		"a Deny of one action":       {layers{bucket(allow(All), deny(put))}, allowed(get)},
		"a Deny of the allowed one":  {layers{bucket(allow(put), deny(put))}, refused(get, BucketLayer)},
		"each denies another action": {layers{key(deny(get)), bucket(deny(put))}, denied(put, BucketLayer)},
	} {
		if got := Decide(ann, To(both, "photos", "a"), row.layers); got != row.want {
			t.Errorf("%s: %+v, want %+v", name, got, row.want)
		}
	}
}

func TestActionsOnWhichALayerHasNoSay(t *testing.T) {
	t.Parallel()
	const ofScopes = Replace | Remove | Backdate
	const internal = ofScopes | Own | Inspect | OverwriteNull | PublishNew | PublishExisting | Lock
	system := Principal{System: true}

	for _, row := range []struct {
		kind   LayerKind
		who    Principal
		extent Extent
		want   Actions
	}{
		{ScopeLayer, ann, OneName, 0},
		{ScopeLayer, system, OneName, 0},
		{ScopeLayer, ann, Anywhere, 0},
		{BucketLayer, ann, OneName, ofScopes},
		{BucketLayer, ann, SomeObject, ofScopes},
		{BucketLayer, system, OneName, All},
		{BucketLayer, ann, Anywhere, All},
		{KeyLayer, ann, OneName, internal},
		{KeyLayer, system, OneName, internal},
		{KeyLayer, ann, Anywhere, All},
		{SessionLayer, ann, OneName, internal},
		{ParentLayer, ann, OneName, internal},
	} {
		q := Request{Actions: All, Bucket: "photos", Name: "a", Extent: row.extent}
		for _, l := range []Layer{layer(row.kind), layer(row.kind, deny(All))} {
			d := Decide(row.who, q, []Layer{l})
			if d.Allowed != (row.want != 0) || d.Allowed && d.Actions != row.want {
				t.Errorf("%+v with %d statements: %+v", row, len(l.Policy), d)
			}
		}
	}
}

func TestRightToUploadCoversOwnUpload(t *testing.T) {
	t.Parallel()
	uploads := layer(KeyLayer, allow(PutObject))
	for name, row := range map[string]struct {
		action Actions
		own    bool
		layer  Layer
		want   bool
	}{
		"abort":                {AbortUpload, true, uploads, true},
		"list the parts":       {ListParts, true, uploads, true},
		"another action":       {DeleteObject, true, uploads, false},
		"another key's upload": {AbortUpload, false, uploads, false},
		"no right to upload":   {AbortUpload, true, layer(KeyLayer, allow(GetObject)), false},
		"a Deny":               {AbortUpload, true, layer(KeyLayer, allow(PutObject), deny(AbortUpload)), false},
		"not in scopes":        {ListParts, true, Layer{Kind: ScopeLayer, Rights: []Right{{Actions: PutObject}}}, false},
	} {
		q := Request{Actions: row.action, Bucket: "photos", Name: "a", OwnUpload: row.own}
		if d := Decide(ann, q, []Layer{row.layer}); d.Allowed != row.want {
			t.Errorf("%s: %+v", name, d)
		}
	}
	if d := Decide(ann, To(PutObject|AbortUpload, "photos", "a"), []Layer{uploads}); d.Actions != PutObject {
		t.Errorf("upload or abort another key's upload: %+v", d)
	}
}

func TestRefusedByPolicy(t *testing.T) {
	t.Parallel()
	for d, want := range map[Decision]bool{
		{Layer: KeyLayer}:                  true,
		{Layer: SessionLayer}:              true,
		{Layer: ParentLayer}:               true,
		{Layer: KeyLayer, Allowed: true}:   false,
		{Layer: ScopeLayer}:                false,
		{Layer: BucketLayer}:               false,
		{Layer: BucketLayer, Denied: true}: true,
	} {
		if d.RefusedByPolicy() != want {
			t.Errorf("%+v: want %t", d, want)
		}
	}
}

func TestRightMatches(t *testing.T) {
	t.Parallel()
	const outside = ListBuckets | PublishNew | PublishExisting | Lock | Backdate
	const inBucket = outside | CreateBucket | Enter | Locate | GetVersioning
	for name, row := range map[string]struct {
		names             Names
		text, within, key string
		want              Actions
	}{
		"no restriction":       {WithPrefix, "", "", "in/a", All},
		"its bucket":           {WithPrefix, "", "photos", "in/a", All},
		"a shorter bucket":     {WithPrefix, "", "photo", "in/a", outside},
		"a longer bucket":      {WithPrefix, "", "photos2", "in/a", outside},
		"its second place":     {WithPrefix, "", "photos/out/ photos/in/", "in/a", All},
		"outside its place":    {WithPrefix, "", "photos/in/", "x/in/a", inBucket},
		"its prefix elsewhere": {WithPrefix, "", "other/in/", "in/a", outside},
		"its prefix":           {WithPrefix, "in/", "", "in/a", All},
		"another prefix":       {WithPrefix, "in/", "", "x/in/a", inBucket},
		"its name":             {Exactly, "in/a", "", "in/a", All},
		"a longer name":        {Exactly, "in/a", "", "in/ab", inBucket},
		"its pattern":          {Matching, "*/a", "", "in/a", All},
		"another pattern":      {Matching, "*/b", "", "in/a", inBucket},
		"an escape":            {Matching, Quote("*"), "", "*", inBucket},
		"a lock file":          {LockFiles, "", "", "locks/a", All},
		"a nested lock file":   {LockFiles, "", "", "in/locks/a", All},
		"below the lock files": {LockFiles, "", "", "in/locks/x/a", inBucket},
		"a similar folder":     {LockFiles, "", "", "blocks/a", inBucket},
		"the whole bucket":     {WholeBucket, "", "photos", "in/a", All},
		"a part of the bucket": {WholeBucket, "", "photos/in/", "in/a", 0},
		"unknown names":        {WholeBucket + 1, "", "", "in/a", inBucket},
	} {
		r := Right{Actions: All, Names: row.names, Text: row.text, Within: strings.Fields(row.within)}
		q := To(All, "photos", row.key)
		if got := r.match(&q); got != row.want {
			t.Errorf("%s: %#x, want %#x", name, got, row.want)
		}
		if got := r.match(new(q.OfVersion("v"))); got != 0 {
			t.Errorf("%s, for a version: %#x", name, got)
		}
		if got := r.match(&Request{Extent: Anywhere}); got != All {
			t.Errorf("%s, anywhere: %#x", name, got)
		}
	}
}
