#!/bin/sh
# run.sh MINIO DIR SUBJECT tests the S3 API of three nodes, and of a fourth with TLS. Each argument may be empty.
#
# With the MinIO program MINIO, it runs the differential test in this directory.
#
# With a clone of Ceph's s3-tests in DIR, it runs those tests and the functional tests of minio-go. It fails if a test
# fails that passed.txt lists, and adds those that pass for the first time. With SUBJECT, it runs only the tests of
# s3-tests whose names contain it, except that "public" runs both suites and nothing else.
#
# Without SUBJECT, it also runs those of the real clients in clients.sh that are installed, and imports buckets from
# those of the real servers in imports.sh that are installed. With the SUBJECT "import", it runs only the imports, and
# with "import-speed" it times imports from MinIO beside rclone. With "encryption-clients", it runs only the clients
# that test server-side encryption, and with "permissions" only those that try the manual's policies and roles.
#
# Everything runs in an isolated network namespace, so that neither the suites nor MinIO can reach another host.
set -eu
trap 'exit 130' INT TERM # also for the shell inside, which is the first process of its namespace
here=$(cd "$(dirname "$0")" && pwd)
minio=$1 dir=$2 subject=$3
. "$here/clients.sh"
. "$here/imports.sh"

if [ -z "${SUITES_WORK:-}" ]; then
	[ -n "$subject" ] || find_clients
	case $subject in '' | encryption-clients) find_encryption_clients ;; esac
	case $subject in '' | import | import-speed) find_sources ;; esac
	[ "$subject" != import-speed ] || SUITES_SOURCES=${minio:+minio}
	if [ "${subject%-speed}" = import ]; then
		[ -n "$SUITES_SOURCES" ] || exit 2
		dir=
	fi
	if [ "$subject" = encryption-clients ]; then
		[ -n "$SUITES_ENCRYPTION_CLIENTS" ] || exit 2
		dir=
	fi
	case $subject in '' | permissions) find_permission_clients ;; esac
	if [ "$subject" = permissions ]; then
		[ -n "$SUITES_PERMISSIONS" ] || exit 2
		dir=
	fi
	if [ -z "$minio$dir${SUITES_PERMISSIONS:-}${SUITES_CLIENTS:-}${SUITES_ENCRYPTION_CLIENTS:-}${SUITES_SOURCES:-}" ]; then
		echo "Nothing to run: install one of these clients, install minio or set MINIO to its path, or set S3_TESTS to a clone of ceph/s3-tests." >&2
		exit 2
	fi
	go=${GO:-go}
	tags=-tags=$(sh cmd/ringbin/package/tags.sh)
	[ -z "$minio" ] || minio=$(realpath -e "$(command -v "$minio" || echo "$minio")")
	[ -z "$dir" ] || dir=$(cd "$dir" && pwd)
	SUITES_WORK=$(mktemp -d)
	export SUITES_WORK
	trap 'rm -rf "$SUITES_WORK"' EXIT
	$go build "$tags" -o "$SUITES_WORK/ringbin" ./cmd/ringbin
	[ -z "$minio" ] || [ -n "$subject" ] || $go test "$tags" -c -o "$SUITES_WORK/differential" ./testcluster/suites
	if [ -n "$dir" ] && [ -z "${subject#public}" ]; then
		# minio-go cannot select tests. This copy runs over HTTPS only those that need it, and the others over HTTP, where
		# the client signs each chunk of an upload.
		sed '/^func main/,$s/^\t\ttest.*/if !tls { & }/' \
			"$($go list -m -f '{{.Dir}}' github.com/minio/minio-go/v7)/functional_tests.go" >"$SUITES_WORK/minio-go.go"
		$go build "$tags" -o "$SUITES_WORK/minio-go" "$SUITES_WORK/minio-go.go"
	fi
	# The servers exit with the shell.
	unshare --map-root-user --net --mount --pid --fork --kill-child --mount-proc sh "$0" "$minio" "$dir" "$subject"
	exit
fi

cd "$SUITES_WORK"
unset AWS_CA_BUNDLE # rclone fails if it is set, even over HTTP
export BOTO_DISABLE_CRT=true # the optional C signer hides the errors that some tests expect
ip link set lo up
echo '127.0.0.1 localhost s3.test' >hosts
mount --bind hosts /etc/hosts

# The same value as that of testenv.RaftMultiplierFor.
scale=${RINGBIN_TEST_SCALE:-1}
scale=${scale%.*}
raft_multiplier=$((scale < 5 ? scale : 5))

# start_node PORT FLAG... starts a node with the four ports of "ringbin dev", and an S3 port.
start_node() {
	port=$1
	shift
	./ringbin serve --data-dir "$port" --name "n$port" --http "127.0.0.1:$port" --rpc "127.0.0.1:$((port + 1))" \
		--gossip "127.0.0.1:$((port + 2))" --admin "127.0.0.1:$((port + 3))" --s3 "127.0.0.1:$((port + 4))" \
		--free-floor-bytes=-1 --ballast-bytes 0 --raft-multiplier "$raft_multiplier" \
		--join 127.0.0.1:8081,127.0.0.1:8091,127.0.0.1:8101 --s3-domain s3.test "$@" 2>"$port.log" &
}

export RINGBIN_CLUSTER_SECRET RINGBIN_URL=http://127.0.0.1:8080
RINGBIN_CLUSTER_SECRET=$(./ringbin secret)
for port in 8080 8090 8100; do
	start_node "$port" --bootstrap-expect 3
done

# create_user NAME [SCOPES] creates an account with an S3 key, and sets email, account and key.
create_user() {
	email=$(echo "$1" | tr ' ' -)@example.com
	account=$(./ringbin account create --email "$email" --name "$1" --output json | grep -o 'user_[0-9A-Za-z]*' | head -n 1)
	key=$(./ringbin key create --account "$account" --api s3 --name suite --scopes "${2:-read,write,bypass}")
}

# The differential test, the clients and the imports run first, because they need the default settings.
status=0
if [ -n "$minio" ] && [ -z "$subject" ]; then
	"$minio" --version | head -n 1
	secret=$(./ringbin secret)
	MINIO_ROOT_USER=suite MINIO_ROOT_PASSWORD=$secret MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off \
		"$minio" server --address 127.0.0.1:9000 --certs-dir minio-certs minio-data >minio.log 2>&1 &
	create_user differential
	(cd "$here" && SUITES_MINIO="suite $secret 127.0.0.1:9000" SUITES_RINGBIN="$key 127.0.0.1:8084 127.0.0.1:8094 127.0.0.1:8104" \
		"$SUITES_WORK/differential" -test.v -test.run TestSameResponsesAsMinIO) || status=1
fi
for client in ${SUITES_CLIENTS:-}; do
	create_user "$client" read,write
	run_client "$client" "${key% *}" "${key#* }" 127.0.0.1:8084 127.0.0.1:8094 127.0.0.1:8104 || status=1
done
if [ -n "${SUITES_PERMISSIONS:-}" ]; then
	mkdir permissions
	(cd permissions && PATH=$SUITES_WORK:$PATH python3 -B "$here/clients/permissions.py" 127.0.0.1:8094) || status=1
fi
for source in ${SUITES_SOURCES:-}; do
	create_user "from $source" read,write
	run_import "$source" "$account" "${key% *}" "${key#* }" || status=1
done
[ -n "$dir${SUITES_ENCRYPTION_CLIENTS:-}" ] || exit "$status"

./ringbin settings set s3.encryption=requested free_quota_bytes=0 >settings

# Some clients send their own encryption keys only over HTTPS, so a node with a certificate joins.
export SSL_CERT_FILE="$PWD/cert.pem" CURL_CA_BUNDLE="$PWD/cert.pem" AWS_CA_BUNDLE="$PWD/cert.pem"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=s3.test \
	-addext subjectAltName=DNS:s3.test,IP:127.0.0.1 -keyout key.pem -out cert.pem 2>openssl.log || { cat openssl.log; exit 1; }
start_node 8120 --tls-cert cert.pem --tls-key key.pem
timeout 60 sh -c 'until curl -fs -o /dev/null https://127.0.0.1:8124/minio/health/ready; do sleep 0.1; done' || { cat 8120.log; exit 1; }

for client in ${SUITES_ENCRYPTION_CLIENTS:-}; do
	create_user "$client" read,write
	run_client "$client" "${key% *}" "${key#* }" https://127.0.0.1:8124 http://127.0.0.1:8084 || status=1
done
[ -n "$dir" ] || exit "$status"
[ "$subject" != public ] || subject=

# Each user of s3-tests is an account with a key.
cat >accounts <<END
[DEFAULT]
host = s3.test
is_secure = False
[fixtures]
bucket prefix = suite-{random}-
END
for user in iam 'iam root' 'iam alt root' 's3 alt' 's3 tenant' 's3 main'; do
	create_user "$user"
	cat >>accounts <<END
[$user]
email = $email
user_id = $account
display_name = $account
access_key = ${key% *}
secret_key = ${key#* }
tenant =
api_name = ringbin
lc_debug_interval = 1
rgw_restore_debug_interval = 1
rgw_restore_processor_period = 1
END
done

# A third of s3-tests runs through each node.
export AWS_EC2_METADATA_DISABLED=true PYTHONDONTWRITEBYTECODE=1 COLUMNS=400 S3TEST_CONF="$PWD/8080.conf"
for port in 8080 8090 8100; do
	sed "s/^host = .*/&\nport = $port/" accounts >"$port.conf"
done
(cd "$dir" && python3 -m pytest -p no:cacheprovider -q --collect-only -k "$subject" \
	s3tests/functional/test_s3.py s3tests/functional/test_headers.py) >collected || { cat collected; exit 1; }
grep :: collected >selected
# The cleanup of two tests deletes an object at the instant at which its lock expires. That fails in some runs, because
# locks expire by the cluster's settled date, which lags behind the clock. Every later test in that process would then
# fail on the bucket that is left, so each runs last in its process, and passed.txt must not get them.
racy='changing_mode_from_(compliance|governance_with_bypass)$'
{ grep -Ev "$racy" selected || true; grep -E "$racy" selected || true; } >names
tests=
for port in 8080 8090 8100; do
	awk -v third="$((port / 10 % 3))" 'NR % 3 == third' names >"$port.names"
	[ ! -s "$port.names" ] || (
		export S3TEST_CONF="$PWD/$port.conf"
		cd "$dir" && xargs python3 -m pytest -p no:cacheprovider -q -rA --tb=line --show-capture=no <"$SUITES_WORK/$port.names"
	) >"$port.ended" &
	tests="$tests $!"
done
if [ -z "$subject" ]; then # "key" is that of "s3 main"
	export ACCESS_KEY="${key% *}" SECRET_KEY="${key#* }" MINT_MODE=full RUN_ON_FAIL=1
	SERVER_ENDPOINT=s3.test:8090 ENABLE_HTTPS=0 ./minio-go >minio-go.ended 2>&1 &
	tests="$tests $!"
	SERVER_ENDPOINT=s3.test:8120 ENABLE_HTTPS=1 ENABLE_KMS=0 ./minio-go >minio-go-tls.ended 2>&1 &
	tests="$tests $!"
fi
for test in $tests; do
	wait "$test" || true # they fail if one of their tests does
done

# A test can end several times. It failed if it did once. What the nodes lack, they answer with one of these errors.
export LC_ALL=C
cat ./*.ended | awk '
	/^(PASSED|FAILED|ERROR) / { name = $2; sub(".*/", "", name); passed = $1 == "PASSED" }
	/"name":"minio-go: /      { name = $0; sub(".*\"name\":\"", "", name); sub("\".*", "", name); sub(": ", "::", name); passed = /"status":"PASS"/ }
	!name                     { next }
	{
		lacks = /NotImplemented|AccessControlListNotSupported|MalformedPolicy|assert 501 |"status":"NA"/
		now = passed ? 2 : lacks ? 1 : 3
		if (now > end[name]) { end[name] = now; text[name] = substr($0, 1, 300) }
		name = ""
	}
	END { split("not-there passed failed", how, " "); for (name in end) print how[end[name]], name, text[name] }' | sort >results
grep '^failed' results | cut -d ' ' -f 2- || true
for suite in test_ minio-go; do
	echo "$suite: $(grep -c "^passed $suite" results || true) passed, $(grep -c "^failed $suite" results || true) failed," \
		"$(grep -c "^not-there $suite" results || true) not there"
done
cut -d ' ' -f 2 results | sort >ran
grep '^passed' results | cut -d ' ' -f 2 | grep -Ev "$racy" | sort >passed
comm -12 ran "$here/passed.txt" | comm -13 passed - >lost
# Only the cleanup of the racy tests may fail. pytest reports it apart from the test itself.
for name in $(grep -E "$racy" selected); do
	grep -qx "PASSED $name" ./*.ended || echo "${name##*/}" >>lost
done
if [ -s lost ]; then
	echo "These passed before:"
	cat lost
	exit 1
fi
sort -u passed "$here/passed.txt" >all
cat all >"$here/passed.txt"
exit "$status"
