package meta

import (
	"slices"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The S3 keys that 1.0.0 and earlier have stored need this file, and so do the logs of their requests.
//
// Below Level4, every S3 key that can add objects may also lock and publish them. Level4 reserves both for the scope
// write, and Level5 adds the scopes lock and publish. Keys from before Level4 keep the permission to lock, without a
// change to the scopes that they report. Below Level8, Apply also lets them publish, but no node proposes that.
//
// The state does not record when Level4 began. So the age of the existing keys is known only if the cluster skips that
// level. Otherwise they gain nothing, and their refusals are recorded so that the operator can grant the scopes.

// scopeUpgrade records how the cluster reached Level5. It is zero if the cluster had no S3 API before.
type scopeUpgrade struct {
	Index uint64 `cbor:"1,keyasint"` // of the log entry; see [Key].Index
	From  Level  `cbor:"2,keyasint"`
}

const (
	singleScopeUpgrade  = "scope-upgrade"
	singleScopeRefusals = "scope-refusals"
)

// recordScopeUpgrade must be called before the cluster's level rises to `to`.
func (t *tx) recordScopeUpgrade(to Level) {
	if from := t.level(); from >= Level2 && from < Level5 && to >= Level5 {
		table.Put(t, singletonKey(singleScopeUpgrade), scopeUpgrade{Index: t.index, From: from})
	}
}

// keyRights returns the rights of an S3 key at a cluster level.
func (u scopeUpgrade) keyRights(k Key, level Level) ObjectRights {
	r := k.ObjectRights()
	if k.hasOnlyPolicy() {
		r.Actions = OwnerRights.Actions | ActionBypass
	}

	switch {
	case !r.Allow(ActionAdd):
	case level < Level4:
		r.Actions |= ActionRetain | ActionPublish
	case u.isFromBeforeLevel4(k):
		r.Actions |= ActionRetain
	}
	return r
}

// keyRights returns the rights with which Apply decides the commands of an S3 key.
func (t *tx) keyRights(k Key) ObjectRights {
	u := t.cache.scopeUpgrade
	r := u.keyRights(k, t.level())
	if t.level() < Level8 && r.Allow(ActionAdd) && u.isFromBeforeLevel4(k) {
		r.Actions |= ActionPublish
	}
	return r
}

func (u scopeUpgrade) isFromBeforeLevel4(k Key) bool { return k.Index <= u.Index && u.From < Level4 }

// mayHaveLostScopes reports whether the refusals of k are recorded at a cluster level, because it may be from before Level4.
func (u scopeUpgrade) mayHaveLostScopes(k Key, level Level) bool {
	return k.Index <= u.Index && (u.From == Level4 || level >= Level8)
}

// KeyRights returns the rights of an S3 key: those of its scopes, and those that it keeps from before Level4.
func (f *FSM) KeyRights(k Key) ObjectRights {
	c := f.state.Load()
	return c.scopeUpgrade.keyRights(k, c.level)
}

// isGrantable reports whether a scope can be added to an existing key.
func isGrantable(scope string) bool { return scope == S3Lock || scope == S3Publish }

// CheckGrantable returns KindInvalid (invalid_parameter) unless the scopes can be added to an existing key.
func CheckGrantable(scopes []string) error {
	if len(scopes) == 1 && isGrantable(scopes[0]) || len(scopes) == 2 && slices.Contains(scopes, S3Lock) && slices.Contains(scopes, S3Publish) {
		return nil
	}
	return storage.Invalid("", errcode.InvalidParameter, "scopes", "lock, publish or both")
}

func withScopes(scopes, more []string) []string {
	return slices.Concat(scopes, withoutScopes(more, scopes))
}

// withoutScopes returns those of `scopes` that are not in `others`.
func withoutScopes(scopes, others []string) []string {
	return slices.DeleteFunc(slices.Clone(scopes), func(s string) bool { return slices.Contains(others, s) })
}

// GrantScopes adds the scope lock, publish or both to an S3 key. Applying it returns the [Key].
type GrantScopes struct {
	Account string   `cbor:"1,keyasint"`
	ID      string   `cbor:"2,keyasint"`
	Scopes  []string `cbor:"3,keyasint"`
}

func (t *tx) grantScopes(_ Header, c GrantScopes) Key {
	k, ok := keys.Get(t, c.ID)
	refuseMissingIf(!ok || k.Account != c.Account || k.Revoked != 0 || k.revokedOrExpiresAt() <= t.now.Date)
	refuseInvalidIf(k.API != APIS3, "id", "the access key id of an S3 key")
	refuseInvalidIf(k.hasOnlyPolicy(), "id", "a key with scopes; change the policy of this one instead")
	table.AbortOnError(CheckGrantable(c.Scopes))
	k.Scopes = withScopes(k.Scopes, c.Scopes)
	keys.put(t, k)
	return k
}

// ScopeRefusal says that a key which may be from before Level4 was refused for lack of scopes that it did not need then.
type ScopeRefusal struct {
	Account string   `cbor:"1,keyasint"`
	ID      string   `cbor:"2,keyasint"`
	Scopes  []string `cbor:"3,keyasint"`
	Date    int64    `cbor:"4,keyasint"`
}

// Limits of the list of refusals. A key that finds it full is listed when it is refused again later.
const (
	scopeRefusalsMax  = 100
	scopeRefusalKept  = 7 * 24 * time.Hour
	scopeRefusalRenew = 24 * time.Hour // how often a client that keeps trying causes a command
)

// RecordScopeRefusal adds or renews a [ScopeRefusal]. Applying it returns nothing.
type RecordScopeRefusal struct {
	ID     string   `cbor:"1,keyasint"`
	Scopes []string `cbor:"2,keyasint"`
}

// openRefusals returns the unexpired refusals of valid keys, each with the scopes that its key still lacks.
func (u scopeUpgrade) openRefusals(r table.Reader, level Level, now int64) (open []ScopeRefusal) {
	all, _ := table.Get[[]ScopeRefusal](r, singletonKey(singleScopeRefusals))
	for _, v := range all {
		k, ok := keys.Get(r, v.ID)
		valid := ok && u.mayHaveLostScopes(k, level) && k.Revoked == 0 && k.revokedOrExpiresAt() > now
		if v.Scopes = withoutScopes(v.Scopes, k.Scopes); valid && len(v.Scopes) > 0 && v.Date+scopeRefusalKept.Milliseconds() > now {
			open = append(open, v)
		}
	}
	return open
}

// addRefusal returns the open refusals including c, or nil if c changes nothing.
func (u scopeUpgrade) addRefusal(r table.Reader, level Level, c RecordScopeRefusal, now int64) []ScopeRefusal {
	k, ok := keys.Get(r, c.ID)
	if !ok || !u.mayHaveLostScopes(k, level) || CheckGrantable(c.Scopes) != nil {
		return nil
	}
	open := u.openRefusals(r, level, now)
	i := slices.IndexFunc(open, func(v ScopeRefusal) bool { return v.ID == c.ID })
	if i < 0 {
		i, open = len(open), append(open, ScopeRefusal{Account: k.Account, ID: k.ID})
	}
	v := &open[i]
	if i >= scopeRefusalsMax || len(withoutScopes(c.Scopes, v.Scopes)) == 0 && v.Date+scopeRefusalRenew.Milliseconds() > now {
		return nil
	}
	v.Scopes, v.Date = withScopes(v.Scopes, c.Scopes), now
	return open
}

func (t *tx) recordScopeRefusal(_ Header, c RecordScopeRefusal) none {
	if open := t.cache.scopeUpgrade.addRefusal(t, t.level(), c, t.now.Date); open != nil {
		table.Put(t, singletonKey(singleScopeRefusals), open)
	}
	return none{}
}

// IsNewScopeRefusal reports whether applying c at `now` would change the state. Below Level5 it never does.
func (f *FSM) IsNewScopeRefusal(c RecordScopeRefusal, now int64) (isNew bool, err error) {
	u := f.state.Load().scopeUpgrade
	err = f.view("IsNewScopeRefusal", func(r table.Reader) { isNew = u.addRefusal(r, f.Level(), c, now) != nil })
	return isNew, err
}

// ScopeRefusals returns the refusals of the last week that a grant or a revocation has not settled.
func (f *FSM) ScopeRefusals(now int64) (open []ScopeRefusal, err error) {
	u := f.state.Load().scopeUpgrade
	err = f.view("ScopeRefusals", func(r table.Reader) { open = u.openRefusals(r, f.Level(), now) })
	return open, err
}
