package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func (d *dialect) importKey(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	k, err := readKeyImport(r)
	var outcome accounts.ImportOutcome
	if err == nil {
		outcome, err = d.s.Accounts.ImportKey(r.Context(), c, p.ByName("id"), k)
	}
	if err != nil {
		return policy.Describe(err)
	}
	web.RecordOf(r).Unchanged = k.DryRun || outcome == accounts.KeyUnchanged
	return rest.RespondJSON(w, http.StatusOK, map[string]accounts.ImportOutcome{"outcome": outcome})
}

func (d *dialect) rotateImportedKey(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	secret := rest.ValueOr(in.StringMember("secret"), "")
	if err := rest.OnlyMembers("admin.rotateImportedKey", in, "secret"); err != nil {
		return err
	}

	if err := d.s.Accounts.RotateImportedKey(r.Context(), c, p.ByName("id"), p.ByName("key"), secret); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]accounts.ImportOutcome{"outcome": accounts.KeyUpdated})
}

func readKeyImport(r *http.Request) (k accounts.KeyImport, err error) {
	const op = "admin.readKeyImport"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return k, err
	}
	text := func(name string) string { return rest.ValueOr(in.StringMember(name), "") }
	flag := func(name string) bool { return rest.ValueOr(in.BoolMember(name), false) }
	k.AccessKey, k.Secret, k.Name, k.Parent = text("access_key"), text("secret"), text("name"), text("parent")
	k.NoTemporary, k.Suspend, k.DryRun = flag("no_temporary_credentials"), flag("suspend"), flag("dry_run")
	if until := text("expires_at"); until != "" {
		at, err := fields.ParseTime(until)
		if k.Expires = at.UnixMilli(); err != nil || k.Expires <= 0 {
			return k, storage.Invalid(op, errcode.InvalidParameter, "expires_at", "a time like 2027-03-14T00:00:00Z")
		}
	}
	err = rest.OnlyMembers(op, in, "access_key", "secret", "name", "policy", "parent", "parent_policy", "expires_at", "no_temporary_credentials", "suspend", "dry_run")
	if err == nil && !k.Suspend {
		k.Policy, err = policy.ForKey(rest.PolicyMember(in, "policy"))
	}
	if err == nil && (k.Parent != "" || in.Has("parent_policy")) {
		k.Inherited, err = policy.ForKey(rest.PolicyMember(in, "parent_policy"))
	}
	return k, err
}
