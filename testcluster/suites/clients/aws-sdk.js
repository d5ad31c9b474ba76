// The AWS SDK for JavaScript, with its defaults. Each test writes through one node and reads through another.
const assert = require("node:assert/strict");
const { createHash, randomBytes } = require("node:crypto");
const { Readable } = require("node:stream");
const { test } = require("node:test");
const { S3, PutObjectCommand, GetObjectCommand } = require("@aws-sdk/client-s3");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");

const [one, other] = process.env.SUITES_ADDRESSES.split(" ").map((address) => new S3({ endpoint: `http://${address}`, forcePathStyle: true }));
const MiB = 1 << 20;

let buckets = 0;
function withBucket(name, run, options = {}) {
  test(name, async () => {
    const Bucket = `aws-sdk-${++buckets}`;
    await one.createBucket({ Bucket, ...options });
    await run(Bucket);
  });
}

const read = async (Bucket, Key) => Buffer.from(await (await other.getObject({ Bucket, Key })).Body.transformToByteArray());
const keys = async (Bucket) => ((await other.listObjectsV2({ Bucket })).Contents ?? []).map((o) => o.Key);

withBucket("objects keep their keys, headers and tags", async (Bucket) => {
  for (const Key of ["plain.txt", "a b+c/ü&=?.txt", "100%/#"]) {
    await one.putObject({ Bucket, Key, Body: Key, ContentType: "text/plain; charset=utf-8", Metadata: { owner: "ann" }, Tagging: "a=b%20c" });
    const head = await other.headObject({ Bucket, Key });
    assert.deepEqual([head.ContentType, head.Metadata], ["text/plain; charset=utf-8", { owner: "ann" }]);
    assert.deepEqual((await other.getObjectTagging({ Bucket, Key })).TagSet, [{ Key: "a", Value: "b c" }]);
    assert.equal(String(await read(Bucket, Key)), Key);
  }
});

withBucket("a stream with a trailing checksum", async (Bucket) => {
  const chunks = [randomBytes(MiB), randomBytes(MiB), randomBytes(7)];
  const whole = Buffer.concat(chunks);
  await one.putObject({ Bucket, Key: "k", Body: Readable.from(chunks), ContentLength: whole.length });
  assert.ok(whole.equals(await read(Bucket, "k")));
});

withBucket("a multipart upload with a copied part", async (Bucket) => {
  const first = randomBytes(5 * MiB);
  await one.putObject({ Bucket, Key: "tail", Body: "the end" });
  const upload = { Bucket, Key: "k", UploadId: (await one.createMultipartUpload({ Bucket, Key: "k" })).UploadId };
  const sent = await other.uploadPart({ ...upload, PartNumber: 1, Body: first });
  const copied = await one.uploadPartCopy({ ...upload, PartNumber: 2, CopySource: `${Bucket}/tail` });
  const Parts = [{ PartNumber: 1, ETag: sent.ETag }, { PartNumber: 2, ETag: copied.CopyPartResult.ETag }];
  await one.completeMultipartUpload({ ...upload, MultipartUpload: { Parts }, IfNoneMatch: "*" });
  assert.ok(Buffer.concat([first, Buffer.from("the end")]).equals(await read(Bucket, "k")));
});

withBucket("deleteObjects takes the entries of a listing, and keeps an object that has changed since", async (Bucket) => {
  for (const Key of ["a", "b", "changed"]) await one.putObject({ Bucket, Key, Body: Key });
  const { Contents } = await other.listObjectsV2({ Bucket });
  await one.putObject({ Bucket, Key: "changed", Body: "new content" });
  const Objects = Contents.map((o) => ({ ...o, LastModifiedTime: o.LastModified }));
  const { Errors } = await one.deleteObjects({ Bucket, Delete: { Objects } });
  assert.deepEqual(Errors.map((e) => [e.Key, e.Code]), [["changed", "PreconditionFailed"]]);
  assert.deepEqual(await keys(Bucket), ["changed"]);
});

withBucket("deleteObjects takes the entries of a listing of versions", async (Bucket) => {
  await one.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
  for (const Body of ["one", "three"]) await one.putObject({ Bucket, Key: "k", Body });
  await one.deleteObject({ Bucket, Key: "k" });
  const { Versions, DeleteMarkers } = await other.listObjectVersions({ Bucket });
  assert.equal((await one.deleteObjects({ Bucket, Delete: { Objects: [...Versions, ...DeleteMarkers] } })).Errors, undefined);
  await other.deleteBucket({ Bucket });
});

withBucket("conditional writes, copies and deletes", async (Bucket) => {
  const k = { Bucket, Key: "k" };
  const failed = { name: "PreconditionFailed" };
  const { ETag } = await one.putObject({ ...k, Body: "1", IfNoneMatch: "*" });
  await assert.rejects(other.putObject({ ...k, Body: "2", IfNoneMatch: "*" }), failed);
  await other.putObject({ ...k, Body: "22", IfMatch: ETag });
  await assert.rejects(one.copyObject({ Bucket, Key: "copy", CopySource: `${Bucket}/k`, CopySourceIfMatch: ETag }), failed);
  await assert.rejects(one.deleteObject({ ...k, IfMatchSize: 1 }), failed);
  await one.deleteObject({ ...k, IfMatchSize: 2, IfMatchLastModifiedTime: (await other.headObject(k)).LastModified });
  assert.deepEqual(await keys(Bucket), []);
});

withBucket("presigned URLs, with the default checksum and with a chosen one", async (Bucket) => {
  const put = async (input, body) => (await fetch(await getSignedUrl(one, new PutObjectCommand({ Bucket, Key: "k", ...input })), { method: "PUT", body })).status;
  const ChecksumSHA256 = createHash("sha256").update("promised").digest("base64");
  assert.deepEqual([await put({}, "any"), await put({ ChecksumSHA256 }, "promised"), await put({ ChecksumSHA256 }, "other")], [200, 200, 400]);
  assert.equal(await (await fetch(await getSignedUrl(other, new GetObjectCommand({ Bucket, Key: "k" })))).text(), "promised");
});

withBucket("a copy names its source's version and its own expiry", async (Bucket) => {
  const Rules = [{ ID: "month", Status: "Enabled", Filter: { Tag: { Key: "keep", Value: "no" } }, Expiration: { Days: 30 } }];
  await one.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
  await one.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules } });
  assert.deepEqual((await other.getBucketLifecycleConfiguration({ Bucket })).Rules, Rules);
  const { VersionId } = await one.putObject({ Bucket, Key: "k", Body: "1", Tagging: "keep=no" });
  const copy = await other.copyObject({ Bucket, Key: "copy", CopySource: `${Bucket}/k` });
  assert.equal(copy.CopySourceVersionId, VersionId);
  assert.match(copy.Expiration, /rule-id="month"/);
});

withBucket("refusals reach the program with their reasons", async (Bucket) => {
  const k = { Bucket, Key: "k" };
  await one.putObject({ ...k, Body: "1,2", ObjectLockLegalHoldStatus: "ON" });
  await assert.rejects(other.putObjectLegalHold({ ...k, LegalHold: { Status: "OFF" } }), { name: "AccessDenied", message: /scope bypass/ });
  const query = { Expression: "select * from s3object", ExpressionType: "SQL", InputSerialization: { CSV: {} }, OutputSerialization: { CSV: {} } };
  await assert.rejects(other.selectObjectContent({ ...k, ...query }), { name: "NotImplemented", message: /S3 Select/ });
}, { ObjectLockEnabledForBucket: true });
