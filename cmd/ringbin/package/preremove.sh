#!/bin/sh
# Runs before a removal and, in older packages, before an upgrade. Debian's argument is then
# "upgrade", and RPM's is 1.
set -eu
case "${1:-}" in
upgrade | 1) exit 0 ;;
esac
if [ -d /run/systemd/system ]; then
	systemctl disable --now ringbin.service
	[ ! -e /etc/ringbin/standby.toml ] || systemctl disable --now ringbin-standby.service
fi
