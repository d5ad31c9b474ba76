package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
	"ringbin/storage/table"
)

// CommandMax is the largest size of a command in bytes. Only a SetRing may be larger.
const CommandMax = 64 << 10

// EncodeCommand returns one command in the form of the Raft log: a type byte, the header, the
// body. It returns KindTooLarge if the command is larger than [CommandMax], and
// KindInvalid if text in it is not UTF-8.
func EncodeCommand(h Header, c Command) ([]byte, error) {
	const op = "meta.EncodeCommand"
	s := commandSpec(c)
	if s == nil {
		return nil, storage.E(op, storage.KindInternal, fmt.Errorf("%T is no command", c))
	}
	head, err := table.Marshal(h)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	body, err := table.Marshal(c)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	b := make([]byte, 0, 1+binary.MaxVarintLen64+len(head)+len(body))
	b = append(b, byte(s.typ))
	b = binary.AppendUvarint(b, uint64(len(head)))
	b = append(append(b, head...), body...)
	if _, ring := c.(SetRing); len(b) > CommandMax && !ring {
		return nil, storage.E(op, storage.KindTooLarge, fmt.Errorf("command of %d bytes", len(b)))
	}
	// Text that is not UTF-8 can be encoded but not decoded. In the Raft log it would
	// halt every node.
	_, err = ValidateCommand(b)
	return b, err
}

// ValidateCommand returns the lowest feature level of the cluster at which a command may be
// proposed. It returns KindInvalid if Apply could not read the command. The proposing
// node checks a command before it sends it to the leader. The leader checks it again,
// because it may run an older program that cannot read the command.
func ValidateCommand(command []byte) (Level, error) {
	d, err := decodeCommand(command)
	if err != nil {
		return 0, &storage.Error{Op: "meta.ValidateCommand", Kind: storage.KindInvalid, Text: "The request holds text that is not UTF-8", Err: err}
	}
	if d.header.Initiator != nil || d.header.Idem.isSealed() {
		return max(Level8, d.spec.requiredLevel(d.body)), nil
	}
	if d.header.Temporary != nil || d.header.Facts != nil {
		return max(Level6, d.spec.requiredLevel(d.body)), nil
	}
	return d.spec.requiredLevel(d.body), nil
}

// decoded is a command in the form that Apply uses.
type decoded struct {
	spec   *spec
	header Header
	body   Command
}

// decodeCommand reads one command. If decodeCommand fails for a committed command, the node must
// halt: this program does not know a command that the cluster agreed on.
func decodeCommand(b []byte) (decoded, error) {
	if len(b) == 0 {
		return decoded{}, errors.New("empty command")
	}
	sp := specs[b[0]]
	if sp == nil {
		return decoded{}, fmt.Errorf("unknown command type %d", b[0])
	}
	head, body, err := table.CutLengthPrefixed(b[1:])
	if err != nil {
		return decoded{}, err
	}
	d := decoded{spec: sp}
	if err := table.Unmarshal(head, &d.header); err != nil {
		return decoded{}, fmt.Errorf("header of command type %d: %w", b[0], err)
	}
	if d.body, err = sp.decode(body); err != nil {
		return decoded{}, fmt.Errorf("body of command type %d: %w", b[0], err)
	}
	return d, nil
}

// spec is a row of [specs]. It describes a command, and how to decode it and the value of its result.
type spec struct {
	rules

	typ         commandType
	name        storedOp // stored in refusals, see [storedOp]
	command     reflect.Type
	level       Level // lowest feature level of the cluster at which it may be proposed
	decode      func([]byte) (Command, error)
	apply       func(*tx, Header, Command) any
	audit       func(Command, Result) targets
	decodeValue func([]byte) (any, error)
	zeroValue   any // of the result's type
}

// none is the value of commands that return nothing.
type none struct{}

func defineCommand[C, V any](typ commandType, name storedOp, apply func(*tx, Header, C) V, level Level, r rules, audit func(C, Result) targets) *spec {
	var zero V
	return &spec{
		typ: typ, name: name, command: reflect.TypeFor[C](), level: level, rules: r, zeroValue: zero,
		decode: func(b []byte) (Command, error) {
			var c C
			err := table.Unmarshal(b, &c)
			return c, err
		},
		apply: func(t *tx, h Header, c Command) any { return apply(t, h, c.(C)) }, //nolint:forcetypeassert,errcheck // decode returns a C
		audit: func(c Command, res Result) targets { return audit(c.(C), res) },   //nolint:forcetypeassert,errcheck // the spec was found by the type
		decodeValue: func(b []byte) (any, error) {
			var v V
			err := table.Unmarshal(b, &v)
			return v, err
		},
	}
}

// storedResult is a Result in its stored form.
type storedResult struct {
	Type        commandType     `cbor:"1,keyasint"`
	Err         *storedError    `cbor:"2,keyasint,omitempty"`
	Value       cbor.RawMessage `cbor:"3,keyasint,omitempty"`
	Index       uint64          `cbor:"4,keyasint"`
	Forget      int64           `cbor:"5,keyasint,omitempty"` // running time from which the result may be dropped; only set if it is stored under an Idempotency-Key
	Fingerprint []byte          `cbor:"6,keyasint,omitempty"`
	Replayed    bool            `cbor:"7,keyasint,omitempty"` // the result was found under the client's Idempotency-Key

	// These replace Value under the key of a command with [Idempotency.Sealed].

	Outline *Outline `cbor:"8,keyasint,omitempty"`
	Sealed  []byte   `cbor:"9,keyasint,omitempty"`
}

// storedError is the error of a refused command. It has exactly one encoding, so that
// the state hashes of all nodes agree.
type storedError struct {
	Op      string         `cbor:"1,keyasint"`
	Kind    uint8          `cbor:"2,keyasint"`
	Code    string         `cbor:"3,keyasint,omitempty"`
	Text    string         `cbor:"4,keyasint,omitempty"`
	Field   string         `cbor:"5,keyasint,omitempty"`
	Details map[string]any `cbor:"6,keyasint,omitempty"`
}

func toStoredResult(typ commandType, r Result) storedResult {
	s := storedResult{Type: typ, Index: r.Index, Replayed: r.Replayed}
	if r.Err != nil {
		s.Err = &storedError{
			Op: r.Err.Op, Kind: uint8(r.Err.Kind), Code: r.Err.Code, Text: r.Err.Text, Field: r.Err.Field, Details: r.Err.Details,
		}
		return s
	}
	v, err := table.Marshal(r.Value)
	table.AbortOnError(err)
	s.Value = v
	return s
}

func (s storedResult) toResult() Result {
	r := Result{Index: s.Index, Replayed: s.Replayed}
	if s.Err != nil {
		r.Err = &storage.Error{
			Op: s.Err.Op, Kind: storage.Kind(s.Err.Kind), Code: s.Err.Code, Text: s.Err.Text, Field: s.Err.Field, Details: s.Err.Details,
		}
		return r
	}
	sp := specs[s.Type]
	if sp == nil {
		table.AbortDamaged("result of unknown command type %d", s.Type)
	}
	v, err := sp.decodeValue(s.Value)
	table.AbortOnError(err)
	r.Value = v
	return r
}
