"""Fills a source with everything that it supports, and changes it while it is being imported."""

import gzip
import json
import random
from datetime import datetime, timedelta, timezone

MIB = 1 << 20
PAGE = 1000

# What each server rejects or alters. "any keys" are those that are not valid paths.
LACKS = {
    "ringbin": set(),
    "minio": {"CORS", "any keys"},
    "garage": {"versions", "tags", "policies", "full checksums"},
    "seaweedfs": {"any keys", "folder content", "control characters"},
}


class Bucket:
    def __init__(self, s3, name, **options):
        self.s3, self.name = s3, name
        self.call("create_bucket", **options)

    def call(self, operation, **arguments):
        return getattr(self.s3, operation)(Bucket=self.name, **arguments)

    def put(self, key, body=None, **options):
        body = f"content of {key}".encode() if body is None else body
        return self.call("put_object", Key=key, Body=body, **{"ContentType": "text/plain", **options}).get("VersionId")

    def upload(self, key, sizes, **options):
        """Uploads an object in parts of these sizes."""
        upload = self.call("create_multipart_upload", Key=key, ContentType="video/mp4", **options)["UploadId"]
        algorithm = {name: options[name] for name in options.keys() & {"ChecksumAlgorithm"}}
        parts = []
        for number, size in enumerate(sizes, 1):
            part = self.call("upload_part", Key=key, UploadId=upload, PartNumber=number, Body=random.randbytes(size), **algorithm)
            parts.append({"PartNumber": number, **{name: part[name] for name in part.keys() & {"ETag", "ChecksumCRC32", "ChecksumSHA256"}}})
        kind = {name: options[name] for name in options.keys() & {"ChecksumType"}}
        return self.call("complete_multipart_upload", Key=key, UploadId=upload, MultipartUpload={"Parts": parts}, **kind).get("VersionId")

    def delete(self, key, **options):
        return self.call("delete_object", Key=key, **options).get("VersionId")

    def set_versioning(self, status):
        self.call("put_bucket_versioning", VersioningConfiguration={"Status": status})

    def publish(self, *grants):
        """Allows everyone each action on its resource, which is relative to the bucket."""
        statements = [{"Effect": "Allow", "Principal": "*", "Action": [action], "Resource": [f"arn:aws:s3:::{self.name}{resource}"]}
                      for action, resource in grants]
        self.call("put_bucket_policy", Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))


def fill(s3, source):
    """Creates buckets whose names begin with the name of the source."""
    lacks = LACKS[source]
    fill_plain(Bucket(s3, f"{source}-plain"), lacks)
    fill_keys(Bucket(s3, f"{source}-keys"), lacks)
    Bucket(s3, f"{source}-empty")
    if "policies" not in lacks:
        public = Bucket(s3, f"{source}-public")
        public.put("index.html", ContentType="text/html")
        public.publish(("s3:GetBucketLocation", ""), ("s3:ListBucket", ""), ("s3:GetObject", "/*"))  # as "mc anonymous set download"
    if "versions" not in lacks:
        fill_versioned(Bucket(s3, f"{source}-versioned"))
        fill_suspended(Bucket(s3, f"{source}-suspended"))
        fill_locked(Bucket(s3, f"{source}-locked", ObjectLockEnabledForBucket=True))


def fill_plain(bucket, lacks):
    bucket.put("empty", b"")
    bucket.put("empty folder/", b"")
    bucket.put("folder/", b"")
    bucket.put("folder/child")
    bucket.put("headers", CacheControl="max-age=60", ContentDisposition='attachment; filename="a b.txt"', ContentLanguage="de",
               Expires=datetime(2037, 1, 2, tzinfo=timezone.utc), Metadata={"color": "dark red", "encoded": "=?UTF-8?B?w6k=?="})
    bucket.put("compressed", gzip.compress(b"text " * 1000, mtime=0), ContentEncoding="gzip")
    bucket.put("large", random.randbytes(17 * MIB))
    for algorithm in "CRC32", "SHA1", "SHA256":
        bucket.put(f"checksums/{algorithm}", ChecksumAlgorithm=algorithm)
    bucket.upload("parts/one", [100])
    bucket.upload("parts/equal", [5 * MIB, 5 * MIB], Metadata={"color": "blue"})
    bucket.upload("parts/unequal", [5 * MIB + 1, 6 * MIB, 7])
    bucket.upload("parts/composite", [5 * MIB, 7], ChecksumAlgorithm="SHA256")
    if "full checksums" not in lacks:
        bucket.upload("parts/full", [5 * MIB, 7], ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT")
    for number in range(PAGE + 5):
        bucket.put(f"pages/{number:04}")
    bucket.put("pages.txt")  # sorts before pages/, but SeaweedFS visits it afterwards

    bucket.call("put_bucket_lifecycle_configuration", LifecycleConfiguration={"Rules": [
        {"ID": "pages", "Status": "Enabled", "Filter": {"Prefix": "pages/"}, "Expiration": {"Days": 30}},
        {"ID": "disabled", "Status": "Disabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}]})
    if "CORS" not in lacks:
        bucket.call("put_bucket_cors", CORSConfiguration={"CORSRules": [
            {"AllowedOrigins": ["https://example.com"], "AllowedMethods": ["GET", "PUT"], "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 60}]})
    if "tags" not in lacks:
        bucket.call("put_bucket_tagging", Tagging={"TagSet": [{"Key": "team", "Value": "a b"}, {"Key": "cost", "Value": "7"}]})
        bucket.put("tagged", Tagging="a=b%20c&plus=%2B&empty=")
        bucket.upload("parts/tagged", [100], Tagging="a=b")
    if "policies" not in lacks:
        bucket.publish(("s3:GetObject", "/folder/*"))


def fill_keys(bucket, lacks):
    keys = ["a-b", "a.b", "a/", "a/b", "a0", "with space", "trailing ", "a+b", "100%", "%41", "?&=#", "<'\">", "é/日本/🙂", "new\nline",
            "/".join(["long" * 50] * 2)]
    if "control characters" not in lacks:
        keys += ["start\x01of heading"]
    if "any keys" not in lacks:
        keys += ["double//slash", ".", "..", "x/./y", "x/../z", "back\\slash", "file", "file/child"]
    for key in keys:
        bucket.put(key, b"" if key.endswith("/") else None)
    if "folder content" not in lacks:
        bucket.put("folder with content/")


def fill_versioned(bucket):
    for key in "only null", "null first", "null deleted":
        bucket.put(key)
    bucket.set_versioning("Enabled")
    bucket.put("null first", b"second")
    bucket.delete("null deleted")
    bucket.put("folder/", b"")
    for number in range(3):
        bucket.put("a+b %41 é", b"same content", Tagging=f"number={number}", Metadata={"number": str(number)})
        bucket.delete("a+b %41 é")
    bucket.upload("parts", [5 * MIB, 7])
    bucket.put("parts", b"")
    version = bucket.put("only a marker")
    bucket.delete("only a marker")
    bucket.delete("only a marker", VersionId=version)
    for number in range(PAGE + 5):
        if number % 100 == 50:
            bucket.delete("pages/key")
        else:
            bucket.put("pages/key", str(number).encode())
    bucket.put("pages.txt")
    bucket.call("put_bucket_lifecycle_configuration", LifecycleConfiguration={"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]})


def fill_suspended(bucket):
    bucket.set_versioning("Enabled")
    for key in "kept", "overwritten", "deleted":
        bucket.put(key, b"first")
        bucket.put(key, b"second")
    bucket.set_versioning("Suspended")
    bucket.put("overwritten", b"null")
    bucket.delete("deleted")
    bucket.put("new")


def fill_locked(bucket):
    tomorrow = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
    bucket.put("before the default")  # must not get the default retention in the target
    for mode in "GOVERNANCE", "COMPLIANCE":
        bucket.put("retained", mode.encode(), ObjectLockMode=mode, ObjectLockRetainUntilDate=tomorrow, ChecksumAlgorithm="CRC32")
    bucket.delete("retained")
    held = bucket.put("held", b"first")
    bucket.put("held", b"second")
    bucket.call("put_object_legal_hold", Key="held", VersionId=held, LegalHold={"Status": "ON"})
    bucket.call("put_object_lock_configuration", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 2}}})
    bucket.put("by default")
    bucket.upload("parts", [5 * MIB, 7], ObjectLockLegalHoldStatus="ON")


class Writer:
    """An application that keeps changing an unversioned bucket and, if the source has versions, a versioned one."""

    def __init__(self, s3, source, seed):
        self.random, self.versions, self.changes = random.Random(seed), [], 0
        self.buckets = [Bucket(s3, f"{source}-busy")]
        if "versions" not in LACKS[source]:
            self.buckets.append(Bucket(s3, f"{source}-busy-versioned"))
            self.buckets[1].set_versioning("Enabled")

    def change(self):
        bucket, key = self.random.choice(self.buckets), f"{self.random.randrange(4)}/{self.random.randrange(10)}"
        action, = self.random.choices(["put", "upload", "delete", "delete version"], [65, 3, 17, 15])
        version = None
        if action == "put":  # with few sizes, so that only the content tells two objects apart
            version = bucket.put(key, self.random.randbytes(self.random.choice([10, MIB // 4])))
        elif action == "upload":
            version = bucket.upload(key, [5 * MIB, 7])
        elif action == "delete version" and self.versions:
            key, old = self.versions.pop(self.random.randrange(len(self.versions)))
            self.buckets[1].delete(key, VersionId=old)
        else:
            version = bucket.delete(key)
        if version and bucket is not self.buckets[0]:
            self.versions.append((key, version))
        self.changes += 1
