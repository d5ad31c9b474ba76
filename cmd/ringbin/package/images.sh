#!/bin/sh
# images.sh DIRECTORY VERSION ARCHITECTURES builds the container images, and saves them as archives for "docker load".
# The Dockerfile compiles C code, so of the listed architectures only the builder's own gets images.
#
# $IMAGES lists the targets of the Dockerfile, and may be empty. $IMAGE_BUILDER is docker or podman; the default is
# the first that works.
set -eu
directory=$1
version=$2
architectures=$3
targets=${IMAGES-ringbin minio}
[ -n "$targets" ] && [ -n "$architectures" ] || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

fail() {
	echo "$1. The other files are complete; \"make dist IMAGES=\" writes only them." >&2
	exit 1
}

# architecture_of BUILDER fails unless the builder works. Podman can be installed under either name.
architecture_of() {
	answer=$("$1" info --format '{{.Host.Arch}}') || answer=$("$1" version --format '{{.Server.Arch}}') || return
	echo "$answer"
}

# save TARGET writes one archive. Only a complete one gets into the directory.
save() {
	suffix=
	[ "$1" = ringbin ] || suffix=-$1
	file=ringbin${suffix}_${version}_linux_$native.image.tar

	# Podman would put a short name under localhost/, and its default format drops the health check.
	image=docker.io/library/ringbin:$(printf %s "$version$suffix" | tr -c 'A-Za-z0-9_.-' -)
	BUILDAH_FORMAT=docker "$builder" build --platform "linux/$native" --target "$1" --build-arg VERSION="${VERSION:-$version}" --tag "$image" . &&
		"$builder" save --output "$work/$file" "$image" &&
		gzip -n <"$work/$file" >"$work/$file.gz" &&
		mv "$work/$file.gz" "$directory/"
}

for builder in ${IMAGE_BUILDER:-docker podman}; do
	native=$(architecture_of "$builder" 2>/dev/null) && break
done
if [ -z "$native" ]; then
	[ -z "${IMAGE_BUILDER:-}" ] || fail "No container images: IMAGE_BUILDER is $builder, but \"$builder info\" fails"
	echo 'No container images: neither "docker info" nor "podman info" works. Install or start one of them to get the images.'
	exit 0
fi

for architecture in $architectures; do
	if [ "$architecture" != "$native" ]; then
		echo "No container images for linux/$architecture: run make dist on a machine of that architecture."
		continue
	fi

	for target in $targets; do
		save "$target" || fail "No container image for the target $target: see the error above"
	done
done
