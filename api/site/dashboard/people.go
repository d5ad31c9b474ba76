package dashboard

import (
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/mailbox"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// enterBucket returns the bucket of a page that its members and guests can open too.
func (d *Dashboard) enterBucket(v *forms.Visit) (objects.Reached, error) {
	return objects.Enter(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"))
}

// HasSize reports whether the visitor may know how much the bucket contains.
func (b bucket) HasSize() bool { return b.Role != objects.RolePolicy }

// controls lists the forms that a page offers. Each request is still decided on its own.
type controls struct {
	MayUpload, MayDelete, MayErase, MayListVersions bool

	UndoMillis int64 // for how long a deletion in the bucket can be undone; 0: it is final
}

// controlsIn returns what the visitor may do in a folder. The owner gets all forms, whose refusals name any Deny.
func controlsIn(v *forms.Visit, b objects.Reached, folder string) controls {
	may := func(actions access.Actions, version string) bool {
		q := access.To(actions, b.Name, folder).OfVersion(version).With(access.NotChosen)
		return b.IsOwn() || v.Caller.Client().Decide(&b.Bucket, q).Allowed
	}
	c := controls{
		MayUpload: may(access.PutObject, ""), MayDelete: may(access.DeleteObject, ""),
		MayErase: may(access.DeleteObject, meta.VersionNull), MayListVersions: may(access.ListVersions, ""),
	}
	if !b.Undo.Off {
		c.UndoMillis = v.UndoMillis
	}
	return c
}

// listableFolders returns the folders below one that a guest cannot list, which the policy's grants let it list.
func listableFolders(v *forms.Visit, b meta.Bucket, above string) (all []objects.Entry) {
	for _, g := range b.Grants {
		isBelow := g.Prefix != above && strings.HasPrefix(g.Prefix, above) && strings.HasSuffix(g.Prefix, "/")
		isNew := !slices.ContainsFunc(all, func(e objects.Entry) bool { return e.Key == g.Prefix })
		if g.Account == v.Caller.Account && g.Acts&meta.ActionList != 0 && isBelow && isNew {
			all = append(all, objects.Entry{Object: objects.Object{Bucket: b.Name, Key: g.Prefix}})
		}
	}
	return all
}

// checkNotShared keeps others than the owner from removing a folder that the policy shares. They cannot revoke that, so
// it would apply to the next folder of the name.
func checkNotShared(b meta.Bucket, folders []string) error {
	for _, name := range folders {
		if slices.ContainsFunc(b.Grants, func(g meta.Grant) bool { return strings.HasPrefix(g.Prefix, name) }) {
			return &storage.Error{
				Op: "dashboard.checkNotShared", Kind: storage.KindConflict, Text: "The bucket policy shares files in " + name + ", so only the owner can move or delete this folder",
			}
		}
	}
	return nil
}

// addMembers gives a role to the people in the field "who", which may be a list.
func (d *Dashboard) addMembers(v *forms.Visit) error {
	role := map[string]meta.MemberRole{"read": meta.Reader, "write": meta.Writer}[v.Field("role")]
	var changes []objects.MemberChange
	for _, who := range mailbox.Split(v.Field("who")) {
		changes = append(changes, objects.MemberChange{Who: who, Role: role})
	}
	if role == meta.NoRole || len(changes) == 0 {
		return invalidFormError("Enter an email address or group:NAME, and choose the access", nil)
	}
	return objects.Share(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"), changes)
}

func (d *Dashboard) removeMember(v *forms.Visit) error {
	return objects.Share(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"), []objects.MemberChange{{Who: v.Field("who")}})
}

func (d *Dashboard) leaveBucket(v *forms.Visit) error {
	v.Next = site.DashboardPath + "/buckets"
	return objects.Leave(v.R.Context(), d.s.Objects, v.Caller, v.Params.ByName("name"))
}
