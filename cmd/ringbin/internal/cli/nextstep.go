package cli

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"ringbin/api/client"
	"ringbin/storage/errcode"
)

const (
	stepLogin  = `Check the key or token, or store another one with "ringbin login"`
	stepDoctor = `Try again, and run "ringbin doctor" if that fails`
)

// nextSteps completes the responses that name no next step, by their reason, code or message.
var nextSteps = map[string]string{
	errcode.AccountDisabled:     "Ask the operator to enable it",
	errcode.AuthExpired:         stepLogin,
	errcode.AuthInvalid:         stepLogin,
	errcode.AuthRevoked:         stepLogin,
	errcode.BucketOwned:         "Use it, or choose another name",
	errcode.NoSuchBucket:        `"ringbin bucket list" shows the buckets`,
	errcode.ContentLost:         "Until then, it cannot be extended",
	errcode.ContentNotFound:     `It may have expired; "ringbin ls" shows your uploads`,
	errcode.ContentUnavailable:  stepDoctor,
	errcode.EmailTaken:          "Choose another one",
	errcode.NoLeader:            stepDoctor,
	errcode.NotEnoughReplicas:   stepDoctor,
	"Invalid expiration format": `Give a period with a unit, such as 7d or 12h`,
	"Key not found":             `"ringbin key list --all" shows your keys. For another account's, the operator also names the ACCOUNT`,
	"Member not found":          `"ringbin cluster status" shows the members`,
}

// ErrorLineFor is [ErrorLine] for a stream. Scripts match the codes in a server's response,
// so only a terminal gets the next step in their place.
func ErrorLineFor(w io.Writer, err error) string {
	line := ErrorLine(err)
	e, responded := errors.AsType[*client.Error](err)
	if !responded || e.Status == 0 || !IsTerminal(w) {
		return line
	}

	before, advice, quoted := strings.Cut(line, ErrorLine(e))
	if !quoted {
		return line
	}

	plain := ErrorLine(errors.New(e.Plain()))
	reason, _ := e.Detail("reason").(string)
	step := cmp.Or(nextSteps[reason], nextSteps[e.Code()], nextSteps[plain])
	if step != "" && advice == "" {
		advice = ". " + step
	}
	return before + plain + advice
}
