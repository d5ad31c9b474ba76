package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of undeleting.
const (
	deletionPauseMax  = 2000   // milliseconds between two files that count as deleted together
	deletionsShownMax = 100    // the latest ones
	markersStackedMax = 10_000 // delete markers on top of one file
)

// hiddenFile is a file whose newest versions are delete markers. It has several if it was deleted more than once.
type hiddenFile struct {
	objects.Object // the version that returns

	deleted int64 // time of the oldest of the markers
	markers []meta.ObjectDeletion
}

// walkHiddenFiles calls visit for each hidden file of a scope, until it returns false.
func (d *Dashboard) walkHiddenFiles(v *forms.Visit, s versionScope, visit func(hiddenFile) bool) (walkEnd, error) {
	var f hiddenFile
	return d.walkVersions(v, s, func(o objects.Version) bool {
		if o.Latest {
			f = hiddenFile{}
		}

		isBelowMarkers := len(f.markers) > 0 && f.markers[0].Key == o.Key
		switch {
		case o.MovedAway && s.File == "": // the file exists under another name, so it does not return with its folder
			f = hiddenFile{}
		case o.Marker && (o.Latest || isBelowMarkers):
			f.deleted = o.Modified
			f.markers = append(f.markers, meta.ObjectDeletion{Key: o.Key, Version: o.Version, Only: meta.AsMarker})
			return len(f.markers) <= markersStackedMax
		case isBelowMarkers:
			found := f
			found.Object, f = o.Object, hiddenFile{}
			return visit(found)
		}
		return true
	})
}

// undeleteFile brings back the file in the form field "key".
func (d *Dashboard) undeleteFile(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	scope := versionScope{Bucket: b.Name, File: decodedName(v.Field("key"))}
	if scope.File == "" {
		return storage.Invalid("dashboard.undeleteFile", errcode.InvalidParameter, "key", "the name of a file")
	}
	if err := reserveWalkMemory(v, markersStackedMax); err != nil {
		return err
	}

	var file hiddenFile
	end, err := d.walkHiddenFiles(v, scope, func(f hiddenFile) bool {
		file = f
		return false
	})
	switch {
	case err != nil:
		return err
	case file.Key == "" && end.IsCut:
		return v.Unchanged(fmt.Sprintf("%s has more than %d versions, which is too many to undelete it here. Restore one of them instead", scope.File, versionsWalkedMax))
	case file.Key == "":
		return v.Unchanged(scope.File + " is not deleted, or has no version that could return")
	}

	if err := v.Check(returnTerms(file.Key, d.s.Objects.IsOpen(b.Bucket, file.Object))); err != nil {
		return err
	}

	if _, err := d.deleteVersions(v, b.Name, file.markers); err != nil {
		return err
	}
	return v.Done("Undeleted " + file.Key + d.publicNote(b.Bucket, file.Object) + ". This is its version from " + site.FormatDate(file.Modified))
}

// publicNote returns a sentence to append to the outcome for a file that has returned, if it is public.
func (d *Dashboard) publicNote(b meta.Bucket, o objects.Object) string {
	if d.s.Objects.IsOpen(b, o) {
		return ". Anyone can read it"
	}
	return ""
}

// deletedGroup is the files of a folder that were deleted together. S3 has no record of that, so only the times tell.
type deletedGroup struct {
	period

	Files, Public namedFiles
	Folders       int64 // placeholders
}

// period is a range of times, including both ends.
type period struct{ From, To int64 }

func (p period) contains(at int64) bool { return p.From <= at && at <= p.To }

// FormValue returns the value of the period's checkbox.
func (p period) FormValue() string { return fmt.Sprintf("%d-%d", p.From, p.To) }

func (g *deletedGroup) add(o objects.Object, isPublic bool) {
	if isPlaceholder(o) {
		g.Folders++
		return
	}
	g.Files.add(o)
	if isPublic {
		g.Public.add(o)
	}
}

// groupTimes returns the periods in which files were deleted without a pause, the latest first.
func groupTimes(times []int64) (all []deletedGroup) {
	slices.SortFunc(times, func(a, b int64) int { return cmp.Compare(b, a) })
	for _, at := range times {
		if n := len(all); n > 0 && all[n-1].From-at <= deletionPauseMax {
			all[n-1].From = at
		} else {
			all = append(all, deletedGroup{period: period{at, at}})
		}
	}
	return all
}

// undeletePage lets the user choose among the deletions in a folder.
type undeletePage struct {
	versionScope
	walkEnd

	Deletions []deletedGroup
	Earlier   int64 // deletions that are not shown
	IsOwn     bool
}

// Terms carries what would become public.
func (p *undeletePage) Terms() forms.Terms {
	var public int64
	for _, g := range p.Deletions {
		public += g.Public.Count
	}
	return forms.Terms{{Name: "public", Statement: "Anyone could read " + site.FormatCount(public) + " of the deleted files after they return"}}
}

func (d *Dashboard) planUndelete(v *forms.Visit) (*undeletePage, meta.Bucket, error) {
	b, err := d.enterBucket(v)
	if err != nil {
		return nil, b.Bucket, err
	}
	page := &undeletePage{IsOwn: b.IsOwn()}
	if page.versionScope, err = requestedVersionScope(v); err != nil {
		return nil, b.Bucket, err
	}
	if err := reserveWalkMemory(v, markersStackedMax); err != nil {
		return nil, b.Bucket, err
	}

	var times []int64
	_, err = d.walkHiddenFiles(v, page.versionScope, func(f hiddenFile) bool {
		times = append(times, f.deleted)
		return true
	})
	if err != nil {
		return nil, b.Bucket, err
	}
	all := groupTimes(times)
	page.Deletions = all[:min(len(all), deletionsShownMax)]
	page.Earlier = int64(len(all) - len(page.Deletions))

	page.walkEnd, err = d.walkHiddenFiles(v, page.versionScope, func(f hiddenFile) bool {
		if i := slices.IndexFunc(page.Deletions, func(g deletedGroup) bool { return g.contains(f.deleted) }); i >= 0 {
			page.Deletions[i].add(f.Object, d.s.Objects.IsOpen(b.Bucket, f.Object))
		}
		return true
	})
	return page, b.Bucket, err
}

func (d *Dashboard) showUndelete(v *forms.Visit) error {
	page, _, err := d.planUndelete(v)
	if err != nil {
		return err
	}
	return v.Show("undelete", "Undelete", page)
}

// tickedPeriods returns the deletions that the user has chosen.
func tickedPeriods(v *forms.Visit) (all []period, err error) {
	ticked := v.Fields("deletion")
	if len(ticked) == 0 || len(ticked) > deletionsShownMax {
		return nil, invalidFormError("Select the deleted files that should return", nil)
	}

	for _, text := range ticked {
		var p period
		from, to, _ := strings.Cut(text, "-")
		if p.From, err = strconv.ParseInt(from, 10, 64); err == nil {
			p.To, err = strconv.ParseInt(to, 10, 64)
		}
		if err != nil {
			return nil, storage.Invalid("dashboard.tickedPeriods", errcode.InvalidParameter, "deletion", "one of the deletions on the page")
		}
		all = append(all, p)
	}
	return all, nil
}

// undeleteFolder brings back the files of the ticked deletions.
func (d *Dashboard) undeleteFolder(v *forms.Visit) error {
	periods, err := tickedPeriods(v)
	if err != nil {
		return err
	}
	page, b, err := d.planUndelete(v)
	if err != nil {
		return err
	}
	if len(page.Deletions) == 0 {
		return v.Unchanged(page.Place() + " has no deleted files")
	}
	if err := v.Check(page.Terms()); err != nil {
		return err
	}

	back, end, err := d.undeleteDuring(v, b, page.versionScope, periods)
	if err != nil {
		return partialFailureError("undeleted", int(back.Files.Count), err)
	}
	if back.Files.Count+back.Folders == 0 {
		return v.Unchanged("The selected files are back already, or their versions were deleted")
	}

	if end.IsCut {
		rest := page.versionScope
		rest.After = end.after
		v.Next = rest.PathOf("undelete")
		return v.Done(back.describeReturn(page.Place()) + ". The folder has more files to review")
	}
	v.Next = folderPath(bucketPath(b.Name), page.Folder)
	return v.Done(back.describeReturn(page.Place()))
}

func (g *deletedGroup) describeReturn(place string) string {
	if g.Files.Count == 0 {
		return "Undeleted " + site.Pluralize(g.Folders, "empty folder", "empty folders") + " in " + place
	}

	text := "Undeleted " + site.Pluralize(g.Files.Count, "file", "files") + " in " + place
	if g.Public.Count > 0 {
		return text + ". Anyone can read " + site.FormatCount(g.Public.Count) + " of them"
	}
	return text + ". Nothing became public"
}

// undeleteDuring brings back the files that were deleted in one of the periods. It returns those that are back.
func (d *Dashboard) undeleteDuring(v *forms.Visit, b meta.Bucket, s versionScope, periods []period) (back deletedGroup, end walkEnd, err error) {
	var batch []hiddenFile
	var markers int
	var deleteErr error

	end, err = d.walkHiddenFiles(v, s, func(f hiddenFile) bool {
		if slices.ContainsFunc(periods, func(p period) bool { return p.contains(f.deleted) }) {
			batch = append(batch, f)
			markers += len(f.markers)
		}
		if markers >= versionsPerRead {
			deleteErr = d.undeleteBatch(v, b, batch, &back)
			batch, markers = nil, 0
		}
		return deleteErr == nil
	})
	if err != nil || deleteErr != nil {
		return back, end, cmp.Or(deleteErr, err)
	}

	err = d.undeleteBatch(v, b, batch, &back)
	return back, end, err
}

// undeleteBatch removes the markers of files, and adds those to `back` that have none left.
func (d *Dashboard) undeleteBatch(v *forms.Visit, b meta.Bucket, files []hiddenFile, back *deletedGroup) error {
	var markers []meta.ObjectDeletion
	for _, f := range files {
		markers = append(markers, f.markers...)
	}
	deleted, err := d.deleteVersions(v, b.Name, markers)

	removed := map[string]int{}
	for _, marker := range deleted {
		removed[marker.Key]++
	}
	for _, f := range files {
		if removed[f.Key] == len(f.markers) {
			back.add(f.Object, d.s.Objects.IsOpen(b, f.Object))
		}
	}
	return err
}
