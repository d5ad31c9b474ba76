package dashboard

import (
	"cmp"

	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
)

// fileEraser deletes the files of a confirmed selection permanently.
type fileEraser struct {
	d    *Dashboard
	v    *forms.Visit
	done *deletedCount

	newest int64 // a file that was written later is not among those that the user has confirmed
	batch  []objects.Object
}

// erase reports whether the limit of one request has left any files.
func (e *fileEraser) erase(names []string) (isCut bool, err error) {
	left := deletedMax
	for _, name := range names {
		list := objects.List{Bucket: e.v.Params.ByName("name"), Prefix: name, Limit: deletedPerBatch, Brief: true}
		for more := true; more; {
			var found []objects.Object
			if found, more, err = e.d.nextFilesOf(e.v, &list); err != nil {
				return false, err
			}

			for _, o := range found {
				if left == 0 {
					return true, e.flush()
				}
				left--
				if err := e.add(o); err != nil {
					return false, err
				}
			}
		}
	}
	return false, e.flush()
}

func (e *fileEraser) add(o objects.Object) error {
	if o.Modified <= e.newest {
		e.batch = append(e.batch, o)
	}
	if len(e.batch) < deletedPerBatch {
		return nil
	}
	return e.flush()
}

func (e *fileEraser) flush() error {
	if len(e.batch) == 0 {
		return nil
	}
	var names []string
	placeholders := map[string]bool{}
	for _, o := range e.batch {
		names = append(names, o.Key)
		placeholders[o.Key] = isPlaceholder(o)
	}
	e.batch = nil

	erased, err := e.d.s.Undo.EraseFiles(e.v.R.Context(), e.v.Caller, e.v.Params.ByName("name"), names)
	e.done.oldVersions += erased.OldVersions
	e.done.unforgotten = cmp.Or(e.done.unforgotten, erased.Unforgotten)
	for _, r := range erased.Files {
		failure := e.done.add(r, placeholders[r.Key])
		err = cmp.Or(err, failure)
	}
	return err
}
