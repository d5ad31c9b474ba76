"""Compares a bucket on two S3 servers. It uses only the S3 API and knows nothing of how the bucket was copied."""

import hashlib
import json
import re
from collections import defaultdict
from pathlib import Path

import boto3
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

HEADERS = ("etag", "last-modified", "cache-control", "content-disposition", "content-encoding", "content-language",
           "content-type", "expires", "x-amz-meta-", "x-amz-checksum-crc", "x-amz-checksum-sha",
           "x-amz-object-lock-mode", "x-amz-object-lock-legal-hold")


class Server:
    def __init__(self, url, region, key, secret):
        self.url, self.region, self.key, self.secret = url, region, key, secret
        self.s3, self.anonymous = self.connect("s3v4"), self.connect(UNSIGNED)

    def connect(self, signature):
        config = Config(signature_version=signature, s3={"addressing_style": "path"},
                        request_checksum_calculation="when_required", response_checksum_validation="when_required")
        client = boto3.client("s3", self.region, endpoint_url=self.url, config=config,
                              aws_access_key_id=self.key, aws_secret_access_key=self.secret)
        # boto3 separates versions from delete markers, and only the XML has their order.
        client.meta.events.register("after-call.s3.ListObjectVersions",
                                    lambda http_response, parsed, **_: parsed.update(XML=http_response.text))
        # With the parameter ChecksumMode, boto3 would reject Garage's composite checksums.
        client.meta.events.register("before-sign.s3.GetObject",
                                    lambda request, **_: request.headers.add_header("x-amz-checksum-mode", "ENABLED"))
        # MinIO answers "Expect" on an empty upload in a way that makes boto3 stall, and lose the next response's headers.
        client.meta.events.register("before-sign.s3", lambda request, **_: request.headers.__delitem__("Expect"))
        return client


def optional(call, *statuses, **arguments):
    """Returns the response, or {} for one of these error statuses."""
    try:
        return call(**arguments)
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] in statuses:
            return {}
        raise


def list_objects(s3, bucket):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return {entry["Key"]: entry for page in pages for entry in page.get("Contents", [])}


def list_versions(s3, bucket, prefix=""):
    """Returns each key's versions and delete markers, newest first. A delete marker has no Size."""
    histories = defaultdict(list)
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix):
        entries = {"Version": iter(page.get("Versions", [])), "DeleteMarker": iter(page.get("DeleteMarkers", []))}
        for element in re.findall("<(Version|DeleteMarker)>", page["XML"]):
            entry = next(entries[element])
            histories[entry["Key"]].append(entry)
    for history in histories.values():  # SeaweedFS lists a null version last, even if it is the latest
        latest = next((index for index, entry in enumerate(history) if entry["IsLatest"]), 0)
        history.insert(0, history.pop(latest))
    return histories


def describe_version(server, bucket, entry):
    facts = {"listed time": entry["LastModified"], "delete marker": "Size" not in entry}
    if facts["delete marker"]:
        return facts
    name = {"Bucket": bucket, **{field: entry[field] for field in ("Key", "VersionId") if field in entry}}
    response = server.s3.get_object(**name)
    facts |= {"listed size": entry["Size"], "listed ETag": entry["ETag"],
              "content": hashlib.sha256(response["Body"].read()).hexdigest(),
              "retained until": response.get("ObjectLockRetainUntilDate")}
    for header, value in response["ResponseMetadata"]["HTTPHeaders"].items():
        if header.startswith("x-amz-checksum-") and server.region == "garage":  # it omits the number of parts
            value += entry["ETag"].strip('"')[32:]
        if header.startswith(HEADERS) and (header, value) != ("x-amz-object-lock-legal-hold", "OFF"):
            facts[header] = value
    if response.get("TagCount"):
        facts["tags"] = canonical(server.s3.get_object_tagging(**name)["TagSet"])
    return facts


def canonical(value):
    """Removes what servers write differently with the same meaning: order, empty elements, and lists of one."""
    if isinstance(value, list):
        items = sorted(map(canonical, value), key=repr)
        return items[0] if len(items) == 1 else items or None
    if isinstance(value, dict):
        fields = {name: canonical(field) for name, field in sorted(value.items()) if name != "ResponseMetadata"}
        return "*" if fields == {"AWS": "*"} else {name: field for name, field in fields.items() if field} or None
    return value


def describe(server, bucket):
    """Returns the facts about a bucket, by subject and name, and the version id of each key and position."""
    s3 = server.s3

    def get(call):
        return optional(call, 404, 501, Bucket=bucket)

    def is_public(call, **arguments):
        return bool(optional(call, 403, Bucket=bucket, **arguments))

    configuration = {
        "versioning": get(s3.get_bucket_versioning).get("Status"),
        "lock": get(s3.get_object_lock_configuration),
        "lifecycle": get(s3.get_bucket_lifecycle_configuration).get("Rules"),
        "CORS": get(s3.get_bucket_cors),
        "tags": get(s3.get_bucket_tagging),
        "policy": json.loads(get(s3.get_bucket_policy).get("Policy", "{}")),
        "public listing": is_public(server.anonymous.list_objects_v2, MaxKeys=1),
    }
    facts, ids = {"bucket": {name: canonical(value) for name, value in configuration.items()}}, {}

    objects = list_objects(s3, bucket)
    histories = {key: [entry] for key, entry in objects.items()}
    if configuration["versioning"]:
        histories = list_versions(s3, bucket)
        for key in objects.keys() - histories.keys():  # SeaweedFS omits some folders, and keys between two pages
            if optional(s3.head_object, 404, Bucket=bucket, Key=key):
                histories[key] = list_versions(s3, bucket, key)[key] or [objects[key] | {"VersionId": "null"}]
            else:  # it also lists some keys whose last version was deleted
                del objects[key]
    current = sorted(key for key in objects if "Size" in histories[key][0])  # SeaweedFS lists some deleted objects
    for key in current:
        facts[repr(key)] = {"current ETag": objects[key]["ETag"]}
    for key in {key.rpartition("/")[0]: key for key in current}.values():  # one in each folder
        facts[repr(key)]["public"] = is_public(server.anonymous.head_object, Key=key)
    for key, history in histories.items():
        for position, entry in enumerate(reversed(history), 1):
            facts[f"{key!r} version {position}"] = describe_version(server, bucket, entry)
            ids[key, position] = entry.get("VersionId")
    return facts, ids


def compare_facts(source, target):
    for subject in sorted(source.keys() | target.keys()):
        if subject not in source or subject not in target:
            yield f"{subject}: only in the {'source' if subject in source else 'target'}"
            continue
        for name in sorted(source[subject].keys() | target[subject].keys()):
            want, got = source[subject].get(name), target[subject].get(name)
            if want != got:
                yield f"{subject}: {name} is {got}, but {want} in the source"


def compare_ids(source, target, file):
    """Checks that the file maps each version id of the source to the target's. An unchanged id needs no line."""
    if not file.exists():
        yield f"{file} is missing"
        return
    lines = map(json.loads, file.read_bytes().splitlines())
    mapping = {(line["key"], line["source_version_id"]): line["version_id"] for line in lines}
    for key, position in sorted(source.keys() & target.keys()):
        old, new = source[key, position], target[key, position]
        if mapping.get((key, old), old) != new:
            yield f"{key!r} version {position}: {file} maps {old} to {mapping.get((key, old))}, not to {new}"


def compare(source, target, bucket, directory):
    """Returns the number of versions in the source's bucket, and the differences. directory has the mapping files."""
    (want, old_ids), (got, new_ids) = describe(source, bucket), describe(target, bucket)
    differences = list(compare_facts(want, got))
    if want["bucket"]["versioning"]:
        differences += compare_ids(old_ids, new_ids, Path(directory, bucket + ".jsonl"))
    return len(old_ids), [f"{bucket}: {difference}" for difference in differences]
