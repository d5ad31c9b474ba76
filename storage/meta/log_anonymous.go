package meta

// AllowsAnonymous reports whether a command may be proposed for a caller without credentials. Apply cannot decide
// that, because such a caller has the same empty [Actor] as the operator and the cluster.
func AllowsAnonymous(c Command) bool {
	s := commandSpec(c)
	if s == nil || !s.anonymous {
		return false
	}
	p, hasPrivilegedForm := c.(privileged)
	return !hasPrivilegedForm || !p.needsCredentials()
}

// allowAnonymous declares that an anonymous caller may send a command. The service must check what else entitles
// the caller, such as a delete key.
func (s *spec) allowAnonymous() *spec {
	s.anonymous = true
	return s
}

// privileged is a command that allows anonymous callers, but has fields that only an owner or the operator may set.
type privileged interface{ needsCredentials() bool }

func (c CreatePaste) needsCredentials() bool  { return c.Account != anonymous || c.Imported }
func (c RequestLogin) needsCredentials() bool { return c.Account != "" }
func (c UpdateBin) needsCredentials() bool    { return !c.Keyless || c.Master }
