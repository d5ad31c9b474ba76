package admin

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/feed"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// getLog sends a follower the committed entries after its position.
func (d *dialect) getLog(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	after, err := parsePosition(r.URL.Query())
	if err != nil {
		return err
	}
	batch, err := d.s.Operations.ReadFeed(r.Context(), c, after)
	if err != nil {
		return err
	}
	web.RecordOf(r).Idle = batch.Break == "" && !batch.Changes
	return respondEncoded(w, batch.Encode)
}

func (d *dialect) getBundle(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	web.RecordOf(r).Unchanged = true
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	texts := rest.ValueOr(in.StringListMember("cids"), nil)
	if err := in.Err(); err != nil {
		return err
	}
	cids := make([]storage.CID, len(texts))
	for i, text := range texts {
		if cids[i], err = storage.ParseCID(text); err != nil {
			return storage.Invalid("admin.getBundle", errcode.InvalidParameter, "cids", "a list of CIDs")
		}
	}
	bundle, err := d.s.Operations.ReadBundle(r.Context(), c, cids)
	if err != nil {
		return err
	}
	return respondEncoded(w, bundle.Encode)
}

func respondEncoded(w http.ResponseWriter, encode func() ([]byte, error)) error {
	body, err := encode()
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("Cache-Control", "no-store")
	_, _ = w.Write(body) // the follower notices a short body
	return nil
}

func parsePosition(query url.Values) (p feed.Position, err error) {
	const op = "admin.parsePosition"
	if p.Index, err = strconv.ParseUint(cmp.Or(query.Get("after"), "0"), 10, 64); err != nil {
		return p, storage.Invalid(op, errcode.InvalidParameter, "after", "the index of a log entry")
	}
	digest, err := hex.DecodeString(query.Get("digest"))
	if err != nil || p.Index != 0 && len(digest) != len(p.Digest) {
		return p, storage.Invalid(op, errcode.InvalidParameter, "digest", "the SHA-256 of that entry, in hexadecimal")
	}
	copy(p.Digest[:], digest)
	return p, nil
}

func (d *dialect) reportProgress(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	text := func(name string) string { return rest.ValueOr(in.StringMember(name), "") }
	index := rest.ValueOr(in.IntMember("index"), 0)
	p := feed.Progress{Name: text("name"), Log: text("log"), Problem: text("problem"), Reaches: rest.ValueOr(in.IntMember("reaches_ms"), 0)}
	p.Standby = rest.ValueOr(in.BoolMember("standby"), false)
	p.Cluster = text("cluster_id")
	p.Warning = text("warning")
	p.Level = uint64(max(rest.ValueOr(in.IntMember("level"), 0), 0))
	web.RecordOf(r).Unchanged = true
	if err := in.Err(); err != nil { // unknown members are allowed, because followers are upgraded first
		return err
	}
	if index <= 0 {
		return storage.Invalid("admin.reportProgress", errcode.InvalidParameter, "index", "the index of a log entry")
	}
	p.Index = uint64(index)
	if err := d.s.Operations.ReportProgress(r.Context(), c, p); err != nil {
		return err
	}
	web.RecordOf(r).Idle = true
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"recorded": true})
}

func (d *dialect) removeFollower(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	if err := d.s.Operations.RemoveFollower(r.Context(), c, r.URL.Query().Get("name")); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"deleted": true})
}
