package transfer

import (
	"context"
	"net/http"
	"strings"

	"golang.org/x/sync/errgroup"
)

// noteNoETag is for versions that an earlier run has copied, and that may have changed unnoticed.
const noteNoETag = "compared only by their size and time, because the source has no ETags for them. --verify compares their bytes"

// addMissingETags requests the ETags that a source's listing omits. Without them, a copy could not be verified, and an
// object that was overwritten with the same size within the precision of its time would look unchanged.
func (r *remote) addMissingETags(ctx context.Context, listed []version) error {
	if !r.isSource {
		return nil
	}

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(serverWorkersMax)
	for i, v := range listed {
		if v.ETag == "" && !v.Marker {
			group.Go(func() error { return r.addETag(ctx, &listed[i]) })
		}
	}
	return group.Wait()
}

func (r *remote) addETag(ctx context.Context, v *version) error {
	h, err := r.stat(ctx, *v)
	if isItemError(err) || httpStatusOf(err) != 0 {
		return nil // it concerns only this version, whose copy reports it
	}
	if err != nil {
		return err
	}

	v.ETag = unquoteETag(strings.TrimPrefix(h.Get("Etag"), "W/"))
	if modified, err := http.ParseTime(h.Get("Last-Modified")); err == nil && v.Modified <= 0 {
		v.Modified = modified.UnixMilli()
	}
	return nil
}
