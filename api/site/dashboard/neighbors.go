package dashboard

import (
	"context"

	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// neighborNamesMax is how many names a file's page reads in each direction to find the file beside it.
const neighborNamesMax = 10_000

// neighbors are the paths of the pages of the files before and after one in its folder, by name. "": there is none.
type neighbors struct{ Previous, Next string }

// findNeighbors returns none to a visitor who may read the file, but not list its folder.
func (d *Dashboard) findNeighbors(v *forms.Visit, file objects.Name) (n neighbors, err error) {
	ctx := state.WithOneBarrier(v.R.Context())
	newScan := func() *fileScan {
		return &fileScan{objects: d.s.Objects, caller: v.Caller, bucket: file.Bucket, folder: parentFolder(file.Key)}
	}

	next, err := newScan().fileAfter(ctx, file.Key)
	if storage.KindOf(err) == storage.KindForbidden {
		return n, nil
	}
	if err != nil {
		return n, err
	}
	previous, err := newScan().fileBefore(ctx, file.Key)
	if err != nil {
		return n, err
	}

	if next != "" {
		n.Next = v.Path(bucketFilePath(file.Bucket, next))
	}
	if previous != "" {
		n.Previous = v.Path(bucketFilePath(file.Bucket, previous))
	}
	return n, nil
}

// fileScan reads up to neighborNamesMax names of a folder.
type fileScan struct {
	objects        *objects.Service
	caller         accounts.Caller
	bucket, folder string

	names int // how many were read
}

func (s *fileScan) isExhausted() bool { return s.names >= neighborNamesMax }

// read returns the page after a name. The first of a series (number 0) is small, because it usually has the neighbor.
func (s *fileScan) read(ctx context.Context, after string, number int) (objects.Listing, error) {
	defer fairshare.Mark(ctx)()
	page, err := s.objects.List(ctx, s.caller, objects.List{Bucket: s.bucket, Prefix: s.folder, Delimiter: "/", After: after, Limit: 2 + 20*number, Brief: true})
	s.names += len(page.Objects) + len(page.Prefixes)
	return page, err
}

func (s *fileScan) fileAfter(ctx context.Context, key string) (string, error) {
	for after, number := key, 0; !s.isExhausted(); number++ {
		page, err := s.read(ctx, after, number)
		if err != nil {
			return "", err
		}
		if len(page.Objects) > 0 {
			return page.Objects[0].Key, nil
		}
		if !page.More {
			break
		}
		after = page.Last
	}
	return "", nil
}

// fileBefore starts at ever shorter prefixes of the key, because listings only go forward, and one from the start of
// the folder would cost as much as the folder is large.
func (s *fileScan) fileBefore(ctx context.Context, key string) (string, error) {
	for end := len(key) - 1; end >= len(s.folder); end-- {
		previous, err := s.lastFileBetween(ctx, key[:end], key)
		if previous != "" || err != nil {
			return previous, err
		}
	}
	return "", nil
}

// lastFileBetween excludes both bounds. It returns "" if the scan is exhausted before it reaches the upper one.
func (s *fileScan) lastFileBetween(ctx context.Context, after, before string) (last string, err error) {
	for number := 0; !s.isExhausted(); number++ {
		page, err := s.read(ctx, after, number)
		if err != nil {
			return "", err
		}
		for _, o := range page.Objects {
			if o.Key < before {
				last = o.Key
			}
		}
		if !page.More || page.Last >= before {
			return last, nil
		}
		after = page.Last
	}
	return "", nil
}
