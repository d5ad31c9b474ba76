package operations

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// Limits of asking the members for their copies.
const (
	locateFanOut      = 32
	locateDeadTimeout = time.Second // for a member that seems dead; gossip can be wrong
)

// LocatedCopy is a replica or a shard that a node has or should have.
type LocatedCopy struct {
	Node   string    `json:"node"` // its name, or its id if it was removed
	NodeID string    `json:"node_id"`
	Zone   string    `json:"zone,omitempty"`
	Shard  int       `json:"shard,omitempty"` // 1 to 6, the data shards first; 0: a whole replica
	Role   CopyRole  `json:"role"`
	State  CopyState `json:"state"`
	// OfflineDrives is set for a missing copy. It names the node's drives that have blobs and are out of service.
	OfflineDrives []string `json:"offline_drives,omitempty"`
}

// CopyRole says why a node has a copy. The values are part of the admin API.
type CopyRole string

// The roles of a copy.
const (
	RoleOwner    CopyRole = "owner"
	RoleOldOwner CopyRole = "old_owner" // until the running rebalance hands the partition over
	RoleNewOwner CopyRole = "new_owner" // from then on
	RoleLeftover CopyRole = "leftover"  // of an earlier ring or form, until garbage collection erases it
)

// CopyState is what a node reports about a copy. The values are part of the admin API.
type CopyState string

// The states of a copy.
const (
	CopyPresent     CopyState = "present" // no damage is known; the bytes were not read
	CopyCorrupt     CopyState = "corrupt"
	CopyMissing     CopyState = "missing"
	CopyPending     CopyState = "pending" // a new owner has yet to fetch it
	CopyAbsent      CopyState = "absent"  // and not needed, because the content is not live
	CopyUnreachable CopyState = "unreachable"
	CopyRemoved     CopyState = "removed" // the node is still in the ring, but no longer a member
)

// copySurvey is what all members have reported about some blobs.
type copySurvey struct {
	cur, next *storage.Ring
	members   []memberCopies // sorted by name
}

// memberCopies is one member's part of a copySurvey.
type memberCopies struct {
	id            storage.NodeID
	name, zone    string
	copies        map[storage.CID]storage.CopyStatus // nil if it did not answer
	offlineDrives []string
}

// blobsOfAllForms returns the most recent shards of some content and its replica, whichever of them is its form.
func blobsOfAllForms(f storage.Form) []storage.CID {
	if !f.Content.Storable() {
		return nil
	}
	return append(slices.Clone(f.Shards), f.Content)
}

// surveyCopies asks every member, because former owners keep their copies for a while.
func (s *Service) surveyCopies(ctx context.Context, blobs []storage.CID) copySurvey {
	var survey copySurvey
	if len(blobs) == 0 {
		return survey
	}
	survey.cur, survey.next = s.fsm.Ring()

	ids := append(s.view.OtherMembers(), s.view.SelfID())
	replies := peer.FanOut(ctx, ids, locateFanOut, func(ctx context.Context, id storage.NodeID) (memberCopies, error) {
		return s.askForCopies(ctx, id, blobs)
	})
	for _, r := range replies {
		if r.Err != nil {
			s.logger.Debug("member did not report its copies or drives", "node", string(r.ID), "err", r.Err)
		}
		survey.members = append(survey.members, r.Value)
	}
	slices.SortFunc(survey.members, func(a, b memberCopies) int { return cmp.Compare(a.name, b.name) })
	return survey
}

// askForCopies returns as much as it has learned, even with an error. This node calls itself over RPC too, so that a
// hanging drive cannot block the request.
func (s *Service) askForCopies(ctx context.Context, id storage.NodeID, blobs []storage.CID) (memberCopies, error) {
	member, _ := s.fsm.Node(id)
	m := memberCopies{id: id, name: cmp.Or(member.Name, string(id)), zone: member.Zone}
	if id != s.view.SelfID() && !s.view.IsAliveInGossip(id) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, locateDeadTimeout)
		defer cancel()
	}

	statuses, err := s.peers.StatBlobs(ctx, id, blobs)
	if err != nil {
		return m, err
	}
	m.copies = make(map[storage.CID]storage.CopyStatus, len(blobs))
	for i, name := range blobs {
		m.copies[name] = statuses[i]
	}

	// The member may have noticed the loss of an idle drive only during the first call.
	status, err := s.peers.Status(ctx, id)
	if err != nil {
		return m, err
	}
	for _, d := range status.Drives {
		if d.Blobs > 0 && !d.State.InService() {
			m.offlineDrives = append(m.offlineDrives, d.Name())
		}
	}
	return m, nil
}

func (s copySurvey) unanswered() []string {
	names := []string{}
	for _, m := range s.members {
		if m.copies == nil {
			names = append(names, m.name)
		}
	}
	return names
}

// copiesOf returns the copies that the owners of some content should have, and then all others that exist.
func (s copySurvey) copiesOf(form storage.Form, state ContentState) []LocatedCopy {
	owned := []LocatedCopy{}
	var leftovers []LocatedCopy
	for _, name := range blobsOfAllForms(form) {
		var owners []storage.NodeID
		if slices.Contains(form.Blobs(), name) {
			owners = s.ownersOf(name)
		}
		for _, id := range owners {
			owned = append(owned, s.describeCopy(id, name, s.roleOfOwner(id, name), state))
		}

		for _, m := range s.members {
			if m.copies[name] != storage.CopyMissing && !slices.Contains(owners, m.id) {
				leftovers = append(leftovers, s.describeCopy(m.id, name, RoleLeftover, state))
			}
		}
	}
	return append(owned, leftovers...)
}

// ownersOf returns the owners of a blob in the current ring, and then those that the next one adds.
func (s copySurvey) ownersOf(name storage.CID) (ids []storage.NodeID) {
	for _, ring := range []*storage.Ring{s.cur, s.next} {
		if ring == nil {
			continue
		}
		for _, owner := range ring.OwnersOf(name) {
			if !slices.Contains(ids, owner.ID) {
				ids = append(ids, owner.ID)
			}
		}
	}
	return ids
}

func (s copySurvey) roleOfOwner(id storage.NodeID, name storage.CID) CopyRole {
	switch {
	case s.next == nil:
		return RoleOwner
	case !s.next.Owns(id, name):
		return RoleOldOwner
	case !s.cur.Owns(id, name):
		return RoleNewOwner
	}
	return RoleOwner
}

func (s copySurvey) describeCopy(id storage.NodeID, name storage.CID, role CopyRole, content ContentState) LocatedCopy {
	c := LocatedCopy{Node: string(id), NodeID: string(id), Role: role, State: CopyRemoved}
	if name.IsShard() {
		c.Shard = name.ShardIndex() + 1
	}
	i := slices.IndexFunc(s.members, func(m memberCopies) bool { return m.id == id })
	if i < 0 {
		return c
	}

	m := s.members[i]
	c.Node = m.name
	c.Zone = m.zone

	switch {
	case m.copies == nil:
		c.State = CopyUnreachable
	case m.copies[name] == storage.CopyGood:
		c.State = CopyPresent
	case m.copies[name] == storage.CopyCorrupt:
		c.State = CopyCorrupt
	case content != ContentLive:
		c.State = CopyAbsent
	case role == RoleNewOwner:
		c.State = CopyPending
	default:
		c.State = CopyMissing
		c.OfflineDrives = m.offlineDrives
	}
	return c
}
