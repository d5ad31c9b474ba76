package audit

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// Values of Target.Access, besides the roles of members.
const (
	accessNone   = "none"
	accessOwner  = "owner"
	accessMember = "member" // of a group
	accessPolicy = "policy" // whatever the bucket policy allows
)

type changeOfAccess struct{ principal, access string }

// addChangesOfAccess records the target once for each change, or just once if there is none.
func (t *Trail) addChangesOfAccess(target audited.Target, changes []changeOfAccess) {
	if len(changes) == 0 {
		t.Add(target)
	}
	for _, c := range changes {
		target.Principal, target.Access = c.principal, c.access
		t.Add(target)
	}
}

// AddCompletion records the object that a multipart upload has written, because its command names only the upload.
func (t *Trail) AddCompletion(n audited.Name, p meta.ObjectProperties, err error) {
	target := audited.Target{Action: audited.Write, Kind: audited.Object, Name: n, Error: ErrorCode(err)}
	t.addChangesOfAccess(target, changesOfAccess(meta.PutObject{Properties: p}, meta.Result{}))
}

// AddFormerPrincipals records those whom the policy of b allowed something, and whom its replacement omits.
func (t *Trail) AddFormerPrincipals(b meta.Bucket, replacement meta.SetBucketText) {
	left := principalsOf(replacement.Grants, replacement.Policy)
	for _, principal := range principalsOf(b.Grants, b.Policy) {
		if !slices.Contains(left, principal) {
			t.Add(audited.Target{Action: audited.Update, Kind: audited.Bucket, Name: audited.Name{Bucket: b.Name}, Setting: meta.TextPolicy, Principal: principal, Access: accessNone})
		}
	}
}

// principalsOf returns those whom a bucket policy allows something.
func principalsOf(grants []meta.Grant, p access.Policy) []string {
	b := meta.Bucket{Grants: grants, Policy: p}
	if b.HasPublicPolicy() {
		return append(b.Guests(), access.Everybody)
	}
	return b.Guests()
}

func changesOfAccess(cmd meta.Command, res meta.Result) (all []changeOfAccess) {
	add := func(level string, principals ...string) {
		for _, principal := range principals {
			all = append(all, changeOfAccess{principal, level})
		}
	}

	switch c := cmd.(type) {
	case meta.SetMembers:
		for _, m := range c.Members {
			add(cmp.Or(m.Role.String(), accessNone), cmp.Or(m.Account, "group:"+m.Group))
		}
	case meta.ChangeGroup:
		add(accessNone, c.Remove...)
		add(accessMember, c.Add...)
	case meta.TransferBucket:
		add(accessOwner, c.To)
		if b, _ := res.Value.(meta.Bucket); b.Transfer != nil {
			add(accessNone, b.Transfer.From)
		}
	case meta.SetBucketText:
		add(accessPolicy, principalsOf(c.Grants, c.Policy)...)
	default:
		if public := publicACLOf(cmd); public != nil && *public {
			add(meta.Reader.String(), access.Everybody)
		} else if public != nil {
			add(accessNone, access.Everybody)
		}
	}
	return all
}

// publicACLOf returns whether a command makes its bucket or object public or private, or nil if it does neither.
func publicACLOf(cmd meta.Command) *bool {
	isPublic := false
	switch c := cmd.(type) {
	case meta.UpdateBucket:
		return c.Public
	case meta.UpdateObject:
		if c.Access != nil {
			return new(*c.Access == meta.AccessPublic)
		}
	case meta.CreateBucket:
		isPublic = c.Public
	case meta.PutObject:
		isPublic = c.Properties.Access == meta.AccessPublic
	case meta.CopyObject:
		isPublic = c.Properties.Access == meta.AccessPublic
	}

	if !isPublic {
		return nil
	}
	return &isPublic
}

// settingOf returns the names of the settings that a command changes, separated by commas.
func settingOf(cmd meta.Command) string {
	switch c := cmd.(type) {
	case meta.SetMembers:
		return "members"
	case meta.TransferBucket:
		return accessOwner
	case meta.SetBucketText:
		return c.Kind
	case meta.SetKeyPolicy:
		return meta.TextPolicy
	case meta.SetBucketQuota:
		return "quota"
	case meta.SetBucketUndo:
		return "undo"
	case meta.UpdateBucket:
		return namesOf(map[string]bool{
			"acl": c.Public != nil, "encryption": c.Encryption != nil, "lifecycle": c.Rules != nil, "object_lock": c.Lock != nil,
			"ownership": c.Ownership != nil, "public_access_block": c.Block != nil, "versioning": c.Versioning != nil,
		})
	case meta.UpdateObject:
		return namesOf(map[string]bool{"acl": c.Access != nil, "legal_hold": c.Hold != nil, "retention": c.Retention != nil, "tags": c.Tags != nil})
	}
	return ""
}

func namesOf(changed map[string]bool) string {
	var names []string
	for name, isChanged := range changed {
		if isChanged {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}
