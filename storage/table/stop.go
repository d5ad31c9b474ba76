package table

import (
	"errors"
	"fmt"
)

// ErrDamaged means that the state can't be read. A node that applies the log then halts.
var ErrDamaged = errors.New("state can't be read")

// stop is the panic value that AbortOnError raises. Only Try recovers it.
type stop struct{ err error }

// Try calls the function `do`. If [AbortOnError] aborts it, Try returns the error that was passed to AbortOnError.
func Try(do func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case stop:
			err = p.err
		default:
			panic(p)
		}
	}()
	do()
	return nil
}

// AbortOnError does nothing if err is nil. Otherwise it panics, and the enclosing [Try] recovers and returns err.
func AbortOnError(err error) {
	if err != nil {
		panic(stop{err})
	}
}

// AbortDamaged reports an inconsistent state: it aborts the enclosing [Try] with an error that wraps [ErrDamaged].
func AbortDamaged(format string, args ...any) {
	AbortOnError(fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...))
}

// abortIfUnreadable aborts the enclosing [Try] with [ErrDamaged] if err, the result of a read, is not nil.
func abortIfUnreadable(err error) {
	if err != nil {
		AbortOnError(fmt.Errorf("%w: %w", ErrDamaged, err))
	}
}
