package accounts

import (
	"context"
	"errors"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// mailStage is how far a mail has got.
type mailStage int

const (
	atEnvelope mailStage = iota // up to the reply to RCPT
	atContent
)

var errNeedsSMTPUTF8 = errors.New("the address is not in ASCII, and the mail server lacks SMTPUTF8")

// recipientError is a failure that concerns only one recipient.
type recipientError struct {
	err       error
	temporary bool
}

func (e *recipientError) Error() string { return e.err.Error() }
func (e *recipientError) Unwrap() error { return e.err }

func isRecipientError(err error) bool {
	_, is := errors.AsType[*recipientError](err)
	return is
}

// isServerFault reports whether mails to other recipients would fail too, until the server or its options are repaired.
func isServerFault(err error) bool {
	return !isRecipientError(err) && !errors.Is(err, errMailerBusy) && !errors.Is(err, context.Canceled)
}

// isMailWorthRetrying reports whether a request has failed only because its mail cannot be sent at present.
func isMailWorthRetrying(err error) bool {
	refusal, isOfRecipient := errors.AsType[*recipientError](err)
	return storage.CodeOf(err) == errcode.MailFailed && (!isOfRecipient || refusal.temporary)
}

// classifyReply returns a [recipientError] if err is a reply that refuses only the recipient, and otherwise err.
func classifyReply(err error, to string, stage mailStage) error {
	const firstPermanentCode = 500

	reply, ok := errors.AsType[*textproto.Error](err)
	if !ok || !concernsRecipient(reply, to, stage) {
		return err
	}
	return &recipientError{err: err, temporary: reply.Code < firstPermanentCode}
}

var (
	// The enhanced status codes of RFC 3463.
	anyStatus       = regexp.MustCompile(`^[45]\.\d+\.\d+\b`)
	recipientStatus = regexp.MustCompile(`^[45]\.(1\.(1|2|3|4|6|10)|2\.[1-3]|6\.7)\b`)
	serverStatus    = regexp.MustCompile(`^[45]\.(1\.[78]|[37]\.\d+)\b`) // the sender's address, the system, or a policy

	// The usual words of replies, for servers whose codes are missing or imprecise.
	namesServerFault = regexp.MustCompile(`relay|sender|client|helo|ehlo|greeting|auth|blocked|bl[ao]cklist|prohibit|rate.?limit|local problem`)
	blamesRecipient  = regexp.MustCompile(`(no such|unknown) (user|recipient|mailbox)|(user|recipient|mailbox) unknown|gr[ae]y-?list`)
	namesRecipient   = regexp.MustCompile(`recipient|mailbox|user|address`)

	// mailboxReplies are the reply codes of RFC 5321 about an address or its mailbox.
	mailboxReplies = []int{450, 501, 550, 551, 552, 553}
)

// concernsRecipient reports whether a refusal is about the recipient's address or mailbox. Postfix and Exim postpone
// refusals of the client, its greeting and the sender until RCPT, and Exim sends no enhanced codes.
func concernsRecipient(reply *textproto.Error, to string, stage mailStage) bool {
	const serviceNotAvailable = 421

	// A visitor chooses the address, which must not decide the result.
	_, domain, _ := strings.Cut(strings.ToLower(to), "@")
	text := strings.ReplaceAll(strings.ToLower(reply.Msg), strings.ToLower(to), "")
	if strings.Contains(domain, ".") {
		text = strings.ReplaceAll(text, domain, "")
	}

	switch {
	case reply.Code == serviceNotAvailable:
		return false
	case recipientStatus.MatchString(reply.Msg):
		return true
	case namesServerFault.MatchString(text):
		return false
	case blamesRecipient.MatchString(text):
		return true
	case stage == atContent || serverStatus.MatchString(reply.Msg):
		return false
	case anyStatus.MatchString(reply.Msg):
		return namesRecipient.MatchString(text)
	}
	return slices.Contains(mailboxReplies, reply.Code)
}
