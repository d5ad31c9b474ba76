#!/bin/sh
# with-release.sh COMMIT COMMAND...: builds a released program from this repository's
# history and runs a command with it. RINGBIN_RELEASE is the commit, RINGBIN_RELEASE_SOURCE
# its source, and RINGBIN_RELEASE_BIN the program. Source and program are deleted when the
# command ends.
set -eu
export RINGBIN_RELEASE="$1"
shift
if ! git cat-file -e "$RINGBIN_RELEASE^{commit}" 2>/dev/null; then
	echo "The released version $RINGBIN_RELEASE is not in this clone, so nothing can be held against it." >&2
	if [ "$(git rev-parse --is-shallow-repository)" = true ]; then
		echo "The clone is shallow. Get the history: git fetch --unshallow --tags" >&2
	else
		echo "Get the history of the main branch: git fetch --tags origin" >&2
	fi
	exit 1
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM
export RINGBIN_RELEASE_SOURCE="$dir/source" RINGBIN_RELEASE_BIN="$dir/ringbin"
mkdir "$RINGBIN_RELEASE_SOURCE"
git archive --output="$dir/source.tar" "$RINGBIN_RELEASE"
tar -xf "$dir/source.tar" -C "$RINGBIN_RELEASE_SOURCE"
tags=$(sh cmd/ringbin/package/tags.sh)
(cd "$RINGBIN_RELEASE_SOURCE" && "${GO:-go}" build -tags "$tags" \
	-ldflags "-X main.version=$RINGBIN_RELEASE" -o "$RINGBIN_RELEASE_BIN" ./cmd/ringbin)
"$@"
