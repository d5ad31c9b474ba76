"""scenarios.py NAME SOURCE TARGET tests "ringbin bucket import". SOURCE and TARGET are "URL REGION KEY SECRET".

SEED in the environment repeats the writer's changes and the delays before the kills.
"""

import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError

from compare import Server, compare, list_objects, optional
from fill import Bucket, Writer, fill

KILLS = 10


class Failure(Exception):
    pass


def require(condition, message):
    if not condition:
        raise Failure(message)


def wait_for(condition, what):
    deadline = time.monotonic() + 60
    while not condition():
        require(time.monotonic() < deadline, f"timed out waiting for {what}")
        time.sleep(0.05)


def run(*command, **environment):
    done = subprocess.run(command, env=os.environ | environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    require(done.returncode == 0, f"{' '.join(command)}: exit status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done


def import_command(*arguments):
    return ["ringbin", "bucket", "import", "--from", source.url, "--from-access-key", source.key, "--from-secret-file", "secret",
            "--version-ids-dir", "ids", "--output", "json", *arguments]


def import_buckets(*arguments):
    """Runs the import to its end, and returns how many buckets and objects it copied."""
    return sum(kind["copied"] for kind in json.loads(run(*import_command(*arguments)).stdout)["kinds"])


def list_buckets(server):
    return sorted(bucket["Name"] for bucket in server.s3.list_buckets()["Buckets"])


def is_ready(server):
    try:
        list_buckets(server)
    except (BotoCoreError, ClientError):
        return False
    return True


def require_equal(buckets):
    """Returns the number of versions."""
    results = [compare(source, target, bucket, "ids") for bucket in buckets]
    differences = [difference for _, found in results for difference in found]
    require(not differences, "\n".join([f"{len(differences)} differences", *differences[:40]]))
    return sum(count for count, _ in results)


def sync_with_aws(bucket):
    """Returns what aws would transfer. It has only one endpoint, so a directory stands in for the source."""
    def sync(server, *options):
        return run("aws", "s3", "sync", f"s3://{bucket}", f"synced/{bucket}", "--endpoint-url", server.url, "--region", server.region,
                   "--no-progress", *options, AWS_ACCESS_KEY_ID=server.key, AWS_SECRET_ACCESS_KEY=server.secret,
                   AWS_RESPONSE_CHECKSUM_VALIDATION="when_required").stdout.splitlines()  # it rejects Garage's composite checksums

    sync(source)
    for key, entry in list_objects(source.s3, bucket).items():  # aws drops the milliseconds, and then compares them
        if not key.endswith("/"):
            os.utime(f"synced/{bucket}/{key}", (entry["LastModified"].timestamp(),) * 2)
    return sync(target, "--dryrun", "--delete", "--exact-timestamps")


def sync_with_rclone(bucket):
    """Returns what rclone would transfer, delete or give another time."""
    remotes = {f"RCLONE_CONFIG_{remote}_{option}": value
               for remote, server in (("SOURCE", source), ("TARGET", target))
               for option, value in dict(TYPE="s3", PROVIDER="Other", ENDPOINT=server.url, REGION=server.region,
                                         ACCESS_KEY_ID=server.key, SECRET_ACCESS_KEY=server.secret).items()}
    log = run("rclone", "sync", "--dry-run", f"source:{bucket}", f"target:{bucket}", **remotes).stderr
    return [line for line in log.splitlines() if "--dry-run" in line]


def can_sync(bucket):
    """The odd keys are not file names, and SeaweedFS lists null versions that are no longer current."""
    return not bucket.endswith("-keys") and bucket != "seaweedfs-versioned"


def idle_source():
    fill(source.s3, name)
    buckets = list_buckets(source)
    import_buckets("--dry-run")
    require(not list_buckets(target), "the dry run created buckets")
    import_buckets()
    require(list_buckets(target) == buckets, f"the target has the buckets {list_buckets(target)}, not {buckets}")
    copied = import_buckets()
    require(copied == 0, f"the second import copied {copied} buckets or objects")
    run(*import_command("--verify"))
    versions = require_equal(buckets)

    tools = {tool: sync for tool, sync in (("aws", sync_with_aws), ("rclone", sync_with_rclone)) if shutil.which(tool)}
    for tool, sync in tools.items():
        for bucket in filter(can_sync, buckets):
            changes = sync(bucket)
            require(not changes, "\n".join([f"{tool} would make {len(changes)} changes for {bucket}", *changes[:10]]))
    return f"{versions} versions in {len(buckets)} buckets are equal, and nothing is left to copy for {', '.join(['ringbin', *tools])}"


def kill_while_copying(buckets, delay):
    """Kills an import soon after it has written an object. Returns False if it exited before that."""
    def written():
        return {(bucket, key, entry["ETag"]) for bucket in buckets if optional(target.s3.head_bucket, 404, Bucket=bucket)
                for key, entry in list_objects(target.s3, bucket).items()}

    before = written()
    with open("killed.log", "w") as log:
        process = subprocess.Popen(import_command("--bandwidth", "4MiB", *buckets), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        wait_for(lambda: process.poll() is not None or written() - before, "the import to write an object")
        time.sleep(delay)
    finally:
        process.kill()
    return process.wait() == -signal.SIGKILL


def busy_source():
    writer, stop, delays = Writer(source.s3, name, seed), threading.Event(), random.Random(seed)
    buckets = [bucket.name for bucket in writer.buckets]
    for _ in range(100):
        writer.change()

    def write():
        while not stop.wait(0.03):
            writer.change()

    with ThreadPoolExecutor() as pool:
        writing = pool.submit(write)
        try:
            for _ in range(KILLS):
                killed = any(kill_while_copying(buckets, delays.uniform(0, 0.5)) for _ in range(5))
                with open("killed.log") as log:
                    require(killed, f"the import exited five times before it could be killed\n{log.read()[-3000:]}")
        finally:
            stop.set()
            writing.result()
    import_buckets("--delete", "--yes", *buckets)
    return f"{require_equal(buckets)} versions are equal after {writer.changes} changes and {KILLS} kills"


def policies():
    """Imports policies with a Deny or a condition twice, and sends the same anonymous requests to both servers."""
    def statement(effect, action, resource, principal="*", **condition):
        return {"Effect": effect, "Principal": {"AWS": [principal]}, "Action": [f"s3:{action}"], "Resource": [f"arn:aws:s3:::BUCKET{resource}"],
                **({"Condition": condition} if condition else {})}

    def reach(server, bucket):
        return {f"list {prefix}" for prefix in ("", "open/", "secret/", "secret/a") if optional(server.anonymous.list_objects_v2, 403, Bucket=bucket, Prefix=prefix)} | \
               {key for key in keys if optional(server.anonymous.head_object, 403, Bucket=bucket, Key=key)}

    keys, public = ("open/a", "secret/a"), [statement("Allow", "GetObject", "/*"), statement("Allow", "ListBucket", "")]
    exact = [
        [*public, statement("Deny", "GetObject", "/secret/*")],
        [*public, statement("Deny", "*", "/secret/*")],
        [*public, statement("Deny", "*", "/*")],
        [*public, statement("Deny", "ListBucket", "", StringLike={"s3:prefix": ["secret/*"]})],
        [*public, statement("Deny", "*", "/*", Bool={"aws:SecureTransport": ["false"]})],
        [*public, statement("Deny", "GetObject", "/*", StringNotLike={"aws:Referer": ["https://example.com/*"]})],
        [statement("Allow", "GetObject", "/open/*", IpAddress={"aws:SourceIp": ["127.0.0.0/8"]})],
        [statement("Allow", "GetObject", "/*", IpAddress={"aws:SourceIp": ["192.0.2.0/24"]})],
    ]
    reduced = [
        [*public, statement("Deny", "GetObject", "/secret/*", StringEquals={"s3:ExistingObjectTag/a": ["b"]})],
        [statement("Allow", "*", "/open/*"), statement("Allow", "GetObject", "/*", "alice")],
    ]
    for number, statements in enumerate(exact + reduced):
        bucket = Bucket(source.s3, f"{name}-policy-{number}")
        bucket.call("put_bucket_policy", Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}).replace("BUCKET", bucket.name))
        arguments = [bucket.name] + ["--accept-lost-setting=*/policy"] * (statements in reduced)
        for key in keys:
            bucket.put(key)
            import_buckets(*arguments)
        run(*import_command("--verify", *arguments))
        before, after = reach(source, bucket.name), reach(target, bucket.name)
        require(after == before or after < before and statements in reduced, f"{bucket.name} allowed {before}, and now allows {after}")
    return f"{len(exact)} policies allow the same, and {len(reduced)} no more"


name, source, target = sys.argv[1], Server(*sys.argv[2].split()), Server(*sys.argv[3].split())
seed = int(os.environ.get("SEED") or random.randrange(10**6))
wait_for(lambda: is_ready(source), name)
status = 0
for title, scenario in ("idle", idle_source), (f"busy, SEED={seed}", busy_source), *([("policies", policies)] if name == "minio" else []):
    start = time.monotonic()
    try:
        result = scenario()
    except (Failure, ClientError) as failure:
        result, status = f"failed: {failure}", 1
    print(f"import from {name} ({title}, {time.monotonic() - start:.0f} s): {result}", flush=True)
sys.exit(status)
