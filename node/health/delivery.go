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

// MailReasons reports the members whose mail server fails. If `needsSender` is set, it also reports that none has one.
func MailReasons(statuses map[storage.NodeID]peer.Status, needsSender bool) []Reason {
	var failing []string
	hasSender := false
	for _, status := range statuses {
		hasSender = hasSender || status.Mail.CanSend
		if status.Mail.Failing {
			failing = append(failing, status.Name)
		}
	}
	slices.Sort(failing)

	switch {
	case needsSender && !hasSender:
		return []Reason{{Code: CodeMailFailed, Count: 1, Text: "the expiry digest is on, but no running member has a mail server"}}
	case len(failing) > 0:
		return []Reason{{Code: CodeMailFailed, Count: int64(len(failing)), Text: "the mail server does not accept email from " + strings.Join(failing, ", ")}}
	}
	return nil
}
