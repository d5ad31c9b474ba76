package objects

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Match returns the part of the condition that concerns the object to be replaced or deleted.
func (c Condition) Match() meta.ObjectMatch {
	return meta.ObjectMatch{Absent: c.Absent, ETag: c.ETag, If: c.If}
}

// idempotencyID returns the id under which the result of a conditional write is stored, so that a retry gets the same
// result.
func (c Condition) idempotencyID(of ...string) meta.Call {
	if c.Match() == (meta.ObjectMatch{}) {
		return meta.Call{}
	}
	if c.If != nil {
		of = append(of, describe(c.If))
	}
	return callID(c.Invocation, append(of, c.ETag)...)
}

// idempotencyID returns the id under which the result of w is stored for retries. It is zero unless w is conditional.
func (w Write) idempotencyID() meta.Call { return w.Condition.idempotencyID("write", w.Bucket, w.Key) }

// copyID is like idempotencyID, for a copy. A copy onto itself changes its source, so the conditions on the source
// would make its retry fail too.
func (w Write) copyID(from Source) meta.Call {
	if w.Condition.Match() == (meta.ObjectMatch{}) && from.Bucket == w.Bucket && from.Key == w.Key && from.Match != (meta.ObjectMatch{}) {
		return callID(w.Condition.Invocation, "copy", w.Bucket, w.Key)
	}
	return w.idempotencyID()
}

// deletionsID is like idempotencyID, for the command of a [Service.DeleteMany] that begins with the entry `first`.
func deletionsID(invocation string, first int, cmd meta.DeleteObjects) meta.Call {
	conditional := slices.ContainsFunc(cmd.Objects, func(d meta.ObjectDeletion) bool { return d.Match() != meta.ObjectMatch{} })
	if !conditional {
		return meta.Call{}
	}
	return callID(invocation, "deletions", cmd.Bucket, describe(first), describe(cmd.Objects))
}

// callID returns the id of a client's call, which `of` describes. It is zero if the client sent no invocation id.
func callID(invocation string, of ...string) meta.Call {
	if invocation == "" {
		return meta.Call{}
	}
	h := sha256.New()
	for _, text := range append(of, invocation) {
		_ = binary.Write(h, binary.BigEndian, uint64(len(text))) // a hash never fails
		_, _ = io.WriteString(h, text)
	}
	return meta.Call(h.Sum(nil))
}

func describe[T int | *meta.ObjectConditions | []meta.ObjectDeletion](v T) string {
	text, _ := json.Marshal(v) // these types always encode
	return string(text)
}

func preconditionError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindPrecondition, Code: errcode.PreconditionFailed}
}

// Check returns precondition_failed unless the source object o meets the conditions of the copy.
func (s Source) Check(o meta.Object) error {
	modified := state.TruncateToSecond(o.Modified)
	if s.ModifiedSince != nil && modified <= *s.ModifiedSince {
		return preconditionError("objects.Check")
	}
	return s.Match.Check(meta.ObjectState{Object: o, Found: true})
}

// withoutRole replaces the role of a version by the closest condition below Level8: a marker has no content. No version
// needs to be kept hidden there, because all that are not below a marker count as one file.
func withoutRole(d meta.ObjectDeletion) meta.ObjectDeletion {
	if d.Only == meta.AsMarker && d.Version == meta.VersionNull {
		d.If = &meta.ObjectConditions{Size: new(int64(0))}
	}
	d.Only, d.KeepsHidden = 0, false
	return d
}
