# rclone with SSE-S3 and SSE-C. The first argument is the URL of a node with TLS, without which old versions send no key.
url=$1
export RCLONE_CONFIG="$PWD/rclone.conf" RCLONE_RETRIES=1 RCLONE_LOW_LEVEL_RETRIES=1
export RCLONE_S3_UPLOAD_CUTOFF=5M RCLONE_S3_COPY_CUTOFF=5M # so that the large file needs parts
unset AWS_CA_BUNDLE # rclone fails if it is set

# add_remote NAME OPTION...
add_remote() {
	name=$1
	shift
	rclone config create "$name" s3 provider=Other env_auth=true endpoint="$url" region=ringbin "$@" >/dev/null
}

add_remote plain
add_remote sse-s3 server_side_encryption=AES256
add_remote sse-c sse_customer_algorithm=AES256 sse_customer_key_base64="$(openssl rand -base64 32)"
add_remote new-key sse_customer_algorithm=AES256 sse_customer_key_base64="$(openssl rand -base64 32)"

mkdir files
: >files/empty
openssl rand -out files/small 70000
openssl rand -out files/large 11000000
tail -c +5242001 files/large | head -c 70000 >range # across the first two parts

# expect_files REMOTE:PATH compares the hashes, and then the content.
expect_files() {
	rclone check files "$1"
	rclone check --download files "$1"
}

for mode in sse-s3 sse-c; do
	bucket=rclone-$mode
	rclone mkdir "$mode:$bucket"
	rclone sync files "$mode:$bucket/uploaded"
	expect_files "$mode:$bucket/uploaded"
	rclone sync --checksum --error-on-no-transfer files "$mode:$bucket/uploaded" || unchanged=$?
	[ "${unchanged:-}" = 9 ] # the status if nothing was transferred
	unchanged=
	rclone cat --offset 5242000 --count 70000 "$mode:$bucket/uploaded/large" | cmp - range

	rclone copy -v "$mode:$bucket/uploaded" "$mode:$bucket/copied" 2>copy.log || { cat copy.log; exit 1; }
	[ "$(grep -c 'server-side copy' copy.log)" = 3 ]
	rclone move "$mode:$bucket/copied" "$mode:$bucket/moved"
	expect_files "$mode:$bucket/moved"

	for file in small large; do
		if [ "$mode" = sse-s3 ]; then
			curl -fsS -D headers "$(rclone link --expire 1h "$mode:$bucket/moved/$file")" | cmp - "files/$file"
			grep -i '^x-amz-server-side-encryption: AES256' headers
		else
			for stranger in plain new-key; do
				rclone cat "$stranger:$bucket/moved/$file" >read || true
				[ ! -s read ]
			done
		fi
	done

	# A remote has one key, so rclone changes it by downloading and uploading.
	rclone move "$mode:$bucket/moved" "new-key:$bucket/changed"
	expect_files "new-key:$bucket/changed"
	echo "passed $mode with $(rclone version | head -n 1)"
done
