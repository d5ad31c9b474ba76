package exitcode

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
	"ringbin/storage"
)

func TestOf(t *testing.T) {
	t.Parallel()
	refused := &net.OpError{Op: "dial", Err: errors.New("refused")}
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, OK},
		{errors.New("x"), Failed},
		{Attach(Usage, errors.New("x")), Usage},
		{fmt.Errorf("f: %w", Attach(Corrupt, errors.New("x"))), Corrupt},
		{Attach(Usage, nil), OK},
		{&client.Error{Status: 400}, Usage},
		{&client.Error{Status: 401}, Denied},
		{&client.Error{Status: 402}, Refused},
		{&client.Error{Status: 404}, NotFound},
		{&client.Error{Status: 409}, Refused},
		{&client.Error{Status: 500}, Failed},
		{&client.Error{Status: 503}, Unavailable},
		{&client.Error{Status: 507}, Refused},
		{fmt.Errorf("%w; the last answer was: %w", client.ErrTimeout, refused), Unavailable},
		{refused, Unavailable},
		{&client.Error{}, Failed},
		{storage.Invalid("", "", "http", "host:port"), Usage},
		{storage.E("", storage.KindCorrupt, nil), Corrupt},
		{storage.E("", storage.KindInternal, fs.ErrNotExist), NotFound},
		{&fs.PathError{Op: "open", Err: syscall.ENOENT}, NotFound},
		{&fs.PathError{Op: "open", Err: syscall.EACCES}, Failed},
		{context.Canceled, Interrupted},
	} {
		if got := ForError(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

// TestTable: the codes are in order, and each has its meaning.
func TestTable(t *testing.T) {
	t.Parallel()
	for i, r := range Table {
		if r.Meaning == "" || i > 0 && r.Code <= Table[i-1].Code {
			t.Errorf("row %d: %+v", i, r)
		}
	}
	for code := range 8 {
		if !slices.ContainsFunc(Table, func(r Row) bool { return r.Code == code }) {
			t.Errorf("code %d is not explained", code)
		}
	}
}
