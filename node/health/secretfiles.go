package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// SecretFileReasons returns health reasons if a member's restart would lose the cluster secret, or isolate the member.
func SecretFileReasons(statuses map[storage.NodeID]peer.Status) (reasons []Reason) {
	members := slices.SortedFunc(maps.Values(statuses), func(a, b peer.Status) int { return strings.Compare(a.Name, b.Name) })
	var lost, differing []string
	for i, st := range members {
		if st.Secrets.Lost != "" {
			lost = append(lost, fmt.Sprintf("on %s, %s %s", st.Name, st.Secrets.Path, st.Secrets.Lost))
		} else if conflict := findSecretConflict(members, i); conflict != "" {
			differing = append(differing, conflict)
		}
	}
	add := func(code, text string, found []string) {
		if len(found) > 0 {
			reasons = append(reasons, Reason{Code: code, Count: int64(len(found)), Text: text + strings.Join(found[:min(len(found), namedMax)], "; ")})
		}
	}
	add(CodeSecretFileLost, "do not restart, because a running node may hold the last copy of the cluster secret: ", lost)
	add(CodeSecretFileDiffers, "the members' cluster secrets do not fit together: ", differing)
	return reasons
}

// findSecretConflict describes the first conflict of one member's secrets with those of another, or returns "".
func findSecretConflict(members []peer.Status, i int) string {
	own := members[i]
	for j, other := range members {
		if j == i || other.Secrets.Lost != "" {
			continue
		}
		if !acceptEachOther(own.Secrets.File, other.Secrets.Running) {
			return fmt.Sprintf("after a restart, %s would be cut off from %s", own.Name, other.Name)
		}
		if j > i { // each pair is named once
			continue
		}
		if number, found := sameNumber(own.Secrets.File, other.Secrets.File); found {
			return fmt.Sprintf("the files of %s and %s have different secrets with the number %d", other.Name, own.Name, number)
		}
		if number, found := sameNumber(own.Secrets.Running, other.Secrets.Running); found {
			return fmt.Sprintf("%s and %s were started with different secrets with the number %d", other.Name, own.Name, number)
		}
	}
	return ""
}

// acceptEachOther reports whether two nodes can connect: each has a certificate from its first secret, and accepts
// those from all of its secrets. Unknown secrets count as accepted.
func acceptEachOther(a, b []peer.SecretID) bool {
	return len(a) == 0 || len(b) == 0 || slices.Contains(b, a[0]) && slices.Contains(a, b[0])
}

// sameNumber returns a number that stands for different secrets in two lists.
func sameNumber(a, b []peer.SecretID) (number uint64, found bool) {
	for _, x := range a {
		if slices.ContainsFunc(b, func(y peer.SecretID) bool { return x.Number == y.Number && x != y }) {
			return x.Number, true
		}
	}
	return 0, false
}

// postponeRestart keeps other advice from asking for a restart that would destroy the cluster secret.
func postponeRestart(f *Finding, s situation) {
	if do := strings.ToLower(f.Do); f.Code != CodeSecretFileLost && s.has(CodeSecretFileLost) && (strings.Contains(do, "restart") || strings.Contains(do, "stop ")) {
		f.Do = "Before you stop any node, restore the secret file, see " + CodeSecretFileLost + ". " + f.Do
	}
}
