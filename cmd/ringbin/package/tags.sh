#!/bin/sh
# tags.sh prints the build tags for the system that $GOOS, $GOARCH and $CC choose. The program, the tests and the
# linter all take their tags from here, so the tests run the code that ships and share its compiled packages.
set -eu
go=${GO:-go}
tags=pebblegozstd # ringbin never uses zstd, and its C sources take a quarter of the build
# A static program needs Go's own look-ups of hosts and users, because those of the C library load files at run time.
# "make install" also works without Go.
if [ "$($go env GOOS 2>/dev/null) $($go env CGO_ENABLED 2>/dev/null)" = "linux 1" ] &&
	echo 'int main(void) { return 0; }' | $($go env CC) -static -x c -o /dev/null - 2>/dev/null; then
	tags=$tags,netgo,osusergo
fi
echo "$tags"
