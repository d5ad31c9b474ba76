// Package dashboard is the web pages on which users manage what is theirs: pastes, notes, uploads, short links, bins,
// keys, money and logins. It only renders pages and passes forms on. Package node decides what a login allows.
package dashboard

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringbin/api/paste69/pages"
	"ringbin/api/site"
	"ringbin/api/site/chart"
	"ringbin/api/site/forms"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// services are the parts of the program that the dashboard uses.
type services struct {
	*node.Service
	APIs
}

// APIs holds the functions through which the dashboard passes its forms to the HTTP API packages.
// These packages validate the fields. Each function acts for the user who is logged in.
type APIs struct {
	// CreatePaste makes a paste from the form for new pastes, and answers the request.
	CreatePaste func(w http.ResponseWriter, r *http.Request, c accounts.Caller) error
	// ShowPasteForm responds with the form for new pastes, after it was refused.
	ShowPasteForm func(w http.ResponseWriter, r *http.Request, c accounts.Caller, refused pages.Draft) error
	Shorten       func(r *http.Request, c accounts.Caller, destination, title, customID, expiresIn string) (meta.Link, error)
	// Redirect changes the destination and the title of a short link, unless they are nil.
	Redirect func(r *http.Request, c accounts.Caller, id string, destination, title *string) (meta.Link, error)
	// SaveBin stores a record that somebody typed, in a new bin if b.ID is empty. An existing bin must
	// still have the revision b.Revision, and keeps its previous record as a version if keepsVersion is set.
	SaveBin func(r *http.Request, c accounts.Caller, b meta.Bin, record []byte, keepsVersion bool) (meta.Bin, error)
	// Upload handles an S3 request that uploads an object or a part of one. On success it writes
	// the response. On failure it returns an error and leaves the response to the caller.
	Upload func(w http.ResponseWriter, r *http.Request, c accounts.Caller, bucket, key string) error
	// StoreFile stores a file of a form in a bucket. If replace is false, it fails if the object exists.
	StoreFile func(r *http.Request, c accounts.Caller, bucket, key string, file *fields.Field, replace bool) error
	// SignedURL returns a presigned URL with which anybody can read an object until the given lifetime
	// is over. key is the id of the S3 access key that signs the URL, and base is the URL of the site.
	SignedURL func(ctx context.Context, c accounts.Caller, base string, at objects.Name, life time.Duration) (string, error)
}

//go:embed templates
var files embed.FS

// Dashboard serves the pages of users.
type Dashboard struct {
	*forms.Handler

	s      services
	logins site.Logins
	code   *highlight.Highlighter
}

// New returns the handler of the pages.
func New(s *node.Service, apis APIs) *Dashboard {
	parsed, err := site.ParseTemplates(files, "shared.html", template.FuncMap{
		"clicks": chart.DrawClicks, "spark": chart.DrawSparkline, "short": withoutScheme, "join": strings.Join,
		"quoted": func(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }, // for a shell
		"month":  func(ms int64) string { return time.UnixMilli(ms).UTC().Format("January 2006") },
		"span":   site.FormatDuration,
		"rows":   func(v *forms.Visit, all []item) rows { return rows{v, all} },
	})
	if err != nil {
		panic(err) // the templates are part of the program
	}
	d := &Dashboard{s: services{s, apis}, logins: site.Logins{Accounts: s.Accounts}, code: highlight.New(highlight.TimeMax)}
	// Body size limits for two forms: the file names ticked on a folder page, and a bin's JSON record. Both allow
	// for URL encoding, which expands a byte of a file name to at most 5 bytes, and a byte of JSON to at most 3.
	ticks := func() int64 { return filesPerPage*5<<10 + 64<<10 }
	record := func() int64 { return 3*s.Settings().JSONBin.RecordMaxBytes + 64<<10 }
	note := func() int64 { return 6*s.Settings().PasteWizard.ContentMaxBytes + 64<<10 } // a line feed is sent as %0D%0A
	oneFile := func() int64 { return s.Settings().MaxUploadBytes }
	manyFiles := func() int64 { return fields.PartsMax * oneFile() }
	d.Handler = forms.New(forms.Options{
		Name: "dashboard", Pages: parsed, Address: d.siteAddress, Now: s.Now, Enter: d.authenticate,
	}, []forms.Page{
		{Pattern: site.DashboardPath, Show: d.showOverview},
		{Pattern: site.DashboardPath + "/files", Show: d.showFiles},
		{Pattern: site.DashboardPath + "/files/:kind/:id", Show: d.showItem, Do: map[string]func(*forms.Visit) error{
			"keep": d.changeFileExpiry, "prolong": d.extendUpload, "renew": d.switchUploadRenewal, "unrenew": d.switchUploadRenewal, "delete": d.deleteFile,
		}},
		{Pattern: site.DashboardPath + "/files/:kind/:id/edit", Show: d.showNoteEditor, Max: note, Do: map[string]func(*forms.Visit) error{"save": d.saveNote}},
		{Pattern: site.DashboardPath + "/folder", Show: d.showUploadFolder, Do: map[string]func(*forms.Visit) error{
			"prolong": d.extendUploadFolder, "renew": d.switchFolderRenewal, "unrenew": d.switchFolderRenewal,
		}},
		{Pattern: site.DashboardPath + "/upload", Show: d.showUploadForm, Do: map[string]func(*forms.Visit) error{}, Files: d.storeUpload, FilesMax: oneFile},
		{Pattern: site.DashboardPath + "/links", Show: d.showLinks, Do: map[string]func(*forms.Visit) error{"shorten": d.shorten}},
		{Pattern: site.DashboardPath + "/links/:id", Show: d.showLink, Do: map[string]func(*forms.Visit) error{"keep": d.changeLinkExpiry, "lead": d.changeDestination, "delete": d.deleteLink}},
		{Pattern: site.DashboardPath + "/bins", Show: d.showBins, Max: record, Do: map[string]func(*forms.Visit) error{"create": d.createBin}},
		{Pattern: site.DashboardPath + "/bins/:id", Show: d.showBin, Max: record, Do: map[string]func(*forms.Visit) error{
			"update": d.updateBin, "clear": d.clearVersions, "delete": d.deleteBin,
		}},
		{Pattern: site.DashboardPath + "/buckets", Show: d.showBuckets, Do: map[string]func(*forms.Visit) error{"create": d.createBucket}},
		{Pattern: site.DashboardPath + "/buckets/:name", Show: d.showBucket, Files: d.uploadToBucket, FilesMax: manyFiles, Max: ticks, Do: map[string]func(*forms.Visit) error{
			"drop": d.deleteSelected, "move": d.moveSelected, "zip": d.zipSelected, "folder": d.createFolder, "delete": d.deleteBucket, "open": d.makeBucketPublic, "close": d.makeBucketPrivate,
			"share": d.shareFolder, "unshare": d.unshareFolder, "leave": d.leaveBucket, "review": d.askToDeleteSelected,
		}},
		{Pattern: site.DashboardPath + "/buckets/:name/settings", Show: d.showSettings, Do: map[string]func(*forms.Visit) error{
			"keep": d.enableVersioning, "replace": d.suspendVersioning, "locks": d.enableObjectLock, "quota": d.setBucketQuota,
			"add": d.addMembers, "role": d.addMembers, "remove": d.removeMember, "undo-on": d.switchBucketUndo, "undo-off": d.switchBucketUndo,
		}},
		{Pattern: site.DashboardPath + "/buckets/:name/lifecycle", Show: d.showLifecycleRule, Do: map[string]func(*forms.Visit) error{"save": d.saveLifecycleRule, "delete": d.deleteLifecycleRule}},
		{Pattern: site.DashboardPath + "/buckets/:name/cors", Show: d.showCORSRule, Do: map[string]func(*forms.Visit) error{"save": d.saveCORSRule, "delete": d.deleteCORSRule}},
		{Pattern: site.DashboardPath + "/buckets/:name/policy", Show: d.showBucketPolicy, Do: map[string]func(*forms.Visit) error{"policy": d.saveBucketPolicy}},
		{Pattern: site.DashboardPath + "/buckets/:name/versions", Show: d.showVersions, Do: map[string]func(*forms.Visit) error{
			"restore": d.restoreVersion, "undelete": d.undeleteFile, "erase": d.eraseVersion, "lock": d.lockVersion,
		}},
		{Pattern: site.DashboardPath + "/buckets/:name/undelete", Show: d.showUndelete, Do: map[string]func(*forms.Visit) error{"undelete": d.undeleteFolder}},
		{Pattern: site.DashboardPath + "/buckets/:name/erase", Show: d.showErase, Do: map[string]func(*forms.Visit) error{"erase": d.eraseOldVersions}},
		{Pattern: site.DashboardPath + "/buckets/:name/file", Show: d.showBucketFile, Do: map[string]func(*forms.Visit) error{
			"link": d.createPresignedLink, "rename": d.renameBucketFile, "drop": d.deleteBucketFile,
		}},
		{Pattern: site.DashboardPath + "/buckets/:name/object", Show: d.sendObject},
		{Pattern: undoPath, Show: d.showUndo, Do: map[string]func(*forms.Visit) error{"undo": d.undoChange, "forget": d.forgetChange}},
		{Pattern: site.DashboardPath + "/keys", Show: d.showKeys, Do: map[string]func(*forms.Visit) error{"create": d.createKey}},
		{Pattern: site.DashboardPath + "/keys/:id", Show: d.showKey, Do: map[string]func(*forms.Visit) error{"rename": d.renameKey, "replace": d.rotateMasterKey, "revoke": d.revokeKey, "policy": d.saveKeyPolicy}},
		{Pattern: site.DashboardPath + "/money", Show: d.showBalance},
		{Pattern: site.DashboardPath + "/account", Show: d.showAccount, Do: map[string]func(*forms.Visit) error{"end": d.revokeLogins}},
	})
	return d
}

// IsPage reports whether a path belongs to the dashboard.
func IsPage(path string) bool {
	return path == site.DashboardPath || strings.HasPrefix(path, site.DashboardPath+"/")
}

func (d *Dashboard) siteAddress(r *http.Request) site.Address {
	return site.BaseAddress(r, d.s.Config(), d.s.Config().PasteBaseURL, d.s.Settings().PasteWizard.BaseURL)
}

// authenticate finds out who is logged in. For an anonymous visitor it returns the URL of the login page,
// which leads back to this page.
func (d *Dashboard) authenticate(v *forms.Visit) (login string, err error) {
	if v.R.Method == http.MethodGet { // a page can consist of hundreds of reads
		v.R = v.R.WithContext(state.WithOneBarrier(v.R.Context()))
	}
	v.Reports, v.Contact = true, d.s.Settings().Contact
	v.Offer = site.OfferOf(d.s.Settings())
	if settings := d.s.Settings(); settings.Undo {
		v.UndoMillis = settings.DeletionGraceSeconds * time.Second.Milliseconds()
	}
	if v.Caller, err = d.logins.CurrentUser(v.R.Context(), v.R); err != nil {
		return "", err
	}
	v.Caller.Facts = web.Facts(v.R, d.s.Service)
	v.Visitor = d.logins.HeaderInfo(v.Caller)
	if v.Caller.Account == "" {
		return "/login?" + url.Values{"to": {v.R.URL.RequestURI()}}.Encode(), nil
	}
	v.Tabs = site.UserTabs(v.Caller, v.Visitor)
	return "", nil
}
