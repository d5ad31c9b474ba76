package access

import (
	"cmp"
	"errors"

	"ringbin/storage"
)

// Refusal is the cause of an error that a [Decision] has led to.
type Refusal struct{ Decision } //nolint:errname // it is the reason of an error, and never returned by itself

// Error implements error.
func (r Refusal) Error() string {
	source := "The " + r.Layer.String()
	if r.Layer == BucketLayer {
		source = "The bucket policy"
	}
	action := cmp.Or(r.Actions.Name(r.Version), "this request")
	switch {
	case r.Denied:
		return source + " denies " + action
	case r.Layer == ScopeLayer:
		return "The key's scopes do not allow " + action
	}
	return source + " does not allow " + action
}

// Explain adds the decision to the error that it has led to. Only refusals by policies get a new text, because
// programs may compare those of scopes and grants.
func (d Decision) Explain(e *storage.Error) *storage.Error {
	e.Err = Refusal{d}
	if d.RefusedByPolicy() {
		e.Text = cmp.Or(e.Text, e.Err.Error())
	}
	return e
}

// The keys in the details of a stored error.
const (
	detailLayer     = "layer"
	detailActions   = "actions"
	detailVersion   = "version"
	detailStatement = "statement"
)

// Details returns a refusal as numbers, which Apply can store. Texts would become part of the hashed state.
func (d Decision) Details() map[string]any {
	return map[string]any{detailLayer: int64(d.Layer), detailActions: int64(d.Actions & (OnObjects | OnBuckets)), detailVersion: d.Version, detailStatement: d.Statement}
}

// ExplainStored is [Decision.Explain] for an error of Apply. It returns any other error unchanged.
func ExplainStored(stored *storage.Error) *storage.Error {
	layer, ok := stored.Details[detailLayer].(int64)
	if !ok || stored.Kind != storage.KindForbidden {
		return stored
	}
	actions, _ := stored.Details[detailActions].(int64)
	d, e := Decision{Layer: LayerKind(layer), Actions: Actions(actions)}, *stored
	d.Version, _ = stored.Details[detailVersion].(bool)
	d.Statement, _ = stored.Details[detailStatement].(int64)
	d.Denied, e.Details = d.Statement != 0, nil
	return d.Explain(&e)
}

// DecisionOf returns the decision that has led to an error, or the zero value.
func DecisionOf(err error) Decision {
	r, _ := errors.AsType[Refusal](err)
	return r.Decision
}
