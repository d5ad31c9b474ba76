package rest

import (
	"encoding/json"
	"net/http"
	"unicode/utf8"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/api/web/policy"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// HandlePolicies adds the routes for the policies of keys and buckets, below the given paths. `guard` authenticates the
// owner or the operator.
func HandlePolicies(rt *web.Router, s *node.Service, keys, buckets string, guard func(CallerHandler) web.Handler) {
	p := policies{s}
	add := func(path string, h CallerHandler) {
		rt.Handle(http.MethodGet, path, web.NoBody, guard(h))
		rt.Handle(http.MethodPut, path, web.SmallBody, guard(h))
		rt.Handle(http.MethodDelete, path, web.NoBody, guard(h))
	}
	add(keys+"/s3keys/:id/policy", p.serveKey)
	add(buckets+"/:name/policy", p.serveBucket)
	rt.Handle(http.MethodGet, keys+"/explain", web.NoBody, guard(p.explain))
}

type policies struct{ s *node.Service }

type policyJSON struct {
	Policy    *string  `json:"policy"` // null: none
	Scopes    []string `json:"scopes,omitempty"`
	Inherited string   `json:"parent_policy,omitempty"`    // of an imported service account
	Expiring  []string `json:"expiring_buckets,omitempty"` // whose lifecycle rules may delete what the policy protects
	Warnings  []string `json:"warnings,omitempty"`
}

// PolicyMember returns the text of a member that is a policy, or a string that contains one, also as a client has saved it.
func PolicyMember(in *web.Object, name string) []byte {
	var text string
	if raw := in.Members()[name]; !utf8.Valid(raw) || json.Unmarshal(raw, &text) != nil {
		return policy.FromSaved(raw)
	}
	return policy.FromSaved([]byte(text))
}

// withPolicy adds the policy in the request for a new key to k.
func withPolicy(k accounts.NewKey, in *web.Object) (_ accounts.NewKey, err error) {
	if k.API == accounts.APIS3Policy || in.Has("policy") {
		k.Policy, err = policy.ForKey(PolicyMember(in, "policy"))
	}
	if k.API == accounts.APIS3Policy {
		k.API = meta.APIS3
	}
	return k, policy.Describe(err)
}

// changePolicy calls `set` with the parsed body of a PUT, and with the zero value for a DELETE.
func changePolicy[P any](r *http.Request, parse func([]byte) (P, error), set func(P) error) error {
	var p P
	if r.Method == http.MethodDelete {
		return set(p)
	}
	if r.Method != http.MethodPut {
		return nil
	}
	in, err := web.ReadJSONObject(r)
	if err == nil {
		err = OnlyMembers("rest.changePolicy", in, "policy")
	}
	if err == nil {
		p, err = parse(PolicyMember(in, "policy"))
	}
	if err == nil {
		err = set(p)
	}
	return policy.Describe(err)
}

func (p policies) serveKey(w http.ResponseWriter, r *http.Request, params httprouter.Params, c accounts.Caller) error {
	ctx, id := r.Context(), params.ByName("id")
	err := changePolicy(r, policy.ForKey, func(parsed *meta.KeyPolicy) error { return p.s.Accounts.SetKeyPolicy(ctx, c, id, parsed) })
	if err != nil {
		return err
	}
	k, holder, err := p.s.Accounts.S3Key(ctx, c, id)
	if err != nil {
		return err
	}
	out := policyJSON{Scopes: k.Scopes}
	if k.Policy != nil {
		out.Policy, out.Warnings = &k.Policy.Text, policy.Warnings([]byte(k.Policy.Text), "")
	}
	if k.Imported.ParentPolicy() != nil {
		out.Inherited = k.Imported.Inherited.Text
	}
	if out.Expiring, err = p.s.Objects.ExpiringDespite(ctx, holder); err != nil {
		return err
	}
	return RespondJSON(w, http.StatusOK, out)
}

func (p policies) serveBucket(w http.ResponseWriter, r *http.Request, params httprouter.Params, c accounts.Caller) error {
	ctx, name := r.Context(), params.ByName("name")
	_, text, err := p.s.Objects.PolicyOf(ctx, c, name)
	if err == nil {
		parse := func(text []byte) (objects.Policy, error) { return policy.ForBucket(text, name) }
		err = changePolicy(r, parse, func(parsed objects.Policy) error {
			text = parsed.Text
			return p.s.Objects.ReplacePolicy(ctx, c, name, policy.OnAnyHost(parsed, nil), nil)
		})
	}
	if err != nil {
		return ExplainBucketError(name, err)
	}
	return RespondJSON(w, http.StatusOK, policyJSON{Policy: web.OrNull(string(text)), Warnings: policy.Warnings(text, name)})
}
