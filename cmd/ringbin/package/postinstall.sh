#!/bin/sh
# Runs after an installation or upgrade. A service that runs is restarted with the new program,
# unless its secret is missing: then it could not start again.
set -eu
restart=try-restart
/usr/share/ringbin/setup.sh || {
	[ $? = 3 ] || exit 1
	restart=
}
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	[ -z "$restart" ] || systemctl $restart ringbin.service ||
		echo 'ringbin: the package is installed, but the service did not restart. "systemctl status ringbin" shows why.' >&2
	[ ! -e /etc/ringbin/standby.toml ] || systemctl try-restart ringbin-standby.service ||
		echo 'ringbin: the package is installed, but the standby did not restart. "systemctl status ringbin-standby" shows why.' >&2
fi
