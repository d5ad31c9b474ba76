package meta

import (
	"errors"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Default quotas of a new cluster. They limit unpaid content, so that most disk space is left for paid
// content.
const (
	unpaidShare     = 10        // 1/unpaidShare of the disk: quota of all anonymous uploads together, and of each account's unpaid content
	freeQuotaMax    = 10 << 30  // bytes
	dailyShare      = 100       // 1/dailyShare of the disk: quota of one client address in a day
	dailyMax        = 1 << 30   // bytes
	volumeIfUnknown = 100 << 30 // bytes
)

// NewClusterSettings returns the settings of a new cluster, which must be valid at [LevelFloor]. The leader stores them
// before the first ring. To change a default, change it here; existing clusters keep theirs.
//
// volumeBytes is the size of the smallest disk volume among the members; 0: unknown.
// With up to three members each of them has a copy of everything, so the smallest
// volume limits the whole cluster.
func NewClusterSettings(volumeBytes int64) Settings {
	s := settingsWithQuotas(volumeBytes)
	s.S3.UploadDays = uploadDaysDefault
	s.ClockProofSeconds = clockProofDefault
	s.Undo = true
	s.MediumBlobsOnDrives = true
	return s
}

// settingsWithQuotas adds quotas and concurrency limits to [ReleasedSettings]. The raise to Level8 applies them, so
// they are as frozen as that level.
func settingsWithQuotas(volumeBytes int64) Settings {
	if volumeBytes <= 0 {
		volumeBytes = volumeIfUnknown
	}
	s := ReleasedSettings()
	s.AnonymousQuotaBytes = volumeBytes / unpaidShare
	s.FreeQuotaBytes = min(volumeBytes/unpaidShare, freeQuotaMax)
	s.AnonymousDailyBytes = min(volumeBytes/dailyShare, dailyMax)
	s.ConcurrentKey, s.ConcurrentIP = 256, 64
	return s
}

// Patch converts s to a patch, so that a SetSettings command can store s. Settings that were added after the first
// release are left out if they are zero.
func (s Settings) Patch() (p SettingsPatch) {
	copyViaCBOR(s, &p)
	return p
}

// patched returns a copy of the settings with a patch applied. The copy shares no memory with s.
func (s Settings) patched(p SettingsPatch) (changed Settings) {
	copyViaCBOR(s, &changed)
	copyViaCBOR(p, &changed)
	if changed.ErasureCoding.String() == storage.Replicated.String() {
		changed.ErasureCoding = ""
	}
	if changed.EmailLogin == EmailLoginOff {
		changed.EmailLogin = ""
	}
	if changed.S3.Encryption == EncryptionOff {
		changed.S3.Encryption = ""
	}
	return changed
}

// copyViaCBOR copies the fields that are set in `from` into `to`, through CBOR. This works because
// [Settings] and [SettingsPatch] have the same fields under the same CBOR numbers.
func copyViaCBOR(from, to any) {
	b, err := table.Marshal(from)
	if err = errors.Join(err, table.Unmarshal(b, to)); err != nil {
		panic(err) // cannot happen: a test covers all fields
	}
}
