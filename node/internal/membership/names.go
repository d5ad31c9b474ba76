package membership

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// A member's name comes from the operator (--name). Otherwise the node generates it
// from the host's name and the RPC port. Machines made from one image have the same
// host name, so a generated name may already be in use. The node then appends a number, as in
// HOST-8081-2. The name is stored in the replicated member list, so it survives restarts.

// preferredName returns the node name that the operator configured, or else the default name
// without the numeric suffix that makes it unique.
func (ms *Member) preferredName() string {
	if ms.cfg.Name != "" {
		return ms.cfg.Name
	}
	return defaultName(ms.addresses.Advertised().RPC)
}

// NodeName returns this node's current name.
func (ms *Member) NodeName() string {
	if name := ms.name.Load(); name != nil {
		return *name
	}
	return ""
}

func (ms *Member) setName(name string) { ms.name.Store(&name) }

// resolveNameConflict renames this node if its generated name collides with another member's. If both members
// are already registered under that name, the one with the smaller id keeps it.
func (ms *Member) resolveNameConflict() {
	replaced := ms.view.FSM.Replacements()
	others := slices.DeleteFunc(WithoutMember(ms.view.FSM.Nodes(), ms.view.SelfID()), func(m meta.Node) bool {
		return replaced[m.ID] == ms.view.SelfID() // this node replaces it, so its name is free soon
	})
	if ms.cfg.Name != "" {
		if _, listed := ms.view.FSM.Node(ms.view.SelfID()); !listed {
			return // this node is catching up, and may not have applied yet whom it replaces
		}
		same := MembersNamed(others, ms.cfg.Name)
		if len(same) > 0 && !ms.nameConflict {
			ms.view.Logger.Warn("another member has this node's name: commands need their ids, and neither can be replaced by name",
				"name", ms.cfg.Name, "other", string(same[0].ID))
		}
		ms.nameConflict = len(same) > 0
		return
	}

	base := ms.preferredName()
	name := ms.NodeName()
	self, listed := ms.view.FSM.Node(ms.view.SelfID())
	if listed && isNumberedVariant(self.Name, base) {
		name = self.Name
	}

	isRegistered := listed && self.Name == name
	hasBetterClaim := func(m meta.Node) bool {
		return m.Name == name && (!isRegistered || m.ID < ms.view.SelfID())
	}
	if slices.ContainsFunc(others, hasBetterClaim) {
		name = UnusedName(base, others)
	}

	if name != ms.NodeName() {
		if name != self.Name { // after a restart, the node only returns to its registered name
			ms.view.Logger.Info("node renamed to a unique name", "name", name, "default", base)
		}
		ms.setName(name)
	}
}

// UnusedName returns base if no member has that name. Otherwise it adds the first free
// number, as in base-2.
func UnusedName(base string, members []meta.Node) string {
	name := base
	for i := 2; slices.ContainsFunc(members, func(m meta.Node) bool { return m.Name == name }); i++ {
		name = base + "-" + strconv.Itoa(i)
	}
	return name
}

// isNumberedVariant reports whether name is base, or base with a number that UnusedName has
// added.
func isNumberedVariant(name, base string) bool {
	number, found := strings.CutPrefix(name, base)
	if !found || number == "" {
		return found
	}
	i, err := strconv.Atoi(strings.TrimPrefix(number, "-"))
	return err == nil && i >= 2 && number == "-"+strconv.Itoa(i)
}

// HasDefaultName reports whether a member's name has the form of a default name: HOST-PORT with the member's RPC port,
// and perhaps a numeric suffix. An operator's name of that form counts too, because the metadata does not record who
// chose a name. A new node with the same name does not replace such a member unless an operator asks for it.
func HasDefaultName(m meta.Node) bool {
	_, port, err := net.SplitHostPort(m.RPC)
	if err != nil {
		return true
	}
	i := strings.LastIndex(m.Name, "-"+port)
	return i > 0 && isNumberedVariant(m.Name, m.Name[:i]+"-"+port)
}

// WithoutMember returns a copy of the member list `members` that omits the member with the given id.
func WithoutMember(members []meta.Node, id storage.NodeID) []meta.Node {
	return slices.DeleteFunc(slices.Clone(members), func(m meta.Node) bool { return m.ID == id })
}

// MembersNamed returns the members with the given name.
func MembersNamed(members []meta.Node, name string) []meta.Node {
	return slices.DeleteFunc(slices.Clone(members), func(m meta.Node) bool { return m.Name != name })
}

// codeNameAmbiguous is the error code for a name that several members have.
const codeNameAmbiguous = "name_ambiguous"

// FindMember returns the member whose id or name is ref. If ref is the id of one member and
// the name of another, the id counts.
func FindMember(op string, members []meta.Node, ref string) (meta.Node, error) {
	if i := slices.IndexFunc(members, func(m meta.Node) bool { return string(m.ID) == ref }); i >= 0 {
		return members[i], nil
	}
	switch found := MembersNamed(members, ref); len(found) {
	case 0:
		return meta.Node{}, &storage.Error{
			Op:   op,
			Kind: storage.KindNotFound,
			Code: errcode.NoSuchMember,
			Text: fmt.Sprintf("no member has the name or the id %q", ref),
		}
	case 1:
		return found[0], nil
	default:
		ids := make([]string, len(found))
		for i, m := range found {
			ids[i] = string(m.ID)
		}
		slices.Sort(ids)
		return meta.Node{}, &storage.Error{
			Op: op, Kind: storage.KindConflict, Code: codeNameAmbiguous, Details: map[string]any{"ids": ids},
			Text: fmt.Sprintf("%d members have the name %q: give one of their ids, %s",
				len(found), ref, strings.Join(ids, ", ")),
		}
	}
}

// ReplacementShellCommand returns the shell command that starts a replacement for a dead member. If an
// operator chose the dead member's name, the command gives the new node that name.
func ReplacementShellCommand(dead meta.Node, members []meta.Node, join []string, withDrives bool) string {
	name := ""
	drives := ""
	if withDrives && dead.Capacity > 0 {
		drives = " --drive PATHS"
	}
	if !HasDefaultName(dead) && len(MembersNamed(members, dead.Name)) == 1 {
		name = " --name " + shell.Quote(dead.Name)
	}
	return fmt.Sprintf("ringbin serve --replace %s%s --join %s --cluster-secret-file FILE --data-dir DIR%s",
		memberNameOrID(dead, members), name, shell.Quote(strings.Join(join, ",")), drives)
}

// memberNameOrID returns a member's name for a command line, or its id if the name is
// not unique.
func memberNameOrID(m meta.Node, members []meta.Node) string {
	if found, err := FindMember("", members, m.Name); err != nil || found.ID != m.ID || m.Name == "" {
		return string(m.ID)
	}
	return shell.Quote(m.Name)
}

// defaultName returns the host's name and the RPC port, so that nodes on one host
// have different names.
func defaultName(rpc string) string {
	host, port, _ := net.SplitHostPort(rpc)
	if name, err := os.Hostname(); err == nil {
		host = name
	}
	if _, err := strconv.Atoi(port); err != nil {
		return host
	}
	return host + "-" + port
}

// MatchesMember reports whether ref is the id or the name of a member.
func MatchesMember(ref string, m meta.Node) bool {
	return ref != "" && (ref == string(m.ID) || ref == m.Name)
}
