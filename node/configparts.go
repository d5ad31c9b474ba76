package node

import (
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/membership"
	"ringbin/node/internal/monitor"
	"ringbin/node/service/operations"
)

// The functions in this file give each part of a node the options that it needs.

func (c Config) forAddresses() addresses.Config {
	return addresses.Config{
		Join:            c.Join,
		AdvertiseHost:   c.AdvertiseHost,
		BootstrapExpect: c.BootstrapExpect,
		ServesTLS:       c.TLSCert != "",
		DataDir:         c.DataDir,
		Version:         c.Version,
		Network:         c.Network,
	}
}

func (c Config) forKeyring() keyring.Config {
	return keyring.Config{
		SecretGiven: len(c.Secret) > 0,
		SecretFile:  c.SecretFile,
		DataDir:     c.DataDir,
		Drives:      c.Drives,
	}
}

func (c Config) forMembership() membership.Config {
	return membership.Config{
		Name:         c.Name,
		Zone:         c.Zone,
		Capacity:     c.Capacity,
		NoContent:    c.NoContent,
		Join:         c.Join,
		Replace:      c.Replace,
		Version:      c.Version,
		DataDir:      c.DataDir,
		Drives:       c.Drives,
		DriveTimeout: c.DriveTimeout,
		FS:           c.FS,
	}
}

func (c Config) forMonitor() monitor.Config {
	return monitor.Config{
		RaftMultiplier: c.RaftMultiplier,
		MaxStale:       c.MaxStale,
		LongLogEntries: c.LongLogEntries,
		TrustedProxies: c.TrustedProxies,
		SecretFiles:    c.secretFiles(),
		S3:             c.S3,
		S3Domain:       c.S3Domain,
	}
}

func (c Config) forOperations() operations.Config {
	return operations.Config{
		PasteBaseURL: c.PasteBaseURL,
		SMTPHost:     c.SMTP.Host,
		OIDC:         c.OIDC,
		ExtraScopes:  c.Init.ExtraScopes,
		CORSOrigins:  c.Init.CORSOrigins,
	}
}
