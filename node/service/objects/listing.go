package objects

import (
	"context"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// pageBytesMax is how many bytes of keys, headers and tags a page has at most. It exceeds listMax of the longest keys,
// so only a page with metadata can end early.
const pageBytesMax = 1 << 20

// The memory of a listed entry until its response is sent. The response is a stream, so XML escapes take none.
const (
	entryMemory = 1 << 10
	textCopies  = 4 // the text, and its percent-encoded form
)

// pageBudget returns the budget for one page, which counts the page's memory in m.
func pageBudget(m *fairshare.Meter) meta.Budget {
	left := pageBytesMax
	return func(textBytes int) bool {
		left -= textBytes
		return left >= 0 && m.Add(int64(entryMemory+textCopies*textBytes))
	}
}

// readListing authorizes a listing, scans one page and reserves its memory. It checks the permission again on the
// bucket in the scan's snapshot, because the name may belong to another account by then.
func readListing[T any](
	ctx context.Context, s *Service, op string, c accounts.Caller, q access.Request, scan func(meta.Budget) (T, meta.Bucket, error),
) (T, error) {
	var none T
	if err := s.authorizer.authorizeListing(op, c, q); err != nil {
		return none, err
	}
	return fairshare.Load(ctx, op, func(m *fairshare.Meter) (T, error) {
		page, b, err := scan(pageBudget(m))
		if err == nil {
			err = s.authorizer.checkAccess(op, c, b, q)
		}
		if err != nil {
			return none, err
		}
		return page, nil
	})
}

func listDetail(brief bool) meta.ListDetail {
	if brief {
		return meta.DetailBrief
	}
	return meta.DetailChecked
}

// listedObject returns an entry of a listing. Permission to list does not include headers and tags, so it has only
// those that [Service.Object] would return for `version`.
func (s *Service) listedObject(c accounts.Caller, b meta.Bucket, stored meta.Object, version string, brief bool) Object {
	o := objectFromRecord(b, stored)
	q := access.To(access.GetObject, b.Name, o.Key).OfVersion(s.versionForCommand(b, version))
	o.MetadataHidden = brief || stored.TakenDown || !s.authorizer.decide(c.Client(), b, stored.Properties, q).Allowed
	if o.MetadataHidden {
		o.Header = meta.ObjectHeader{}
	}
	if o.MetadataHidden || !s.authorizer.decide(c.Client(), b, noACL, q.For(access.SeeTags)).Allowed {
		o.Properties.Tags = nil
	}
	return o
}
