package table

import "github.com/fxamacker/cbor/v2"

// Deterministic encoding: each value has exactly one encoded form, so that the state
// hashes of all nodes agree.
var (
	encMode = must(cbor.CoreDetEncOptions().EncMode())
	decMode = must(cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, MaxArrayElements: 1 << 17, MaxMapPairs: 1 << 16}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // cannot happen: the options are constant
	}
	return v
}

// Marshal encodes a value as deterministic CBOR.
func Marshal(v any) ([]byte, error) { return encMode.Marshal(v) }

// Unmarshal reads a value that [Marshal] has encoded.
func Unmarshal(b []byte, v any) error { return decMode.Unmarshal(b, v) }

// Decode decodes the stored value b into a record. key is only used in the error message.
func Decode[T any](key, b []byte) (v T) {
	if err := decMode.Unmarshal(b, &v); err != nil {
		AbortDamaged("key %x: %w", key, err)
	}
	return v
}
