# Sourced by run.sh. It finds and runs the real clients whose programs are in the folder "clients".

# has_modules NAME... succeeds if Node.js finds all of these packages.
has_modules() {
	for module; do
		node -e 'require.resolve(process.argv[1])' "$module" 2>/dev/null || return 1
	done
}

# find_clients sets SUITES_CLIENTS to the installed clients, and says how to install the others.
find_clients() {
	export SUITES_CLIENTS='' NODE_PATH TOFU_PLUGINS
	NODE_PATH=${NODE_PATH:-$(npm root --global 2>/dev/null || true)}
	if has_modules minio; then
		SUITES_CLIENTS=minio-js
	else
		echo "Skipping minio-js: run \"npm install --global minio\", or set NODE_PATH."
	fi
	if has_modules @aws-sdk/client-s3 @aws-sdk/s3-request-presigner; then
		SUITES_CLIENTS="$SUITES_CLIENTS aws-sdk"
	else
		echo "Skipping the AWS SDK: run \"npm install --global @aws-sdk/client-s3 @aws-sdk/s3-request-presigner\", or set NODE_PATH."
	fi
	# The default is where conda-forge's package of the provider puts it.
	TOFU_PLUGINS=$(realpath -m "${TOFU_PLUGINS:-$(dirname "$(command -v tofu)")/../plugins}")
	if command -v tofu >/dev/null && [ -d "$TOFU_PLUGINS/registry.terraform.io/hashicorp/aws" ]; then
		SUITES_CLIENTS="$SUITES_CLIENTS opentofu"
	else
		echo "Skipping OpenTofu: install tofu, and set TOFU_PLUGINS to a folder that contains registry.terraform.io/hashicorp/aws."
	fi
}

# find_encryption_clients sets SUITES_ENCRYPTION_CLIENTS like find_clients. These clients need s3.encryption, and get two
# URLs: that of a node with TLS, and that of a node without.
find_encryption_clients() {
	export SUITES_ENCRYPTION_CLIENTS=''
	add_encryption_client boto3 "install python3 and boto3" python3 -c 'import boto3'
	add_encryption_client rclone "install conda-forge's rclone" command -v rclone
	add_encryption_client opentofu "install conda-forge's opentofu" command -v tofu
}

# find_permission_clients sets SUITES_PERMISSIONS if permissions.py can run. That also uses s3cmd, mc and aws, if installed.
find_permission_clients() {
	export SUITES_PERMISSIONS=''
	if command -v rclone >/dev/null && command -v python3 >/dev/null; then
		SUITES_PERMISSIONS=1
	else
		echo "Skipping the policies and roles: install python3 and conda-forge's rclone."
	fi
}

# add_encryption_client NAME HINT COMMAND... adds the client if the command succeeds.
add_encryption_client() {
	name=$1 hint=$2
	shift 2
	if "$@" >/dev/null 2>&1; then
		SUITES_ENCRYPTION_CLIENTS="$SUITES_ENCRYPTION_CLIENTS $name-encryption"
	else
		echo "Skipping encryption with $name: $hint."
	fi
}

# tofu_at ADDRESS ARGUMENT... runs OpenTofu against one node.
tofu_at() {
	address=$1
	shift
	AWS_ENDPOINT_URL=http://$address tofu -chdir=opentofu "$@" -no-color
}

# run_opentofu ADDRESS ADDRESS ADDRESS applies, plans and destroys, each through another node. The plan must be empty.
run_opentofu() {
	mkdir opentofu && cp "$here/clients/main.tf" opentofu &&
		tofu_at "$1" init -plugin-dir "$TOFU_PLUGINS" && tofu_at "$1" apply -auto-approve &&
		tofu_at "$2" plan -detailed-exitcode && tofu_at "$3" destroy -auto-approve
}

# run_client NAME ID SECRET ADDRESS... runs one client, and prints its summary, or all of its output if it fails.
run_client() (
	name=$1
	export AWS_ACCESS_KEY_ID="$2" AWS_SECRET_ACCESS_KEY="$3" AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true HOME="$SUITES_WORK"
	export CHECKPOINT_DISABLE=1
	shift 3
	case $name in
	opentofu) run_opentofu "$@" ;;
	boto3-encryption) python3 "$here/clients/$name.py" "$@" ;;
	*-encryption) mkdir "$name" && (cd "$name" && sh -eux "$here/clients/$name.sh" "$@") ;;
	*) SUITES_ADDRESSES=$* node --no-warnings --test-reporter=tap "$here/clients/$name.js" ;;
	esac >"$name.out" 2>&1 || { cat "$name.out"; echo "$name: failed"; exit 1; }
	case $name in
	*-encryption) sed -n "s/^passed /$name: &/p" "$name.out" ;;
	*) sed -n -E "s/^(# )?((pass|fail) [0-9]+|(Apply|Destroy) complete.*|No changes.*)$/$name: \2/p" "$name.out" ;;
	esac
)
