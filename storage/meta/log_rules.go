package meta

// rules are the part of a command's row that the code around Apply asks for.
type rules struct {
	// Every row decides these three, because a wrong default would go unnoticed.

	// withdraws: the command can take away or change what nodes serve from their local state, which is HashBin content,
	// Paste69 pastes and short links. All other items are read behind the read barrier, and so are items that a node
	// does not find.
	withdraws yesOrNo
	// duringHandover: the command runs during a [SiteHandover], although the successor misses it. That suits only a
	// command that keeps the cluster itself running, or records what has already happened.
	duringHandover yesOrNo
	// anonymous: a caller without credentials may send the command. The service must check what else entitles the
	// caller, such as a delete key.
	anonymous yesOrNo

	// These mark exceptions. A command of a client or of the operator is safe without them.

	beforeFloor    bool // a node needs it to reach [LevelFloor]
	housekeeping   bool // the nodes propose it by themselves, so that no client has been promised its effect
	whenIdle       bool // it also appears in the log of a cluster in which nothing changes
	ownEvent       bool // its Apply function writes to the event log
	logsEdits      bool // the values that readSubjects compares are all that it changes
	administrative bool // an administrator account sends it in that role, and not as an ordinary user
}

// yesOrNo is a decision whose zero value is invalid, so that a test finds a row which omits it.
type yesOrNo uint8

const (
	no yesOrNo = iota + 1
	yes
)

// rulesOf returns the rules of a command, or the zero value for any other type.
func rulesOf(c Command) rules {
	if s := commandSpec(c); s != nil {
		return s.rules
	}
	return rules{}
}

// Withdraws reports whether the other members must learn of a command before it is acknowledged, because they could
// otherwise serve an item that it has deleted or changed.
func Withdraws(c Command, r Result) bool {
	if rulesOf(c).withdraws != yes {
		return false
	}
	a, mostlyAdds := c.(adding)
	return !mostlyAdds || a.mayHaveReplaced(r)
}

// adding is a command that usually adds an item, which needs no announcement, but can also change an existing one.
type adding interface{ mayHaveReplaced(r Result) bool }

// mayHaveReplaced reports whether the upload has set the content type of an existing one.
func (c CommitUpload) mayHaveReplaced(r Result) bool {
	return c.TypeDeclared && valueOrZero[UploadResult](r).Existing
}

// MayPrecedeFloor reports whether a node may propose a command before it has applied [LevelFloor].
func MayPrecedeFloor(c Command) bool { return rulesOf(c).beforeFloor }

// WritesOwnEvent reports whether Apply records a command in the event log, whoever sends it.
func WritesOwnEvent(c Command) bool { return rulesOf(c).ownEvent }

// LogsEdits reports whether Apply records all that a command does, provided that it has an [Initiator].
func LogsEdits(c Command) bool { return rulesOf(c).logsEdits }

// IsAdministrative reports whether an administrator account that sends a command is its [Initiator].
func IsAdministrative(c Command) bool { return rulesOf(c).administrative }

// AllowsAnonymous reports whether a command may be proposed for a caller without credentials. Apply cannot decide
// that, because such a caller has the same empty [Actor] as the operator and the cluster.
func AllowsAnonymous(c Command) bool {
	if rulesOf(c).anonymous != yes {
		return false
	}
	p, hasPrivilegedForm := c.(privileged)
	return !hasPrivilegedForm || !p.needsCredentials()
}

// privileged is a command that allows anonymous callers, but has fields that only an owner or the operator may set.
type privileged interface{ needsCredentials() bool }

func (c CreatePaste) needsCredentials() bool  { return c.Account != anonymous || c.Imported }
func (c RequestLogin) needsCredentials() bool { return c.Account != "" }
func (c UpdateBin) needsCredentials() bool    { return !c.Keyless || c.Master }
