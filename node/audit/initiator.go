package audit

import "ringbin/storage/meta"

// Initiator returns the operator or administrator who sends a command in this request, or nil for any other client.
// An administrator account counts only while it manages tokens; in all else it is an ordinary user.
//
// The caller must put the result into the command's header, because [Trail.Changes] then leaves the edits to Apply.
func (t *Trail) Initiator(cmd meta.Command) *meta.Initiator {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	by := meta.Initiator{Credential: t.who.Key, Person: t.who.Person}
	switch {
	case !t.authenticated || t.who.Failure != "":
		return nil
	case t.who.Account == Operator:
	case t.who.Administrator && meta.IsAdministrative(cmd):
		by.Account = t.who.Account
	default:
		return nil
	}
	t.hasInitiator = true
	return &by
}

// HasInitiator reports whether [Trail.Initiator] has named somebody for a command of the request.
func (t *Trail) HasInitiator() bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hasInitiator
}
