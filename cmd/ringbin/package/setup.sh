#!/bin/sh
# setup.sh prepares this machine for the service ringbin: a user, settings, a secret and a
# data directory. It needs root, and changes nothing that is already there. The packages run
# it by themselves. It fails with status 3 if the secret of an existing node is missing.
set -eu
share=$(cd "$(dirname "$0")" && pwd)

getent group ringbin >/dev/null || groupadd --system ringbin
getent passwd ringbin >/dev/null ||
	useradd --system --gid ringbin --home-dir /var/lib/ringbin --no-create-home --shell /usr/sbin/nologin ringbin
[ -d /etc/ringbin ] || install -d -m 755 /etc/ringbin
[ -e /etc/ringbin/ringbin.toml ] || install -m 644 "$share/ringbin.toml" /etc/ringbin/ringbin.toml
[ -d /var/lib/ringbin ] || install -d -m 700 -o ringbin -g ringbin /var/lib/ringbin
[ ! -e /etc/ringbin/cluster.secret ] || exit 0
configured=$(sed -n 's/^ *cluster-secret-file *= *"\(.*\)".*/\1/p' /etc/ringbin/ringbin.toml)
running=/run/credentials/ringbin.service/cluster.secret # it may be the last copy, which a restart would lose
if [ -e "$configured" ] && { ! grep -qsvx missing $running || cmp -s $running "$configured"; }; then
	exit 0
fi

# With a new secret, a member of a cluster could not reach the others any more. A new volume may have
# lost+found.
data=$(sed -n 's/^ *data-dir *= *"\(.*\)".*/\1/p' /etc/ringbin/ringbin.toml)
data=${data:-/var/lib/ringbin}
if [ -d "$data" ] && ls -A "$data" | grep -qvx 'lost+found'; then
	cat >&2 <<EOF
ringbin: $data has data, and its secret /etc/ringbin/cluster.secret is missing.
If $data/cluster.secret exists, copy that file there. Otherwise copy the secret from another machine of the cluster.
If no machine has it any more, make one with "ringbin secret -o /etc/ringbin/cluster.secret", and copy it to all machines.
Then run: chown ringbin: /etc/ringbin/cluster.secret && systemctl restart ringbin
EOF
	exit 3
fi
"$share/../../bin/ringbin" secret -o /etc/ringbin/cluster.secret
chown ringbin:ringbin /etc/ringbin/cluster.secret
