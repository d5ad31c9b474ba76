package meta

import "ringbin/storage/table"

var encryptionsByStrictness = []EncryptionSetting{EncryptionAlways, EncryptionRequested, ""}

// keepEncryption makes a restored cluster encrypt the new objects that the later state encrypts. Commands that only read
// a part of the past write nothing to it, and so need no later secret.
func (a *amendment) keepEncryption() {
	later := readCachedRecords(a.later, nil, 0)
	isRestore := a.restrictions.scope == PastScope{}
	if !isRestore || !later.settings.S3.Encryption.IsOn() {
		return
	}

	const setting = "s3.encryption"
	s := a.cache.settings
	was := s.S3.Encryption
	if a.level() < Level5 {
		a.changed("setting", setting, "off, because the moment is older than that setting: set it to "+later.settings.S3.Encryption.String()+" again")
		return
	}

	if len(a.cache.masterKeys) == 0 {
		table.Put(a, singletonKey(singleMasterKeys), later.masterKeys)
	}
	s.S3.Encryption = stricterValue(encryptionsByStrictness, was, later.settings.S3.Encryption)
	table.Put(a, singletonKey(singleSettings), s)
	a.reloadCache()
	if s.S3.Encryption != was {
		a.changed("setting", setting, s.S3.Encryption.String()+" instead of "+was.String())
	}

	for _, b := range readRecords[Bucket](a, key(tableBuckets)) {
		successor, _ := buckets.Get(a.later, b.Name)
		if successor.Account == b.Account && successor.Encryption.ByDefault && !b.Encryption.ByDefault {
			b.Encryption.ByDefault = true
			buckets.put(a.tx, b)
			a.changedInBucket("bucket", b.Name, b.Name, "encrypts new objects by default")
		}
	}
}
