// Package history checks whether the answers that clients got are linearizable. Answers are
// linearizable if some sequential order of the operations explains all of them.
package history

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// checkTimeout is the time limit for judging one object's history. An object that
// exceeds it is reported as undecided.
const checkTimeout = 20 * time.Second

// Object identifies what an operation acts on: an account's balance, an API key, an upload ("reference") or a JSON
// document ("bin"). Each object is checked separately, since a history is linearizable if it is so for every object.
type Object struct {
	Kind string `json:"kind"` // account, key, reference, bin
	ID   string `json:"id"`
}

// The values of Object.Kind: an account's balance, an API key, an account's upload, and a JSON document.
const (
	ObjectAccount   = "account"
	ObjectKey       = "key"
	ObjectReference = "reference"
	ObjectBin       = "bin"
)

// Operation is one operation of a client on an object, from its first try to the
// answer. If Unknown is set, the client never learnt the outcome: the operation
// may take effect at any later time, or never.
type Operation struct {
	Object  Object `json:"object"`
	Client  int    `json:"client"`
	What    string `json:"what"`             // such as "deposit" or "read"; see stepAccount and its peers
	Cents   int64  `json:"cents,omitempty"`  // in the request: a deposit, a price or an opening balance
	Got     int64  `json:"got,omitempty"`    // in the answer: a balance or a revision
	Record  int64  `json:"record,omitempty"` // bins only: identifies the record that was sent or read
	Match   int64  `json:"match,omitempty"`  // bins only: the revision that the request required
	Refused bool   `json:"refused"`          // too little money, revoked key, missing reference or wrong revision
	Unknown bool   `json:"unknown"`          // no answer
	Call    int64  `json:"call"`             // nanoseconds since the history began
	Return  int64  `json:"return,omitempty"` // nanoseconds since the history began
	Node    int    `json:"node"`             // the node that answered
}

// History records client operations with their answers and their start and end times.
type History struct {
	start time.Time

	mu  sync.Mutex // protects ops
	ops []Operation
}

// New returns an empty History whose clock starts now.
func New() *History { return &History{start: time.Now()} }

// Now returns the time since the history began, in nanoseconds.
func (h *History) Now() int64 { return int64(time.Since(h.start)) }

// Add records an operation that was answered or given up. It sets the field Return.
func (h *History) Add(o Operation) {
	o.Return = h.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, o)
}

// Len returns the number of operations.
func (h *History) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.ops)
}

// Verdict is the result of checking a history.
type Verdict struct {
	Objects    int      `json:"objects"`
	Operations int      `json:"operations"`
	Reads      int      `json:"strong_reads"`
	Unknown    int      `json:"unknown_outcomes"` // operations given up without an answer
	Undecided  int      `json:"undecided"`        // objects whose check ran out of time
	Violations []string `json:"violations"`       // objects whose answers no order of operations explains
}

// Check checks the history of each object for linearizability.
func (h *History) Check() Verdict {
	h.mu.Lock()
	defer h.mu.Unlock()
	byObject := map[Object][]Operation{}
	v := Verdict{Operations: len(h.ops), Violations: []string{}}
	for _, o := range h.ops {
		byObject[o.Object] = append(byObject[o.Object], o)
		if o.What == "read" {
			v.Reads++
		}
		if o.Unknown {
			v.Unknown++
		}
	}
	v.Objects = len(byObject)
	for object, ops := range byObject {
		switch porcupine.CheckOperationsTimeout(models[object.Kind], toPorcupineOps(ops), testenv.Scale(checkTimeout)) {
		case porcupine.Illegal:
			v.Violations = append(v.Violations, object.Kind+" "+object.ID)
		case porcupine.Unknown:
			v.Undecided++
		case porcupine.Ok:
		}
	}
	return v
}

// toPorcupineOps converts operations for the checker, porcupine. An unanswered operation may take
// effect at any time, so it gets a return time in the far future, and its own client id.
func toPorcupineOps(ops []Operation) []porcupine.Operation {
	const never = int64(1) << 62
	out := make([]porcupine.Operation, 0, len(ops))
	strangers := 1 << 20
	for _, o := range ops {
		p := porcupine.Operation{ClientId: o.Client, Input: o, Output: o, Call: o.Call, Return: o.Return}
		if o.Unknown {
			p.ClientId, p.Return = strangers, never
			strangers++
		}
		out = append(out, p)
	}
	return out
}

// Save writes the history to a new file in a folder that remains after the test,
// and returns the file's path.
func (h *History) Save(tb testing.TB) string {
	tb.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	b, err := json.MarshalIndent(h.ops, "", " ")
	if err != nil {
		tb.Fatal(err)
	}
	path := filepath.Join(makePersistentDir(tb), "history.json")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}

// makePersistentDir creates a folder that remains after the test.
func makePersistentDir(tb testing.TB) string {
	tb.Helper()
	base := os.Getenv("RINGBIN_CHAOS_KEEP")
	if base != "" {
		if err := os.MkdirAll(base, 0o700); err != nil {
			tb.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp(base, "ringbin-failed-") //nolint:usetesting // kept for debugging
	if err != nil {
		tb.Fatal(err)
	}
	return dir
}

// models are the sequential specifications for the linearizability checker, one for each kind of
// object. Each models the object's state as an int64, such as a balance.
var models = map[string]porcupine.Model{
	ObjectAccount:   nondeterministicModel(stepAccount),
	ObjectKey:       nondeterministicModel(stepKey),
	ObjectReference: nondeterministicModel(stepReference),
	ObjectBin:       nondeterministicModel(stepBin),
}

// absentState is the state of an object before its first operation.
const absentState = int64(-1)

// nondeterministicModel builds a model for the linearizability checker from a step function. The function
// applies one operation to a state. It returns the new state, and whether the client's response fits that
// transition. For an operation with an unknown outcome, the model allows both the old and the new state.
func nondeterministicModel(step func(state int64, o Operation) (int64, bool)) porcupine.Model {
	m := porcupine.NondeterministicModel{
		Init: func() []any { return []any{absentState} },
		Step: func(state, input, _ any) []any {
			s, okState := state.(int64)
			o, okInput := input.(Operation)
			if !okState || !okInput {
				return nil
			}
			next, ok := step(s, o)
			switch {
			case !ok && !o.Unknown:
				return nil
			case !ok || o.Unknown && next == s:
				return []any{s}
			case o.Unknown:
				return []any{s, next}
			}
			return []any{next}
		},
	}
	return m.ToModel()
}

// stepAccount applies an "open", "deposit", "charge" or "read" operation to an account's balance.
// It returns the new balance, and whether the response that the client got agrees with it.
func stepAccount(balance int64, o Operation) (int64, bool) {
	after := balance
	switch o.What {
	case "open":
		return o.Cents, balance == absentState
	case "deposit":
		after = balance + o.Cents
	case "charge":
		after = balance - o.Cents
		if o.Refused {
			return balance, after < 0
		}
	case "read":
	}
	return after, after >= 0 && (o.Unknown || o.Got == after)
}

// The modelled states of an API key or an upload: it exists, or it was revoked or deleted.
const (
	stateLive = int64(1)
	stateGone = int64(2)
)

// stepKey models an API key's operations "create", "revoke" and "use". A use is a write that
// authenticates with the key. After the key is revoked, every node must refuse it.
func stepKey(state int64, o Operation) (int64, bool) {
	switch o.What {
	case "create":
		return stateLive, state == absentState
	case "revoke":
		return stateGone, state != absentState
	}
	return state, o.Refused == (state != stateLive)
}

// stepReference applies a "put", "delete" or "read" operation to the modelled state of one upload. It returns
// the new state, and whether the client's response agrees with it. For a read, o.Refused means "not found".
func stepReference(state int64, o Operation) (int64, bool) {
	live := state == stateLive
	switch o.What {
	case "put":
		return stateLive, !o.Refused
	case "delete":
		if o.Refused {
			return state, !live
		}
		return stateGone, live || o.Unknown
	}
	return state, o.Refused != live
}

// recordBits defines how the state of a JSON document (a bin) is packed into an int64. The low
// recordBits bits identify the document's content, and the higher bits hold its revision number.
const recordBits = 32

// stepBin models a JSONBin bin's operations "create", "update" and "read". An update states the revision
// that it requires. It is refused if the bin has another revision. Every answer contains the revision.
func stepBin(state int64, o Operation) (int64, bool) {
	revision, record := state>>recordBits, state&(1<<recordBits-1)
	switch o.What {
	case "create":
		return 1<<recordBits | o.Record, state == absentState
	case "update":
		if o.Match != revision {
			return state, o.Refused && o.Got == revision
		}
		return (revision+1)<<recordBits | o.Record, !o.Refused && (o.Unknown || o.Got == revision+1)
	}
	return state, o.Got == revision && o.Record == record
}

// AccountObject returns the Object for the operations on an account.
func AccountObject(id string) Object { return Object{Kind: ObjectAccount, ID: id} }

// KeyObject returns the Object that identifies an API key in a history.
func KeyObject(id string) Object { return Object{Kind: ObjectKey, ID: id} }

// BinObject returns the Object that identifies a JSON document (a bin of the JSONBin API) in a history.
func BinObject(id string) Object { return Object{Kind: ObjectBin, ID: id} }

// ReferenceObject returns the Object for the operations on an account's upload of one content.
func ReferenceObject(account string, cid storage.CID) Object {
	return Object{Kind: ObjectReference, ID: fmt.Sprintf("%s %s", account, cid)}
}
