package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/expiry"
	"ringbin/api/web/fields"
	"ringbin/node/fairshare"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of a folder of uploads, which is all the uploads whose names begin with its name and a slash.
const (
	uploadFolderMax     = 10_000 // files
	uploadFolderWorkers = 16     // concurrent changes of one form
	uploadFolderTimeout = 5 * time.Minute
	referenceMemory     = 512 // bytes for a listed upload, without its name
)

// uploadFolder is a link to a folder of uploads.
type uploadFolder struct{ Name, Path string }

func uploadFolderPath(name string) string {
	return "/dashboard/folder?" + url.Values{"name": {name}}.Encode()
}

// foldersAbove returns the folders that contain a file or folder, the outermost first.
func foldersAbove(name string) (all []uploadFolder) {
	parts := strings.Split(name, "/")
	for i, part := range parts[:len(parts)-1] {
		all = append(all, uploadFolder{part, uploadFolderPath(strings.Join(parts[:i+1], "/"))})
	}
	return all
}

type uploadFolderPage struct {
	forms.List[item]

	Folders []uploadFolder
	Offer   *retentionOffer
}

func (d *Dashboard) showUploadFolder(v *forms.Visit) error {
	selected, offer, err := d.selectInFolder(v)
	if err != nil {
		return err
	}

	at := v.Position("", perPage)
	at.Page = min(at.Page, int64(max(len(selected)-1, 0)/perPage+1))
	shown := forms.PageOf(at, selected)

	page := uploadFolderPage{Folders: foldersAbove(strings.TrimSuffix(v.Field("name"), "/")), Offer: offer}
	page.Items, page.Pager = toItems(v, shown.Items, d.uploadItemWithDeadline), shown.Pager
	return v.Show("uploadfolder", v.Field("name"), page)
}

// selectInFolder returns the files that the parameters "name" and "before" select, by expiry, and the offer for them.
func (d *Dashboard) selectInFolder(v *forms.Visit) ([]meta.Reference, *retentionOffer, error) {
	const op = "dashboard.selectInFolder"
	all, err := fairshare.Load(v.R.Context(), op, func(m *fairshare.Meter) ([]meta.Reference, error) { return d.readUploadFolder(v, m) })
	if err != nil {
		return nil, nil, err
	}
	if len(all) == 0 {
		return nil, nil, state.NotFoundError(op)
	}

	if text := strings.TrimSpace(v.Field("before")); text != "" {
		before, err := fields.ParseTime(text)
		if err != nil {
			return nil, nil, storage.Invalid(op, errcode.InvalidParameter, "before", "a date such as 2030-01-31")
		}
		all = slices.DeleteFunc(all, func(r meta.Reference) bool { return r.Expires >= before.UnixMilli() })
	}
	slices.SortStableFunc(all, func(a, b meta.Reference) int { return cmp.Compare(a.Expires, b.Expires) })

	offer, err := d.newRetentionOffer(v, all...)
	return all, offer, err
}

func (d *Dashboard) readUploadFolder(v *forms.Visit, m *fairshare.Meter) (all []meta.Reference, err error) {
	query := meta.UploadQuery{Prefix: strings.TrimSuffix(v.Field("name"), "/") + "/", Limit: state.PageMax, Expired: true}
	for len(all) < uploadFolderMax {
		page, err := d.s.Content.Retention().Files(v.R.Context(), v.Caller, query)
		if err != nil {
			return nil, err
		}
		for _, r := range page.Items {
			if !m.Add(int64(referenceMemory + len(r.Filename))) {
				return nil, nil // fairshare.Load waits for memory, and reads again
			}
		}
		all = append(all, page.Items...)
		if page.Next == "" {
			return all, nil
		}
		query.Cursor = page.Next
	}
	return nil, &storage.Error{
		Op: "dashboard.readUploadFolder", Kind: storage.KindTooLarge,
		Text: "This folder has more than " + site.FormatCount(uploadFolderMax) + " files. Open a subfolder, or use the command “ringbin extend”",
	}
}

func (d *Dashboard) extendUploadFolder(v *forms.Visit) error {
	_, offer, err := d.selectInFolder(v)
	if err != nil {
		return err
	}
	days, err := offer.extensionDaysOf(v)
	if err != nil {
		return err
	}
	if offer.Count() == 0 {
		return v.Unchanged("Nothing was extended, because no file in this folder expires before then")
	}

	ctx, cancel := folderChangeContext(v)
	defer cancel()
	change := &folderChange{Offer: offer, Folder: uploadFolderPath(v.Field("name"))}
	for _, round := range expiry.Rounds(offer.Uploads, days, func(r meta.Reference) time.Time { return time.UnixMilli(r.Expires) }) {
		err = change.apply(ctx, round.Uploads, func(r meta.Reference) error {
			result, err := d.extendAsOffered(ctx, v, offer, r, days)
			change.Cents.Add(result.CostCents)
			return err
		})
		if err != nil {
			change.Rest = change.Folder + "&before=" + url.QueryEscape(round.Cutoff.Format(time.RFC3339))
			break
		}
	}
	return change.respond(v, err, fmt.Sprintf("Extended %s by %d days%s", change.countDone(), days, describeCharge(change.Cents.Load())))
}

func (d *Dashboard) switchFolderRenewal(v *forms.Visit) error {
	_, offer, err := d.selectInFolder(v)
	if err != nil {
		return err
	}
	days, isNew, err := offer.renewalDaysOf(v)
	if err != nil {
		return err
	}
	if !isNew || offer.Count() == 0 {
		return v.Unchanged(offer.unchangedRenewal())
	}

	ctx, cancel := folderChangeContext(v)
	defer cancel()
	change := &folderChange{Offer: offer, Folder: uploadFolderPath(v.Field("name"))}
	err = change.apply(ctx, offer.Uploads, func(r meta.Reference) error {
		if r.RenewDays == days {
			return nil
		}
		_, err := d.s.Content.Retention().SetRenewal(ctx, v.Caller, r.CID, days)
		return err
	})
	return change.respond(v, err, describeRenewal(change.countDone(), days))
}

// folderChangeContext outlasts the browser's connection. A double click closes that of the first request, which must
// still finish because the second is refused.
func folderChangeContext(v *forms.Visit) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(v.R.Context()), uploadFolderTimeout)
}

// folderChange is the progress of a form that changes the uploads of a folder.
type folderChange struct {
	Offer                *retentionOffer
	Done, Skipped, Cents atomic.Int64
	Folder               string // path of the folder's page
	Rest                 string // path of the page that extends the remaining uploads, or ""
	Reason               string // why the form stopped early, or ""
}

// apply changes uploads concurrently. It stops at the first error that does not concern one upload alone.
func (c *folderChange) apply(ctx context.Context, uploads []meta.Reference, change func(meta.Reference) error) error {
	workers, running := errgroup.WithContext(ctx)
	workers.SetLimit(uploadFolderWorkers)
	for _, r := range uploads {
		workers.Go(func() error {
			if running.Err() != nil {
				return context.Cause(running)
			}
			switch err := change(r); {
			case err == nil:
				c.Done.Add(1)
			case concernsOneUpload(err):
				c.Skipped.Add(1)
			default:
				return err
			}
			return nil
		})
	}
	return workers.Wait()
}

// concernsOneUpload reports whether an upload was removed or extended since it was listed, or its bytes are missing.
func concernsOneUpload(err error) bool {
	code := storage.CodeOf(err)
	return storage.KindOf(err) == storage.KindNotFound || code == errcode.ExpiryChanged || code == errcode.NotEnoughReplicas
}

func (c *folderChange) countDone() string { return site.Pluralize(c.Done.Load(), "upload", "uploads") }

// respond leads back to the folder with the message `done`, or reports a partial result on a page that needs no quorum.
func (c *folderChange) respond(v *forms.Visit, err error, done string) error {
	if err == nil && c.Skipped.Load() == 0 {
		v.Next = c.Folder
		return v.Done(done)
	}
	if err != nil {
		web.RecordOf(v.R).Err = err
		_, c.Reason = forms.ExplainError(err)
	}
	if storage.CodeOf(err) == errcode.MaxCostExceeded { // the usual message says that nothing was charged
		c.Reason = "The price has increased"
	}
	return v.Show("folderchange", "Not all files were changed", c)
}
