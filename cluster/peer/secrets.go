package peer

// SecretID identifies a cluster secret without revealing it.
type SecretID struct {
	Number      uint64 `cbor:"1,keyasint"`
	Fingerprint string `cbor:"2,keyasint"`
}

// SecretsStatus describes a node's cluster secrets, in the order of their file.
type SecretsStatus struct {
	Running []SecretID `cbor:"1,keyasint,omitempty"` // those that it has started with
	File    []SecretID `cbor:"2,keyasint,omitempty"` // those that it would start with now; nil: not known
	Path    string     `cbor:"3,keyasint,omitempty"` // of the file
	Lost    string     `cbor:"4,keyasint,omitempty"` // why a restart would lose a secret that it needs; "": it would not
}
