# Sourced by run.sh. It starts real S3 servers, and imports from each with the programs in the folder "imports".

# find_sources sets SUITES_SOURCES to $SOURCES or else to the installed servers, and says how to install the others.
find_sources() {
	export SUITES_SOURCES=''
	if ! python3 -c 'import boto3' 2>/dev/null; then
		echo "Skipping the imports: install python3 and boto3."
		return
	fi
	SUITES_SOURCES=ringbin
	add_source minio "$minio" "install conda-forge's minio-server, or set MINIO"
	add_source garage garage "install conda-forge's garage"
	add_source seaweedfs weed "install conda-forge's seaweedfs"
	SUITES_SOURCES=${SOURCES:-$SUITES_SOURCES}
	command -v aws >/dev/null || echo "Skipping \"aws s3 sync\" after the imports: install conda-forge's awscli."
	command -v rclone >/dev/null || echo "Skipping \"rclone sync\" after the imports: install conda-forge's rclone."
}

# add_source NAME PROGRAM HINT
add_source() {
	if command -v "$2" >/dev/null; then
		SUITES_SOURCES="$SUITES_SOURCES $1"
	else
		echo "Skipping the import from $1: $3."
	fi
}

# Each start_NAME starts a server in the current directory that accepts the key $id with $secret, and sets url and
# server, its process id.

start_ringbin() {
	url=http://127.0.0.1:8114
	../ringbin secret >cluster-secret
	separately="env -u RINGBIN_CLUSTER_SECRET RINGBIN_URL=http://127.0.0.1:8110 RINGBIN_CLUSTER_SECRET_FILE=cluster-secret"
	$separately ../ringbin serve --data-dir data --name source --http 127.0.0.1:8110 --rpc 127.0.0.1:8111 \
		--gossip 127.0.0.1:8112 --admin 127.0.0.1:8113 --s3 127.0.0.1:8114 --free-floor-bytes=-1 --ballast-bytes 0 --bootstrap-expect 1 &
	server=$!
	$separately ../ringbin account create --email source@example.com &&
		$separately ../ringbin key create --account source@example.com --api s3 --name suite --access-key "$id" --secret-file secret
}

start_minio() {
	url=http://127.0.0.1:9100 region=eu-west-1
	MINIO_ROOT_USER=$id MINIO_ROOT_PASSWORD=$secret MINIO_SITE_REGION=$region MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off \
		MINIO_BROWSER=off "$minio" server --address 127.0.0.1:9100 --certs-dir certs data &
	server=$!
}

start_garage() {
	url=http://127.0.0.1:3900 region=garage
	export GARAGE_CONFIG_FILE="$PWD/garage.toml"
	cat >garage.toml <<END
metadata_dir = "$PWD/meta"
data_dir = "$PWD/data"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:3901"
rpc_public_addr = "127.0.0.1:3901"
rpc_secret = "$secret"
[s3_api]
s3_region = "$region"
api_bind_addr = "127.0.0.1:3900"
END
	garage server &
	server=$!
	timeout 60 sh -c 'until garage status; do sleep 0.1; done' &&
		garage layout assign --zone one --capacity 10G "$(garage node id --quiet | cut -d @ -f 1)" &&
		garage layout apply --version 1 && garage key import --yes "$id" "$secret" && garage key allow --create-bucket "$id"
}

# SeaweedFS creates sockets in /tmp that are named by its ports. Random ports keep them apart from another instance's.
start_seaweedfs() {
	port=$((10000 + $(od -A n -N 2 -t u2 /dev/urandom) % 1000 * 10))
	url=http://127.0.0.1:$port sockets="/tmp/seaweedfs-*-grpc-$((port / 10 + 1000))[0-3].sock"
	cat >s3.json <<END
{"identities": [{"name": "suite", "credentials": [{"accessKey": "$id", "secretKey": "$secret"}], "actions": ["Admin"]}]}
END
	weed server -dir . -ip 127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB 1024 \
		-s3.port "$port" -master.port "$((port + 1))" -volume.port "$((port + 2))" -filer.port "$((port + 3))" \
		-volume.max 100 -volume.minFreeSpace 0 -volume.preStopSeconds 0 -filer.localSocket filer.sock \
		-s3 -s3.config s3.json -s3.port.iceberg 0 -s3.localSocket s3.sock &
	server=$!
}

# run_import NAME ACCOUNT ID SECRET starts a server, and imports from it into the account, which has that S3 key.
run_import() (
	mkdir "from-$1" && cd "from-$1" || exit
	secret=$(od -A n -N 32 -t x1 /dev/urandom | tr -d ' \n')
	id=GK$(od -A n -N 12 -t x1 /dev/urandom | tr -d ' \n') region=us-east-1 # Garage accepts only this form
	printf %s "$secret" >secret
	trap 'kill -KILL "$server"; rm -f ${sockets:-}' EXIT
	"start_$1" >server.log 2>&1 || { tail server.log; echo "import from $1: the server did not start"; exit 1; }
	script=scenarios
	[ "$subject" != import-speed ] || script=speed
	RINGBIN_KEY=$(../ringbin key create --account "$2" --name import) HOME=$PWD PATH=$SUITES_WORK:$PATH \
		AWS_EC2_METADATA_DISABLED=true python3 -B "$here/imports/$script.py" "$1" \
		"$url $region $id $secret" "http://127.0.0.1:8094 us-east-1 $3 $4" || exit
	[ "$1 $script" = "minio scenarios" ] || exit 0
	../ringbin account create --email team@example.com >/dev/null &&
		key=$(../ringbin key create --account team@example.com --api s3 --name owner --scopes read,write) &&
		PATH=$SUITES_WORK:$PATH python3 -B "$here/imports/users.py" "$url $region $id $secret" "http://127.0.0.1:8094 us-east-1 $key" team@example.com
)
