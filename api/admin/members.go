package admin

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// plainSpaces replaces non-breaking spaces, which only web pages need, by ordinary ones.
var plainSpaces = strings.NewReplacer("\u00a0", " ", "\u202f", " ")

func (d *dialect) listClusterEvents(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	type change struct {
		Name   string `json:"name"`
		Old    string `json:"old"`
		New    string `json:"new"`
		Secret bool   `json:"secret"`
	}
	type event struct {
		At      string   `json:"at"`
		Kind    string   `json:"kind"`
		What    string   `json:"what"` // one sentence
		More    string   `json:"more"`
		Subject string   `json:"subject"`
		Text    string   `json:"text"`
		Amount  int64    `json:"amount"`
		By      string   `json:"by"`
		Changes []change `json:"changes"`
	}
	all, next, err := rest.ReadPage(r, func(limit int, at string) (state.Page[operations.Event], error) {
		return d.s.Operations.Events(r.Context(), c, limit, at)
	}, func(e operations.Event) event {
		words := site.DescribeEvent(e)
		changes := make([]change, len(e.Edits))
		for i, edit := range e.Edits {
			changes[i] = change(edit)
		}
		return event{
			At: rest.FormatTime(e.Date), Kind: e.Kind, Subject: e.Subject, Text: e.Text, Amount: e.Amount, Changes: changes,
			What: plainSpaces.Replace(words.What),
			More: plainSpaces.Replace(cmp.Or(words.More, strings.Join(site.DescribeEdits(e), "; "))),
			By:   site.DescribeInitiator(e),
		}
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Events []event `json:"events"`
		Next   *string `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) startLeave(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	force := in.BoolMember("force")
	if err := in.Err(); err != nil {
		return err
	}
	id, err := d.s.Operations.MemberID(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	l, err := d.s.Operations.Leave(r.Context(), c, id, rest.ValueOr(force, false))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, l)
}

func (d *dialect) startLeaveTogether(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	force := in.BoolMember("force")
	members, err := requiredMember("admin.startLeaveTogether", in, in.StringListMember("nodes"), "nodes")
	if err != nil {
		return err
	}

	ids := make([]storage.NodeID, len(members))
	for i, member := range members {
		if ids[i], err = d.s.Operations.MemberID(r.Context(), c, member); err != nil {
			return err
		}
	}
	departure, err := d.s.Operations.LeaveTogether(r.Context(), c, ids, rest.ValueOr(force, false))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, departure)
}

func (d *dialect) abortLeave(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	id, err := d.s.Operations.MemberID(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	if err := d.s.Operations.AbortLeave(r.Context(), c, id); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, operations.Leaving{ID: string(id), Warnings: []string{}})
}

func (d *dialect) probeDrives(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	member := in.StringMember("node")
	if err := in.Err(); err != nil {
		return err
	}
	var id storage.NodeID
	if member != nil {
		if id, err = d.s.Operations.MemberID(r.Context(), c, *member); err != nil {
			return err
		}
	}
	web.RecordOf(r).Unchanged = true
	unfinished, err := d.s.Operations.ProbeDrives(r.Context(), c, id)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Unfinished []string `json:"unfinished"`
	}{unfinished})
}

// driveRequest names one drive of one member.
type driveRequest struct {
	member storage.NodeID
	path   string
	sure   bool // the operator accepts the loss of data
}

// readDriveRequest reads a request about a drive, whose boolean member `sure` has the given name.
func (d *dialect) readDriveRequest(r *http.Request, p httprouter.Params, c accounts.Caller, sure string) (q driveRequest, err error) {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return q, err
	}
	q.path, q.sure = rest.ValueOr(in.StringMember("path"), ""), rest.ValueOr(in.BoolMember(sure), false)
	if err := in.Err(); err != nil {
		return q, err
	}
	if q.path == "" {
		return q, storage.Invalid("admin.readDriveRequest", errcode.InvalidParameter, "path", "required: the path of one of the member's drives")
	}
	q.member, err = d.s.Operations.MemberID(r.Context(), c, p.ByName("id"))
	return q, err
}

func (d *dialect) removeDrive(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	q, err := d.readDriveRequest(r, p, c, "force")
	if err != nil {
		return err
	}
	status, err := d.s.Operations.RemoveDrive(r.Context(), c, q.member, q.path, q.sure)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, status)
}

func (d *dialect) reclaimDrive(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	q, err := d.readDriveRequest(r, p, c, "confirm")
	if err != nil {
		return err
	}
	web.RecordOf(r).Unchanged = !q.sure
	result, err := d.s.Operations.ReclaimDrive(r.Context(), c, q.member, q.path, q.sure)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, result)
}

func (d *dialect) pauseOrResumeRebalance(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	const op = "admin.pauseOrResumeRebalance"
	hold, force := in.BoolMember("hold"), rest.ValueOr(in.BoolMember("force"), false)
	if err := in.Err(); err != nil {
		return err
	}
	var accepted *string
	switch {
	case hold == nil:
		return storage.Invalid(op, errcode.InvalidParameter, "hold", "required: true or false")
	case *hold && force:
		return storage.Invalid(op, errcode.InvalidParameter, "force", "applies only if hold is false")
	case force:
		accepted = new(string)
		*accepted, err = d.s.Operations.ForceRebalance(r.Context(), c)
	default:
		err = d.s.Operations.HoldRebalancing(r.Context(), c, *hold)
	}
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Held     bool    `json:"held"`
		Accepted *string `json:"accepted,omitempty"`
	}{*hold, accepted})
}

// readQueryFlag returns a boolean query parameter, which is false if it is absent.
func readQueryFlag(r *http.Request, name string) (bool, error) {
	switch r.URL.Query().Get(name) {
	case "", "false", "0":
		return false, nil
	case "true", "1":
		return true, nil
	}
	return false, storage.Invalid("admin.readQueryFlag", errcode.InvalidParameter, name, "true or false")
}

func (d *dialect) getClusterStatus(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	status := d.s.Operations.ClusterStatus
	if test, err := readQueryFlag(r, "test_drives"); err != nil {
		return err
	} else if test {
		status = d.s.Operations.MeasureClusterStatus
	}
	s, err := status(r.Context(), c)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, s)
}

func (d *dialect) removeNode(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	remove := d.s.Operations.RemoveNode
	if force, err := readQueryFlag(r, "force"); err != nil {
		return err
	} else if force {
		remove = d.s.Operations.ForceRemoveNode
	}
	id, err := d.s.Operations.MemberID(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	if err := remove(r.Context(), c, id); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		ID      string `json:"id"`
		Removed bool   `json:"removed"`
	}{string(id), true})
}
