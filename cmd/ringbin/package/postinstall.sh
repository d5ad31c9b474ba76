#!/bin/sh
# Runs after an installation or upgrade. A service that runs is restarted with the new program,
# unless its secret is missing: then it could not start again.
set -eu

# The package is complete although its node does not run. Failing here would leave it unconfigured, and could
# keep a tool from upgrading the other machines, for which the node may be waiting.
report_failed_restart() {
	cause=$(systemctl show --value --property StatusText ringbin.service) || true
	echo 'ringbin: the package is installed, but the service did not restart. "systemctl status ringbin" shows why.' >&2
	[ -z "$cause" ] || echo "ringbin: $cause" >&2
}

restart=try-restart
/usr/share/ringbin/setup.sh || {
	[ $? = 3 ] || exit 1
	restart=
}
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	[ -z "$restart" ] || systemctl $restart ringbin.service || report_failed_restart
	[ ! -e /etc/ringbin/standby.toml ] || systemctl try-restart ringbin-standby.service ||
		echo 'ringbin: the package is installed, but the standby did not restart. "systemctl status ringbin-standby" shows why.' >&2
fi
