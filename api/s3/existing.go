package s3

import (
	"net/http"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// existingTries limits the attempts of a deletion with If-Match: *. An attempt fails if somebody writes the
// object concurrently.
const existingTries = 10

// deleteObjectIfExists deletes an object that must exist (If-Match: *).
func (c *call) deleteObjectIfExists() error {
	for try := 1; ; try++ {
		etag, err := c.currentETag(c.objectName())
		if err != nil {
			return err
		}
		done, err := c.s.Objects.Delete(c.r.Context(), c.caller, c.objectName(), objects.Condition{ETag: etag, Bypass: bypassesGovernance(c.r.Header)})
		if err == nil {
			c.setDeletionHeaders(done)
			return c.respondEmpty(http.StatusNoContent)
		}
		if storage.KindOf(err) != storage.KindPrecondition || try == existingTries {
			return err
		}
	}
}

// currentETag returns the current ETag of an object or version, for the condition If-Match: *. If it does not
// exist, the error is KindPrecondition.
func (c *call) currentETag(n objects.Name) (string, error) {
	o, err := c.s.Objects.Object(c.r.Context(), c.caller, n)
	if storage.KindOf(err) == storage.KindNotFound {
		err = &storage.Error{Op: "s3.currentETag", Kind: storage.KindPrecondition, Code: web.CodePreconditionFailed, Err: err}
	}
	return o.ETag, err
}
