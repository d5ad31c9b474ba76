package meta

import "ringbin/storage/access"

// A bucket or a folder can be published after it was cleared out. So a displaced object remembers whether it was public,
// and never returns to a wider audience.

// audience says which anonymous clients can read an object. Its values are stored, and a higher one is wider.
type audience uint8

const (
	audienceUnknown audience = iota // the object was displaced below Level8
	audienceNone
	audienceSome // it depends on the client's connection, or on the node's S3 domain
	audienceAll
)

// audienceOf returns the audience that a current object of this name and ACL has in b. Apply calls it for each displaced
// object, so it evaluates a policy only if that can change the result.
func (b *Bucket) audienceOf(name string, acl ObjectProperties) audience {
	if acl.Access != AccessPublic && !b.HasPublicAccess() {
		return audienceNone
	}

	anonymous := Client{Rights: unrestricted}
	read := access.To(access.GetObject, b.Name, name)
	anywhere := b.WithoutDomain()
	if anonymous.DecideRead(&anywhere, Object{Properties: acl.WithoutDomain()}, read).Allowed {
		return audienceAll
	}

	anonymous.Facts.Any = true
	if anonymous.DecideRead(b, Object{Properties: acl}, read).Allowed {
		return audienceSome
	}
	return audienceNone
}

// PolicyPublishesMore reports whether the policy of b shows an object to more anonymous clients than that of `past`.
func (b *Bucket) PolicyPublishesMore(past *Bucket, name string) bool {
	private := ObjectProperties{Access: AccessPrivate}
	return b.audienceOf(name, private) > past.audienceOf(name, private)
}

// knownAudience returns the audience that the object certainly had when it was displaced. In an older record, only its own
// ACL shows that, because the bucket does not know since when it is public.
func (d displacedObject) knownAudience(old Object) audience {
	switch {
	case d.Audience != audienceUnknown:
		return d.Audience
	case old.Properties.Access == AccessPublic:
		return audienceAll
	}
	return audienceNone
}

// keepAudience changes the plan for the object `old` if its bucket would now show it to more than the audience `had`.
func (p *Restoration) keepAudience(b *Bucket, old Object, had audience) {
	mayReturn := p.Prospect == Restorable || p.Prospect == Newer
	if !mayReturn || b.audienceOf(p.Name, old.restoredProperties(p.StaysPrivate)) <= had {
		return
	}

	if b.audienceOf(p.Name, ObjectProperties{Access: AccessPrivate}) > had {
		p.Prospect = WouldPublish
		return
	}
	p.StaysPrivate = true
}
