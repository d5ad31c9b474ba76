#!/bin/sh
# fuzz.sh TIME [PACKAGE...] runs each fuzzer for TIME, also after another has failed.
set -eu
go=${GO:-go} time=$1
shift
[ $# -gt 0 ] || set -- ./...

# fuzz PACKAGE NAME sets output.
fuzz() { output=$($go test -vet=off -run '^$' -fuzz "^$2\$" -fuzztime "$time" "$1" 2>&1); }

# On a busy machine, Go 1.26 can mistake the end of -fuzztime for a failure. It then reports no input.
only_timed_out() {
	case $output in *'Failing input'*) return 1 ;; esac
	printf '%s\n' "$output" | grep -qx '    context deadline exceeded'
}

failed=
packages=$($go list "$@")
for package in $packages; do
	listed=$($go test -vet=off -list '^Fuzz' "$package") || failed="$failed $package"
	for name in $(echo "$listed" | grep '^Fuzz' || true); do
		echo "$package $name"
		if ! fuzz "$package" "$name"; then
			only_timed_out && echo 'Go reported its own deadline; repeating once.' && fuzz "$package" "$name" || failed="$failed $name"
		fi
		printf '%s\n' "$output"
	done
done
if [ -n "$failed" ]; then
	echo "Failed:$failed" >&2
	exit 1
fi
