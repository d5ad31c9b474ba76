package optionfile

import (
	"errors"
	"fmt"
	"io/fs"

	"ringbin/cluster"
	"ringbin/storage"
)

// LoadClusterSecret parses the cluster secret in `secret` or, if that is empty, in the file at path.
func LoadClusterSecret(secret []byte, path string) (*cluster.Trust, error) {
	invalid := func(prefix string, err error) error {
		return &storage.Error{Op: "optionfile.LoadClusterSecret", Kind: storage.KindInvalid, Field: "cluster-secret-file", Text: prefix + err.Error()}
	}
	if len(secret) == 0 && path != "" {
		var err error
		secret, err = ReadBytes(path, sizeMax)
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf(`%w: check the path, or copy the file from a node or from your backup. Only for a new cluster, create it with "ringbin secret -o FILE"`, err)
		}
		if err != nil {
			return nil, invalid("cluster-secret-file: ", err)
		}
	}
	// Versions before 1.2.0 parsed the bytes as they are, so a comment extended past a CR and could hold any byte. A file
	// that they accepted must yield the same secrets, or its node could neither rejoin nor decrypt its data.
	if trust, err := cluster.ParseTrust(secret); err == nil {
		return trust, nil
	}
	text, err := Decode(secret)
	if err != nil {
		return nil, invalid("cluster secret: ", err)
	}
	return cluster.ParseTrust([]byte(text))
}
