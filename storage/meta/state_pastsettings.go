package meta

import (
	"reflect"
	"slices"
	"strings"

	"ringbin/storage/table"
)

// The values of settings that limit access, the strictest first.
var (
	keysModesByStrictness   = []string{keysModeOff, KeysModeClosed, KeysModeLog, KeysModeMail, KeysModeOpen}
	emailLoginsByStrictness = []EmailLogin{"", EmailLoginOnly, EmailLoginSignUp}
)

// restrictedBy returns s with the stricter value of each setting that says who may reach the cluster, or what the
// cluster reaches for its clients. Quotas and rate limits are not among them.
func (s Settings) restrictedBy(later Settings) Settings {
	s.AdminAPI = s.AdminAPI && later.AdminAPI
	s.CORSOrigins = keptOrigins(s.CORSOrigins, later.CORSOrigins)
	s.EmailLogin = stricterValue(emailLoginsByStrictness, s.EmailLogin, later.EmailLogin)
	if later.HideAfterReports > 0 && (s.HideAfterReports == 0 || later.HideAfterReports < s.HideAfterReports) {
		s.HideAfterReports = later.HideAfterReports
	}

	s.JSONBin.PublicUpdate = s.JSONBin.PublicUpdate && later.JSONBin.PublicUpdate
	s.PasteWizard.CORS = s.PasteWizard.CORS && later.PasteWizard.CORS
	s.S3.RequireSignatureV4 = s.S3.RequireSignatureV4 || later.S3.RequireSignatureV4
	s.S3.ConfinePublicObjects = s.S3.ConfinePublicObjects || later.S3.ConfinePublicObjects
	s.Paste69 = s.Paste69.restrictedBy(later.Paste69)
	return s
}

func (s Paste69Settings) restrictedBy(later Paste69Settings) Paste69Settings {
	s.Enabled = s.Enabled && later.Enabled
	s.AnonymousUploads = s.AnonymousUploads && later.AnonymousUploads
	s.KeysMode = stricterValue(keysModesByStrictness, s.KeysMode, later.KeysMode)
	s.ServeHTML = s.ServeHTML && later.ServeHTML
	s.CORSOrigins = keptOrigins(s.CORSOrigins, later.CORSOrigins)

	s.FetchUploads = s.FetchUploads && later.FetchUploads
	s.FetchTitles = s.FetchTitles && later.FetchTitles
	s.FetchPorts = keptMembers(s.FetchPorts, later.FetchPorts)
	if added := withoutScopes(later.FetchDeny, s.FetchDeny); len(added) > 0 {
		s.FetchDeny = slices.Concat(s.FetchDeny, added)
	}
	return s
}

func stricterValue[T comparable](byStrictness []T, was, later T) T {
	if slices.Index(byStrictness, later) < slices.Index(byStrictness, was) {
		return later
	}
	return was
}

func keptOrigins(was, later []string) []string {
	const allOrigins = "*"
	switch {
	case slices.Contains(later, allOrigins):
		return was
	case slices.Contains(was, allOrigins):
		return later
	}
	return keptMembers(was, later)
}

func (a *amendment) keepSettings() {
	was := a.cache.settings
	kept := was.restrictedBy(readCachedRecords(a.later, nil, 0).settings)
	if mode := kept.Paste69.KeysMode; mode != was.Paste69.KeysMode && isKeysModeOfOtherLevel(mode, a.level()) {
		kept.Paste69.KeysMode = KeysModeClosed
	}
	if reflect.DeepEqual(kept, was) {
		return
	}
	table.Put(a, singletonKey(singleSettings), kept)
	a.reloadCache()

	for _, info := range DescribeSettings() {
		if from, to := string(info.Value(was)), string(info.Value(kept)); from != to {
			a.changed("setting", info.Name, to+" instead of "+from)
		}
	}
}

// keepWebhooks keeps events from a receiver that no longer got them.
func (a *amendment) keepWebhooks() {
	for _, was := range readWebhooks(a) {
		later, exists := webhooks.Get(a.later, was.Name)
		accounts := later.Accounts
		if len(was.Accounts) > 0 {
			accounts = slices.DeleteFunc(slices.Clone(was.Accounts), func(id string) bool { return !later.allowsAccount(id) })
		}

		lostAllAccounts := len(was.Accounts) > 0 && len(accounts) == 0
		switch {
		case !exists || later.URL != was.URL || lostAllAccounts:
			a.removeWebhook(Header{}, RemoveWebhook{Name: was.Name})
			a.changed("target", was.Name, "removed, because it was removed or replaced later")
		case !slices.Equal(accounts, was.Accounts):
			was.Accounts = accounts
			webhooks.put(a.tx, was)
			a.changed("target", was.Name, "only for the accounts "+strings.Join(accounts, ", "))
		}
	}
}
