#!/usr/bin/env bash
# prepare.sh [all] downloads what boxes need into the directory that "box.sh cache" prints, unless it is there:
#
#   root      Debian with Podman; with "all", also systemd and what a Kubernetes node needs
#   base.tar  a minimal Debian, which stands in for the public base images
#   packages  the packages that a Dockerfile can install without a network
#   compose   Docker Compose
#
# It needs root, mmdebstrap and micromamba. Delete the directory to get newer versions.
set -euo pipefail

suite=trixie
image_packages=(ca-certificates curl minio-client wget)
packages=(aardvark-dns ca-certificates catatonit curl iproute2 netavark nftables podman procps runc)
if [ "${1:-}" = all ]; then
	packages+=(conntrack containerd containernetworking-plugins dbus git iptables jq make openssl sudo systemd systemd-sysv)
fi

need() {
	command -v "$1" >/dev/null && return
	echo "Preparing the boxes needs $1. Install it, and try again." >&2
	exit 1
}

# The scripts of packages get a read-only /proc, and no process that they start survives.
in_root() {
	unshare --mount --pid --fork --kill-child sh -c 'mount -t proc -o ro proc root/proc && exec chroot root "$@"' sh \
		env DEBIAN_FRONTEND=noninteractive LC_ALL=C TMPDIR=/tmp "$@"
}

apt_get() { in_root apt-get -qq -o Dpkg::Use-Pty=0 --no-install-recommends "$@" >/dev/null; }

create_root() {
	need mmdebstrap
	rm -rf root packages installed
	unshare --mount --pid --fork --kill-child --mount-proc mmdebstrap --quiet --mode=root --variant=minbase \
		--skip=cleanup/apt/lists --aptopt='Acquire::Languages "none"' \
		--dpkgopt=force-unsafe-io --dpkgopt=path-exclude=/usr/share/{info,locale}/'*' \
		$suite root "deb http://deb.debian.org/debian $suite main"

	tar -C root -cf base.new --exclude=./etc/{hostname,resolv.conf} \
		--exclude=./{dev,usr/share/doc,usr/share/man,var/cache/apt,var/lib/apt/lists}/'*' .
	mv base.new base.tar
}

# apt downloads only what the root lacks, so this runs while the root still equals the base image.
save_image_packages() {
	local file
	apt_get install --download-only "${image_packages[@]}"
	mkdir -p packages

	for file in root/var/cache/apt/archives/*.deb; do
		local name=${file##*/}
		name=${name%%_*}.deb
		cp "$file" "packages/$name"
		dpkg-deb --field "$file"
		printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' "$name" "$(stat -c %s "$file")" "$(sha256sum <"$file")"
	done >packages/new
	mv packages/new packages/Packages
}

install_packages() {
	printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d # starts no service
	chmod +x root/usr/sbin/policy-rc.d

	in_root dpkg --configure --pending # after an interruption
	apt_get install "${packages[@]}"
	apt_get clean

	rm root/usr/sbin/policy-rc.d
	printf '%s\n' "${packages[@]}" >>installed
}

has_packages() {
	local name
	for name in "${packages[@]}"; do
		grep -qsxF "$name" installed || return
	done
}

cache=$("$(dirname "$0")/box.sh" cache)
mkdir -p "$cache"
cd "$cache"
exec 9>lock
flock 9

if [ ! -x compose/bin/docker-compose ]; then
	need micromamba
	micromamba create -q -y -p "$cache/compose" -c conda-forge docker-compose
fi

has_packages && exit
[ -f base.tar ] || create_root
cp /etc/hosts /etc/resolv.conf root/etc/
apt_get update
[ -f packages/Packages ] || save_image_packages
install_packages
