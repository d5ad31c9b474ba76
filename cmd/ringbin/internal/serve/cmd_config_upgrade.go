package serve

import (
	"net"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage/meta"
)

// upgradeWarnings describes the valid options whose effect changes with the upgrade of the node's data. It returns none
// for a new node, and none once the upgrade is finished.
func upgradeWarnings(cfg node.Config) (warnings []string) {
	if !awaitsUpgrade(datadir.PeekIdentity(cfg.DataDir)) {
		return nil
	}

	trustsOnlyLoopback := cfg.BehindTLS && len(cfg.TrustedProxies) == 0
	if trustsOnlyLoopback && (isOpenToNetwork(cfg.HTTP) || isOpenToNetwork(cfg.S3)) {
		warnings = append(warnings, "behind-tls: this version trusts only a proxy on loopback. "+
			"List any other proxy in trusted-proxies, or its clients will share one rate limit")
	}
	if cfg.SMTP.Host != "" {
		warnings = append(warnings, "smtp-host: this version mails key links only with the setting paste69.keys_mode=mail. "+
			"If visitors should get them, set that after the upgrade")
	}
	return warnings
}

// awaitsUpgrade reports whether a data directory is that of a member whose cluster has not reached Level8.
func awaitsUpgrade(id datadir.Identity) bool {
	isMember := id.Cluster != "" && id.Format <= datadir.FormatLeveled // a standby does not record the level
	return isMember && id.Level < meta.Level8
}

// isOpenToNetwork reports whether other machines can reach a listen address, which is "" for a closed port.
func isOpenToNetwork(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && !isLoopback(host)
}
