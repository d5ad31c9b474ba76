"""boto3 with SSE-S3 and SSE-C, and otherwise its defaults. The arguments are the URLs of two nodes.

Each test writes through one node and reads through the other. It runs in both directions, because boto3 sends checksums
as trailers over HTTPS and as headers over HTTP.
"""

import base64
import hashlib
import io
import itertools
import os
import sys
import urllib.request

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

MIB = 1 << 20
BUCKET = "boto3-encryption"
SMALL = os.urandom(70_000)  # more than one package of ciphertext
LARGE = os.urandom(9 * MIB + 1)  # boto3 transfers it in two parts


def base64_of(data):
    return base64.b64encode(data).decode()


class Mode:
    """The arguments of boto3 for one kind of encryption, and the headers for a presigned URL."""

    def __init__(self, name):
        self.name = name
        self.write, self.read, self.write_headers, self.read_headers = {}, {}, {}, {}
        if name == "SSE-S3":
            self.write = {"ServerSideEncryption": "AES256"}
            self.write_headers = {"x-amz-server-side-encryption": "AES256"}
        if name == "SSE-C":
            key = os.urandom(32)
            self.write = self.read = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": key}
            self.write_headers = self.read_headers = {
                "x-amz-server-side-encryption-customer-algorithm": "AES256",
                "x-amz-server-side-encryption-customer-key": base64_of(key),
                "x-amz-server-side-encryption-customer-key-MD5": base64_of(hashlib.md5(key).digest()),
            }
        self.source = {"CopySource" + name: value for name, value in self.read.items()}


def expect_object(client, key, mode, content):
    head = client.head_object(Bucket=BUCKET, Key=key, **mode.read)
    reported = "SSE-C" if "SSECustomerAlgorithm" in head else "SSE-S3" if "ServerSideEncryption" in head else "plain"
    assert (reported, head["ContentLength"]) == (mode.name, len(content)), head
    received = io.BytesIO()
    client.download_fileobj(BUCKET, key, received, ExtraArgs=dict(mode.read))
    assert received.getvalue() == content, key


def expect_refusal(client, key, mode, code):
    try:
        client.get_object(Bucket=BUCKET, Key=key, **mode.read)
    except ClientError as error:
        assert error.response["Error"]["Code"] == code, error
    else:
        raise AssertionError(f"{key} can be read without its key")


def small_uploads(one, other, mode):
    for content in b"", b"x", SMALL:
        etag = one.put_object(Bucket=BUCKET, Key="small", Body=content, **mode.write)["ETag"]
        assert (etag == f'"{hashlib.md5(content).hexdigest()}"') == (mode.name == "SSE-S3"), etag
        expect_object(other, "small", mode, content)


def multipart_uploads_and_ranges(one, other, mode):
    one.upload_fileobj(io.BytesIO(LARGE), BUCKET, "large", ExtraArgs=dict(mode.write))
    assert other.head_object(Bucket=BUCKET, Key="large", PartNumber=1, **mode.read)["PartsCount"] == 2
    expect_object(other, "large", mode, LARGE)
    for first, last in (0, 0), (65535, 65536), (8 * MIB - 3, 8 * MIB + 70_000), (len(LARGE) - 1, len(LARGE) + 5):
        body = other.get_object(Bucket=BUCKET, Key="large", Range=f"bytes={first}-{last}", **mode.read)["Body"]
        assert body.read() == LARGE[first : last + 1], (first, last)


def copies_and_moves(one, other, mode):
    for content, target in itertools.product((SMALL, LARGE), (mode, Mode("SSE-C" if mode.name == "SSE-S3" else "SSE-S3"))):
        one.upload_fileobj(io.BytesIO(content), BUCKET, "source", ExtraArgs=dict(mode.write))
        one.copy({"Bucket": BUCKET, "Key": "source"}, BUCKET, "copy", ExtraArgs=mode.source | target.write)
        one.delete_object(Bucket=BUCKET, Key="source")
        expect_object(other, "copy", target, content)


def presigned_urls(one, other, mode):
    # Signature Version 2, which boto3 prefers for URLs in this region, would put the key into the URL.
    version4 = Config(signature_version="s3v4")
    one, other = (boto3.client("s3", endpoint_url=client.meta.endpoint_url, config=version4) for client in (one, other))
    url = one.generate_presigned_url("put_object", {"Bucket": BUCKET, "Key": "presigned"} | mode.write)
    urllib.request.urlopen(urllib.request.Request(url, SMALL, mode.write_headers, method="PUT")).close()
    expect_object(other, "presigned", mode, SMALL)
    url = other.generate_presigned_url("get_object", {"Bucket": BUCKET, "Key": "presigned"} | mode.read)
    with urllib.request.urlopen(urllib.request.Request(url, headers=mode.read_headers)) as response:
        assert response.read() == SMALL


def changing_to_a_new_key(one, other, mode):
    for content in SMALL, LARGE:
        new = Mode("SSE-C")
        one.upload_fileobj(io.BytesIO(content), BUCKET, "changed", ExtraArgs=dict(mode.write))
        one.copy_object(Bucket=BUCKET, Key="changed", CopySource=f"{BUCKET}/changed", **mode.source, **new.write)
        expect_object(other, "changed", new, content)
        expect_refusal(other, "changed", mode, "InvalidArgument" if mode.name == "SSE-C" else "InvalidRequest")


def main():
    clients = [boto3.client("s3", endpoint_url=url) for url in sys.argv[1:]]
    clients[0].create_bucket(Bucket=BUCKET)
    for name in "SSE-S3", "SSE-C":
        for test in small_uploads, multipart_uploads_and_ranges, copies_and_moves, presigned_urls, changing_to_a_new_key:
            for one, other in itertools.permutations(clients):
                test(one, other, Mode(name))
        print(f"passed {name} with boto3 {boto3.__version__}")


main()
