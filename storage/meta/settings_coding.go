package meta

import (
	"slices"

	"ringbin/storage"
)

// CodingSetting is a value of the setting erasure_coding: the name of a [storage.Scheme]. In [Settings], "off" is
// stored as the empty value, which is also what settings from before it existed have.
type CodingSetting string

var codingChoices = []string{storage.Replicated.String(), storage.Scheme42.String(), storage.Scheme33.String()}

// Scheme returns the scheme that the setting names. It is Replicated for an invalid value.
func (c CodingSetting) Scheme() storage.Scheme {
	for _, s := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
		if string(c) == s.String() {
			return s
		}
	}
	return storage.Replicated
}

// IsValid reports whether an operator may choose this value.
func (c CodingSetting) IsValid() bool { return slices.Contains(codingChoices, string(c)) }

// String returns the value as operators see it.
func (c CodingSetting) String() string {
	if c == "" {
		return storage.Replicated.String()
	}
	return string(c)
}

// MarshalText returns the same text as [CodingSetting.String]. The stored form does not use it.
func (c CodingSetting) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// wantedScheme returns the scheme that the setting and the current ring call for. Content stays replicated, or becomes
// so again, where its shards would not survive the loss of a zone.
func (c *cached) wantedScheme(cid storage.CID) storage.Scheme {
	s := c.settings.ErasureCoding.Scheme()
	if !s.IsCoded() || cid.Size() < storage.CodedMin || c.ring == nil || !c.ring.Protects(cid.Partition(), s) {
		return storage.Replicated
	}
	return s
}

// WantedScheme returns the scheme that some content should have.
func (f *FSM) WantedScheme(cid storage.CID) storage.Scheme { return f.state.Load().wantedScheme(cid) }

// UsesCoding reports whether coding is on, or content is still coded. The ring then needs places for shards.
func (f *FSM) UsesCoding() (bool, error) {
	if f.Settings().ErasureCoding.Scheme().IsCoded() {
		return true, nil
	}
	coded, err := f.CodedContent()
	return coded.Contents() > 0, err
}
