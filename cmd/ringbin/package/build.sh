#!/bin/sh
# build.sh FILE builds the program without the tables that only debuggers read. $GOOS, $GOARCH
# and $CC choose another system, as for go build. For Linux the program is static, so it runs
# with any C library, or with none. Some systems lack the static C library that this takes; there
# the program needs the same C library as the machine that built it.
set -eu
go=${GO:-go}
tags=pebblegozstd # ringbin never uses zstd, and its C sources take a quarter of the build
flags="-s -w"
if [ -n "${VERSION:-}" ]; then
	flags="$flags -X main.version=$VERSION"
fi
if [ "$($go env GOOS) $($go env CGO_ENABLED)" = "linux 1" ] &&
	echo 'int main(void) { return 0; }' | $($go env CC) -static -x c -o /dev/null - 2>/dev/null; then
	tags=$tags,netgo,osusergo # Go's own look-ups: those of the C library load files at run time
	flags="$flags -linkmode external -extldflags -static"
fi
exec $go build -buildvcs=auto -trimpath -tags "$tags" -ldflags "$flags" -o "$1" ./cmd/ringbin
