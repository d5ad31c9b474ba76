# OpenTofu's S3 backend with SSE-S3 and SSE-C. The arguments are the URLs of two nodes. It applies through the first and
# reads through the second, and searches the nodes' files for a value of the state.
one=$1 other=$2
export TF_CLI_ARGS=-no-color TF_INPUT=0 TF_VAR_other="$other" TF_VAR_marker

# request PATH ARGUMENT... sends a signed request.
request() {
	path=$1
	shift
	curl -sS --aws-sigv4 aws:amz:ringbin:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
		-H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@" "$other/$path"
}

# apply NAME OPTION... writes the state NAME with these options of the backend, and reads it again.
apply() {
	name=$1
	shift
	TF_VAR_marker=$(openssl rand -hex 16)
	mkdir "$name"
	cp "$(dirname "$0")/state.tf" "$name"
	printf '%s\n' "key = \"$name\"" "$@" >"$name/backend.conf"
	AWS_ENDPOINT_URL=$one tofu -chdir="$name" init -backend-config=backend.conf
	AWS_ENDPOINT_URL=$one tofu -chdir="$name" apply -auto-approve
	AWS_ENDPOINT_URL=$other tofu -chdir="$name" plan -detailed-exitcode
	[ "$(AWS_ENDPOINT_URL=$other tofu -chdir="$name" output -raw marker)" = "$TF_VAR_marker" ]
}

files_with_marker() {
	grep -rlF "$TF_VAR_marker" "$SUITES_WORK"/8??0 || true
}

request opentofu-state -f -X PUT

# The search must be able to find a state.
apply plain
[ -n "$(files_with_marker)" ]

apply sse-s3 'encrypt = true'
request opentofu-state/sse-s3 -f -I | grep -i '^x-amz-server-side-encryption: AES256'
[ -z "$(files_with_marker)" ]
echo "passed encrypt and use_lockfile with $(tofu version | head -n 1)"

apply sse-c 'encrypt = true' "sse_customer_key = \"$(openssl rand -base64 32)\""
request opentofu-state/sse-c | grep '<Code>InvalidRequest</Code>'
[ -z "$(files_with_marker)" ]
echo "passed sse_customer_key and use_lockfile"
