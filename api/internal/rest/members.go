package rest

import (
	"context"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// PersonJSON is an account or a group that has access to a bucket.
type PersonJSON struct {
	Who       string   `json:"who"`
	Role      string   `json:"role"`
	AccountID string   `json:"account_id,omitempty"`
	Name      string   `json:"name,omitempty"`
	Disabled  bool     `json:"disabled,omitempty"`
	Size      *int64   `json:"group_size,omitempty"`
	Some      []string `json:"group_accounts,omitempty"`
}

func readPeople(ctx context.Context, s *node.Service, c accounts.Caller, bucket string) ([]PersonJSON, error) {
	all, err := s.Objects.People(ctx, c, bucket)
	shown := make([]PersonJSON, len(all))
	for i, p := range all {
		shown[i] = PersonJSON{Who: p.Who(), Role: p.Role, AccountID: p.ID, Name: p.Name, Disabled: p.Disabled}
		if p.Group != "" {
			shown[i].Size = new(p.Size)
		}
		for _, in := range p.Some {
			shown[i].Some = append(shown[i].Some, in.Label())
		}
	}
	return shown, ExplainBucketError(bucket, err)
}

// HandleMembers adds the routes for the members of the buckets below a path. `guard` authenticates the owner or the operator.
func HandleMembers(rt *web.Router, s *node.Service, buckets string, guard func(CallerHandler) web.Handler) {
	show := func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
		all, err := readPeople(r.Context(), s, c, p.ByName("name"))
		if err != nil {
			return err
		}
		return RespondJSON(w, http.StatusOK, map[string][]PersonJSON{"people": all})
	}
	change := func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
		changes, err := readMemberChanges(r)
		if err == nil {
			err = s.Objects.Share(r.Context(), c, p.ByName("name"), changes)
		}
		if err != nil {
			return ExplainBucketError(p.ByName("name"), err)
		}
		return show(w, r, p, c)
	}
	rt.Handle(http.MethodGet, buckets+"/:name/members", web.NoBody, guard(show))
	rt.Handle(http.MethodPatch, buckets+"/:name/members", web.SmallBody, guard(change))
}

func readMemberChanges(r *http.Request) (changes []objects.MemberChange, err error) {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return nil, err
	}
	fields := []string{meta.NoRole: "remove", meta.Reader: "read", meta.Writer: "write"}
	for role, field := range fields {
		for _, who := range ValueOr(in.StringListMember(field), nil) {
			changes = append(changes, objects.MemberChange{Who: who, Role: meta.MemberRole(role)})
		}
	}
	return changes, OnlyMembers("rest.readMemberChanges", in, fields...)
}
