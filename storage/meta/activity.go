package meta

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Activity is an entry in the cluster's event log, which the operator reads. The command that causes an event also
// writes its entry. [ObserveCluster] and [RecordActivity] report the events that no other command causes.
type Activity struct {
	Kind   string `cbor:"1,keyasint"`           // one of the constants below
	Number int64  `cbor:"2,keyasint"`           // grows with each entry of any kind
	Slot   int64  `cbor:"3,keyasint,omitempty"` // position in its kind's ring buffer; replaces the entry there
	Date   int64  `cbor:"4,keyasint"`
	// The meaning of the next fields depends on the kind.
	Subject string `cbor:"5,keyasint,omitempty"`
	Text    string `cbor:"6,keyasint,omitempty"`
	Amount  int64  `cbor:"7,keyasint,omitempty"`
	Token   string `cbor:"8,keyasint,omitempty"` // as in [Entry]

	// The fields below are set from Level8 on.

	By    Initiator `cbor:"9,keyasint,omitzero"` // zero for events of the cluster itself, and of visitors
	Edits []Edit    `cbor:"10,keyasint,omitempty"`
}

// Kinds of [Activity]. They are stored, and clients see them.
const (
	ActivityAway      = "node_away"        // Subject: name of the member
	ActivityBack      = "node_back"        // Subject: name of the member; Amount: milliseconds since it was away
	ActivityJoined    = "node_joined"      // Subject: name of the member
	ActivityRemoved   = "node_removed"     // Subject: name of the member
	ActivityLeader    = "leader"           // Subject: name of the member
	ActivityProblem   = "problem"          // Subject: code of the health problem; Amount: its count
	ActivitySolved    = "problem_solved"   // Subject: code of the health problem; Amount: its duration in ms
	ActivityReported  = "reported"         // Subject: name of what somebody has reported as abuse
	ActivityDismissed = "report_dismissed" // Subject: name of what stays online; Text: the reason
	ActivityTakedown  = "takedown"         // Subject: name of what was taken down; Text: the reason
	ActivityAllowed   = "allowed_again"    // Subject: name of what was allowed again; Text: the reason
	ActivityDeposit   = "deposit"          // Subject: id of the account; Text: the reference; Amount: cents
	ActivityReversal  = "deposit_reversal" // as for a deposit
	ActivitySettings  = "settings"         // Text: names of the settings that were changed
	ActivityBackup    = "backup"           // Subject: name of the member through which it was made; Text: its target, if known
	ActivityLogin     = "operator_login"   // Subject: name of the member on which the operator logged in
	ActivityDriveOut  = "drive_out"        // Subject: name of the member; Text: the drive's path, " is ", and its state
	ActivityDriveBack = "drive_back"       // Subject: name of the member; Text: the drive's path
	ActivityChange    = "operator_change"  // Subject: name of the member that served the request; Text: what it changed

	// In these kinds, Subject is the id of the account, Text its email address or name, and Amount its balance in cents.

	ActivityAccountDeleting = "account_deleting"
	ActivityAccountRestored = "account_restored"
	ActivityAccountDeleted  = "account_deleted"

	// These kinds have Edits, like ActivitySettings. From Level8 on.

	ActivityAccountChanged = "account_changed"      // Subject: id of the account; Text: its email address or name
	ActivityKeyChanged     = "key_changed"          // Subject: id of the key; Text: its name
	ActivityBucketChanged  = "bucket_changed"       // Subject: name of the bucket
	ActivityNodeChanged    = "node_changed"         // Subject: name of the member
	ActivityTargetChanged  = "event_target_changed" // Subject: name of the event target
)

// Limits of the event log.
const (
	ActivityKept = 90 * 24 * time.Hour
	// ActivityMax is the maximum number of entries of each kind. The limit is per kind, so a
	// flapping node can't evict unrelated entries.
	ActivityMax     = 1000
	activityTextMax = 500 // bytes of a Subject or a Text
	conditionsMax   = 1000
)

// RecordActivity adds an entry to the cluster's event log: a node has finished a backup, the operator has logged in
// on a node, or one of a node's drives has left or entered service. Applying it returns nothing.
type RecordActivity struct {
	Kind string         `cbor:"1,keyasint"` // ActivityBackup or ActivityLogin; with Drive, ActivityDriveOut or ActivityDriveBack
	Node storage.NodeID `cbor:"2,keyasint"`
	// Who is the user who logged in through OpenID Connect, if any. It becomes the Text of the event log entry.
	Who string `cbor:"7,keyasint,omitempty"`
	// Drive is the Text of an entry about a drive. From Level5 on.
	Drive string `cbor:"8,keyasint,omitempty"`
	// Target is where a backup was stored, and the Text of its entry. From Level6 on.
	Target string `cbor:"9,keyasint,omitempty"`
	// Change is the Text of an entry of the kind ActivityChange. From Level6 on.
	Change string `cbor:"10,keyasint,omitempty"`
	// Empty becomes that of the [Backup]. From Level7 on.
	Empty EmptyTarget `cbor:"11,keyasint,omitzero"`
}

// EmptyTarget is a target that a backup found empty, although the cluster had stored backups there.
type EmptyTarget struct {
	Name string `cbor:"1,keyasint"`
	Date int64  `cbor:"2,keyasint"`
}

func (c RecordActivity) requiredLevel() Level {
	if c.Empty != (EmptyTarget{}) {
		return Level7
	}
	if c.Target != "" || c.Change != "" {
		return Level6
	}
	if c.Drive != "" {
		return Level5
	}
	return LevelReleased
}

// ObserveCluster is the leader's report of its own id and of the health problems that it sees. Apply adds an entry to
// the event log for each difference from the previous report. Applying it returns nothing.
type ObserveCluster struct {
	Leader     storage.NodeID `cbor:"1,keyasint"`
	Conditions []Condition    `cbor:"2,keyasint,omitempty"`
}

// Condition is an ongoing health problem of the cluster, such as a member that does not answer.
type Condition struct {
	Code  string         `cbor:"1,keyasint"`           // code of the health problem
	Node  storage.NodeID `cbor:"2,keyasint,omitempty"` // the member that does not answer; empty: it is about the cluster
	Count int64          `cbor:"3,keyasint,omitempty"` // the problem's count when it began
	Since int64          `cbor:"4,keyasint,omitempty"` // date; set by Apply
}

// Observed is the cluster's leader and problems as of the last [ObserveCluster] command.
type Observed struct {
	Since      int64          `cbor:"1,keyasint"` // date of the first report; the event log begins then
	Leader     storage.NodeID `cbor:"2,keyasint"`
	Conditions []Condition    `cbor:"3,keyasint,omitempty"`
}

// Backup records when, through which node and to where the cluster was last backed up.
type Backup struct {
	Date int64  `cbor:"1,keyasint"` // 0: there was none since [Observed].Since
	Node string `cbor:"2,keyasint"` // name of the member through which it was made
	// Target is empty below Level6, or if the program that made the backup did not name it.
	Target string `cbor:"3,keyasint,omitempty"`
	// Empty is the zero value unless a target has lost its backups. From Level7 on.
	Empty EmptyTarget `cbor:"4,keyasint,omitzero"`
}

func (a Activity) id() string { return fmt.Sprintf("%s-%d", a.Kind, a.Slot) }

var activities = declareTable(records[Activity]{
	Table: table.Table[Activity]{
		Name: "entry of what happened", Letter: tableActivities, ID: Activity.id,
		Key:  func(id string) []byte { return key(tableActivities).str(id) },
		Rows: func(Activity) []table.Row { return nil },
	},
	removal: dueActivity, expiry: func(a Activity) int64 { return a.Date + ActivityKept.Milliseconds() },
})

// appendActivity adds an entry to the event log. It does nothing below the feature level Level3.
func (t *tx) appendActivity(a Activity) {
	if t.level() < Level3 {
		return
	}
	a.Number, a.Date = t.nextPublicNumber(singleActivityNumber), t.now.Date
	a.Slot = t.incrementCounter(singleActivityNumber+"-"+a.Kind) % ActivityMax
	a.Subject, a.Text = truncateActivityText(a.Subject), truncateActivityText(a.Text)
	if t.initiator != nil {
		a.By = *t.initiator
	}
	activities.put(t, a)
}

// truncateActivityText cuts a text to activityTextMax bytes, between two characters.
func truncateActivityText(text string) string {
	if len(text) <= activityTextMax {
		return text
	}
	const dots = "..."
	end := activityTextMax - len(dots)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + dots
}

func (t *tx) recordActivity(_ Header, c RecordActivity) none {
	switch {
	case c.Change != "":
		refuseInvalidIf(c.Kind != ActivityChange, "kind", ActivityChange)
	case c.Drive != "":
		refuseInvalidIf(c.Kind != ActivityDriveOut && c.Kind != ActivityDriveBack, "kind", "drive_out or drive_back")
	default:
		refuseInvalidIf(c.Kind != ActivityBackup && c.Kind != ActivityLogin, "kind", "backup or operator_login")
	}
	n, known := t.cache.nodes[c.Node]
	refuseMissingIf(!known)
	t.appendActivity(Activity{Kind: c.Kind, Subject: n.Name, Text: cmp.Or(c.Change, c.Drive, c.Who, c.Target)})
	if c.Kind == ActivityBackup {
		c.Empty.Name = truncateActivityText(c.Empty.Name)
		table.Put(t, singletonKey(singleBackup), Backup{Date: t.now.Date, Node: n.Name, Target: truncateActivityText(c.Target), Empty: c.Empty})
	}
	return none{}
}

func (t *tx) observeCluster(_ Header, c ObserveCluster) none {
	refuseInvalidIf(len(c.Conditions) > conditionsMax, "conditions", "at most 1000")
	was, known := table.Get[Observed](t, singletonKey(singleObserved))
	if !known {
		was.Since = t.now.Date
	}
	if c.Leader != was.Leader {
		t.appendActivity(Activity{Kind: ActivityLeader, Subject: t.cache.nodes[c.Leader].Name})
	}
	now := Observed{Since: was.Since, Leader: c.Leader}
	for _, is := range c.Conditions {
		if i := slices.IndexFunc(was.Conditions, is.hasSameCodeAndNode); i >= 0 {
			now.Conditions = append(now.Conditions, was.Conditions[i])
			continue
		}
		if is.Since = t.now.Date; is.Node != "" {
			t.appendActivity(Activity{Kind: ActivityAway, Subject: t.cache.nodes[is.Node].Name})
		} else {
			t.appendActivity(Activity{Kind: ActivityProblem, Subject: is.Code, Amount: is.Count})
		}
		now.Conditions = append(now.Conditions, is)
	}
	for _, before := range was.Conditions {
		member, there := t.cache.nodes[before.Node]
		lasted := max(0, t.now.Date-before.Since)
		switch {
		case slices.ContainsFunc(now.Conditions, before.hasSameCodeAndNode):
		case before.Node == "":
			t.appendActivity(Activity{Kind: ActivitySolved, Subject: before.Code, Amount: lasted})
		case there: // for a removed member, the removal has its own entry
			t.appendActivity(Activity{Kind: ActivityBack, Subject: member.Name, Amount: lasted})
		}
	}
	table.Put(t, singletonKey(singleObserved), now)
	return none{}
}

func (c Condition) hasSameCodeAndNode(other Condition) bool {
	return c.Code == other.Code && c.Node == other.Node
}

// Activities returns a page of the event log, newest first, without the entries that have expired at
// `now` (Unix milliseconds). The argument `before` is the Number of the last entry on the previous
// page, or 0. The result `more` reports whether there are older entries.
func (f *FSM) Activities(before int64, limit int, now int64) (page []Activity, more bool, err error) {
	err = f.viewSnapshot("Activities", func(r table.Reader) {
		table.Scan(r, []byte{tableActivities}, func(k, v []byte) bool {
			if a := table.Decode[Activity](k, v); (before == 0 || a.Number < before) && activities.expiry(a) > now {
				page = append(page, a)
			}
			return true
		})
	})
	slices.SortFunc(page, func(a, b Activity) int { return cmp.Compare(b.Number, a.Number) })
	if more = len(page) > limit; more {
		page = page[:limit]
	}
	return page, more, err
}

// CountActivities returns how many entries of these kinds the event log has ever had. It reads no entry.
func (f *FSM) CountActivities(kinds ...string) (total int64, err error) {
	err = f.view("CountActivities", func(r table.Reader) {
		for _, kind := range kinds {
			count, _ := table.Get[int64](r, singletonKey(singleActivityNumber+"-"+kind))
			total += count
		}
	})
	return total, err
}

// DriveActivities returns the unexpired entries about drives, newest first.
func (f *FSM) DriveActivities(now int64) ([]Activity, error) {
	all, _, err := f.Activities(0, math.MaxInt, now)
	return slices.DeleteFunc(all, func(a Activity) bool { return a.Kind != ActivityDriveOut && a.Kind != ActivityDriveBack }), err
}

// BackupActivities returns the entries about backups, newest first. It omits those from before the last restore,
// promotion or recovery.
func (f *FSM) BackupActivities() (backups []Activity, err error) {
	err = f.viewSnapshot("BackupActivities", func(r table.Reader) {
		epoch, _ := table.Get[Epoch](r, singletonKey(singleEpoch))
		prefix := append([]byte{tableActivities}, ActivityBackup+"-"...)
		table.Scan(r, prefix, func(k, v []byte) bool {
			if a := table.Decode[Activity](k, v); a.Number > epoch.Floor {
				backups = append(backups, a)
			}
			return true
		})
	})
	slices.SortFunc(backups, func(a, b Activity) int { return cmp.Compare(b.Number, a.Number) })
	return backups, err
}

// LastObservation returns the cluster's leader and problems as last reported, and the last backup.
func (f *FSM) LastObservation() (o Observed, last Backup, err error) {
	err = f.view("LastObservation", func(r table.Reader) {
		o, _ = table.Get[Observed](r, singletonKey(singleObserved))
		last, _ = table.Get[Backup](r, singletonKey(singleBackup))
	})
	return o, last, err
}
