#!/bin/sh
# build.sh FILE builds the program without the tables that only debuggers read. $GOOS, $GOARCH
# and $CC choose another system, as for go build. For Linux the program is static, so it runs
# with any C library, or with none. Some systems lack the static C library that this takes; there
# the program needs the same C library as the machine that built it.
#
# It also writes FILE.licenses, because "sudo make install" often has neither Go nor the modules.
set -eu
go=${GO:-go}
tags=$(sh "$(dirname "$0")/tags.sh")
flags="-s -w"
if [ -n "${VERSION:-}" ]; then
	flags="$flags -X main.version=$VERSION"
fi
case $tags in
*netgo*) flags="$flags -linkmode external -extldflags -static" ;; # tags.sh has found the static C library
esac
sh "$(dirname "$0")/licenses.sh" "$1.licenses"
exec $go build -buildvcs=auto -trimpath -tags "$tags" -ldflags "$flags" -o "$1" ./cmd/ringbin
