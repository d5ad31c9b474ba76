package hashbin

import (
	"net/http"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func (d *dialect) addUndoRoutes(rt *web.Router) {
	rt.Handle(http.MethodGet, "/api/undo", web.NoBody, d.requireKey(d.listChanges))
	rt.Handle(http.MethodPost, "/api/undo", web.SmallBody, d.requireKey(d.undoChanges))
	rt.Handle(http.MethodPost, "/api/undo/forget", web.SmallBody, d.requireKey(d.forgetChanges))
	rt.Handle(http.MethodPut, "/api/buckets/:name/undo", web.SmallBody, d.requireKey(d.setBucketUndo))
}

// selectionFields are the names of a selection's query parameters, and of its members in a body.
var selectionFields = []string{"place", "bucket", "prefix", "name", "since", "until", "by"}

// parseSelection reads the values of selectionFields.
func parseSelection(values map[string]string) (q undo.Selection, err error) {
	q = undo.Selection{Place: undo.Place(values["place"]), Bucket: values["bucket"], Prefix: values["prefix"], Name: values["name"], By: values["by"]}
	if q.Since, err = parseOptionalTime("since", values["since"]); err != nil {
		return q, err
	}
	q.Until, err = parseOptionalTime("until", values["until"])
	return q, err
}

func parseOptionalTime(field, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil || t.Unix() < 1 {
		return time.Time{}, storage.Invalid("hashbin.parseOptionalTime", errcode.InvalidParameter, field, "a time such as 2027-11-20T06:34:30Z")
	}
	return t, nil
}

// selectionInBody reads a selection, and refuses any member but its own and `others`, which the caller has read.
func selectionInBody(op string, in *web.Object, others ...string) (undo.Selection, error) {
	values := map[string]string{}
	for _, name := range selectionFields {
		values[name] = rest.ValueOr(in.StringMember(name), "")
	}
	if err := rest.OnlyMembers(op, in, append(others, selectionFields...)...); err != nil {
		return undo.Selection{}, err
	}
	return parseSelection(values)
}

func (d *dialect) listChanges(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	values := map[string]string{}
	for _, name := range selectionFields {
		text, _, err := queryParameter(r, name)
		if err != nil {
			return err
		}
		values[name] = text
	}
	q, err := parseSelection(values)
	if err != nil {
		return err
	}

	list, err := d.s.Undo.Changes(r.Context(), c, q)
	if err != nil {
		return rest.ExplainBucketError(q.Bucket, err)
	}
	return rest.RespondJSON(w, http.StatusOK, list)
}

func (d *dialect) undoChanges(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	request := undo.Request{
		DryRun: rest.ValueOr(in.BoolMember("dry_run"), false), ReplaceNewer: rest.ValueOr(in.BoolMember("replace_newer"), false),
		As: rest.ValueOr(in.StringMember("as"), ""), Cursor: rest.ValueOr(in.StringMember("cursor"), ""),
		Only: rest.ValueOr(in.StringListMember("only"), nil), Through: rest.ValueOr(in.StringMember("through"), ""),
	}
	request.Selection, err = selectionInBody("hashbin.undoChanges", in, "dry_run", "replace_newer", "as", "cursor", "only", "through")
	if err != nil {
		return err
	}

	step, err := d.s.Undo.Step(r.Context(), c, request)
	if err != nil {
		return rest.ExplainBucketError(bucketOf(request.Selection), err)
	}
	return rest.RespondJSON(w, http.StatusOK, step)
}

func bucketOf(q undo.Selection) string {
	if q.Place == undo.Buckets {
		return q.Name
	}
	return q.Bucket
}

func (d *dialect) forgetChanges(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	q, err := selectionInBody("hashbin.forgetChanges", in)
	if err != nil {
		return err
	}

	records, err := d.s.Undo.Forget(r.Context(), c, q)
	if err != nil {
		return rest.ExplainBucketError(q.Bucket, err)
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]int64{"forgotten": records})
}

func (d *dialect) setBucketUndo(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	bucket := p.ByName("name")
	return rest.SwitchBucketSetting(w, r, bucket, func(enabled bool) error {
		return d.s.Undo.SetForBucket(r.Context(), c, bucket, enabled)
	})
}
