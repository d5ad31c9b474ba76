package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Move is a request to rename files and folders within a bucket. Folders of the same name are merged, and no file is
// overwritten.
type Move struct {
	Bucket  string
	Renames []meta.Rename
	// MayPublish lets a file reach more anonymous clients under its new name. Otherwise that is refused with
	// [errcode.WouldPublish].
	MayPublish bool
}

// Moved says what a [Move] has done, or would do.
type Moved struct {
	meta.MoveCount

	Missing []string // the files and folders of the request that do not exist
	More    bool     // only from [Service.CheckMove]: there are further files, which it has not checked
}

// Earlier says where a move has left the old versions of an object. Key is "" if it has left none.
type Earlier struct {
	Key    string
	Marker string // version id of the delete marker above them
}

// EarlierOf returns the Earlier of a stored version.
func EarlierOf(b meta.Bucket, o meta.Object) Earlier {
	if o.Earlier.Key == "" {
		return Earlier{}
	}
	return Earlier{Key: o.Earlier.Key, Marker: b.VersionID(meta.Object{Sequence: o.Earlier.Marker})}
}

// Limits of a move.
const (
	// movesCheckedMax is how many files are checked before the first one moves. It lets a request for a folder of any size
	// make progress.
	movesCheckedMax = 100_000
	moveTries       = 5 // for files that other clients replace meanwhile
	moveBytesMax    = 48 << 10
	movePageMemory  = (2*meta.MovePageMax + meta.MoveRecordsMax) * meta.ObjectKeyMax
)

const opMove = "objects.Move"

// CheckMove returns what [Service.Move] would do now, or the error with which it would refuse. It ignores m.MayPublish.
func (s *Service) CheckMove(ctx context.Context, c accounts.Caller, m Move) (Moved, error) {
	defer fairshare.Mark(ctx)()
	job, err := s.newMoveJob(ctx, c, m)
	if err != nil {
		return Moved{}, err
	}
	return job.check(ctx)
}

// Move moves files and folders of any size, in batches. Each file is always under exactly one of its names, so repeating
// an interrupted request finishes it. The result counts the confirmed batches, also after an error. Below Level8, Move
// returns upgrade_unfinished.
func (s *Service) Move(ctx context.Context, c accounts.Caller, m Move) (Moved, error) {
	defer fairshare.Mark(ctx)()
	job, err := s.newMoveJob(ctx, c, m)
	if err != nil {
		return Moved{}, err
	}

	plan, err := job.check(ctx)
	if err != nil {
		return Moved{}, err
	}
	if plan.Published > 0 && !m.MayPublish {
		return Moved{}, explainMoveError(&storage.Error{Op: opMove, Kind: storage.KindConflict, Code: errcode.WouldPublish})
	}

	err = job.run(ctx)
	return Moved{MoveCount: job.done, Missing: job.missing}, err
}

// moveJob is a valid [Move] of files and folders that exist.
type moveJob struct {
	s          *Service
	caller     accounts.Caller
	query      meta.MoveQuery
	mayPublish bool
	movesMax   int // in one command

	missing []string
	done    meta.MoveCount
}

func (s *Service) newMoveJob(ctx context.Context, c accounts.Caller, m Move) (*moveJob, error) {
	if err := s.authorizer.authorizeRead(ctx, opMove, c, anywhere(access.DeleteObject)); err != nil {
		return nil, err
	}
	if s.state.Applied.Level() < meta.Level8 {
		return nil, &storage.Error{
			Op: opMove, Kind: storage.KindUnavailable, Code: errcode.UpgradeUnfinished,
			Text: "Files can be moved once all nodes are upgraded. Nothing was changed",
		}
	}

	renames, err := sortedRenames(m.Renames)
	if err != nil {
		return nil, err
	}
	b, err := s.Locate(ctx, c, access.Enter, m.Bucket)
	if err != nil {
		return nil, err
	}

	const decisionsEach = 8
	job := &moveJob{
		s: s, caller: c, query: meta.MoveQuery{Bucket: b.Name}, mayPublish: m.MayPublish,
		movesMax: min(meta.MovesMax, 1+c.Client().NamesPerCommand(b)/decisionsEach),
	}
	for _, r := range renames {
		exists, err := s.hasSource(c, b, r)
		if err != nil {
			return nil, err
		}
		if exists {
			job.query.Renames = append(job.query.Renames, r)
		} else {
			job.missing = append(job.missing, r.From)
		}
	}

	_, err = fairshare.Reserve(ctx, opMove, movePageMemory)
	return job, err
}

// sortedRenames checks the names of a request, and omits the renames that change nothing.
func sortedRenames(all []meta.Rename) (meta.Renames, error) {
	sorted := meta.Renames(slices.DeleteFunc(slices.Clone(all), func(r meta.Rename) bool { return r.From == r.To }))
	slices.SortFunc(sorted, func(a, b meta.Rename) int { return cmp.Compare(a.From, b.From) })
	sorted = slices.Compact(sorted)

	targets := map[string]bool{}
	for i, r := range sorted {
		if err := checkRename(r); err != nil {
			return nil, err
		}
		if i > 0 && sorted[i-1].Selects(r.From) {
			return nil, invalidMoveError(r.From + " is selected twice. Select either a folder or its files")
		}
		if targets[r.To] {
			return nil, invalidMoveError("Two of the selected items would both be named " + r.To + ". Rename one of them first")
		}
		targets[r.To] = true
	}
	return sorted, nil
}

func checkRename(r meta.Rename) error {
	if err := checkObjectKey(opMove, r.From); err != nil {
		return err
	}
	if err := checkObjectKey(opMove, r.To); err != nil {
		return err
	}

	switch {
	case r.IsFolder() != strings.HasSuffix(r.To, "/"):
		return invalidMoveError("The new name of " + r.From + " must end with a slash if it is a folder, and only then")
	case r.Selects(r.To):
		return invalidMoveError("A folder cannot be moved into itself")
	}
	return nil
}

func invalidMoveError(text string) error {
	return &storage.Error{Op: opMove, Kind: storage.KindInvalid, Text: text}
}

// hasSource reports whether a file or folder exists, to a caller who may know that.
func (s *Service) hasSource(c accounts.Caller, b meta.Bucket, r meta.Rename) (bool, error) {
	now := s.state.ClusterTime()
	if r.IsFolder() {
		if err := s.authorizer.checkAccess(opMove, c, b, access.Request{Actions: access.ListObjects, Bucket: b.Name, Name: r.From}); err != nil {
			return false, err
		}
		page, err := s.state.Applied.Objects(meta.ObjectList{Bucket: b.Name, Prefix: r.From, Limit: 1, Now: now, Detail: meta.DetailBrief})
		return len(page.Objects) > 0 || page.More, err
	}

	if err := s.authorizer.checkAccess(opMove, c, b, access.To(access.DeleteObject, b.Name, r.From)); err != nil {
		return false, err
	}
	found, err := s.state.Applied.Object(b.Name, r.From, "", now)
	return found.Found, err
}

func (j *moveJob) check(ctx context.Context) (Moved, error) {
	plan := Moved{Missing: j.missing, More: true}
	for q := j.query; plan.More && plan.Files+plan.Folders < movesCheckedMax; {
		page, err := j.readPage(ctx, q)
		if err != nil {
			return Moved{}, err
		}
		plan.Add(page.Count)
		plan.More, q.After = page.More, page.Last
	}
	return plan, nil
}

func (j *moveJob) readPage(ctx context.Context, q meta.MoveQuery) (meta.MovePage, error) {
	if err := j.s.state.CatchUp(ctx); err != nil {
		return meta.MovePage{}, err
	}
	q.Now = j.s.state.ClusterTime()
	page, err := j.s.state.Applied.PlanMoves(j.caller.Client(), q)
	if refusal, ok := errors.AsType[*storage.Error](err); ok {
		return page, explainMoveError(access.ExplainStored(refusal))
	}
	return page, err
}

func (j *moveJob) run(ctx context.Context) error {
	q := j.query
	q.WithRecords = true
	for tries := 1; ; {
		page, err := j.readPage(ctx, q)
		if err != nil {
			return err
		}
		skipped, err := j.submit(ctx, page.Moves)

		switch {
		case err != nil:
			return explainMoveError(err)
		case skipped != "" && tries == moveTries:
			return &storage.Error{Op: opMove, Kind: storage.KindConflict, Text: "Another client keeps replacing " + skipped + ". Stop that client, and move again"}
		case skipped != "":
			tries++
		case !page.More:
			return nil
		default:
			q.After, tries = page.Last, 1
		}
	}
}

// submit proposes moves in their order. It returns the name of an object that was deleted or replaced meanwhile, or "".
func (j *moveJob) submit(ctx context.Context, moves []meta.ObjectMove) (skipped string, err error) {
	for len(moves) > 0 {
		batch := firstBatch(moves, j.movesMax)
		moves = moves[len(batch):]

		cmd := meta.MoveObjects{Bucket: j.query.Bucket, Moves: batch, MayPublish: j.mayPublish}
		result, err := state.Submit[meta.ObjectsMoved](ctx, j.s.state, j.caller, cmd)
		if err != nil {
			return "", err
		}
		j.done.Add(result.Count)
		if len(result.Skipped) > 0 {
			skipped = batch[result.Skipped[0]].From
		}
	}
	return skipped, nil
}

// firstBatch returns as many moves as fit into a command, and at least one.
func firstBatch(moves []meta.ObjectMove, limit int) []meta.ObjectMove {
	const encodingBytes = 32
	size := 0
	for i, m := range moves {
		size += len(m.From) + len(m.To) + len(m.ETag) + encodingBytes
		for _, row := range m.Records {
			size += len(row) + encodingBytes
		}
		if i == limit || i > 0 && size > moveBytesMax {
			return moves[:i]
		}
	}
	return moves
}

// moveRefusals has the texts for the error codes of a move. %s is the name that caused the refusal.
var moveRefusals = map[string]string{
	errcode.NameTaken:     "A file named %s already exists. Rename or delete it first",
	errcode.ObjectLocked:  "%s is locked, and keeps its name until its retention period and any legal hold have ended",
	errcode.LeavesDeny:    "A Deny in the bucket policy protects %s, but not its new name. Change the policy first",
	errcode.ErasesVersion: "A lifecycle rule would permanently delete old versions of %s, which you may not do. Choose another folder",
	errcode.MovesAgain:    "%s would end up in a folder that is being moved too. Rename that folder first",
	errcode.KeyTooLong:    "The new name of %s would be longer than 1,024 bytes. Choose a shorter one",
}

func explainMoveError(err error) error {
	refusal, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}

	explained := &storage.Error{Op: opMove, Kind: refusal.Kind, Code: refusal.Code}
	switch text, isKnown := moveRefusals[refusal.Code]; {
	case isKnown:
		explained.Text = fmt.Sprintf(text, refusal.Details["key"])
	case refusal.Code == errcode.WouldPublish:
		explained.Text = "The destination is public, so anyone could read the files there. To confirm that, move them again"
	case refusal.Code == errcode.TransferRunning:
		explained.Text = "The bucket is being transferred to its new owner. Move the files when that has finished"
	default:
		return err
	}
	return explained
}
