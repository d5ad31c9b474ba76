package node

import (
	"fmt"
	"os"

	"ringbin/cluster"
	"ringbin/node/httpserver"
	"ringbin/node/service/counters"
)

// Check returns an error if [Open] would refuse the configuration, or could not use a file that it
// names. It opens no port and no data directory.
func (c Config) Check() error {
	if err := c.withDefaults().validate(); err != nil {
		return err
	}
	secret := c.Secret
	if len(secret) == 0 && c.SecretFile != "" {
		var err error
		if secret, err = os.ReadFile(c.SecretFile); err != nil {
			return fmt.Errorf("cluster-secret-file: %w", err)
		}
	}
	if len(secret) > 0 || c.SecretFile != "" {
		if _, err := cluster.ParseTrust(secret); err != nil {
			return err
		}
	}
	if c.TLSCert != "" {
		if _, err := httpserver.OpenCertificate(c.TLSCert, c.TLSKey); err != nil {
			return err
		}
	}
	_, err := counters.OpenCountries(c.GeoIPFile)
	return err
}
