package workload

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringbin/node/service/undo"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

const undoneBytes = 700

// undoSelection undoes the changes of the last day that a selection covers. It must need only one step.
func (cl *worker) undoSelection(q undo.Selection) (step undo.Step, err error) {
	q.Since = cl.w.now().Add(-24 * time.Hour)
	body, err := json.Marshal(undo.Request{Selection: q})
	if err != nil {
		return step, err
	}

	lacksNodes := func(s undo.Skipped) bool { return s.Reason == errcode.NotEnoughReplicas }
	for until := time.Now().Add(testenv.Scale(giveUpAfter)); time.Now().Before(until); time.Sleep(tryPause) {
		step = undo.Step{}
		a, i, err := cl.send(cl.me.key, http.MethodPost, "/api/undo", string(body))
		if err != nil || a.Status != http.StatusOK || a.JSON(&step) != nil {
			return step, unexpectedResponse("undo", i, a, err)
		}
		if !slices.ContainsFunc(step.Skipped, lacksNodes) {
			return step, nil
		}
	}
	return step, fmt.Errorf("undo: %w: %+v", ErrNoResponse, step.Skipped)
}

// actAsUndoer deletes uploads that have a renewal, and undoes that. The audit of the ledger finds any charge by an undo,
// or by a renewal that it has brought back.
func (p *payer) actAsUndoer() error {
	if p.me == nil {
		return p.newAccount()
	}

	isDue := func(u *paidUpload) bool { return u.renews && u.paidIn < p.b.month && time.Since(p.b.began) >= u.delay }
	if due := slices.IndexFunc(p.uploads, isDue); due >= 0 {
		return p.undoBesideRenewal(p.uploads[due])
	}
	if p.countNewUploads() >= uploadsPerMonth {
		return nil
	}
	if p.r.IntN(2) == 0 {
		return p.undoFilename()
	}
	return p.undoWholeUpload()
}

// addRenewedUpload uploads new content once for each filename. `settled` is false if an unanswered request could still
// turn the renewal on, so that nothing may be expected of ending it.
func (p *payer) addRenewedUpload(filenames ...string) (u *paidUpload, settled bool, err error) {
	content := p.randomBytes(undoneBytes)
	u = p.newPaidUpload(content)
	u.delay /= 4 // so that deletions come both before and after the renewal
	for _, name := range filenames {
		if err := p.uploadAs(content, retentionDays, u.cid.String()+name); err != nil {
			return nil, false, err
		}
	}
	p.uploads = append(p.uploads, u)

	err = p.setRenewal(u, true)
	return u, !p.late, err
}

// undoWholeUpload expects the upload back with its expiry, and without its renewal, unless it was erased first.
func (p *payer) undoWholeUpload() error {
	u, settled, err := p.addRenewedUpload("-only")
	if err != nil || !settled {
		return err
	}
	before, err := p.readTerms(u)
	if err != nil {
		return err
	}

	skipped, err := p.deleteAndUndo(u)
	if err != nil || skipped == undoTooLate {
		return err
	}
	if skipped != "" {
		return fmt.Errorf("undo has skipped %s as %s", u.cid, skipped)
	}
	if err := p.expectTerms(u, uploadTerms{Expires: before.Expires}); err != nil {
		return err
	}

	p.b.Undos.Add(1)
	if p.r.IntN(2) == 0 {
		return nil
	}
	return p.setRenewal(u, true)
}

// undoFilename restores one of two filenames. The upload keeps its renewal, or the revocation that came in between.
func (p *payer) undoFilename() error {
	u, settled, err := p.addRenewedUpload("-kept", "-deleted")
	if err != nil || !settled {
		return err
	}
	want, err := p.readTerms(u)
	if err != nil {
		return err
	}

	name, began := u.cid.String()+"-deleted", time.Now()
	if err := p.deleteUpload(u, "?filename="+name); err != nil {
		return err
	}
	if p.r.IntN(2) == 0 {
		want.Days = 0
		if err := p.setRenewal(u, false); err != nil {
			return err
		}
	}

	step, err := p.undoSelection(undo.Selection{Place: undo.Uploads, Name: name})
	if err != nil {
		return err
	}
	if step.Restored+step.Unchanged == 0 && time.Since(began) < BillingGrace {
		return fmt.Errorf("undo has not restored %s: %+v", name, step)
	}
	if step.Restored > 0 && want.Days == 0 {
		p.b.UndosAfterRevocation.Add(1)
	}
	return p.expectTerms(u, want)
}

// undoBesideRenewal deletes an upload whose renewal is due. If that was charged first, the upload returns for the new
// period. Otherwise it has expired, and stays gone.
func (p *payer) undoBesideRenewal(u *paidUpload) error {
	skipped, err := p.deleteAndUndo(u)
	switch {
	case err != nil:
		return err
	case skipped == undoTooLate:
		p.me.recordAbandoned("extend", u.cid) // nothing tells whether the renewal came first
		return nil
	case skipped == string(meta.ExpiredMeanwhile):
		p.b.UndosOfExpired.Add(1)
		return nil
	case skipped != "":
		return fmt.Errorf("undo has skipped %s as %s", u.cid, skipped)
	}

	got, err := p.readTerms(u)
	if err != nil {
		return err
	}
	if got.Days != 0 {
		return fmt.Errorf("I7: undo has brought back the renewal of %s", u.cid)
	}
	p.b.UndosOfRenewed.Add(1)
	return p.recordPeriod(0, u, got.Expires)
}

// undoTooLate is the reason for an upload that stays gone because its grace period is over.
const undoTooLate = "too late"

// deleteAndUndo deletes a whole upload, and undoes that, sometimes while the content is being erased. It returns why the
// upload stays gone, or "" if it is back.
func (p *payer) deleteAndUndo(u *paidUpload) (skipped string, err error) {
	began := time.Now()
	u.renews = false
	p.uploads = slices.DeleteFunc(p.uploads, func(other *paidUpload) bool { return other == u })
	p.w.setDeleted(u.cid, true)
	if err := p.deleteUpload(u, ""); err != nil {
		return "", err
	}
	if p.r.IntN(8) == 0 {
		time.Sleep(BillingGrace + randomDuration(p.r, time.Second) - time.Second/2)
	}

	step, err := p.undoSelection(undo.Selection{Place: undo.Uploads, Prefix: u.cid.String()})
	if err != nil {
		return "", err
	}
	a, i, err := p.send(u.owner.key, http.MethodGet, u.path()+"/renewal", "")
	switch {
	case err == nil && a.Status == http.StatusOK:
		p.uploads = append(p.uploads, u)
		p.w.setDeleted(u.cid, false)
		return "", nil
	case err != nil || a.Status != http.StatusNotFound || step.Restored+step.Unchanged > 0:
		return "", unexpectedResponse(fmt.Sprintf("I1: GET after an undo that reported %+v", step), i, a, err)
	case time.Since(began) >= BillingGrace:
		return undoTooLate, nil
	case len(step.Skipped) == 0:
		return "", fmt.Errorf("undo does not know of the deletion of %s", u.cid)
	}
	return step.Skipped[0].Reason, nil
}

func (p *payer) deleteUpload(u *paidUpload, query string) error {
	a, i, err := p.send(u.owner.key, http.MethodDelete, u.path()+query, "")
	if err != nil || a.Status != http.StatusOK {
		return unexpectedResponse("deletion", i, a, err)
	}
	p.w.recordWriteAck()
	return nil
}

// uploadTerms is what an undo must not change to the owner's cost.
type uploadTerms struct {
	Expires time.Time
	Days    int `json:"renewal_days"`
}

func (p *payer) readTerms(u *paidUpload) (got uploadTerms, err error) {
	a, i, err := p.send(u.owner.key, http.MethodGet, u.path()+"/renewal", "")
	if err != nil || a.Status != http.StatusOK || a.JSON(&got) != nil {
		return got, unexpectedResponse("GET of a renewal", i, a, err)
	}
	return got, nil
}

func (p *payer) expectTerms(u *paidUpload, want uploadTerms) error {
	got, err := p.readTerms(u)
	if err != nil {
		return err
	}
	if !got.Expires.Equal(want.Expires) || got.Days != want.Days {
		return fmt.Errorf("I7: after an undo, %s has %+v, want %+v", u.cid, got, want)
	}
	return nil
}
