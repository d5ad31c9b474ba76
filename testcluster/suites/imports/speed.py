"""speed.py NAME SOURCE TARGET times "ringbin bucket import" and "rclone copy" from one source, in alternating order.

Each copy goes to a new node instead of TARGET, because a cluster stores content that it already has more quickly.
"""

import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from boto3.s3.transfer import TransferConfig
from botocore.exceptions import BotoCoreError, ClientError

from compare import Server

PAIRS = 3
NODE = "http://127.0.0.1:8120"


def run(*command, **environment):
    return subprocess.run(command, env=os.environ | environment, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def fill_small(bucket):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: source.s3.put_object(Bucket=bucket, Key=f"{n % 100}/{n}", Body=os.urandom(random.randint(200, 21_000))), range(10_000)))


def fill_large(bucket):
    for number in range(4):
        with open("large", "wb") as file:
            file.write(os.urandom(512 << 20))
        source.s3.upload_file("large", bucket, str(number), Config=TransferConfig(multipart_chunksize=16 << 20))
    os.remove("large")


def copy(tool, bucket):
    """Returns the seconds that a tool takes to copy the bucket to a new node."""
    os.environ |= {"RINGBIN_URL": NODE, "RINGBIN_CLUSTER_SECRET": run("ringbin", "secret")}
    node = subprocess.Popen(["ringbin", "serve", "--data-dir", "node", "--http", "127.0.0.1:8120", "--rpc", "127.0.0.1:8121", "--gossip", "127.0.0.1:8122",
                             "--admin", "127.0.0.1:8123", "--free-floor-bytes=-1", "--ballast-bytes", "0", "--bootstrap-expect", "1"], stderr=subprocess.DEVNULL)
    try:
        account = run("ringbin", "account", "create", "--email", "speed@example.com")
        os.environ["RINGBIN_KEY"] = run("ringbin", "key", "create", "--account", account, "--name", "import")
        # A key with the scope lock waits until the new cluster has reached the level that an import needs.
        key = run("ringbin", "key", "create", "--quiet", "--account", account, "--api", "s3", "--name", "rclone", "--scopes", "read,write,lock")
        target = Server(NODE, "us-east-1", *key.split())
        remotes = {f"RCLONE_CONFIG_{remote}_{option}": value
                   for remote, server in (("SOURCE", source), ("TARGET", target))
                   for option, value in dict(TYPE="s3", PROVIDER="Other", ENDPOINT=server.url, REGION=server.region,
                                             ACCESS_KEY_ID=server.key, SECRET_ACCESS_KEY=server.secret).items()}
        os.sync()
        start = time.monotonic()
        if tool == "import":
            run("ringbin", "bucket", "import", "--quiet", "--from", source.url, "--from-access-key", source.key, "--from-secret-file", "secret", bucket)
        else:
            run("rclone", "copy", "--quiet", f"source:{bucket}", f"target:{bucket}", **remotes)
        return time.monotonic() - start
    finally:
        node.kill()
        node.wait()
        shutil.rmtree("node")


source = Server(*sys.argv[2].split())
for _ in range(600):
    try:
        source.s3.list_buckets()
        break
    except (BotoCoreError, ClientError):
        time.sleep(0.1)
for bucket, title, fill in ("small", "10,000 small objects", fill_small), ("large", "4 objects of 512 MiB", fill_large):
    source.s3.create_bucket(Bucket=bucket)
    fill(bucket)
    pairs = [{tool: copy(tool, bucket) for tool in (("import", "rclone"), ("rclone", "import"))[number % 2]} for number in range(PAIRS)]
    medians = ", ".join(f"{tool} {statistics.median(pair[tool] for pair in pairs):.1f} s" for tool in ("import", "rclone"))
    print(f"{title} from {sys.argv[1]}: {medians}; ratios", *(f"{pair['import'] / pair['rclone']:.2f}" for pair in pairs), flush=True)
