package health

import (
	"slices"
	"strings"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// PausedReasons reports the webhooks and the expiry digest, if a restore has paused them.
func PausedReasons(webhooks []string, digest bool) []Reason {
	var texts []string
	count := int64(len(webhooks))
	if count > 0 {
		texts = append(texts, "S3 event delivery is paused since a restore for these targets: "+strings.Join(webhooks, ", "))
	}
	if digest {
		texts = append(texts, "the expiry digest is paused since a restore")
		count++
	}

	if count == 0 {
		return nil
	}
	return []Reason{{Code: CodeEventsPaused, Count: count, Text: strings.Join(texts, "; ")}}
}

// DigestReasons reports why the members cannot send the expiry digest.
func DigestReasons(statuses map[storage.NodeID]peer.Status) []Reason {
	var failing []string
	hasSender := false
	for _, status := range statuses {
		hasSender = hasSender || status.Digest.CanSend
		if status.Digest.Failing {
			failing = append(failing, status.Name)
		}
	}
	slices.Sort(failing)

	switch {
	case !hasSender:
		return []Reason{{Code: CodeDigestFailed, Count: 1, Text: "the expiry digest is on, but no running member has a mail server"}}
	case len(failing) > 0:
		return []Reason{{Code: CodeDigestFailed, Count: int64(len(failing)), Text: "the mail server does not accept expiry digests from " + strings.Join(failing, ", ")}}
	}
	return nil
}
