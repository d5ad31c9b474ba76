package hashbin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// bucketJSON is a bucket of the S3 API, with its sizes. Through S3, a client would have to list all
// objects to get these sizes.
type bucketJSON struct {
	Name       string `json:"name"`
	Created    string `json:"created"`
	Versioning string `json:"versioning"`
	Objects    int64  `json:"objects"`
	Bytes      int64  `json:"bytes"`
	OldBytes   int64  `json:"old_bytes"` // of versions that are not current
}

func (d *dialect) listBuckets(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, err := d.s.Objects.BucketSummaries(r.Context(), c)
	if err != nil {
		return err
	}
	shown := make([]bucketJSON, len(all))
	for i, b := range all {
		shown[i] = bucketJSON{b.Name, rest.FormatTime(b.Created), versioningName(b.Versioning), b.Objects, b.Bytes, b.OldBytes}
	}
	return rest.RespondJSON(w, http.StatusOK, map[string][]bucketJSON{"buckets": shown})
}

func versioningName(v meta.Versioning) string {
	switch v {
	case meta.VersionsEnabled:
		return "enabled"
	case meta.VersionsSuspended:
		return "suspended"
	case meta.VersionsNever:
	}
	return "never"
}
