package undo

import (
	"context"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Outlook says what would remain of an item or of objects if the caller deleted them now. With the zero value,
// the deletion is final.
type Outlook struct {
	Period  time.Duration // for how long undo keeps what is deleted; 0: it keeps nothing
	Expires int64         // in Unix milliseconds, if the item expires within Period and is then lost; otherwise 0

	MayUndo  bool // the caller itself could undo the deletion
	MayErase bool // the caller may leave nothing of it, with [Service.EraseFiles] or [Service.Forget]

	Versioning meta.Versioning // of the objects' bucket
	HasLock    bool            // that bucket has object lock

	// These are only for uploads, as in [meta.ItemOutlook].
	Filenames     int
	MoreFilenames bool
	Renews        bool
}

// IsFinal reports whether neither undo nor versioning would keep anything.
func (o Outlook) IsFinal() bool { return o.Period == 0 && o.Versioning == meta.VersionsNever }

// period returns for how long undo keeps its records, or 0 if it is off.
func (s *Service) period() time.Duration {
	settings := s.state.Applied.Settings()
	if !settings.Undo {
		return 0
	}
	return time.Duration(settings.DeletionGraceSeconds) * time.Second
}

// ItemOutlook returns the outlook for one of the caller's uploads, pastes, notes or bins, or KindNotFound.
func (s *Service) ItemOutlook(ctx context.Context, c accounts.Caller, place Place, id string) (Outlook, error) {
	if err := accounts.RequireAccount("undo.ItemOutlook", c); err != nil {
		return Outlook{}, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return Outlook{}, err
	}

	now := s.state.Now()
	item, err := s.state.Applied.ItemOutlook(c.Account, kinds[place], id, now)
	if err != nil {
		return Outlook{}, err
	}

	mayUndo := c.MayUndo(kinds[place]) && c.Client().InPerson
	o := Outlook{MayUndo: mayUndo, MayErase: mayUndo, Filenames: item.Filenames, MoreFilenames: item.MoreFilenames, Renews: item.Renews}
	if item.Restorable {
		o.Period = s.period()
	}
	if item.Restorable && item.Expires < now+o.Period.Milliseconds() {
		o.Expires = item.Expires
	}
	return o, nil
}

// ObjectOutlook returns the outlook for an object, or for the objects in a folder, of a bucket that the caller has entered.
func (s *Service) ObjectOutlook(c accounts.Caller, b meta.Bucket, name string) Outlook {
	client := c.Client()
	o := Outlook{Versioning: b.Versioning, HasLock: b.Lock.On}
	o.MayUndo = c.MayUndo(meta.InBucket) && client.MayRestore(&b, name)
	o.MayErase = o.MayUndo && client.MayEraseVersions(&b, name) && !b.Lock.On // a locked version would stay
	if !b.Undo.Off {
		o.Period = s.period()
	}
	return o
}
