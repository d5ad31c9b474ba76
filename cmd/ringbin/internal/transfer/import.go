package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/node/service/transfer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// An upload's retention is requested in whole months of 30 days, up to monthsMax.
const (
	monthDays = 30
	monthsMax = 1216
)

// ImportOptions are the options of an import.
type ImportOptions struct {
	Options

	OperatorToken string // "": items that must keep their ids, such as pastes, are left out
	DryRun        bool   // only check the files, the quota and the balance
	AcceptEdits   bool   // import files that have changed since the export, instead of leaving them out
	Accepted      Losses // in buckets
}

// task is one item to import. Its entries are the item's versions, oldest first.
type task struct {
	entries []entry
	had     []entry // the versions of this item that the destination account already has
}

// importer holds the state of one import.
type importer struct {
	*run

	token   string
	limits  Limits
	began   time.Time
	held    map[storage.CID]entry // the uploads that the account had when the import began
	buckets *importRun
}

// Import uploads an export directory to the client's account. It adds what the account lacks, and replaces
// nothing. The account's balance pays for the files; the old account's balance is not carried over. Import
// stores nothing if the quota or the balance is too small. The report is valid even if Import returns an error.
func Import(ctx context.Context, o ImportOptions) (Report, error) {
	im := &importer{run: newRun(o.Options), token: o.OperatorToken, began: time.Now(), held: map[storage.CID]entry{}}
	im.buckets = newImportRun(im.run, ServerOptions{ImportOptions: o})
	im.buckets.appends = true
	err := im.importAll(ctx, o)
	return im.finalReport(), err
}

func (im *importer) importAll(ctx context.Context, o ImportOptions) (err error) {
	if im.dir, err = openExportDir(im.Dir); err != nil {
		return err
	}
	defer im.dir.close()
	if im.dir.header.Finished.IsZero() {
		return exitcode.Usagef("%s is unfinished: run the export or fetch again to complete it", im.Dir)
	}
	c := im.rateLimitedClient(im.Client, nil)
	if im.limits, err = ReadLimits(ctx, c); err != nil {
		return err
	}
	entries := im.dir.sortedEntries()
	if missing := im.dir.header.Items - len(entries); missing > 0 {
		im.addRemark("%s lacks %d of the %d exported items: unless you removed their lines, it is damaged, so export again", indexFile, missing, im.dir.header.Items)
	}
	im.remarkUnverifiedAccess(entries)
	if o.AcceptEdits {
		if err := im.reindexEditedFiles(ctx, entries); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(entries, func(e entry) bool { return e.Kind == kindBucket }) {
		return im.importEntries(ctx, c, nil, entries, o.DryRun)
	}
	im.buckets.account = im.limits.Account
	if im.buckets.spool, err = openSpool(); err != nil {
		return err
	}
	defer im.buckets.spool.close()
	return im.withS3Client(ctx, c, []string{"read", "write"}, func(s3 *client.Client) error {
		if _, err := im.buckets.inspectCluster(ctx, c, s3); err != nil {
			return err
		}
		return im.importEntries(ctx, c, s3, entries, o.DryRun)
	})
}

// importEntries plans the import, and carries it out if it fits. s3 is nil if there are no buckets.
func (im *importer) importEntries(ctx context.Context, c, s3 *client.Client, entries []entry, dryRun bool) error {
	tasks, err := im.planTasks(ctx, c, entries)
	if err != nil {
		return err
	}
	buckets, err := im.inspectBuckets(ctx, c, s3, tasks)
	if err != nil {
		return err
	}
	tasks = slices.DeleteFunc(tasks, func(t task) bool { return t.entries[0].Kind == kindBucket || t.entries[0].Kind == kindObject })
	var objects Load
	for _, b := range buckets {
		objects = Load{objects.Bytes + b.plan.growth.Bytes, objects.Items + b.plan.growth.Items}
	}
	if dryRun {
		// Each part adds its findings to the report, also after another has failed.
		itemsErr := im.dryRun(ctx, tasks)
		bucketsErr := im.importBuckets(ctx, buckets)
		limitsErr := im.checkQuotaAndBalance(ctx, c, tasks, objects, true)
		return cmp.Or(itemsErr, bucketsErr, limitsErr)
	}
	if err := im.checkQuotaAndBalance(ctx, c, tasks, objects, false); err != nil {
		return err
	}
	if err := im.importItems(ctx, c, tasks); err != nil {
		return err
	}
	return im.importBuckets(ctx, buckets)
}

// reportSkipped reports entries as not imported, with the reason.
func (im *importer) reportSkipped(entries []entry, reason string) {
	for _, e := range entries {
		if e.Kind == kindObject && (bucketLosses{im.buckets.Accepted, e.Bucket}).coversKey(e.ID) {
			im.acceptLoss(LeftOut{e.Kind, e.label(), reason})
			continue
		}
		_ = im.recordOutcome(e, false, skipItemError("%s", reason)) // record returns nil for an error from skipItemError
	}
}

// planTasks returns one task for each item to import. A task lists the item's exported versions, and the versions that
// the destination already has. It reports entries that can't be imported as skipped.
func (im *importer) planTasks(ctx context.Context, c *client.Client, entries []entry) (tasks []task, err error) {
	itemOf := func(e entry) identity {
		e.Version, e.OldVersion = 0, ""
		return e.identity()
	}
	present, err := listExistingItems(ctx, c, entries)
	if err != nil {
		return nil, err
	}
	had := map[identity][]entry{}
	for _, e := range present {
		had[itemOf(e)] = append(had[itemOf(e)], e)
		if e.Kind == kindFile {
			im.held[e.CID] = e
		}
	}
	im.remarkRenewals(entries)
	for _, e := range entries {
		last := len(tasks) - 1
		switch {
		case !e.Expires.IsZero() && !e.Expires.After(im.began) && e.RenewalDays == 0:
			im.reportSkipped([]entry{e}, "it has expired")
		case im.token == "" && slices.Contains(transfer.Kinds, e.Kind):
			im.reportSkipped([]entry{e}, "keeping its id requires the admin token: repeat the import with the admin token as well")
		case last >= 0 && itemOf(tasks[last].entries[0]) == itemOf(e):
			tasks[last].entries = append(tasks[last].entries, e)
		case e.Kind == kindFile && e.Name == "" && im.isRetainedLongEnough(e): // even if the account's copy has a name
			tasks = append(tasks, task{[]entry{e}, []entry{im.held[e.CID]}})
		default:
			tasks = append(tasks, task{[]entry{e}, had[itemOf(e)]})
		}
	}
	return slices.DeleteFunc(tasks, func(t task) bool {
		headless := t.entries[len(t.entries)-1].OldVersion != ""
		if headless { // an old version must not become the current one
			im.reportSkipped(t.entries, "the directory lacks its newest version")
		}
		return headless
	}), nil
}

// remarkRenewals reports the files that lose their renewal. The owner agreed to recurring charges only at the source's price.
func (im *importer) remarkRenewals(entries []entry) {
	lost := 0
	for _, e := range entries {
		if e.RenewalDays != 0 && im.held[e.CID].RenewalDays == 0 {
			lost++
		}
	}
	if lost > 0 {
		im.addRemark(`renewal is not imported: choose it again with "ringbin extend" for %s, marked by renewal_days in %s`, english.Plural(lost, "file", ""), indexFile)
	}
}

// listExistingItems lists the account's existing items, but only for the kinds that occur in `entries`, and
// no objects. The entries must be sorted.
func listExistingItems(ctx context.Context, c *client.Client, entries []entry) (all []entry, err error) {
	for i, e := range entries {
		if i > 0 && entries[i-1].Kind == e.Kind {
			continue
		}
		var some []entry
		switch {
		case e.Kind == kindBucket:
			some, err = listBuckets(ctx, c)
		case e.Kind != kindObject:
			some, err = listItems(ctx, c, e.Kind)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func tasksOfKind(tasks []task, kind transfer.Kind) []task {
	return slices.DeleteFunc(slices.Clone(tasks), func(t task) bool { return t.entries[0].Kind != kind })
}

// isRetainedLongEnough reports whether the destination account already has e's content, and will keep it until
// e.Expires. A shortfall of less than a day is accepted, because an upload extends retention only by whole days.
func (im *importer) isRetainedLongEnough(e entry) bool {
	held, found := im.held[e.CID]
	return found && e.Expires.Sub(held.Expires) < 24*time.Hour
}

// retentionMonths returns how many months of retention to request, so that the file is kept at least until e.Expires.
func (im *importer) retentionMonths(e entry) int {
	const month = monthDays * 24 * time.Hour
	if im.isRetainedLongEnough(e) { // the upload only adds a name; more months would be charged again
		return 1
	}
	return int(min(max(1, (e.Expires.Sub(im.began)-1)/month+1), monthsMax))
}

// uploadCostCents returns what the upload of a file costs, in cents. Other items are free.
func (im *importer) uploadCostCents(e entry) int64 {
	if e.Kind != kindFile {
		return 0
	}
	return meta.PriceCents(e.CID.Size(), im.retentionMonths(e)*monthDays, im.limits.Price)
}

// checkQuotaAndBalance returns an error if the quota or the balance would stop the import.
func (im *importer) checkQuotaAndBalance(ctx context.Context, c *client.Client, tasks []task, objects Load, dryRun bool) error {
	free, paid := objects, Load{}
	var cents int64
	uploaded := map[storage.CID]bool{} // a file with several names is stored and paid for once
	for _, t := range tasks {
		for _, e := range t.entries[min(len(t.had), len(t.entries)):] {
			load, cost := &free, im.uploadCostCents(e)
			if cost > 0 {
				load = &paid
			}
			free.Items += e.itemQuotaCost() // names count as free items, even those of a paid file
			if e.Kind == kindFile && uploaded[e.CID] {
				continue
			}
			uploaded[e.CID] = true // files come first, so other kinds change nothing here
			if held, found := im.held[e.CID]; found && e.Kind == kindFile {
				days := meta.AddedDays(im.began.UnixMilli(), held.Expires.UnixMilli(), im.retentionMonths(e)*monthDays)
				cents += meta.PriceCents(e.CID.Size(), days, im.limits.Price)
				continue
			}
			if cost > 0 { // the upload is one paid item, which covers its first name
				free.Items, paid.Items = free.Items-1, paid.Items+1
			}
			if e.CID.Size() > storage.InlineMax {
				load.Bytes, cents = load.Bytes+e.CID.Size(), cents+cost
			}
		}
	}
	if dryRun {
		im.addRemark("the import would add %s with %s, and cost %s",
			english.Plural(int(free.Items+paid.Items), "item", ""), humanize.IBytes(uint64(free.Bytes+paid.Bytes)), formatDollars(cents))
	}
	if err := im.limits.Check(free, paid); err != nil {
		return err
	}
	has, err := fetchBalance(ctx, c)
	if err != nil || has >= cents {
		return err
	}
	return exitcode.Attach(exitcode.Refused, fmt.Errorf(
		`the files cost %s, and the balance is %s. Balances are not imported, but the operator can credit the account with "ringbin account deposit %s --amount-cents %d --reference TEXT"`,
		formatDollars(cents), formatDollars(has), im.limits.Account, cents-has))
}

// itemQuotaCost returns how much e counts against an account's limit on the number of items. Most entries count
// as one. An entry with a long file name, link target or object headers counts as one item per KiB of them.
func (e entry) itemQuotaCost() int64 {
	length := 0
	switch e.Kind { //nolint:exhaustive // the other kinds count as one item
	case transfer.Collection, kindBucket:
		return 0
	case kindFile:
		length = 2 * len(e.Name) // the metadata stores each name twice
	case transfer.Link:
		length = len(e.Destination) + len(e.Name)
	case kindObject:
		length = len(e.ID)
		for name, value := range e.Headers {
			length += len(name) + len(value)
		}
	}
	return int64(max(1, (length+itemBytes-1)/itemBytes))
}

func formatDollars(cents int64) string { return fmt.Sprintf("$%d.%02d", cents/100, cents%100) }

// putVersions calls put for each version of t's item, oldest first. It passes the destination's existing version with
// the same number as `had`, or nil. If a version is skipped, so are all later ones: they would get wrong numbers.
func (im *importer) putVersions(t task, put func(e entry, had *entry) (copied bool, err error)) error {
	for i, e := range t.entries {
		var had *entry
		if i < len(t.had) {
			had = &t.had[i]
		}
		placed := e
		placed.Version = int64(i)
		copied, refused := put(placed, had)
		if err := im.recordOutcome(e, copied, refused); err != nil {
			return err
		}
		if refused != nil {
			im.reportSkipped(t.entries[i+1:], "an earlier version was left out")
			break
		}
		if copied && e.Kind == transfer.Bin && placed.Version != e.Version {
			im.addRemark("bin %s is version %d now, because the directory lacks an earlier one", e.label(), i)
		}
	}
	return nil
}

// importItems imports the tasks for files and for items that keep their ids, such as pastes and bins.
func (im *importer) importItems(ctx context.Context, c *client.Client, tasks []task) error {
	operator := c.Clone()
	operator.Key = im.token
	// Import pastes, bins and the like before files. They need the operator's token and cost nothing,
	// so a wrong token ends the import before any money is spent.
	for _, kind := range transfer.Kinds {
		err := forEachInWindow(ctx, im.run, operator, tasksOfKind(tasks, kind), func(ctx context.Context, c *client.Client, t task) error {
			return im.putVersions(t, func(e entry, had *entry) (created bool, err error) {
				if had != nil && e.matchesExistingItem(*had) {
					return false, checkExpiryNotEarlier(e, *had)
				}

				err = im.window.Measure(e.contentBytes(), func() (err error) {
					created, err = im.putItem(ctx, c, e)
					return err
				})
				return created, err
			})
		})
		if err != nil {
			return err
		}
	}
	return forEachInWindow(ctx, im.run, c, tasksOfKind(tasks, kindFile), func(ctx context.Context, c *client.Client, t task) error {
		return im.putVersions(t, func(e entry, had *entry) (bool, error) {
			if had != nil {
				return false, checkFileMatches(e, *had)
			}
			return true, im.window.Measure(e.contentBytes(), func() error { return im.putFile(ctx, c, e) })
		})
	})
}

// checkFileMatches returns nil if `had`, a file of the account, can stand in for the exported file e.
func checkFileMatches(e, had entry) error {
	if had.CID != e.CID {
		return skipItemError("the account already has different content under this name, which was kept")
	}
	if err := checkExpiryNotEarlier(e, had); err != nil {
		return skipItemError(`%w. To extend it, upload it with "ringbin put --days"`, err)
	}
	return nil
}

// checkExpiryNotEarlier returns an error if `had`, an item of the account, expires at least a day before the exported
// item e. An import does not change existing items, so the user must learn that this one will be lost earlier.
func checkExpiryNotEarlier(e, had entry) error {
	switch {
	case had.Expires.IsZero():
		return nil
	case e.Expires.IsZero():
		return skipItemError("the account's copy expires on %s, and the exported one never", had.Expires.Format(time.DateOnly))
	case e.Expires.Sub(had.Expires) >= 24*time.Hour:
		return skipItemError("the account's copy expires on %s, and the exported one on %s", had.Expires.Format(time.DateOnly), e.Expires.Format(time.DateOnly))
	}
	return nil
}

func (im *importer) putItem(ctx context.Context, operator *client.Client, e entry) (created bool, err error) {
	if err := im.dir.verifyFile(e); err != nil {
		return false, err
	}
	line, err := json.Marshal(e.Item) //nolint:gosec // Password is a hash, which the new cluster needs
	if err != nil {
		return false, skipItemError("%w", err)
	}
	response, err := callJSON[struct{ Created bool }](ctx, operator, client.Request{
		Method: http.MethodPost, Path: "/api/admin/accounts/" + url.PathEscape(im.limits.Account) + "/items",
		Header: map[string]string{"Content-Type": "application/octet-stream"}, Body: im.dir.requestBody(append(line, '\n'), e, 0, e.CID.Size()),
	})
	if httpStatusOf(err) == http.StatusNotFound { // every item would fail this way, so end the import
		return false, adminAPIError(operator)
	}
	return response.Created, err
}

func (im *importer) putFile(ctx context.Context, c *client.Client, e entry) error {
	if err := im.dir.verifyFile(e); err != nil {
		return err
	}
	upload := client.Upload{CID: e.CID, Days: im.retentionMonths(e) * monthDays, Filename: e.Name, MaxCostCents: new(im.uploadCostCents(e))}
	// An upload that the account already has keeps its type. The node would parse a multipart body as a form.
	if _, held := im.held[e.CID]; !held && !strings.HasPrefix(e.ContentType, "multipart/form-data") {
		upload.ContentType = e.ContentType
	}

	upload.Content = strings.NewReader("")
	if e.CID.Size() > 0 { // an empty folder has no file
		file, err := im.dir.root.Open(e.Path)
		if err != nil {
			return skipItemError("%w", err)
		}
		defer func() { _ = file.Close() }() // it was only read
		upload.Content = file
	}

	stored, err := c.Store(ctx, upload)
	if err != nil {
		return err
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	im.report.CostCents += stored.CostCents
	if stored.Filename != e.Name {
		return skipItemError("it is stored without its name. %s", oldnodes.Advice(c.URL()))
	}
	return nil
}
