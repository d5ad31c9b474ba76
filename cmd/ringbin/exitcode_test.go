package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"syscall"
	"testing"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
)

func TestExitCodeForError(t *testing.T) {
	t.Parallel()
	refused := &net.OpError{Op: "dial", Err: errors.New("refused")}
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, exitcode.OK},
		{errors.New("x"), exitcode.Failed},
		{exitcode.Attach(exitcode.Usage, errors.New("x")), exitcode.Usage},
		{fmt.Errorf("f: %w", exitcode.Attach(exitcode.Corrupt, errors.New("x"))), exitcode.Corrupt},
		{exitcode.Attach(exitcode.Usage, nil), exitcode.OK},
		{&client.Error{Status: 400}, exitcode.Usage},
		{&client.Error{Status: 401}, exitcode.Denied},
		{&client.Error{Status: 402}, exitcode.Refused},
		{&client.Error{Status: 404}, exitcode.NotFound},
		{&client.Error{Status: 409}, exitcode.Refused},
		{&client.Error{Status: 500}, exitcode.Failed},
		{&client.Error{Status: 503}, exitcode.Unavailable},
		{&client.Error{Status: 507}, exitcode.Refused},
		{fmt.Errorf("%w; the last answer was: %w", client.ErrTimeout, refused), exitcode.Unavailable},
		{refused, exitcode.Unavailable},
		{&client.Error{}, exitcode.Failed},
		{storage.Invalid("", "", "http", "host:port"), exitcode.Usage},
		{storage.E("", storage.KindCorrupt, nil), exitcode.Corrupt},
		{storage.E("", storage.KindInternal, fs.ErrNotExist), exitcode.NotFound},
		{&fs.PathError{Op: "open", Err: syscall.ENOENT}, exitcode.NotFound},
		{&fs.PathError{Op: "open", Err: syscall.EACCES}, exitcode.Failed},
		{context.Canceled, exitcode.Interrupted},
	} {
		if got := exitcode.ForError(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

// TestExitCodeTable: the codes are in order, and each has its meaning.
func TestExitCodeTable(t *testing.T) {
	t.Parallel()
	for i, r := range exitcode.Table {
		if r.Meaning == "" || i > 0 && r.Code <= exitcode.Table[i-1].Code {
			t.Errorf("row %d: %+v", i, r)
		}
	}
	for code := range 8 {
		if !slices.ContainsFunc(exitcode.Table, func(r exitcode.Row) bool { return r.Code == code }) {
			t.Errorf("code %d is not explained", code)
		}
	}
}
