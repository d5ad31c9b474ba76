// Package exitcode maps errors to the exit codes of the program. Scripts use the codes to distinguish
// a wrong command from a node that is down.
package exitcode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// The program's exit codes. [Table] gives the meaning of each.
const (
	OK          = 0
	Failed      = 1
	Usage       = 2
	Denied      = 3
	NotFound    = 4
	Refused     = 5
	Unavailable = 6
	Corrupt     = 7
	Removed     = 8  // the systemd unit file hard-codes this number, too
	Config      = 78 // so does it with this one; it cannot use Usage, with which Go also exits after a panic
	Interrupted = 130
)

// Row describes one exit code.
type Row struct {
	Code    int
	Meaning string
	Next    string // what the caller can do
}

// Table has all codes in ascending order. The help and the manual show it.
var Table = []Row{
	{OK, "done", ""},
	{Failed, "general error, or problems found by doctor, fsck or backup", "read the message"},
	{Usage, "invalid arguments, configuration or input", "correct the value named in the message"},
	{Denied, "a key, secret or certificate is missing or was rejected (401, 403)", `save a key with "ringbin login"`},
	{NotFound, "the content, file, account or member was not found (404, 410)", "check the name"},
	{Refused, "insufficient balance, a full quota or disk, or a conflict (402, 409, 412, 413, 507)", "resolve the cause named in the message"},
	{Unavailable, "no node completed the request within --timeout (429, 503, no response)", "try again later"},
	{Corrupt, "the downloaded bytes do not match the CID", "try another node"},
	{Removed, "this node has been permanently removed from the cluster", "run \"ringbin cluster rejoin\" to turn it into a new node"},
	{Config, "the systemd service did not start, because of its configuration; or a node has a damaged file, or the other site has replaced it", `read its log, and run "sudo ringbin config check"`},
	{Interrupted, "the command was interrupted by Ctrl-C or SIGTERM", ""},
}

// codedError is an error with its exit code.
type codedError struct {
	error

	code int
}

// Unwrap returns the error without its code.
func (e codedError) Unwrap() error { return e.error }

// Attach attaches an exit code to an error, which [ForError] then returns. Attach returns nil if err is nil.
func Attach(code int, err error) error {
	if err == nil {
		return nil
	}
	return codedError{err, code}
}

// Usagef returns an error with the code Usage. It takes the arguments of fmt.Errorf.
func Usagef(format string, args ...any) error { return Attach(Usage, fmt.Errorf(format, args...)) }

// ForError returns the exit code for an error.
func ForError(err error) int {
	if err == nil {
		return OK
	}
	if e, ok := errors.AsType[codedError](err); ok {
		return e.code
	}

	switch {
	case errors.Is(err, client.ErrTimeout):
		return Unavailable
	case errors.Is(err, context.Canceled):
		return Interrupted
	}

	if e, ok := errors.AsType[*client.Error](err); ok && e.Status != 0 {
		if e.Code() == errcode.InsufficientStorage { // the paste APIs report a full quota as 403
			return Refused
		}
		return forHTTPStatus(e.Status)
	}

	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind != storage.KindInternal {
		if e.Kind == storage.KindCorrupt {
			return Corrupt
		}
		return forHTTPStatus(web.StatusForKind(e.Kind))
	}

	if errors.Is(err, fs.ErrNotExist) {
		return NotFound
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return Unavailable
	}
	return Failed
}

func forHTTPStatus(status int) int {
	switch status {
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return Usage
	case http.StatusUnauthorized, http.StatusForbidden:
		return Denied
	case http.StatusNotFound, http.StatusGone:
		return NotFound
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusBadGateway, http.StatusGatewayTimeout:
		return Unavailable
	case http.StatusInternalServerError:
		return Failed
	}
	return Refused
}
