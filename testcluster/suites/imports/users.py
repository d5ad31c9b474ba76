"""users.py SOURCE DESTINATION ACCOUNT compares the rights of generated credentials at MinIO and after "ringbin key import".

SOURCE and DESTINATION are "URL REGION ID SECRET", of MinIO's root user and of a key of the account. It fails if ringbin
allows what MinIO denies, or denies what MinIO allows without the import having reported it. The credentials in
UNRESTRICTED must lose nothing. SEED and USERS vary the run.
"""
import base64
import collections
import hashlib
import http.client
import io
import json
import os
import random
import re
import subprocess
import sys
import time
import urllib.parse
import zipfile

from botocore.auth import S3SigV4Auth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

SEED, USERS = int(os.environ.get("SEED") or 1), int(os.environ.get("USERS") or 16)
rng = random.Random(SEED)
BUCKETS = ["team-a", "team-b", "logs"]
ARN = "arn:aws:s3:::"
UNRESTRICTED = ["readwrite-user", "root-service"]


class Server:
    def __init__(self, operand):
        self.url, self.region, *self.owner = operand.split()
        self.connection = http.client.HTTPConnection(self.url.split("//")[1], timeout=120)

    def send(self, who, method, path, body="", headers=None, service="s3"):
        body = body.encode() if isinstance(body, str) else body
        headers = dict(headers or {})
        if body:
            headers["Content-MD5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        request = AWSRequest(method, self.url + path, headers, body)
        if who:
            (S3SigV4Auth if service == "s3" else SigV4Auth)(Credentials(*who), service, self.region).add_auth(request)
        self.connection.request(method, path, body, dict(request.headers))
        response = self.connection.getresponse()
        response.data = response.read()
        if response.status >= 400:  # the server may close the connection
            self.connection.close()
        return response

    def must(self, *request):
        response = self.send(self.owner, *request)
        assert response.status < 300, (self.url, request[:2], response.status, response.data)
        return response


READS = """GetObject GetObjectVersion GetObjectAttributes GetObjectVersionAttributes GetObjectTagging GetObjectVersionTagging GetObjectRetention
    GetObjectLegalHold ListBucket ListBucketVersions ListBucketMultipartUploads ListMultipartUploadParts ListAllMyBuckets GetBucketLocation
    GetBucketPolicy GetBucketTagging GetBucketVersioning GetLifecycleConfiguration GetBucketNotification HeadBucket Get* List*""".split()
WRITES = """PutObject DeleteObject DeleteObjectVersion PutObjectTagging PutObjectVersionTagging DeleteObjectTagging AbortMultipartUpload PutObjectRetention
    PutObjectLegalHold BypassGovernanceRetention CreateBucket DeleteBucket PutBucketPolicy PutBucketTagging PutBucketVersioning
    PutLifecycleConfiguration PutBucketObjectLockConfiguration Put* Delete* *Object""".split()
RESOURCES = ["*", "*/*", "team-*", "*-a", "team-?/*", "*/shared/*", "B", "B/*", "B/*", "B*", "B/shared/*", "B/*.txt", "B/top.txt",
             "B/home/${aws:username}/*", "B/home/${jwt:sub}/*"]
CONDITIONS = [{"IpAddress": {"aws:SourceIp": ["127.0.0.0/8"]}}, {"IpAddress": {"aws:SourceIp": ["192.0.2.0/24"]}},
              {"NotIpAddress": {"aws:SourceIp": ["127.0.0.0/8"]}}, {"Bool": {"aws:SecureTransport": ["false"]}},
              {"Bool": {"aws:SecureTransport": ["true"]}}, {"StringLike": {"aws:Referer": ["*"]}},
              {"StringNotLike": {"aws:Referer": ["https://a.example/*"]}}, {"StringLike": {"aws:UserAgent": ["other*"]}},
              {"DateGreaterThan": {"aws:CurrentTime": ["2001-01-01T00:00:00Z"]}}]
OF_LISTINGS = [{"StringLike": {"s3:prefix": ["home/${aws:username}/*"]}}, {"StringEquals": {"s3:prefix": ["", "shared/"]}},
               {"StringNotLike": {"s3:prefix": ["shared/*"]}}, {"StringEquals": {"s3:delimiter": ["/"]}}]


def new_statement(effect):
    bucket = rng.choice(BUCKETS)
    actions = rng.choice([["*"], ["GetObject", "PutObject", "DeleteObject", "ListBucket"], rng.sample(READS + WRITES, 8), rng.sample(READS + WRITES, 2)])
    resources = rng.choice([["B", "B/*"], rng.sample(RESOURCES, 2), rng.sample(RESOURCES, 1)])
    statement = {"Effect": effect, "Resource": [ARN + r.replace("B", bucket) for r in resources]}
    kind = rng.random()
    if kind < 0.2:
        statement["Condition"] = rng.choice(CONDITIONS)
    elif kind < 0.35:
        statement["Condition"], actions = rng.choice(OF_LISTINGS), rng.choice([["ListBucket"], ["*"]])
    statement["Action"] = ["s3:" + a for a in actions]  # MinIO cannot export a NotAction
    return statement


def new_policy(minio, name):
    """Returns a random policy that MinIO has accepted under this name."""
    while True:
        effects = ["Allow"] * rng.randint(1, 3) + ["Deny"] * rng.choice([0, 0, 1, 1, 2])
        policy = {"Version": "2012-10-17", "Statement": [new_statement(e) for e in effects]}
        if minio.send(minio.owner, "PUT", "/minio/admin/v3/add-canned-policy?name=" + name, json.dumps(policy)).status == 200:
            return policy


def create_credentials(minio):
    """Returns the secret and the user of each access key."""
    names = ["policy%d" % i for i in range(USERS)]
    for name in names:
        new_policy(minio, name)
    names += ["readonly", "readwrite", "writeonly", "consoleAdmin"]
    users = {"user%d" % i: {"secretKey": os.urandom(12).hex(), "status": "enabled"} for i in range(USERS)}
    groups = {"group%d" % i: {"version": 1, "status": "enabled", "members": rng.sample(sorted(users), 3 if i else 1)} for i in range(USERS // 4)}
    services = {}
    for i in range(USERS // 2):
        name = "service%d" % i
        services[name] = {"parent": rng.choice(sorted(users)) if i else minio.owner[0], "accessKey": name, "secretKey": os.urandom(12).hex(),
                          "status": "on", "claims": {}, "sessionPolicy": new_policy(minio, name) if i % 3 != 1 else None}
    mappings = {u: {"version": 1, "policy": ",".join(rng.sample(names, rng.randint(1, 2)))} for u in users}
    users["readwrite-user"] = {"secretKey": os.urandom(12).hex(), "status": "enabled"}
    mappings["readwrite-user"] = {"version": 1, "policy": "readwrite"}
    services["root-service"] = {**services["service0"], "accessKey": "root-service", "sessionPolicy": None}
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as z:
        for name, content in {"users": users, "groups": groups, "svcaccts": services,
                              "user_mappings": mappings,
                              "group_mappings": {g: {"version": 1, "policy": rng.choice(names)} for g in groups}}.items():
            z.writestr("iam-assets/%s.json" % name, json.dumps(content))
    minio.must("PUT", "/minio/admin/v3/import-iam", archive.getvalue())
    minio.must("PUT", "/minio/admin/v3/set-user-status?accessKey=%s&status=disabled" % services["service2"]["parent"])
    minio.must("PUT", "/minio/admin/v3/set-group-status?group=group0&status=disabled")
    return {name: (c["secretKey"], c.get("parent", name)) for name, c in {**users, **services}.items()}


TAGS = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
UNTIL = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 86400))
SETTINGS = {  # subresource: the action without Get or Put, and a document
    "tagging": ("BucketTagging", TAGS), "notification": ("BucketNotification", "<NotificationConfiguration/>"),
    "versioning": ("BucketVersioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
    "object-lock": ("BucketObjectLockConfiguration", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"),
    "lifecycle": ("LifecycleConfiguration", "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter>"
                                            "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"),
    "policy": ("BucketPolicy", json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": ARN + "BUCKET/nothing"}]})),
}


class Prober:
    """Tries operations with one credential at one server."""

    def __init__(self, server, who):
        self.server, self.who, self.results = server, who, {}

    def record(self, name, actions, allowed, remark=""):
        """`actions` are those whose loss explains a refusal. A loss of only some requests must mention `remark`."""
        self.results[name] = (allowed, actions.split(), remark)

    def probe(self, actions, method, path, body="", headers=None, remark=""):
        response = self.server.send(self.who, method, path, body, headers)
        refused = response.status == 403 or re.search(b"AccessDenied|InvalidAccessKeyId|WORM protected", response.data)
        assert refused or response.status in (200, 204, 404, 409), (self.server.url, method, path, response.status, response.data)
        name = "%d %s %s %s" % (len(self.results), method, re.sub("Id=[^&]*", "Id", path), " ".join(headers or ()))
        self.record(name, actions, not refused, remark)
        return response

    def service(self):
        listed = self.server.send(self.who, "GET", "/").data
        for bucket in BUCKETS:
            self.record("sees " + bucket, "ListAllMyBuckets", b"<Name>%s<" % bucket.encode() in listed)
        form = {"Content-Type": "application/x-www-form-urlencoded"}
        self.record("AssumeRole", "", self.server.send(self.who, "POST", "/", "Action=AssumeRole&Version=2011-06-15", form, "sts").status == 200)

    def bucket(self, path, user):
        for prefix in "", "shared/", "home/%s/" % user:
            query = "prefix=" + urllib.parse.quote(prefix, safe="")
            self.probe("ListBucket", "GET", "%s?list-type=2&%s" % (path, query))
            self.probe("ListBucket", "GET", "%s?delimiter=%%2F&%s" % (path, query))
            self.probe("ListBucketVersions", "GET", "%s?versions=&%s" % (path, query))
        self.probe("ListBucket", "HEAD", path)
        self.probe("ListBucketMultipartUploads", "GET", path + "?uploads=&prefix=")
        for subresource, action in ("location", "GetBucketLocation"), ("encryption", "GetEncryptionConfiguration"), ("policyStatus", "GetBucketPolicyStatus"):
            self.probe(action, "GET", "%s?%s=" % (path, subresource))
        for subresource, (action, document) in SETTINGS.items():
            self.probe("Get" + action, "GET", "%s?%s=" % (path, subresource))
            self.probe("Put" + action, "PUT", "%s?%s=" % (path, subresource), document.replace("BUCKET", path[1:]), remark="could erase")
        self.probe("GetBucketPolicy", "GET", path + "?acl=")
        self.probe("GetBucketPolicy", "GET", path + "?logging=", remark="logging")
        self.probe("PutBucketPolicy", "PUT", path + "?acl=", "", {"x-amz-acl": "private"})
        self.probe("DeleteBucketPolicy", "DELETE", path + "?policy=")
        self.probe("PutLifecycleConfiguration", "DELETE", path + "?lifecycle=")
        self.probe("CreateBucket", "PUT", path)
        self.probe("CreateBucket PutBucketVersioning PutBucketObjectLockConfiguration", "PUT", path, "", {"x-amz-bucket-object-lock-enabled": "true"})
        self.probe("DeleteBucket", "DELETE", path)
        if self.probe("CreateBucket", "PUT", path + "-new").status != 200:
            self.server.must("PUT", path + "-new")
        if self.probe("DeleteBucket", "DELETE", path + "-new").status != 204:
            self.server.must("DELETE", path + "-new")

    def reads(self, path, version):
        for query in "x-id=Read", version:
            self.probe("GetObject", "HEAD", "%s?%s" % (path, query))
            got = self.probe("GetObject", "GET", "%s?%s" % (path, query))
            self.record("%d sees the lock" % len(self.results), "GetObject GetObjectRetention", "x-amz-object-lock-mode" in got.headers)
            self.probe("GetObjectAttributes", "GET", "%s?attributes=&%s" % (path, query), "", {"x-amz-object-attributes": "ETag"})
            self.probe("GetObjectTagging", "GET", "%s?tagging=&%s" % (path, query))
        self.probe("GetObjectRetention", "GET", path + "?retention=")
        self.probe("GetObjectLegalHold", "GET", path + "?legal-hold=")
        self.probe("GetBucketPolicy", "GET", path + "?acl=")
        self.probe("PutBucketPolicy", "PUT", path + "?acl=", "", {"x-amz-acl": "private"})

    def object(self, bucket, key):
        path, must = "/%s/%s" % (bucket, key), self.server.must
        lock = {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": UNTIL}
        old, older, held, locked = ("versionId=" + must("PUT", path, "text", h).headers["x-amz-version-id"] for h in (
            {}, {}, {"x-amz-object-lock-legal-hold": "ON"}, {**lock, "x-amz-tagging": "k=v", "x-amz-object-lock-legal-hold": "OFF"}))
        self.reads(path, locked)
        self.probe("PutObject GetObject", "PUT", path + ".copy", "", {"x-amz-copy-source": path}, "tags")
        for query in "x-id=Tag", old:
            self.probe("PutObjectTagging", "PUT", "%s?tagging=&%s" % (path, query), TAGS)
            self.probe("DeleteObjectTagging", "DELETE", "%s?tagging=&%s" % (path, query))
        self.probe("PutObjectRetention", "PUT", path + "?retention=", "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>" % UNTIL)
        self.probe("PutObjectLegalHold", "PUT", path + "?legal-hold=&" + held, "<LegalHold><Status>ON</Status></LegalHold>")
        self.probe("PutObjectLegalHold", "PUT", path + "?legal-hold=&" + held, "<LegalHold><Status>OFF</Status></LegalHold>", remark="legal hold")
        self.probe("PutObject PutObjectRetention", "PUT", path, "text", lock)
        self.probe("PutObject", "PUT", path, "text", {"x-amz-tagging": "k=v"}, "with tags")
        self.probe("PutObject", "PUT", path, "text", {"x-amz-acl": "public-read"})
        self.record("%d publishes" % len(self.results), "", self.server.send(None, "GET", path).status == 200)
        begun = self.probe("PutObject", "POST", path + "?uploads=")
        upload = path + "?uploadId=" + re.search(b"<UploadId>([^<]*)", (begun if begun.status == 200 else must("POST", path + "?uploads=")).data)[1].decode()
        self.probe("PutObject", "PUT", upload + "&partNumber=1", "text")
        self.probe("ListMultipartUploadParts", "GET", upload)
        if self.probe("AbortMultipartUpload", "DELETE", upload).status != 204:
            must("DELETE", upload)
        self.probe("DeleteObject", "DELETE", "%s?%s" % (path, old))
        self.probe("DeleteObject BypassGovernanceRetention", "DELETE", "%s?%s" % (path, locked), "", {"x-amz-bypass-governance-retention": "true"})
        self.probe("DeleteObject", "POST", "/%s?delete=" % bucket, "<Delete><Object><Key>%s</Key><VersionId>%s</VersionId></Object></Delete>" % (key, older[10:]))
        self.probe("DeleteObject", "DELETE", path)


def probe_all(server, who, user, keys):
    p = Prober(server, who)
    p.service()
    for bucket in BUCKETS:
        for key in keys[bucket]:
            p.object(bucket, key)
        p.bucket("/" + bucket, user)
    return p.results


def is_reported(key, actions, remark):
    def explains(loss):
        applies = not loss["reason"].startswith("only ") or remark and remark in loss["reason"]
        return applies and any("s3:" + a in loss["actions"] for a in actions)
    return key["outcome"] == "left out" or key["outcome"] == "skipped" and not actions or any(map(explains, key.get("losses", [])))


def import_keys(minio, account):
    with open("iam.zip", "wb") as f:
        f.write(minio.must("GET", "/minio/admin/v3/export-iam").data)
    run = subprocess.run(["ringbin", "key", "import", "iam.zip", "--account", account, "--root-user", minio.owner[0], "--yes", "--output", "json"], capture_output=True)
    assert run.stdout, run.stderr
    return {k["access_key"]: k for k in json.loads(run.stdout)["keys"]}


def main():
    minio, ringbin = Server(sys.argv[1]), Server(sys.argv[2])
    for server in minio, ringbin:
        for bucket in BUCKETS:
            server.must("PUT", "/" + bucket, "", {"x-amz-bucket-object-lock-enabled": "true"})
    credentials = create_credentials(minio)
    report, counts = import_keys(minio, sys.argv[3]), collections.Counter()
    assert not {k["outcome"] for k in import_keys(minio, sys.argv[3]).values()} & {"created", "updated"}, "a second run changes keys"
    for name, (secret, user) in credentials.items():
        keys = {b: rng.sample(["top.txt", "shared/%s.bin" % name, "home/%s/a.txt" % user, "home/other/" + name], 2) for b in BUCKETS}
        before, after = (probe_all(server, (name, secret), user, keys) for server in (minio, ringbin))
        for probe, (allowed, actions, remark) in before.items():
            if allowed == after[probe][0]:
                verdict = "allowed by both" if allowed else "denied by both"
            elif allowed and name not in UNRESTRICTED and is_reported(report[name], actions, remark):
                verdict = "lost and reported"
            else:
                verdict = "lost silently" if allowed else "gained"
                print(verdict + ":", name, probe)
            counts[verdict] += 1
    print("users of MinIO, seed %d: %d credentials, %d probes on each server: %s" % (SEED, len(credentials), sum(counts.values()), ", ".join(
        "%d %s" % (counts[v], v) for v in ("allowed by both", "denied by both", "lost and reported", "lost silently", "gained"))))
    sys.exit(counts["gained"] + counts["lost silently"] > 0 or counts["allowed by both"] <= counts["lost and reported"])


main()
