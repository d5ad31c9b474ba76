package meta

import "cmp"

// S3Settings are the settings of the S3 API.
type S3Settings struct {
	// UploadDays is how long an upload in parts may stay unfinished. 0: 7 days.
	UploadDays int64 `cbor:"1,keyasint,omitempty" json:"upload_days"`
	// LockDays is the longest time, in days, for which an object version can be locked. 0 means 3650.
	LockDays int64 `cbor:"2,keyasint,omitempty" json:"lock_days"`
	// EncryptedVolumes is the operator's declaration that the volumes of all nodes are encrypted.
	EncryptedVolumes bool `cbor:"10,keyasint,omitempty" json:"encrypted_volumes"`
	// RequireSignatureV4 rejects requests, presigned URLs and forms that use AWS Signature Version 2.
	RequireSignatureV4 bool `cbor:"11,keyasint,omitempty" json:"require_signature_v4"`
	// ConfinePublicObjects serves anonymous clients only on the S3 port and at the S3 domain.
	ConfinePublicObjects bool `cbor:"12,keyasint,omitempty" json:"confine_public_objects"`
	// Encryption says which new objects the cluster encrypts with its own keys.
	Encryption EncryptionSetting `cbor:"13,keyasint,omitempty" json:"encryption"`
}

const uploadDaysDefault = 7

// UploadDays returns how many days an upload in parts may stay unfinished.
func (s Settings) UploadDays() int64 { return cmp.Or(s.S3.UploadDays, uploadDaysDefault) }

// S3Patch changes the settings whose fields are not nil.
type S3Patch struct {
	UploadDays *int64 `cbor:"1,keyasint,omitempty" json:"upload_days,omitempty"`
	LockDays   *int64 `cbor:"2,keyasint,omitempty" json:"lock_days,omitempty"`

	EncryptedVolumes   *bool `cbor:"10,keyasint,omitempty" json:"encrypted_volumes,omitempty"`
	RequireSignatureV4 *bool `cbor:"11,keyasint,omitempty" json:"require_signature_v4,omitempty"`

	ConfinePublicObjects *bool `cbor:"12,keyasint,omitempty" json:"confine_public_objects,omitempty"`

	Encryption *EncryptionSetting `cbor:"13,keyasint,omitempty" json:"encryption,omitempty"`
}
