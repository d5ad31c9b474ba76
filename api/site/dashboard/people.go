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
	return d.s.Objects.Enter(v.R.Context(), v.Caller, v.Params.ByName("name"))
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
		if g.Account == v.Caller.Account && g.Actions&meta.ActionList != 0 && isBelow && isNew {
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

// MemberTerms keeps an older page from changing the role of a member who was removed since. `who` is an account's id,
// or a group as in [objects.Service.Share].
func (p settingsPage) MemberTerms(who string) forms.Terms { return memberTerms(p.People, who) }

func memberTerms(people []objects.Participant, who string) forms.Terms {
	statement := "This person or group is not a member any more"
	if member, found := findMember(people, who); found {
		statement = member.Who() + " is a member"
	}
	return forms.Terms{{Name: "member", Statement: statement}}
}

// checkMember checks the terms of a member's form. A removed member has no form that the user could submit again.
func checkMember(v *forms.Visit, people []objects.Participant) error {
	who := v.Field("who")
	err := v.Check(memberTerms(people, who))
	if _, found := findMember(people, who); err == nil || found {
		return err
	}
	return &storage.Error{
		Op: "dashboard.checkMember", Kind: storage.KindConflict,
		Text: "Nothing was changed, because this person or group is not a member any more. To give them access, add them again",
	}
}

func findMember(people []objects.Participant, who string) (objects.Participant, bool) {
	for _, p := range people {
		if isMember := p.Role != objects.RoleOwner && p.Role != objects.RolePolicy; isMember && (p.ID == who || p.Who() == who) {
			return p, true
		}
	}
	return objects.Participant{}, false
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

	b, err := d.enterShownBucket(v)
	if err != nil {
		return err
	}
	before, err := d.s.Objects.People(v.R.Context(), v.Caller, b.Name)
	if err != nil {
		return err
	}
	if err := checkMember(v, before); err != nil {
		return err
	}

	if err := d.s.Objects.Share(v.R.Context(), v.Caller, b.Name, changes); err != nil {
		return err
	}
	return d.reportNewRoles(v, b.Name, role, before)
}

// reportNewRoles ends a form with the names of the members who have got a role that they did not have before.
func (d *Dashboard) reportNewRoles(v *forms.Visit, bucket string, role meta.MemberRole, before []objects.Participant) error {
	rights := "read " + bucket
	if role == meta.Writer {
		rights = "read, upload and delete files in " + bucket
	}

	after, err := d.s.Objects.People(v.R.Context(), v.Caller, bucket)
	if err != nil {
		return v.Done("The members that you named can " + rights) // the change was made
	}

	var changed []string
	for _, p := range after {
		if was, _ := findMember(before, p.Who()); p.Role == role.String() && was.Role != p.Role {
			changed = append(changed, p.Who())
		}
	}
	if len(changed) == 0 {
		return v.Unchanged("The members that you named could already " + rights)
	}
	return v.Done(strings.Join(changed, ", ") + " can now " + rights)
}

func (d *Dashboard) removeMember(v *forms.Visit) error {
	name, who := v.Params.ByName("name"), v.Field("who")
	people, err := d.s.Objects.People(v.R.Context(), v.Caller, name)
	if err != nil {
		return err
	}
	member, found := findMember(people, who)
	if !found {
		return v.Unchanged("This person or group is not a member of " + name + " any more")
	}

	if err := d.s.Objects.Share(v.R.Context(), v.Caller, name, []objects.MemberChange{{Who: who}}); err != nil {
		return err
	}

	outcome := "Removed " + member.Who() + " from the members of " + name
	mayGiveAccess := func(p objects.Participant) bool {
		return p.Role == objects.RolePolicy || p.Group != "" && p.Who() != who
	}
	if slices.ContainsFunc(people, mayGiveAccess) {
		outcome += ". Any access through a group or the bucket policy remains"
	}
	return v.Done(outcome)
}

func (d *Dashboard) leaveBucket(v *forms.Visit) error {
	name := v.Params.ByName("name")
	if err := d.s.Objects.Leave(v.R.Context(), v.Caller, name); err != nil {
		return err
	}

	v.Next = site.DashboardPath + "/buckets"
	if _, err := d.enterBucket(v); err == nil {
		return v.Done("You have left " + name + ", but a group or its policy still gives you access")
	}
	return v.Done("You have left " + name)
}
