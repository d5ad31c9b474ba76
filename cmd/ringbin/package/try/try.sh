#!/bin/sh
# try.sh runs the tests that install the files of dist/ on machines with systemd. It builds those files if they are
# missing, and the package of 1.3.0, from which the tests upgrade.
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

exec sh testcluster/release/with-release.sh 0b7e62e4 sh -ec '
	(cd "$RINGBIN_RELEASE_SOURCE" && VERSION= PACKAGES=deb sh cmd/ringbin/package/dist.sh)
	export RINGBIN_RELEASE_DIST="$RINGBIN_RELEASE_SOURCE/dist"
	"${GO:-go}" test -vet=off -count=1 -v -timeout 120m -run "UnderSystemd$" ./testcluster/manual'
