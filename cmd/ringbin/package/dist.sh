#!/bin/sh
# dist.sh writes archives, packages and their checksums to dist/. It builds for other systems
# with a C compiler for them where there is one. Go's own code takes its place elsewhere, which
# needs more memory. $TARGETS limits the systems.
#
# The archives come first, and need no module beyond those of the program. The packages need nfpm.
# $PACKAGES lists their formats, and may be empty. The container images come last; see images.sh.
set -eu
go=${GO:-go}
package=cmd/ringbin/package
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
rm -rf dist
mkdir dist

sh $package/build.sh "$work/host"
version=$("$work/host" version | cut -d ' ' -f 2)
version=${version#v}

# archive OS ARCH PROGRAM packs a program with its manual and completions.
archive() {
	name=ringbin_${version}_$1_$2
	DESTDIR="$work/$name" PREFIX=/usr/local sh $package/install.sh "$3" "$work/host"
	cp LICENSE "$work/$name/usr/local/share/ringbin/"
	if [ "$1" != linux ]; then
		rm -r "$work/$name/usr/local/lib" "$work/$name/usr/local/share/ringbin/setup.sh"
	fi
	# Files alone: an entry for a directory would change the rights of the one that is there.
	(cd "$work/$name/usr/local" && find -- * -type f | LC_ALL=C sort |
		tar --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -cf - -T -) | gzip -n >"dist/$name.tar.gz"
}

linux= # the architectures that get packages
for target in ${TARGETS:-linux/amd64 linux/arm64 darwin/arm64 darwin/amd64 windows/amd64}; do
	os=${target%/*}
	arch=${target#*/}
	program=$work/$os-$arch/ringbin
	[ "$os" != windows ] || program=$program.exe
	cc=
	if [ "$target" = "$($go env GOHOSTOS)/$($go env GOHOSTARCH)" ]; then
		[ "$($go env CGO_ENABLED)" = 0 ] || cc=$($go env CC) # Go switches cgo off if it finds no compiler
	elif [ "$target" = linux/arm64 ]; then
		cc=$(command -v aarch64-linux-gnu-gcc || true)
	elif [ "$target" = linux/amd64 ]; then
		cc=$(command -v x86_64-linux-gnu-gcc || true)
	fi
	if [ -n "$cc" ]; then
		GOOS=$os GOARCH=$arch CGO_ENABLED=1 CC=$cc sh $package/build.sh "$program"
	else
		echo "$target: without a C compiler"
		GOOS=$os GOARCH=$arch CGO_ENABLED=0 sh $package/build.sh "$program"
	fi
	archive "$os" "$arch" "$program"
	[ "$os" != linux ] || linux="$linux $arch"
done

checksums() { (cd dist && sha256sum -- ringbin* >SHA256SUMS); }
checksums
echo "The archives are in dist/."

for arch in $linux; do
	stage=$work/linux-$arch
	DESTDIR=$stage PREFIX=/usr sh $package/install.sh "$stage/ringbin" "$work/host"
	for format in ${PACKAGES-deb rpm}; do
		STAGE=$stage VERSION=$version ARCH=$arch $go run $nfpm package --config $package/nfpm.yaml --packager "$format" --target dist/ || {
			echo "No $format package: see the error above. The archives are complete; \"make dist PACKAGES=\" writes only them." >&2
			exit 1
		}
		checksums
	done
done

status=0
sh $package/images.sh dist "$version" "$linux" || status=$?
checksums
ls -l dist
exit $status
