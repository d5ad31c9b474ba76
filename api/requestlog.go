package api

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"path"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/httpserver"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
	"ringbin/storage/timing"
)

// RequestLine is the slog message of each entry in the access log.
const RequestLine = "request"

// logRequest writes one line for a request to the node's own log, and the same line with more fields to the audit log.
// It logs a path only if the route declares that its paths hold no secret. It never logs queries and headers.
func (f *front) logRequest(r *http.Request, rec *web.Record, sent *web.Response, id string, took time.Duration) {
	level, trail := slog.LevelInfo, audit.From(r.Context())
	if rec.Err != nil && sent.Status() >= http.StatusInternalServerError && sent.Status() != http.StatusNotImplemented { // 501 is the client's mistake
		level = slog.LevelWarn
	}
	isAudited := f.audit != nil
	if rec.Idle && rec.Err == nil {
		level, isAudited = slog.LevelDebug, false
	}
	if !isAudited && !f.logger.Enabled(r.Context(), level) {
		return
	}
	who := trail.Identity()
	attrs := append(make([]slog.Attr, 0, 18),
		slog.String("id", id), slog.String("method", r.Method), slog.String("dialect", rec.Dialect), slog.String("route", rec.Route),
		slog.Int("status", sent.Status()), slog.Int64("bytes", sent.BytesWritten()), slog.Duration("took", took),
	)
	attrs = f.appendWaits(attrs, timing.From(r.Context()))
	for _, field := range [...][2]string{
		{"path", pathForLog(rec)},
		{"err", errorForLog(rec, sent.Status())},
		{"account", who.Account},
		{httpserver.KeyIDKey, who.Key},
		{httpserver.SessionKey, who.Session},
		{"auth_error", who.Failure},
	} {
		if field[1] != "" {
			attrs = append(attrs, slog.String(field[0], field[1]))
		}
	}
	f.logger.LogAttrs(r.Context(), level, RequestLine, attrs...)
	if isAudited {
		f.audit.write(r, attrs, trail, access.DecisionOf(rec.Err))
	}
}

// shortestLoggedWait is the shortest phase that a log line shows. It keeps the lines of fast requests short.
const shortestLoggedWait = time.Millisecond

// loggedPhases has the log's field for each phase of a request.
var loggedPhases = [...]struct {
	phase timing.Phase
	key   string
}{{timing.Body, "body"}, {timing.Replicas, "replicas"}, {timing.CatchUp, "catch_up"}, {timing.Commit, "commit"}}

// appendWaits appends the fields that explain where a request's time went.
func (f *front) appendWaits(attrs []slog.Attr, waits *timing.Waits) []slog.Attr {
	for _, p := range loggedPhases {
		waited := waits.Total(p.phase)
		if waited < shortestLoggedWait {
			continue
		}
		attrs = append(attrs, slog.Duration(p.key, waited))

		if p.phase != timing.Replicas {
			continue
		}
		if slowest := waits.SlowestReplica(); slowest != "" {
			attrs = append(attrs, slog.String("slowest_replica", f.memberName(slowest)))
		}
	}
	return attrs
}

// pathForLog returns a request's path without the ids that would give away content.
func pathForLog(rec *web.Record) string {
	if strings.HasSuffix(rec.Route, "/:kind/:id") {
		if dir, id := path.Split(rec.Path); strings.HasPrefix(path.Base(dir), string(audited.Note)) {
			return dir + audit.Fingerprint(id)
		}
	}
	return audit.MaskInlineCIDs(rec.Path)
}

// errorForLog describes a request's error without the names of objects and files, which may be confidential. Such names
// occur in the texts for clients, and in the causes of a client's mistakes. The cause of a failed OpenID Connect login
// is kept, because it is often the operator's mistake.
func errorForLog(rec *web.Record, status int) string {
	if rec.Err == nil {
		return ""
	}
	mistake := status >= http.StatusBadRequest && status < http.StatusInternalServerError || status == http.StatusNotImplemented
	e, ok := errors.AsType[*storage.Error](rec.Err)
	if ok && mistake && rec.Dialect != "logins" {
		return (&storage.Error{Op: e.Op, Kind: e.Kind, Code: cmp.Or(e.Code, storage.CodeOf(e.Err)), Field: e.Field}).Error()
	}
	text := rec.Err.Error()
	for ; ok; e, ok = errors.AsType[*storage.Error](e.Err) {
		if e.Text != "" {
			text = strings.Replace(text, ": "+e.Text, "", 1)
		}
	}
	return audit.MaskInlineCIDs(text)
}

// auditLines adds the client address and the targets to request lines, and passes them to the audit log.
type auditLines struct {
	log     *audit.Log
	node    string
	proxies []netip.Prefix
}

// newAuditLines returns nil if the node has no audit log. It registers the metrics in any case.
func newAuditLines(s *node.Service) *auditLines {
	cfg := s.Config()
	counter := func(name, help string, read func(*audit.Log) uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "ringbin", Name: name, Help: help}, func() float64 {
			if cfg.AuditLog == nil {
				return 0
			}
			return float64(read(cfg.AuditLog))
		})
	}
	s.Metrics().MustRegister(
		counter("audit_log_write_errors_total", "Failed writes to the audit log. Their lines are queued and retried.", (*audit.Log).Failures),
		counter("audit_log_dropped_total", "Audit log lines that were lost because the queue was full.", (*audit.Log).Dropped),
	)
	if cfg.AuditLog == nil {
		return nil
	}
	return &auditLines{log: cfg.AuditLog, node: cmp.Or(cfg.Name, string(s.NodeID())), proxies: cfg.TrustedProxies}
}

// auditTime has a fixed width, so that lines from several nodes sort as text.
const auditTime = "2006-01-02T15:04:05.000000Z"

// write writes one line for each target of a request, or one line if it has none. Unlike one line with a list, these
// stay below the line limits of journald, Docker and log shippers.
func (a *auditLines) write(r *http.Request, attrs []slog.Attr, trail *audit.Trail, refusal access.Decision) {
	who := trail.Identity()
	targets, omitted := trail.TakeTargets()
	line := append(make([]byte, 0, 1024), `{"time":"`...)
	line = append(time.Now().UTC().AppendFormat(line, auditTime), '"')
	line = audit.AppendFields(line, slog.String("node", a.node), slog.String("client", web.ClientAddr(r, a.proxies).String()))
	for _, attr := range attrs {
		line = audit.AppendFields(line, httpserver.SanitizeAttr(attr))
	}
	line = audit.AppendFields(line, slog.String("via", who.Via), slog.String("person", who.Person),
		slog.String("session_name", nameForLog(who.Temporary)), slog.String("refused_by", refusal.Layer.String()))
	if refusal.Denied {
		line = audit.AppendFields(line, slog.Int64("statement", refusal.Statement))
	}
	if omitted > 0 {
		line = audit.AppendFields(line, slog.Int("items_omitted", omitted))
	}
	if len(targets) == 0 {
		a.log.Append(append(line, "}\n"...))
	}
	shared := len(line)
	for _, t := range targets {
		line = append(appendTarget(line[:shared], t), "}\n"...)
		a.log.Append(line)
	}
}

func appendTarget(line []byte, t audited.Target) []byte {
	id := t.ID
	switch {
	case t.Kind == audited.Note:
		id = audit.Fingerprint(id)
	case (t.Kind == audited.Key || t.Kind == audited.Login) && t.Error == "": // the id of a record, which must match key_id or session
	default:
		id = nameForLog(audit.MaskInlineCIDs(id))
	}
	line = audit.AppendFields(line,
		slog.String("action", string(t.Action)), slog.String("kind", string(t.Kind)), slog.String("item", id),
		slog.String("bucket", nameForLog(t.Bucket)), slog.String("key", nameForLog(t.Key)), slog.String("version", nameForLog(t.Version)),
		slog.String("source_bucket", nameForLog(t.Source.Bucket)), slog.String("source_key", nameForLog(t.Source.Key)),
		slog.String("source_version", nameForLog(t.Source.Version)), slog.String("item_error", t.Error),
		slog.String("setting", t.Setting), slog.String("principal", nameForLog(t.Principal)), slog.String("access", t.Access),
	)
	if t.Marker {
		line = audit.AppendFields(line, slog.Bool("delete_marker", true))
	}
	return line
}

// nameForLog masks API keys in a name. It shortens only names that are too long for any object.
func nameForLog(name string) string {
	if name = accounts.MaskCompleteKeys(name); len(name) > meta.ObjectKeyMax {
		return name[:meta.ObjectKeyMax] + "..."
	}
	return name
}
