// Package admin is the admin API under /api/admin: accounts, buckets, takedowns, webhooks, settings, cluster
// members and backups. It uses the router and the error format of package hashbin, whose dialogues
// cover these routes too.
package admin

import (
	"context"
	_ "embed"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// dialect serves the admin API on one node.
type dialect struct {
	s         *node.Service
	adminPort bool // the routes work even if the setting admin_api is off
}

// AddPublicRoutes adds the admin API to the router of the public port. The routes exist only
// while the setting admin_api is on, except for deposits and reversals with a payment token.
func AddPublicRoutes(rt *web.Router, s *node.Service) { (&dialect{s: s}).addRoutes(rt) }

// AddRoutes adds the admin API to the router of the admin port. There the routes always work,
// so an operator who switched them off on the public port can switch them on again.
func AddRoutes(rt *web.Router, s *node.Service) { (&dialect{s: s, adminPort: true}).addRoutes(rt) }

func (d *dialect) addRoutes(rt *web.Router) {
	rt.Handle(http.MethodPost, "/api/admin/init", web.SmallBody, d.requireOperator(d.initCluster))
	rt.Handle(http.MethodPost, "/api/admin/accounts", web.SmallBody, d.requireOperator(d.createAccount))
	rt.Handle(http.MethodGet, "/api/admin/accounts", web.NoBody, d.requireOperator(d.listAccounts))
	rt.Handle(http.MethodPatch, "/api/admin/accounts/:id", web.SmallBody, d.forAccount(d.updateAccount))
	rt.Handle(http.MethodGet, "/api/admin/accounts/:id", web.NoBody, d.requireOperator(d.getAccount))
	rt.Handle(http.MethodDelete, "/api/admin/accounts/:id", web.NoBody, d.forAccount(d.deleteAccount))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/restore", web.SmallBody, d.forAccount(d.restoreAccount))
	d.addPaymentRoutes(rt)
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/apikeys", web.SmallBody, d.forAccount(d.createKeyFor))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/imported-keys", web.SmallBody, d.forAccount(d.importKey))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/imported-keys/:key/secret", web.SmallBody, d.forAccount(d.rotateImportedKey))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/invitations", web.SmallBody, d.requireOperator(d.invite))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/items", d.importBodyLimit(), d.forAccount(d.importItem))
	rt.Handle(http.MethodGet, "/api/admin/accounts/:id/credentials", web.NoBody, d.forAccount(d.listCredentialsOf))
	rt.Handle(http.MethodDelete, "/api/admin/accounts/:id/credentials/:credential", web.NoBody, d.forAccount(d.revokeCredentialOf))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/credentials/:credential/scopes", web.SmallBody, d.forAccount(d.grantScopesOf))
	rt.Handle(http.MethodGet, "/api/admin/buckets", web.NoBody, d.requireOperator(d.listBuckets))
	rt.Handle(http.MethodGet, "/api/admin/buckets/:name", web.NoBody, d.requireOperator(d.getBucket))
	rt.Handle(http.MethodPatch, "/api/admin/buckets/:name", web.SmallBody, d.requireOperator(d.setBucketQuota))
	rt.Handle(http.MethodPut, "/api/admin/buckets/:name/versioning", web.SmallBody, d.requireOperator(d.setBucketVersioning))
	rt.Handle(http.MethodDelete, "/api/admin/buckets/:name", web.NoBody, d.requireOperator(d.deleteBucket))
	d.addTeamRoutes(rt)
	rest.HandlePolicies(rt, d.s, "/api/admin", "/api/admin/buckets", d.requireOperator)
	rt.Handle(http.MethodDelete, "/api/admin/content/:cid", web.SmallBody, d.requireOperator(d.blockContent))
	rt.Handle(http.MethodGet, "/api/admin/takedowns", web.NoBody, d.requireOperator(d.listTakedowns))
	rt.Handle(http.MethodPost, "/api/admin/takedowns", web.SmallBody, d.requireOperator(d.takeDown))
	rt.Handle(http.MethodGet, "/api/admin/reports", web.NoBody, d.requireOperator(d.listReports))
	rt.Handle(http.MethodPost, "/api/admin/reports/dismiss", web.SmallBody, d.requireOperator(d.dismissReports))
	rt.Handle(http.MethodGet, "/api/admin/s3/targets", web.NoBody, d.requireOperator(d.listWebhooks))
	rt.Handle(http.MethodPut, "/api/admin/s3/targets/:name", web.SmallBody, d.requireOperator(d.setWebhook))
	rt.Handle(http.MethodDelete, "/api/admin/s3/targets/:name", web.NoBody, d.requireOperator(d.removeWebhook))
	rt.Handle(http.MethodPost, "/api/admin/s3/resume-events", web.NoBody, d.requireOperator(d.resumeWebhooks))
	rt.Handle(http.MethodGet, "/api/admin/settings", web.NoBody, d.requireOperator(d.getSettings))
	rt.Handle(http.MethodPatch, "/api/admin/settings", web.SmallBody, d.requireOperator(d.setSettings))
	rt.Handle(http.MethodGet, "/api/admin/settings/defaults", web.NoBody, d.requireOperator(d.getDefaultSettings))
	rt.Handle(http.MethodPost, "/api/admin/settings/plan", web.SmallBody, d.requireOperator(d.planSettings))
	rt.Handle(http.MethodPost, "/api/admin/settings/reset", web.SmallBody, d.requireOperator(d.resetSettings))
	rt.Handle(http.MethodGet, "/api/admin/cluster", web.NoBody, d.requireOperator(d.getClusterStatus))
	rt.Handle(http.MethodGet, "/api/admin/cluster/events", web.NoBody, d.requireOperator(d.listClusterEvents))
	rt.Handle(http.MethodDelete, "/api/admin/cluster/nodes/:id", web.NoBody, d.requireOperator(d.removeNode))
	rt.Handle(http.MethodPost, "/api/admin/cluster/leave", web.SmallBody, d.requireOperator(d.startLeaveTogether))
	rt.Handle(http.MethodPost, "/api/admin/cluster/nodes/:id/leave", web.SmallBody, d.requireOperator(d.startLeave))
	rt.Handle(http.MethodDelete, "/api/admin/cluster/nodes/:id/leave", web.NoBody, d.requireOperator(d.abortLeave))
	rt.Handle(http.MethodPost, "/api/admin/cluster/nodes/:id/remove-drive", web.SmallBody, d.requireOperator(d.removeDrive))
	rt.Handle(http.MethodPost, "/api/admin/cluster/nodes/:id/reclaim-drive", web.SmallBody, d.requireOperator(d.reclaimDrive))
	rt.Handle(http.MethodPost, "/api/admin/cluster/probe-drives", web.SmallBody, d.requireOperator(d.probeDrives))
	rt.Handle(http.MethodGet, "/api/admin/cluster/locate", web.NoBody, d.requireOperator(d.locateObject))
	rt.Handle(http.MethodGet, "/api/admin/cluster/locate/:cid", web.NoBody, d.requireOperator(d.locateContent))
	rt.Handle(http.MethodGet, "/api/admin/cluster/lost", web.NoBody, d.requireOperator(d.listLost))
	rt.Handle(http.MethodPut, "/api/admin/cluster/lost/:cid", web.FixedLimit(storage.ContentMax), d.requireOperator(d.refill))
	rt.Handle(http.MethodPost, "/api/admin/cluster/repair", web.NoBody, d.requireOperator(d.scheduleRepair))
	rt.Handle(http.MethodPost, "/api/admin/cluster/moves", web.SmallBody, d.requireOperator(d.pauseOrResumeRebalance))
	d.addBackupRoutes(rt)
}

func (d *dialect) addBackupRoutes(rt *web.Router) {
	rt.Handle(http.MethodGet, "/api/admin/backup/snapshot", web.NoBody, d.requireBackupToken(d.getSnapshot))
	rt.Handle(http.MethodGet, "/api/admin/backup/blobs/:cid", web.NoBody, d.requireBackupToken(d.getStoredBlob))
	rt.Handle(http.MethodPost, "/api/admin/backup/finished", web.NoBody, d.requireBackupToken(d.finishBackup))
	rt.Handle(http.MethodGet, "/api/admin/backup/log", web.NoBody, d.requireBackupToken(d.getLog))
	rt.Handle(http.MethodPost, "/api/admin/backup/progress", web.SmallBody, d.requireBackupToken(d.reportProgress))
	rt.Handle(http.MethodDelete, "/api/admin/cluster/followers", web.NoBody, d.requireOperator(d.removeFollower))
	rt.Handle(http.MethodPost, "/api/admin/backup/bundle", web.SmallBody, d.requireBackupToken(d.getBundle))
	rt.Handle(http.MethodPost, "/api/admin/backup/takeover", web.SmallBody, d.requireBackupToken(d.completeHandover))
	rt.Handle(http.MethodPost, "/api/admin/cluster/handover", web.SmallBody, d.requireOperator(d.beginHandover))
	rt.Handle(http.MethodPost, "/api/admin/cluster/handover/cancel", web.SmallBody, d.requireOperator(d.cancelHandover))
}

// importBodyLimit allows the description and the content of the largest kind of item.
func (d *dialect) importBodyLimit() web.BodyLimit {
	return web.BodyLimit{Framing: itemLineMax, Content: func() int64 {
		s := d.s.Settings()
		return max(s.Paste69.MaxUploadKey, s.PasteWizard.ContentMaxBytes, s.JSONBin.RecordMaxBytes, s.JSONBin.XLMaxBytes, s.JSONBin.SchemaMaxBytes)
	}}
}

// requireOperator requires the operator's token.
func (d *dialect) requireOperator(h rest.CallerHandler) web.Handler {
	return d.requireToken(d.s.Accounts.AuthenticateOperator, h)
}

// requireBackupToken requires the backup token or the operator's.
func (d *dialect) requireBackupToken(h rest.CallerHandler) web.Handler {
	return d.requireToken(d.s.Accounts.AuthenticateBackup, h)
}

// requireToken requires a token that the function `authenticate` accepts. If the setting admin_api
// switches the operator's endpoints off, the public port answers as if they did not exist.
func (d *dialect) requireToken(authenticate func(ctx context.Context, token string) (accounts.Caller, error), h rest.CallerHandler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if !d.adminPort && !d.s.Settings().AdminAPI {
			return &storage.Error{Op: "admin.requireToken", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
		}
		token := requestToken(r)
		c, err := authenticate(r.Context(), token)
		if err != nil {
			return rest.CountFailedAuth(d.s, r, rest.ExplainAdminToken(err, token))
		}
		return h(w, r, p, c)
	}
}

func requestToken(r *http.Request) string {
	if token := rest.BearerToken(r); token != "" {
		return token
	}
	return r.Header.Get("X-Admin-Token")
}

// requiredMember returns *v, the value of the mandatory JSON member `name`. It returns an error if the
// member is missing (v is nil), or if the body `in` is invalid.
func requiredMember[T any](op string, in *web.Object, v *T, name string) (T, error) {
	var none T
	if err := in.Err(); err != nil {
		return none, err
	}
	if v == nil {
		return none, storage.Invalid(op, errcode.InvalidParameter, name, "required")
	}
	return *v, nil
}
