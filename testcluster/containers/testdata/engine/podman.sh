#!/usr/bin/env bash
# podman.sh CACHE DOCKERFILE runs in a box. It starts Podman under the name "docker", and creates stand-ins for the
# Dockerfile's base images, because a box reaches no registry. CACHE is the directory that prepare.sh has filled.
set -euo pipefail
[ "${container:-}" = box ] || exit 2
cache=$1
here=$(dirname "$0")
base_image() { grep -o -m 1 "^FROM $1:[^ ]*" "$2" | sed 's|FROM |docker.io/library/|'; }

# Raising the limits would need a capability that many CI machines lack.
cat >/etc/containers/containers.conf <<CONF
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=$(ulimit -Hu):$(ulimit -Hu)"]
keyring = false
log_driver = "k8s-file"
pids_limit = 0

[engine]
cgroup_manager = "cgroupfs"
compose_providers = ["$cache/compose/bin/docker-compose"]
compose_warning_logs = false
env = ["PODMAN_IGNORE_CGROUPSV1_WARNING=1"]
events_logger = "file"
pull_policy = "never"
runtime = "runc"
volume_path = "/var/lib/containers/volumes"
CONF
sed -i s/unlimited/-1/g /etc/containers/containers.conf
ln -s /usr/bin/podman /usr/local/bin/docker

# Without an explicit driver, Podman can fall back to copying every layer.
cat >/etc/containers/storage.conf <<CONF
[storage]
driver = "overlay"
graphroot = "/var/lib/containers/storage"
runroot = "/run/containers/storage"
CONF

# Unmounting a container flushes the whole file system of its layers, which takes seconds on a busy disk. Volumes stay there.
mkdir -p /var/lib/containers/storage
mount -t tmpfs tmpfs /var/lib/containers/storage

mkdir -p /tmp/base/{etc/apt,var/local} /tmp/go/{etc/ssl/certs,usr/local/bin} /run/podman
cp -r "$cache/packages" /tmp/base/var/local/
echo 'deb [trusted=yes] file:/var/local/packages ./' >/tmp/base/etc/apt/sources.list

# The tests provide the program and its licenses, because compiling it in a new container takes minutes.
cp /etc/ssl/certs/ca-certificates.crt /tmp/go/etc/ssl/certs/
cp --parents /usr/share/doc/ca-certificates/copyright /tmp/go/
printf '#!/bin/sh\n' >/tmp/go/usr/local/bin/go
cat >/tmp/go/usr/local/bin/make <<'MAKE'
#!/bin/sh -e
[ "$1" = build ]
mkdir -p bin
if [ -f /released ]; then cp /released bin/ringbin; else ln -s /prebuilt bin/ringbin; fi
cp /prebuilt.licenses bin/ringbin.licenses
MAKE
chmod +x /tmp/go/usr/local/bin/*
cp /prebuilt /prebuilt.licenses /tmp/go/

podman import --quiet --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' "$cache/base.tar" localhost/minimal
printf 'FROM localhost/minimal\nCOPY . /\n' >/tmp/Dockerfile
podman build --quiet --file /tmp/Dockerfile --tag "$(base_image debian "$2")" /tmp/base
podman build --quiet --file /tmp/Dockerfile --tag "$(base_image golang "$2")" /tmp/go

setsid podman system service --time 0 "$DOCKER_HOST" </dev/null >/var/log/podman.log 2>&1 &
setsid bash "$here/health.sh" </dev/null >/var/log/health.log 2>&1 &
curl -fs --retry 60 --retry-delay 1 --retry-all-errors --unix-socket "${DOCKER_HOST#unix://}" http://localhost/_ping
