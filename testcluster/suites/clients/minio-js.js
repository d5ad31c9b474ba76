// MinIO's JavaScript client, with its defaults. Each test writes through one node and reads through another.
const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { Readable } = require("node:stream");
const { buffer, text } = require("node:stream/consumers");
const { test } = require("node:test");
const { Client } = require("minio");

const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, SUITES_ADDRESSES } = process.env;
const MiB = 1 << 20;
const [one, other] = SUITES_ADDRESSES.split(" ").map((address) => {
  const [endPoint, port] = address.split(":");
  return new Client({ endPoint, port: Number(port), useSSL: false, accessKey, secretKey, partSize: 5 * MiB });
});

let buckets = 0;
function withBucket(name, run, options) {
  test(name, async () => {
    const bucket = `minio-js-${++buckets}`;
    await one.makeBucket(bucket, "us-east-1", options);
    await run(bucket);
  });
}

const read = async (bucket, key) => text(await other.getObject(bucket, key));

withBucket("objects are stored, copied, listed and removed", async (bucket) => {
  const key = "a b+c/ü.txt";
  await one.putObject(bucket, key, "hello", 5, { "Content-Type": "text/plain", Owner: "ann" });
  assert.deepEqual((await other.statObject(bucket, key)).metaData, { "content-type": "text/plain", owner: "ann" });
  assert.equal(await text(await other.getPartialObject(bucket, key, 1, 3)), "ell");
  await one.copyObject(bucket, "copy", `/${bucket}/${key}`);
  for (const listing of [other.listObjects(bucket, "", true), other.listObjectsV2(bucket, "", true)]) {
    assert.deepEqual((await listing.toArray()).map((o) => o.name), [key, "copy"]);
  }
  await one.removeObjects(bucket, [key, "copy"]);
  await other.removeBucket(bucket);
  assert.equal(await one.bucketExists(bucket), false);
});

withBucket("a stream of unknown length", async (bucket) => {
  const whole = randomBytes(11 * MiB);
  await one.putObject(bucket, "k", Readable.from([whole]));
  assert.ok(whole.equals(await buffer(await other.getObject(bucket, "k"))));
});

withBucket("tags of buckets and objects", async (bucket) => {
  await one.setBucketTagging(bucket, { team: "blue", site: "north" });
  assert.deepEqual(Object.fromEntries((await other.getBucketTagging(bucket)).map((t) => [t.Key, t.Value])), { team: "blue", site: "north" });
  await one.removeBucketTagging(bucket);
  await one.putObject(bucket, "k", "x");
  await one.setObjectTagging(bucket, "k", { keep: "no" });
  assert.deepEqual([await other.getObjectTagging(bucket, "k")].flat(), [{ Key: "keep", Value: "no" }]);
  await one.removeObjectTagging(bucket, "k");
});

withBucket("lifecycle rules with and without a filter", async (bucket) => {
  const Rule = [
    { ID: "all", Status: "Enabled", Expiration: { Days: 30 } },
    { ID: "logs", Status: "Enabled", Filter: { Prefix: "logs/" }, NoncurrentVersionExpiration: { NewerNoncurrentVersions: 2 } },
  ];
  await one.setBucketLifecycle(bucket, { Rule });
  assert.deepEqual(await other.getBucketLifecycle(bucket), { Rule });
  await one.removeBucketLifecycle(bucket);
});

withBucket("presigned URLs and forms", async (bucket) => {
  assert.equal((await fetch(await one.presignedPutObject(bucket, "put"), { method: "PUT", body: "by URL" })).status, 200);
  assert.equal(await (await fetch(await other.presignedGetObject(bucket, "put"))).text(), "by URL");
  const policy = one.newPostPolicy();
  policy.setBucket(bucket);
  policy.setKey("posted");
  policy.setExpires(new Date(Date.now() + 3600e3));
  const { postURL, formData } = await one.presignedPostPolicy(policy);
  const body = new FormData();
  for (const [name, value] of Object.entries(formData)) body.append(name, value);
  body.append("file", new Blob(["by form"]));
  assert.equal((await fetch(postURL, { method: "POST", body })).status, 204);
  assert.equal(await read(bucket, "posted"), "by form");
});

withBucket("a policy makes objects public", async (bucket) => {
  const policy = { Version: "2012-10-17", Statement: [{ Effect: "Allow", Principal: { AWS: ["*"] }, Action: ["s3:GetObject"], Resource: [`arn:aws:s3:::${bucket}/*`] }] };
  await one.putObject(bucket, "k", "public");
  await one.setBucketPolicy(bucket, JSON.stringify(policy));
  assert.deepEqual(JSON.parse(await other.getBucketPolicy(bucket)), policy);
  assert.equal(await (await fetch(`http://${other.host}:${other.port}/${bucket}/k`)).text(), "public");
});

withBucket("versions and locks", async (bucket) => {
  assert.equal((await other.getBucketVersioning(bucket)).Status, "Enabled");
  await one.setObjectLockConfig(bucket, { mode: "GOVERNANCE", unit: "Days", validity: 1 });
  assert.equal((await other.getObjectLockConfig(bucket)).validity, 1);
  const { versionId } = await one.putObject(bucket, "k", "old");
  await one.putObject(bucket, "k", "new");
  assert.equal((await other.getObjectRetention(bucket, "k", { versionId })).mode, "GOVERNANCE");
  await assert.rejects(other.removeObject(bucket, "k", { versionId, governanceBypass: true }), { code: "AccessDenied", message: /scope bypass/ });
  assert.equal(await text(await other.getObject(bucket, "k", { versionId })), "old");
}, { ObjectLocking: true });
