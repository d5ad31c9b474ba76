#!/bin/sh
# try.sh LAST REFUSED runs the tests that install the files of dist/ on machines with systemd. It builds those files if
# they are missing, and the packages of two releases: the last one, and one beside which this version refuses to start.
set -eu

left_out() {
	echo "left out: $1"
	exit 0
}
lacks=$(testcluster/internal/box/box.sh lacks systemd)
[ -z "$lacks" ] || left_out "$lacks"
[ "$(uname -m)" = x86_64 ] || left_out "docs/start/install.md has the commands for amd64"

export TARGETS=linux/amd64
grep -qs '_amd64.deb$' dist/SHA256SUMS || ${MAKE:-make} dist IMAGES=
(cd dist && sha256sum --quiet --check SHA256SUMS)

released=$(mktemp -d)
trap 'rm -rf "$released"' EXIT
trap 'exit 130' INT TERM

# build_package COMMIT DIRECTORY
build_package() {
	mkdir -p "$2"
	sh testcluster/release/with-release.sh "$1" sh -ec '
		cd "$RINGBIN_RELEASE_SOURCE"
		VERSION= IMAGES= PACKAGES=deb sh cmd/ringbin/package/dist.sh
		cp dist/*.deb "$0"' "$2"
}
build_package "$1" "$released"
build_package "$2" "$released/refused"

RINGBIN_RELEASE_DIST=$released "${GO:-go}" test -vet=off -count=1 -v -timeout 120m -run 'UnderSystemd$' ./testcluster/manual
