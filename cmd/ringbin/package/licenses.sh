#!/bin/sh
# licenses.sh FILE writes the licenses and notices of Go, and of the modules and the C library that build.sh links for
# the system that $GOOS, $GOARCH and $CC choose. If a module has no license, it fails and leaves no FILE.
#
# A package of ringbin that includes another project's work, for which no module has the terms, has them in a file NOTICE.
set -eu
go=${GO:-go}
package=$(dirname "$0")
tags=$(sh "$package/tags.sh")
export LC_ALL=C
rm -f "$1"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# find_notices lists the files below the current directory, because a package can have a license of its own.
find_notices() {
	find . \( -name testdata -o -name '.?*' \) -prune -o -type f ! -name '*.go' \
		\( -iname 'licen[cs]e*' -o -iname 'unlicense*' -o -iname 'copying*' -o -ipath '*/licenses/*' \
		-o -iname 'copyright*' -o -iname 'notice*' -o -iname 'attrib*' -o -iname 'patents*' \) \
		-print | sed 's|^\./||' | sort
}

# print_heading TITLE SOURCE
print_heading() { printf '\n========================================================================\n%s\nSource: %s\n' "$1" "$2"; }

# print_files prints the files that standard input lists.
print_files() {
	while IFS= read -r file; do
		printf '\n--- %s ---\n\n' "$file"
		cat "./$file"
	done
}

# print_section TITLE SOURCE DIRECTORY
print_section() (
	cd "$3"
	find_notices >"$work/notices"
	if ! grep -Eiq '^(licen[cs]e|unlicense|copying)[^/]*$' "$work/notices"; then
		echo "$1 has no license file in $3. Use a version that has one, or another module." >&2
		exit 1
	fi

	print_heading "$1" "$2"
	print_files <"$work/notices"
)

# The folder glibc has unchanged files of glibc 2.36, because each distribution installs them elsewhere, or not at all.
print_c_library() {
	printf '#include <limits.h>\n#ifdef __GLIBC__\nglibc __GLIBC__ __GLIBC_MINOR__\n#endif\n' | $($go env CC) -E -P -x c - >"$work/macros"
	glibc=$(awk '$1 == "glibc" { print $2 "." $3 }' "$work/macros")
	if [ -z "$glibc" ]; then
		echo "The program includes a C library other than glibc. Add its license before you distribute the program." >&2
		return
	fi

	print_section "GNU C Library $glibc, with any patches of the build machine's distribution" \
		"https://ftp.gnu.org/gnu/glibc/glibc-$glibc.tar.xz" "$package/glibc"
	printf '\nTo link ringbin with a modified C library, run "make build" in its source code, with CC set to a compiler that uses that library.\n'
}

print_own_notices() {
	print_heading "Data of other projects in ringbin's own packages" 'see each notice'
	while IFS= read -r directory; do
		[ ! -f "$directory/NOTICE" ] || echo "$directory/NOTICE"
	done <"$work/packages" | print_files
}

# A vendored module has no Dir.
format='{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{or .Dir (print "vendor/" .Path)}}{{end}}{{end}}'
$go list -buildvcs=false -tags "$tags" -deps -f "$format" ./cmd/ringbin >"$work/modules"
sort -u -o "$work/modules" "$work/modules"

format='{{with .Module}}{{if .Main}}{{slice $.ImportPath (len (print .Path "/"))}}{{end}}{{end}}'
$go list -buildvcs=false -tags "$tags" -deps -f "$format" ./cmd/ringbin >"$work/packages"

# Distributions move the license out of GOROOT. The Go project's own modules have the same text.
go_notices=$(sed -n 's|^golang.org/x/sys [^ ]* ||p' "$work/modules")

{
	cat <<'TEXT'
ringbin includes the following software. Each section has its licenses and notices, and says where to find its
unmodified source code. "go mod download MODULE@VERSION" also downloads the source code of a module.
TEXT
	print_section "Go standard library and runtime $($go env GOVERSION)" https://go.dev/dl/ "${go_notices:?the program no longer links golang.org/x/sys}"
	while read -r module version directory; do
		print_section "$module $version" "https://pkg.go.dev/$module@$version" "$directory"
	done <"$work/modules"
	case $tags in
	*netgo*) print_c_library ;; # build.sh links it statically
	esac
	print_own_notices
} >"$work/text"
mkdir -p "$(dirname "$1")"
cp "$work/text" "$1"
