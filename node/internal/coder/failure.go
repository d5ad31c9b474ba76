package coder

import (
	"fmt"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// describeFailure returns the obstacle for an error of the coder on the named node. The error itself is for the log.
func describeFailure(err error, node string) string {
	cause := "a conversion failed"
	switch kind := storage.KindOf(err); {
	case storage.CodeOf(err) == errcode.ContentUnavailable:
		return `some content cannot be read: "ringbin cluster lost" lists it, and shows where to refill it from`
	case kind == storage.KindFull:
		cause = "a member has too little free space for the new form"
	case kind == storage.KindCorrupt:
		cause = "new shards failed their verification"
	case kind == storage.KindUnavailable, kind == storage.KindUnknown:
		cause = "a member did not store the new form, or did not respond"
	}
	return fmt.Sprintf("%s, see the log of %s", cause, node)
}
