//go:build !quick

package node_test

import (
	"testing"

	"ringbin/api"
	"ringbin/node"
	"ringbin/node/service/objects"
)

// TestPublicObjectTakedown checks that the operator takes down an object, with parts or
// without, by its public URL.
func TestPublicObjectTakedown(t *testing.T) {
	t.Parallel()
	r := binRigOf(t, openEdited(t, 1, func(c *node.Config) { c.S3Domain = "s3.test" }))
	s := r.s(0)
	api.New(s) // its router reads the links
	k := newObjectKey(t, r)
	k.fill(t, s)
	if err := k.put(t, s, objects.Write{Bucket: "one", Key: "a/index.html"}, "text"); err != nil {
		t.Fatal(err)
	}
	for link, key := range map[string]string{"https://s3.test/one/large?x=1": "large", "http://one.s3.test:8080/a/": "a/index.html"} {
		for _, block := range []bool{true, false} {
			must(s.Abuse.Block(t.Context(), r.op, link, block, "test"))(t)
			_, err := s.Objects.Object(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: "a/index.html"})
			if key == "large" {
				_, _, err = s.Objects.Open(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: key})
			}
			code(t, link, err, map[bool]string{true: "access_denied"}[block])
		}
	}
	_, err := s.Abuse.Block(t.Context(), r.op, "https://one.s3.test/nothing", true, "test")
	code(t, "missing", err, "not_found")
}
