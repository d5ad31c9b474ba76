package backup

// CheckAccess returns an error if the key, the credentials or the certificate for the backup at an address can't be
// used, or if the address is on a node's drive. It sends no request and creates nothing.
func CheckAccess(address string, access Access) error {
	if access.KeyFile != "" {
		if _, err := readKey(access.KeyFile); err != nil {
			return err
		}
	}
	if IsDirectory(address) {
		return checkOffDrives(address)
	}
	_, err := openBucket(address, access) // connects only for its first request
	return err
}
