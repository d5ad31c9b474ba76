openapi: 3.0.3
info:
  title: The HashBin API, as ringbin serves it
  version: "1.0.0"
  description: >-
    Content by its 256t content identifier (CID), API keys and a prepaid balance. Any node serves any
    request. A 2xx response to a write means that a quorum has committed it and stored its content durably.
    Clients must ignore unknown fields. /openapi/admin.yaml describes the admin API.
    Every response has the headers X-Request-Id and X-Node, the ID of the node that responded.
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
servers:
  - url: /
tags:
  - name: keys
  - name: money
  - name: content
  - name: buckets
  - name: undo
  - name: moving
paths:
  /api/auth/session:
    get:
      operationId: getSession
      tags: [keys]
      summary: "Identify the caller"
      security: [{bearer: []}, {apiKey: []}]
      responses:
        "200":
          description: The account
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/apikeys:
    get:
      operationId: listKeys
      tags: [keys]
      summary: The account's API keys, newest first
      security: [{bearer: []}, {apiKey: []}]
      responses:
        "200":
          description: The keys, without their secrets
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Keys'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createKey
      tags: [keys]
      summary: "Create an API key"
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyWish'}
      responses:
        "200":
          description: "The new key. Its secret is returned only once"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewKey'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/apikeys/{id}:
    delete:
      operationId: revokeKey
      tags: [keys]
      summary: Revoke an API key (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/id'
      responses:
        "200":
          description: "The key is revoked. The request is idempotent"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RevokedKey'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/credentials:
    get:
      operationId: listCredentials
      tags: [keys]
      summary: "List the account's active credentials"
      description: >-
        Keys and tokens of all APIs, each followed by its open sessions. Revoked and expired ones are omitted.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of the list, without secrets
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Credentials'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createCredential
      tags: [keys]
      summary: Create a key of any kind for the account (extension)
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CredentialWish'}
      responses:
        "200":
          description: The key, which is shown only once
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewKeyOfAnyAPI'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/s3keys/{id}/policy:
    get:
      operationId: getKeyPolicy
      tags: [keys]
      summary: Show the policy of an S3 key
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/credentialId'
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: putKeyPolicy
      tags: [keys]
      summary: Replace the policy of an S3 key
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/credentialId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PolicyWish'}
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteKeyPolicy
      tags: [keys]
      summary: Remove the policy of an S3 key
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/credentialId'
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}/policy:
    get:
      operationId: getBucketPolicy
      tags: [keys]
      summary: Show the policy of a bucket
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: putBucketPolicy
      tags: [keys]
      summary: Replace the policy of a bucket
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PolicyWish'}
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteBucketPolicy
      tags: [keys]
      summary: Remove the policy of a bucket
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The policy as it is now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/explain:
    get:
      operationId: explainAccess
      tags: [keys]
      summary: Decide a request to S3 without carrying it out
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - {name: action, in: query, schema: {type: string}, description: "Required, as policies name it"}
        - {name: resource, in: query, schema: {type: string}, description: "BUCKET, BUCKET/KEY or BUCKET/PREFIX"}
        - {name: access_key, in: query, schema: {type: string}, description: "Default: an anonymous client"}
        - {name: from, in: query, schema: {type: string}, description: "The IP address of the client"}
        - {name: tls, in: query, schema: {type: string}, description: "Default: true"}
        - {name: referrer, in: query, schema: {type: string}, description: "The Referer header"}
        - {name: delimiter, in: query, schema: {type: string}, description: "Of a listing"}
      responses:
        "200":
          description: The decision with its reasons
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Explanation'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/temporary-credentials:
    post:
      operationId: issueTemporaryCredentials
      tags: [keys]
      summary: Obtain S3 credentials that last seven days and end with this key
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TemporaryWish'}
      responses:
        "200":
          description: The credentials
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TemporaryCredentials'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/credentials/{id}/scopes:
    post:
      operationId: grantScopes
      tags: [keys]
      summary: Add the scope lock or publish to an S3 key, which keeps its secret
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/credentialId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ScopesWish'}
      responses:
        "200":
          description: The key with all of its scopes
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Credential'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/credentials/{id}:
    delete:
      operationId: revokeCredential
      tags: [keys]
      summary: "Revoke a key, token or session of any API"
      description: >-
        Keys and tokens that were created with it stay valid, unless with_created is true. The response lists them.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/credentialId'
        - $ref: '#/components/parameters/withCreated'
      responses:
        "200":
          description: "The key is revoked. The request is idempotent"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Revocation'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/auth/s3keys:
    post:
      operationId: createS3Key
      tags: [keys]
      summary: "Create an S3 access key for the account (extension)"
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/S3KeyWish'}
      responses:
        "200":
          description: "The access key id and the secret, which is returned only once"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewKeyOfAnyAPI'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/quota:
    get:
      operationId: getQuota
      tags: [moving]
      summary: "The account's quotas and usage (extension)"
      security: [{bearer: []}, {apiKey: []}]
      responses:
        "200":
          description: The quotas that are set
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Quotas'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/items/{kind}:
    get:
      operationId: listItems
      tags: [moving]
      summary: The account's items of one kind in the other APIs, by id (extension)
      description: A page ends after 500 items. Each version of a bin is an item, and those of one bin share a page.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/kind'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of items
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedItems'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/items/{kind}/{id}:
    get:
      operationId: readItem
      tags: [moving]
      summary: "Download one of the account's items without counting a view (extension)"
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/kind'
        - $ref: '#/components/parameters/id'
        - {name: version, in: query, description: "The version of a bin; 0 is its base record", schema: {type: integer, minimum: 0, default: 0}}
      responses:
        "200":
          description: The bytes
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets:
    get:
      operationId: listBuckets
      tags: [buckets]
      summary: List the account's S3 buckets with their sizes (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - {name: shared, in: query, description: "true: include the buckets of which the account is a member", schema: {type: boolean, default: false}}
        - {name: details, in: query, description: "true: include the quota and state of each bucket", schema: {type: boolean, default: false}}
      responses:
        "200":
          description: All buckets of the account, sorted by name
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ObjectBuckets'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createBucket
      tags: [buckets]
      summary: Create a private S3 bucket (extension)
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewBucket'}
      responses:
        "201":
          description: The bucket
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BucketDetails'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}:
    get:
      operationId: getBucket
      tags: [buckets]
      summary: Show a bucket with its quota and state (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The bucket
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BucketDetails'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: setBucketQuota
      tags: [buckets]
      summary: Set the quota of a bucket, unless the operator has set it (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BucketPatch'}
      responses:
        "200":
          description: The bucket
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BucketDetails'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteBucket
      tags: [buckets]
      summary: Delete an empty bucket (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The bucket is deleted
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DeletedBucket'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}/versioning:
    put:
      operationId: setBucketVersioning
      tags: [buckets]
      summary: Enable or suspend the versioning of a bucket (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BucketVersioning'}
      responses:
        "200":
          description: The new state
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BucketVersioning'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}/undo:
    put:
      operationId: setBucketUndo
      tags: [undo]
      summary: Turn undo on or off for a bucket; turning it off makes the earlier changes final (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BucketUndo'}
      responses:
        "200":
          description: The new state
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BucketUndo'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/undo:
    get:
      operationId: listChanges
      tags: [undo]
      summary: List recent deletions and overwrites (extension)
      description: >-
        A change is all that one key has deleted and overwritten in one place, without a pause of 10 to 20 seconds. It stays listed after it is
        undone. For a single name, each deletion and overwrite is listed separately. An import into a versioned bucket is not listed, and neither is
        an upload that changes nothing.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - {name: place, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: bucket, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: prefix, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: name, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: since, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: until, in: query, description: As in UndoSelection, schema: {type: string}}
        - {name: by, in: query, description: As in UndoSelection, schema: {type: string}}
      responses:
        "200":
          description: About 50 changes, the newest first
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Changes'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: undoChanges
      tags: [undo]
      summary: Restore the next names that the selected changes have displaced; send "next" until it is null (extension)
      description: >-
        A name that was written again after the change is skipped as newer work. So is an upload that was deleted and then uploaded again with an
        earlier expiry, for which replace_newer restores the paid time. A name whose version at the time of since was deleted by its ID is skipped
        too. If since is more than the grace period ago, what earlier undos have replaced is omitted, so that a repeated request never brings a
        mistake back.


        An item returns with its open abuse reports. If a bucket returns under another name, its Deny statements are rewritten for that name, and a
        name that the Deny in a key's own policy would not cover is refused.
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UndoRequest'}
      responses:
        "200":
          description: What this step has done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UndoStep'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/undo/forget:
    post:
      operationId: forgetChanges
      tags: [undo]
      summary: Make the selected changes final (extension)
      security: [{bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UndoSelection'}
      responses:
        "200":
          description: The changes are final
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Forgotten'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/balance:
    get:
      operationId: getBalance
      tags: [money]
      summary: The balance
      security: [{bearer: []}, {apiKey: []}]
      responses:
        "200":
          description: The balance
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Balance'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/balance/history:
    get:
      operationId: listHistory
      tags: [money]
      summary: Ledger entries, newest first (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of entries
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/payments/calculate:
    get:
      operationId: calculatePriceByQuery
      tags: [money]
      summary: The price of an upload (extension)
      security: []
      parameters:
        - $ref: '#/components/parameters/size_bytes'
        - $ref: '#/components/parameters/retention_months'
        - $ref: '#/components/parameters/retention_days'
      responses:
        "200":
          description: The price
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Price'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: calculatePrice
      tags: [money]
      summary: The price of an upload (extension)
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PriceWish'}
      responses:
        "200":
          description: The price
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Price'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/content:
    post:
      operationId: upload
      tags: [content]
      summary: Upload content
      description: >-
        In the documented form the body is raw, Content-Type is application/octet-stream, and X-Content-Hash and X-Retention-Days are required. The
        second form has retention_months in the query or is a multipart form. While the setting hashbin.plain_uploads is on, a body with neither
        X-Content-Hash nor X-Retention-Days is one of the second form, too, and is kept for one month. A form is kept for one month unless it names a
        period. Its other files are not stored, and the response header X-Ignored-Files names them.


        The second form can declare a Content-Type with a charset. If the type is missing or generic, the node detects it from the content. To correct
        it, upload the content again with the right type.


        A filename is a relative path in UTF-8, without . or .. components. An empty upload whose name ends in / represents an empty directory. Each
        additional name counts as one item toward the quota, and a name longer than 512 bytes as one more. The names of an upload disappear with it.
        Uploading expired content again does not bring back its other names.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/contentHash'
        - $ref: '#/components/parameters/retentionDays'
        - $ref: '#/components/parameters/retentionMonthsQuery'
        - $ref: '#/components/parameters/costMaxQuery'
        - $ref: '#/components/parameters/filename'
        - $ref: '#/components/parameters/reuse'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        description: Required, unless reuse is set
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
          multipart/form-data:
            schema:
              type: object
              required: [content]
              properties:
                content: {type: string, format: binary}
                retention_months: {type: string}
                retention_days: {type: string, description: "Rounded up to whole months. It counts only without retention_months and X-Retention-Days, and can also be named days, or be in the query"}
                max_cost_cents: {type: string}
          "*/*":
            schema: {type: string, format: binary}
      responses:
        "200":
          description: Stored and charged
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: '#/components/schemas/Upload'}
                  - {$ref: '#/components/schemas/UploadSecondForm'}
        "201":
          description: "Stored and charged as a new reference (second form only)"
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UploadSecondForm'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "402":
          $ref: '#/components/responses/PaymentRequired'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "507":
          $ref: '#/components/responses/NoRoom'
    get:
      operationId: listContent
      tags: [content]
      summary: The caller's own live references, newest first (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of references
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Items'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/uploads:
    post:
      operationId: beginResumableUpload
      tags: [content]
      summary: Begin a resumable upload with tus 1.0 (extension)
      description: >-
        Checks the size, the price, the quota and the disk space. X-Content-Hash is optional. An empty upload is finished immediately. The disks must
        be able to hold the content twice. "ringbin put" and the Go client send a single request instead after any 507. A new "ringbin put" deletes
        the interrupted uploads of its content and, with a full-access key, of its name.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/tusResumable'
        - $ref: '#/components/parameters/uploadLength'
        - $ref: '#/components/parameters/uploadMetadata'
        - $ref: '#/components/parameters/contentHash'
        - $ref: '#/components/parameters/uploadRetentionDays'
        - $ref: '#/components/parameters/costMaxQuery'
        - $ref: '#/components/parameters/filename'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        "201":
          description: The upload has begun
          headers:
            Location: {$ref: '#/components/headers/Location'}
            Upload-Offset: {$ref: '#/components/headers/Upload-Offset'}
            Upload-Expires: {$ref: '#/components/headers/Upload-Expires'}
            X-Content-Hash: {$ref: '#/components/headers/X-Content-Hash'}
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResumableUpload'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "402":
          $ref: '#/components/responses/PaymentRequired'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "507":
          $ref: '#/components/responses/NoRoom'
    get:
      operationId: listResumableUploads
      tags: [content]
      summary: The caller's unfinished uploads (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/announcedCid'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of uploads
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResumableUploads'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/uploads/{id}:
    get:
      operationId: getResumableUpload
      tags: [content]
      summary: The offset of a resumable upload, and its result once it is finished (extension)
      description: HEAD returns the same headers.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/id'
      responses:
        "200":
          description: The upload
          headers:
            Upload-Offset: {$ref: '#/components/headers/Upload-Offset'}
            Upload-Expires: {$ref: '#/components/headers/Upload-Expires'}
            X-Content-Hash: {$ref: '#/components/headers/X-Content-Hash'}
            Upload-Length: {$ref: '#/components/headers/Upload-Length'}
            Upload-Metadata: {$ref: '#/components/headers/Upload-Metadata'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResumableUpload'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: appendToResumableUpload
      tags: [content]
      summary: Send the next bytes of a resumable upload (extension)
      description: >-
        The last byte stores the content and charges the account, once. After any failure, read the offset and continue from there. If two requests
        send the same range, one continues and the other fails with 409.


        Content that differs from X-Content-Hash gives 400 hash_mismatch, and a price that has risen gives 409 max_cost_exceeded, unless
        max_cost_cents allows it. In both cases the upload is deleted, and nothing is charged. If the balance or the quota runs out (402 or 507), the
        upload can continue later.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/tusResumable'
        - $ref: '#/components/parameters/uploadOffset'
      requestBody:
        required: true
        content:
          application/offset+octet-stream:
            schema: {type: string, format: binary}
      responses:
        "204":
          description: The bytes are stored
          headers:
            Upload-Offset: {$ref: '#/components/headers/Upload-Offset'}
            Upload-Expires: {$ref: '#/components/headers/Upload-Expires'}
            X-Content-Hash: {$ref: '#/components/headers/X-Content-Hash'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "402":
          $ref: '#/components/responses/PaymentRequired'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "413":
          $ref: '#/components/responses/TooLarge'
        "415":
          $ref: '#/components/responses/WrongMediaType'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "507":
          $ref: '#/components/responses/NoRoom'
    post:
      operationId: overrideResumableUploadMethod
      tags: [content]
      summary: PATCH or DELETE, for a client that cannot send these methods (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/tusResumable'
        - $ref: '#/components/parameters/methodOverride'
        - $ref: '#/components/parameters/uploadOffsetOfOverride'
      requestBody:
        required: false
        content:
          application/offset+octet-stream:
            schema: {type: string, format: binary}
      responses:
        "204":
          description: As for that method
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "402":
          $ref: '#/components/responses/PaymentRequired'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "413":
          $ref: '#/components/responses/TooLarge'
        "415":
          $ref: '#/components/responses/WrongMediaType'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "507":
          $ref: '#/components/responses/NoRoom'
    delete:
      operationId: abortResumableUpload
      tags: [content]
      summary: Delete an unfinished upload (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/id'
      responses:
        "204":
          description: The upload is deleted, and its quota is free
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/files:
    get:
      operationId: listFiles
      tags: [content]
      summary: The caller's own live references, once for each filename, in the order of the filenames (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/filenamePrefix'
        - $ref: '#/components/parameters/includeExpired'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of references
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Items'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/expiring:
    get:
      operationId: listExpiring
      tags: [content]
      summary: "The caller's own uploads, the earliest expiry first (extension)"
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/includeExpired'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of uploads
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Items'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/user/uploads:
    get:
      operationId: listUploads
      tags: [content]
      summary: The caller's own uploads, newest first, in the form of HashBin's deployed service (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/sort'
      responses:
        "200":
          description: A page of uploads
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Uploads'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/content/{cid}:
    get:
      operationId: getContent
      tags: [content]
      summary: The content
      description: >-
        If several accounts have uploaded the content, its type is that of the oldest remaining upload.
      security: []
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/download'
        - $ref: '#/components/parameters/saveAs'
        - $ref: '#/components/parameters/range'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifRange'
      responses:
        "200":
          description: The content
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            "*/*":
              schema: {type: string, format: binary}
        "206":
          description: A part of the content, or several as multipart/byteranges
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            "*/*":
              schema: {type: string, format: binary}
        "304":
          description: "Not modified"
        "400":
          $ref: '#/components/responses/BadRequest'
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "416":
          $ref: '#/components/responses/RangeNotSatisfiable'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    head:
      operationId: headContent
      tags: [content]
      summary: The content's headers
      security: []
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/download'
        - $ref: '#/components/parameters/saveAs'
        - $ref: '#/components/parameters/range'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifRange'
      responses:
        "200":
          description: The headers of the content
        "206":
          description: The headers of a part
        "304":
          description: "Not modified"
        "400":
          $ref: '#/components/responses/BadRequest'
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "416":
          $ref: '#/components/responses/RangeNotSatisfiable'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteReference
      tags: [content]
      summary: Remove the caller's own reference (extension)
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/filenameRemoved'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        "200":
          description: Removed
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Deleted'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/content/{cid}/metadata:
    get:
      operationId: getMetadata
      tags: [content]
      summary: "Get the content's metadata"
      security: []
      parameters:
        - $ref: '#/components/parameters/cid'
      responses:
        "200":
          description: The earliest upload and the latest expiry of its live references
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Item'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/content/{cid}/exists:
    get:
      operationId: exists
      tags: [content]
      summary: Whether the content can be read
      security: []
      parameters:
        - $ref: '#/components/parameters/cid'
      responses:
        "200":
          description: True for live and for all inline content
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Existence'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/content/{cid}/extend:
    post:
      operationId: extend
      tags: [content]
      summary: "Extend the retention of the caller's upload (extension)"
      description: >-
        max_cost_cents and if_expires can be in the body or the query.


        An expired upload can be extended while its bytes exist. It gets its filenames and content type back, needs room in the quota, and the new
        days begin now. If the bytes are gone, the request fails with 404, or with 503 and the reason content_lost, and charges nothing. Content that
        was deleted or taken down cannot be extended.


        If the cluster has lost the content of an upload that has not expired, the request also fails with content_lost. The upload is then kept for
        free, even past its expiry, and lists show kept_while_lost. When a copy returns, the upload has at least 30 days left, in which the extension
        can be repeated.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/costMaxQuery'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ExtendWish'}
      responses:
        "200":
          description: "Extended and charged"
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Extended'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "402":
          $ref: '#/components/responses/PaymentRequired'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "507":
          $ref: '#/components/responses/NoRoom'
  /api/content/{cid}/renewal:
    get:
      operationId: getRenewal
      tags: [content]
      summary: "The caller's upload with its renewal, even if it has just expired (extension)"
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
      responses:
        "200":
          description: The upload
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Item'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: chooseRenewal
      tags: [content]
      summary: "Renew the caller's upload from the balance, a day before each expiry (extension)"
      description: >-
        Each renewal is one cid_extension in the ledger, at that day's price. Extending the upload or uploading it again moves the next renewal with
        the expiry.


        If the cluster was off or its clocks jumped ahead, the upload is served past its expiry. Once the cluster trusts the date, it charges one
        period, which begins then. After a restore to an earlier time, revoked renewals stay off, and an upload that was deleted after that time
        returns with its renewal.


        Nothing is charged while the content is lost or the account is disabled. The upload then expires but stays stored, and is renewed when a copy
        returns or the account is enabled. An expired upload is not renewed while the quota is full. Content that is taken down is renewed only if the
        operator allows it again before it is erased.
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RenewalWish'}
      responses:
        "200":
          description: The upload
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Item'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: revokeRenewal
      tags: [content]
      summary: "Stop renewing the caller's upload (extension)"
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        "200":
          description: The upload
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Item'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /{file}:
    get:
      operationId: getContentAtRoot
      tags: [content]
      summary: The content, as {cid} or {cid}.{ext}
      description: "The extension only determines the Content-Type."
      security: []
      parameters:
        - $ref: '#/components/parameters/file'
        - $ref: '#/components/parameters/download'
        - $ref: '#/components/parameters/saveAs'
        - $ref: '#/components/parameters/range'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifRange'
      responses:
        "200":
          description: The content
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            "*/*":
              schema: {type: string, format: binary}
        "206":
          description: A part of the content, or several as multipart/byteranges
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            "*/*":
              schema: {type: string, format: binary}
        "304":
          description: "Not modified"
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "416":
          $ref: '#/components/responses/RangeNotSatisfiable'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    head:
      operationId: headContentAtRoot
      tags: [content]
      summary: The content's headers
      security: []
      parameters:
        - $ref: '#/components/parameters/file'
        - $ref: '#/components/parameters/download'
        - $ref: '#/components/parameters/saveAs'
        - $ref: '#/components/parameters/range'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifRange'
      responses:
        "200":
          description: The headers of the content
        "206":
          description: The headers of a part
        "304":
          description: "Not modified"
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/PreconditionFailed'
        "416":
          $ref: '#/components/responses/RangeNotSatisfiable'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}/members:
    get:
      operationId: getBucketMembers
      tags: [buckets]
      summary: List who has access to a bucket
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The owner, the members and the accounts in the policy
          content:
            application/json:
              schema: {$ref: '#/components/schemas/People'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: changeBucketMembers
      tags: [buckets]
      summary: Add, change and remove members in one step
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MembersWish'}
      responses:
        "200":
          description: Who has access now
          content:
            application/json:
              schema: {$ref: '#/components/schemas/People'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/buckets/{name}/membership:
    delete:
      operationId: leaveBucket
      tags: [buckets]
      summary: Leave another account's bucket
      security: [{bearer: []}, {apiKey: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      responses:
        "200":
          description: The account is no longer a member
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Departure'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: "A full-access key. POST /api/content and /api/uploads also accept an upload-only key, to which the balance reads 0. The scheme ApiKey is accepted as an alias of Bearer"}
    apiKey: {type: apiKey, in: header, name: X-API-Key}
  headers:
    Retry-After: {description: Whole seconds, schema: {type: integer, minimum: 0}}
    Idempotency-Replayed: {description: "The response is replayed from an earlier request with the same Idempotency-Key", schema: {type: string, enum: ["true"]}}
    ETag: {description: "The CID in quotes, strong", required: true, schema: {type: string}}
    Accept-Ranges: {required: true, schema: {type: string, enum: [bytes]}}
    Cache-Control: {required: true, schema: {type: string}}
    WWW-Authenticate: {required: true, schema: {type: string}}
    Content-Range: {required: true, schema: {type: string}}
    Location: {description: "The path of the upload, on any node", required: true, schema: {type: string}}
    Upload-Offset: {description: "The bytes that the cluster has. It equals the length only if the content is stored and charged", required: true, schema: {type: integer, format: int64}}
    Upload-Length: {required: true, schema: {type: integer, format: int64}}
    Upload-Metadata: {description: As sent when the upload began, schema: {type: string}}
    Upload-Expires: {description: "An HTTP date, while the upload is unfinished", schema: {type: string}}
    X-Content-Hash: {description: "The CID, once the upload is finished", schema: {type: string}}
  parameters:
    id: {name: id, in: path, required: true, schema: {type: string}}
    bucketName: {name: name, in: path, required: true, schema: {type: string}}
    credentialId: {name: id, in: path, required: true, description: An id from the list of credentials, schema: {type: string}}
    withCreated: {name: with_created, in: query, description: "true: also revoke the keys and tokens that were created with it", schema: {type: boolean, default: false}}
    kind: {name: kind, in: path, required: true, description: "paste, link, note, schema, collection or bin", schema: {type: string}}
    cid: {name: cid, in: path, required: true, description: A 256t CID, schema: {type: string}}
    file: {name: file, in: path, required: true, description: "A 256t CID, with or without an extension", schema: {type: string}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 50}}
    cursor: {name: cursor, in: query, description: "The next_cursor of the previous response, or its cursor in the list of uploads", schema: {type: string}}
    sort: {name: sort, in: query, schema: {type: string, enum: [uploaded_at_desc], default: uploaded_at_desc}}
    size_bytes: {name: size_bytes, in: query, required: true, schema: {type: integer, format: int64, minimum: 0, maximum: 281474976710655}}
    retention_months: {name: retention_months, in: query, schema: {type: integer, minimum: 1, maximum: 1216}}
    retention_days: {name: retention_days, in: query, description: Instead of retention_months, schema: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}}
    includeExpired: {name: include_expired, in: query, description: "Also list the expired uploads that can still be extended", schema: {type: boolean}}
    costMaxQuery: {name: max_cost_cents, in: query, description: "The maximum cost in cents. A more expensive request fails with 409 max_cost_exceeded", schema: {type: integer, format: int64, minimum: 0}}
    filename: {name: filename, in: query, description: "A relative path of at most 1024 bytes, which only the account sees (extension)", schema: {type: string}}
    filenameRemoved: {name: filename, in: query, description: "Removes only this filename. The reference is removed with its last filename, unless it was also uploaded without one", schema: {type: string}}
    filenamePrefix: {name: prefix, in: query, description: "Return only filenames with this prefix", schema: {type: string}}
    retentionMonthsQuery: {name: retention_months, in: query, description: Makes the request one of the second form, schema: {type: integer, minimum: 1, maximum: 1216}}
    contentHash: {name: X-Content-Hash, in: header, description: "The CID of the body; required in the documented form", schema: {type: string}}
    retentionDays: {name: X-Retention-Days, in: header, description: "Required in the documented form", schema: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}}
    idempotencyKey: {name: Idempotency-Key, in: header, description: "The same key and request are executed and charged once, for 7 days", schema: {type: string, minLength: 1, maxLength: 255}}
    reuse: {name: reuse, in: query, description: "true: the request has no body, and repeats the account's own live upload of X-Content-Hash. Without an intact one it fails with 404 content_not_found (extension)", schema: {type: boolean}}
    tusResumable: {name: Tus-Resumable, in: header, required: true, description: Must be 1.0.0, schema: {type: string}}
    uploadLength: {name: Upload-Length, in: header, required: true, description: The size of the content in bytes, schema: {type: integer, format: int64, minimum: 0}}
    uploadMetadata: {name: Upload-Metadata, in: header, description: "Keys with values in base64. filename and filetype set the name and the media type", schema: {type: string, maxLength: 4096}}
    uploadRetentionDays: {name: X-Retention-Days, in: header, required: true, schema: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}}
    uploadOffset: {name: Upload-Offset, in: header, required: true, description: "The upload's offset. Another value fails with 409 conflict", schema: {type: integer, format: int64, minimum: 0}}
    uploadOffsetOfOverride: {name: Upload-Offset, in: header, description: Required for PATCH, schema: {type: integer, format: int64, minimum: 0}}
    methodOverride: {name: X-HTTP-Method-Override, in: header, required: true, description: PATCH or DELETE, schema: {type: string}}
    announcedCid: {name: cid, in: query, description: "Only uploads that began with this X-Content-Hash; required with an upload-only key", schema: {type: string}}
    download: {name: download, in: query, description: "true: respond with Content-Disposition attachment", schema: {type: string}}
    saveAs: {name: filename, in: query, description: "The name in Content-Disposition, under which a browser saves the content (extension)", schema: {type: string}}
    range: {name: Range, in: header, schema: {type: string}}
    ifNoneMatch: {name: If-None-Match, in: header, schema: {type: string}}
    ifMatch: {name: If-Match, in: header, schema: {type: string}}
    ifRange: {name: If-Range, in: header, schema: {type: string}}
  responses:
    BadRequest:
      description: "Invalid input; details names the field"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorBadRequest'}
    Unauthenticated:
      description: "Missing or invalid credentials"
      headers:
        WWW-Authenticate: {$ref: '#/components/headers/WWW-Authenticate'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorUnauthenticated'}
    PaymentRequired:
      description: The balance does not cover the cost
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorPaymentRequired'}
    NotFound:
      description: "The resource does not exist"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorNotFound'}
    Conflict:
      description: "The request conflicts with the current state"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorConflict'}
    PreconditionFailed:
      description: "If-Match or If-None-Match failed, or Tus-Resumable is not 1.0.0"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorPreconditionFailed'}
    TooLarge:
      description: "The request exceeds a size limit"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorTooLarge'}
    WrongMediaType:
      description: "Content-Type is not application/offset+octet-stream"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorWrongMediaType'}
    RangeNotSatisfiable:
      description: "The requested range is outside the content"
      headers:
        Content-Range: {$ref: '#/components/headers/Content-Range'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorRangeNotSatisfiable'}
    Mismatch:
      description: The Idempotency-Key or reference was used for another request
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorMismatch'}
    RateLimited:
      description: Too many requests
      headers:
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        RateLimit-Limit: {description: "The size of the limit. Other responses also have these three headers if a limit applies", schema: {type: integer, format: int64}}
        RateLimit-Remaining: {description: "Requests left", schema: {type: integer, format: int64}}
        RateLimit-Reset: {description: "Seconds until the whole limit is available again", schema: {type: integer, format: int64}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorRateLimited'}
    Internal:
      description: "Internal server error"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorInternal'}
    Unavailable:
      description: "Temporarily unavailable; details.outcome says whether the request may have had an effect"
      headers:
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        X-Outcome: {description: Whether the request had an effect, schema: {type: string, enum: [none, unknown]}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorUnavailable'}
    NoRoom:
      description: "Insufficient storage; nothing was charged or stored. Without Retry-After, the quota is full and a retry will also fail"
      headers:
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        X-Outcome: {description: Whether the request had an effect, schema: {type: string, enum: [none, unknown]}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorNoRoom'}
  schemas:
    ErrorBadRequest:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [invalid_json, invalid_parameter, missing_header, invalid_header, invalid_cid, hash_mismatch, incomplete_body, missing_content, key_limit_reached]}
        details:
          type: object
    ErrorUnauthenticated:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [auth_missing, auth_invalid, auth_expired, auth_revoked, account_disabled, backups_only, payments_only]}
        details:
          type: object
    ErrorPaymentRequired:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [insufficient_balance]}
        details:
          type: object
          required: [required_cents, balance_cents, shortfall_cents]
          properties:
            required_cents: {type: integer, format: int64}
            balance_cents: {type: integer, format: int64}
            shortfall_cents: {type: integer, format: int64}
            payment_url: {type: string, description: "Where this account can add funds, if the operator has a payment page"}
    ErrorNotFound:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [content_not_found, not_found, endpoint_not_found]}
        details:
          type: object
    ErrorConflict:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [idempotency_in_progress, email_taken, account_disabled, account_uses_sso, email_unverified, email_ambiguous, no_mail_server, no_site_url, mail_failed, already_initialized, max_cost_exceeded, expiry_changed, filename_taken, deposit_spent, conflict]}
        details:
          type: object
    ErrorPreconditionFailed:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [precondition_failed]}
        details:
          type: object
    ErrorTooLarge:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [payload_too_large]}
        details:
          type: object
          required: [max_bytes]
          properties:
            max_bytes: {type: integer, format: int64}
    ErrorWrongMediaType:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [invalid_header]}
        details:
          type: object
    ErrorRangeNotSatisfiable:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [range_not_satisfiable]}
        details:
          type: object
          required: [size]
          properties:
            size: {type: integer, format: int64}
    ErrorMismatch:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [idempotency_conflict]}
        details:
          type: object
    ErrorRateLimited:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [rate_limited]}
        details:
          type: object
          required: [limit, scope, retry_after_seconds]
          properties:
            limit: {type: integer, format: int64}
            scope: {type: string, enum: [key, ip]}
            retry_after_seconds: {type: integer, format: int64}
    ErrorInternal:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [internal_error]}
        details:
          type: object
    ErrorUnavailable:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [no_leader, handed_over, outcome_unknown, not_enough_replicas, content_unavailable, overloaded, shutting_down, upgrade_unfinished]}
        details:
          type: object
          required: [outcome]
          properties:
            outcome: {type: string, enum: [none, unknown]}
    ErrorNoRoom:
      type: object
      required: [error, code, details]
      additionalProperties: false
      properties:
        error: {type: string, minLength: 1, description: "A human-readable message"}
        code: {type: string, enum: [insufficient_storage]}
        details:
          type: object
          required: [outcome]
          properties:
            outcome: {type: string, enum: [none, unknown]}
    User:
      type: object
      required: [id, email, name]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^user_'}
        email: {type: string}
        name: {type: string}
    Session:
      type: object
      required: [authenticated, user, user_id, auth_method]
      additionalProperties: false
      properties:
        authenticated: {type: boolean, enum: [true]}
        user: {$ref: '#/components/schemas/User'}
        user_id: {type: string, maxLength: 64, pattern: '^user_', description: The user's id}
        auth_method: {type: string, enum: [apikey]}
    Key:
      type: object
      required: [id, name, created, expires, lastUsed]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^key_'}
        name: {type: string}
        created: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        lastUsed: {type: string, nullable: true, description: "Accurate to the day (UTC); the time may be that of an earlier use on the same day", pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
    Keys:
      type: object
      required: [keys]
      additionalProperties: false
      properties:
        keys: {type: array, items: {$ref: '#/components/schemas/Key'}}
    NewKey:
      type: object
      required: [id, key, name, created, expires, key_id, api_key, created_at, expires_at]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^key_'}
        key: {type: string}
        name: {type: string}
        created: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        key_id: {type: string, maxLength: 64, pattern: '^key_', description: Equals id}
        api_key: {type: string, description: Equals key}
        created_at: {type: string, description: Equals created, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires_at: {type: string, description: Equals expires, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
    NewKeyOfAnyAPI:
      type: object
      required: [id, key, name, created, expires]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$'}
        key: {type: string}
        name: {type: string}
        created: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires: {type: string, nullable: true, description: "Null: never", pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
    RevokedKey:
      type: object
      required: [id, revoked]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$'}
        revoked: {type: boolean, enum: [true]}
    Credential:
      type: object
      required: [id, kind, name, scopes, token_id, created, expires, last_used, created_with]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$'}
        kind: {type: string, enum: [hashbin_key, hashbin_upload_key, paste69_key, jsonbin_master_key, jsonbin_access_key, pastewizard_token, s3_key, identity, login_link, login]}
        name: {type: string, description: Empty for logins}
        scopes: {type: array, items: {type: string}, description: "For PasteWizard tokens, JSONBin access keys and S3 keys"}
        buckets: {type: array, maxItems: 20, items: {type: string}, description: "For restricted S3 keys: BUCKET or BUCKET/PREFIX"}
        imported: {type: boolean, description: For S3 keys that come from MinIO}
        has_policy: {type: boolean, description: For S3 keys with a policy}
        collection: {type: string, description: For JSONBin access keys that reach only this collection}
        token_id: {type: integer, format: int64, minimum: 1, nullable: true, description: What PasteWizard and its logs call a token}
        created: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires: {type: string, nullable: true, description: "Null: never", pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        last_used: {type: string, nullable: true, description: "A day in UTC; null: never", pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$'}
        created_with:
          type: string
          nullable: true
          description: >-
            Id of the key that created this one, directly or in a login, or that opened this login. Null if the
            operator created it, and for keys from before version 0.2.0
    PolicyWish:
      type: object
      required: [policy]
      additionalProperties: false
      properties:
        policy: {description: "The JSON document, or a string that contains it"}
    Policy:
      type: object
      required: [policy]
      additionalProperties: false
      properties:
        policy: {type: string, nullable: true, description: "Null: none"}
        scopes: {type: array, items: {type: string}, description: "Of a key, which they restrict as well"}
        parent_policy: {type: string, description: It also restricts an imported service account}
        expiring_buckets: {type: array, items: {type: string}, description: Their lifecycle rules may delete what a key's policy protects}
        warnings: {type: array, items: {type: string}, description: What in the policy can never match a request}
    Explanation:
      type: object
      required: [allowed, reasons]
      additionalProperties: false
      properties:
        allowed: {type: boolean}
        reasons:
          type: array
          items:
            type: object
            required: [layer, text]
            additionalProperties: false
            properties:
              layer: {type: string, enum: [scopes, key policy, bucket]}
              text: {type: string}
              statement_number: {type: integer, minimum: 1}
              statement: {description: Only for those who may read the policy}
    TemporaryWish:
      type: object
      required: [scopes]
      additionalProperties: false
      properties:
        scopes: {type: array, minItems: 1, items: {type: string, enum: [read, write]}}
    TemporaryCredentials:
      type: object
      required: [id, key, token, expires]
      additionalProperties: false
      properties:
        id: {type: string, description: The access key id}
        key: {type: string, description: The secret key}
        token: {type: string, description: The session token}
        expires: {type: string}
    ScopesWish:
      type: object
      required: [scopes]
      properties:
        scopes: {type: array, minItems: 1, uniqueItems: true, items: {type: string, enum: [lock, publish]}}
    Credentials:
      type: object
      required: [credentials, next_cursor]
      additionalProperties: false
      properties:
        credentials: {type: array, items: {$ref: '#/components/schemas/Credential'}}
        next_cursor: {type: string, nullable: true}
    Quotas:
      type: object
      required: [account_id, quotas, price_cents_per_gib_month]
      additionalProperties: false
      properties:
        account_id: {type: string}
        quotas: {type: array, items: {$ref: '#/components/schemas/Quota'}}
        price_cents_per_gib_month: {type: integer, format: int64, minimum: 0}
    Quota:
      type: object
      required: [setting, free_only, bytes, used_bytes, items, used_items]
      additionalProperties: false
      properties:
        setting: {type: string, nullable: true, description: "quota_bytes or free_quota_bytes. Null: the account's own quota"}
        free_only: {type: boolean, description: Uploads that are paid for do not count}
        bytes: {type: integer, format: int64, minimum: 1}
        used_bytes: {type: integer, format: int64, minimum: 0}
        items: {type: integer, format: int64, minimum: 1}
        used_items: {type: integer, format: int64, minimum: 0}
    MovedItems:
      type: object
      required: [items, next_cursor]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/MovedItem'}}
        next_cursor: {type: string, nullable: true}
    MovedItem:
      type: object
      description: "Fields without a value are omitted"
      required: [kind, id]
      additionalProperties: false
      properties:
        kind: {type: string, enum: [paste, link, note, schema, collection, bin]}
        id: {type: string}
        version: {type: integer, minimum: 1, description: "The version of a bin; defaults to the base record"}
        name: {type: string, description: "A file name, a title, or the name in JSONBin"}
        created: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        privacy: {type: string, enum: [public, unlisted, private], description: "Defaults to private in an import"}
        cid: {type: string, description: "Describes the content"}
        uses: {type: integer, format: int64, description: Views or clicks; an import does not keep them}
        extension: {type: string, description: "Pastes only"}
        target: {type: string, description: "Short links only"}
        delete_key_sha256: {type: string, description: "Pastes and short links only"}
        code: {type: string, description: The short code of a note}
        language: {type: string}
        burn_after_read: {type: boolean}
        password_argon2id: {type: string}
        collection: {type: string, description: "Bins only"}
        schema: {type: string, description: "Collections only"}
        xl: {type: boolean}
        withheld: {type: string, description: Why the content can't be exported}
    ObjectBuckets:
      type: object
      required: [buckets]
      additionalProperties: false
      properties:
        buckets: {type: array, items: {oneOf: [{$ref: '#/components/schemas/ObjectBucket'}, {$ref: '#/components/schemas/BucketDetails'}]}}
    ObjectBucket:
      type: object
      required: [name, created, versioning, objects, bytes, old_bytes]
      additionalProperties: false
      properties:
        name: {type: string}
        created: {type: string, format: date-time}
        versioning: {type: string, enum: [never, enabled, suspended], description: Whether the bucket keeps old versions of its objects}
        objects: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0, description: "Total for all current objects"}
        old_bytes: {type: integer, format: int64, minimum: 0, description: "Total for noncurrent versions, which also count toward the quota"}
    People:
      type: object
      required: [people]
      additionalProperties: false
      properties:
        people: {type: array, items: {$ref: '#/components/schemas/Person'}}
    Person:
      type: object
      required: [who, role]
      additionalProperties: false
      properties:
        who: {type: string, description: "An email address, the id of an account, or group:NAME"}
        role: {type: string, enum: [owner, write, read, policy]}
        account_id: {type: string}
        name: {type: string}
        disabled: {type: boolean}
        group_size: {type: integer, format: int64}
        group_accounts: {type: array, items: {type: string}, description: "Up to 20, for the operator and those in the group"}
    MembersWish:
      type: object
      additionalProperties: false
      properties:
        read: {type: array, items: {type: string}}
        write: {type: array, items: {type: string}}
        remove: {type: array, items: {type: string}}
    Departure:
      type: object
      required: [remaining_access]
      additionalProperties: false
      properties:
        remaining_access: {type: array, items: {type: string}, description: The groups or the policy that still give access}
    BucketTransfer:
      type: object
      required: [from_account_id, moved_versions]
      additionalProperties: false
      properties:
        from_account_id: {type: string}
        moved_versions: {type: integer, format: int64}
    BucketDetails:
      type: object
      required: [name, created, versioning, objects, bytes, old_bytes, account_id, old_versions, incomplete_uploads, used_bytes, quota_bytes, quota_set_by_operator, public, object_lock, expiring]
      additionalProperties: false
      properties:
        name: {type: string}
        created: {type: string, format: date-time}
        versioning: {type: string, enum: [never, enabled, suspended]}
        objects: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0, description: Size of the current objects}
        old_bytes: {type: integer, format: int64, minimum: 0, description: Size of the old versions}
        account_id: {type: string, description: The owner}
        account_email: {type: string, description: Only when the operator lists or shows buckets}
        old_versions: {type: integer, format: int64, minimum: 0, description: Including delete markers}
        incomplete_uploads: {type: integer, format: int64, minimum: 0}
        used_bytes: {type: integer, format: int64, minimum: 0, description: "What counts toward the quota: objects, old versions and the parts of incomplete uploads"}
        quota_bytes: {type: integer, format: int64, minimum: 1, nullable: true}
        quota_set_by_operator: {type: boolean}
        public: {type: boolean, description: The bucket's ACL or policy allows anonymous access}
        object_lock: {type: boolean}
        expiring: {type: boolean, description: A lifecycle rule deletes objects or old versions}
        lifecycle_rules: {type: array, items: {$ref: '#/components/schemas/LifecycleRule'}, description: Only when a single bucket is read}
        public_access_block: {type: array, items: {type: string}, description: "Only when a single bucket is read: the flags that are on, such as BlockPublicAcls"}
        shared: {type: boolean, description: Only if it has members or its policy names other accounts}
        role: {type: string, enum: [read, write], description: Only for a member}
        owner_email: {type: string, description: Only for a member}
        owner_being_deleted: {type: boolean, description: "Only for a member, who will lose the bucket"}
        people: {type: array, items: {$ref: '#/components/schemas/Person'}, description: Only when the owner or the operator reads a shared bucket}
        transfer: {$ref: '#/components/schemas/BucketTransfer'}
        object_ownership: {type: string, enum: [BucketOwnerEnforced, BucketOwnerPreferred, ObjectWriter], description: Only when a single bucket is read}
    LifecycleRule:
      type: object
      required: [id, enabled]
      additionalProperties: false
      properties:
        id: {type: string}
        enabled: {type: boolean}
        prefix: {type: string}
        tags: {type: object, additionalProperties: {type: string}, description: An object must have all of them}
        size_greater_than: {type: integer, format: int64, minimum: 0}
        size_less_than: {type: integer, format: int64, minimum: 1}
        expire_days: {type: integer, format: int64, minimum: 1}
        expire_date: {type: string, format: date-time}
        noncurrent_days: {type: integer, format: int64, minimum: 1}
        noncurrent_kept: {type: integer, format: int64, minimum: 1}
        remove_delete_markers: {type: boolean}
        abort_upload_days: {type: integer, format: int64, minimum: 1}
    NewBucket:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {type: string, minLength: 3, maxLength: 63}
    BucketPatch:
      type: object
      required: [quota_bytes]
      additionalProperties: false
      properties:
        quota_bytes: {type: integer, format: int64, minimum: 0, description: 0 removes the quota}
    DeletedBucket:
      type: object
      required: [name, deleted]
      additionalProperties: false
      properties:
        name: {type: string}
        deleted: {type: boolean}
    CreatedKey:
      type: object
      required: [id, account_id, kind, name, revoked]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$'}
        account_id: {type: string, maxLength: 64, pattern: '^user_', description: "Another account's, if a token with the scope admin created it"}
        kind: {type: string, enum: [hashbin_key, hashbin_upload_key, paste69_key, jsonbin_master_key, jsonbin_access_key, pastewizard_token, s3_key, identity, login_link, login]}
        name: {type: string}
        revoked: {type: boolean, description: "false: it is still valid"}
    Revocation:
      type: object
      required: [id, revoked, created_keys, more_created_keys]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$'}
        revoked: {type: boolean, enum: [true]}
        created_keys:
          type: array
          maxItems: 100
          items: {$ref: '#/components/schemas/CreatedKey'}
          description: "Keys and tokens that were created with it, directly or indirectly, and were valid until now"
        more_created_keys: {type: boolean, description: "More valid keys remain; repeat the request to continue"}
        revoked_service_accounts:
          type: array
          items: {type: string}
          description: "Access key IDs of an imported MinIO user's service accounts, which are always revoked with it"
        buckets_to_review:
          type: array
          description: "Buckets with settings that the credential could have changed, and that stay in effect"
          items:
            type: object
            required: [name, settings]
            additionalProperties: false
            properties:
              name: {type: string}
              settings: {type: array, items: {type: string}, description: "Those of members, policy, public, cors, suspended versioning, lifecycle and events that the bucket has"}
        keys_to_review: {type: array, items: {type: string}, description: "Access key IDs of the S3 keys whose policies the credential could have changed"}
    Balance:
      type: object
      required: [balance_cents, balance_formatted, total_deposited_cents, total_spent_cents]
      additionalProperties: false
      properties:
        balance_cents: {type: integer, format: int64, minimum: 0}
        balance_formatted: {type: string}
        total_deposited_cents: {type: integer, format: int64, minimum: 0, description: "All deposits since the account was created, minus their reversals"}
        total_spent_cents: {type: integer, format: int64, minimum: 0, description: "All charges since the account was created"}
    Entry:
      type: object
      required: [id, type, amount_cents, balance_after_cents, created_at]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^txn_'}
        type: {type: string, enum: [deposit, deposit_reversal, upload_payment, cid_extension]}
        amount_cents: {type: integer, format: int64}
        balance_after_cents: {type: integer, format: int64, minimum: 0}
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        created_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
    History:
      type: object
      required: [entries, next_cursor]
      additionalProperties: false
      properties:
        entries: {type: array, items: {$ref: '#/components/schemas/Entry'}}
        next_cursor: {type: string, nullable: true}
    Price:
      type: object
      required: [size_bytes, retention_months, retention_days, cost_cents, cost_formatted]
      additionalProperties: false
      properties:
        size_bytes: {type: integer, format: int64, minimum: 0}
        retention_months: {type: integer, format: int64, minimum: 0}
        retention_days: {type: integer, format: int64, minimum: 0}
        cost_cents: {type: integer, format: int64, minimum: 0}
        cost_formatted: {type: string}
    Upload:
      type: object
      required: [cid, size, cost_cents, expiration, new_balance_cents, existing]
      additionalProperties: false
      properties:
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        size: {type: integer, format: int64, minimum: 0}
        cost_cents: {type: integer, format: int64, minimum: 0}
        expiration: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        new_balance_cents: {type: integer, format: int64, minimum: 0}
        existing: {type: boolean}
        filename: {type: string, description: Only if the filename of the request was stored}
        former_cid: {type: string, description: The content that had this filename before. It stays stored}
    ResumableUpload:
      type: object
      required: [id, length, offset, expires_at, cid, retention_days, filename, content_type, max_cost_cents]
      additionalProperties: false
      properties:
        id: {type: string}
        length: {type: integer, format: int64, minimum: 0}
        offset: {type: integer, format: int64, minimum: 0}
        expires_at: {type: string, description: "When this record expires, not the content", pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        cid: {type: string, nullable: true, description: The CID that the client announced}
        retention_days: {type: integer}
        filename: {type: string, nullable: true}
        content_type: {type: string, nullable: true}
        max_cost_cents: {type: integer, format: int64, nullable: true}
        receiving: {type: boolean, description: "Present while a request is adding bytes, and after the failure of its node"}
        result: {$ref: '#/components/schemas/Upload'}
    ResumableUploads:
      type: object
      required: [items, next_cursor]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/ResumableUpload'}}
        next_cursor: {type: string, nullable: true}
    UploadSecondForm:
      type: object
      required: [cid, size, size_bytes, cost_cents, new_balance_cents, existing, expiration, expires_at, url]
      additionalProperties: false
      properties:
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        size: {type: integer, format: int64, minimum: 0}
        size_bytes: {type: integer, format: int64, minimum: 0}
        cost_cents: {type: integer, format: int64, minimum: 0}
        new_balance_cents: {type: integer, format: int64, minimum: 0}
        existing: {type: boolean}
        expiration: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        url: {type: string, format: uri}
        filename: {type: string, description: Only if the filename of the request was stored}
        former_cid: {type: string, description: The content that had this filename before. It stays stored}
    Item:
      type: object
      required: [cid, size, uploaded, expires, status, content_type]
      additionalProperties: false
      properties:
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        size: {type: integer, format: int64, minimum: 0}
        uploaded: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        status: {type: string, enum: [active, expired], description: "expired: only with include_expired, and for the renewal of an upload"}
        content_type: {type: string}
        filename: {type: string, description: "Only in the caller's own lists. In the list of content it is the first of the upload's filenames"}
        more_filenames: {type: boolean, description: "In the list of content: the upload has further filenames, see /api/files"}
        renewal_days: {type: integer, description: "Only for the owner: the period for which the upload is renewed from the balance"}
        renewal_unpaid: {type: boolean, description: "Only for the owner: the renewal was due, and cost more than the balance"}
        kept_while_lost: {type: boolean, description: "Only for the owner: an extension found the content lost, so the upload is kept for free until a copy returns"}
    Items:
      type: object
      required: [items, next_cursor]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/Item'}}
        next_cursor: {type: string, nullable: true}
    Uploads:
      type: object
      required: [uploads, has_more, cursor]
      additionalProperties: false
      properties:
        uploads:
          type: array
          items:
            type: object
            required: [cid, size_bytes, uploaded_at, created_at, expires_at, is_inline]
            additionalProperties: false
            properties:
              cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
              size_bytes: {type: integer, format: int64, minimum: 0}
              uploaded_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
              created_at: {type: string, description: Equals uploaded_at, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
              expires_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
              is_inline: {type: boolean, description: The CID contains the content}
        has_more: {type: boolean}
        cursor: {type: string, nullable: true, description: For the next page; null on the last one}
    Existence:
      type: object
      required: [exists, cid]
      additionalProperties: false
      properties:
        exists: {type: boolean}
        cid: {type: string}
    Extended:
      type: object
      required: [cid, size, cost_cents, expiration, expires_at, days_added, months_added, new_balance_cents]
      additionalProperties: false
      properties:
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        size: {type: integer, format: int64, minimum: 0}
        cost_cents: {type: integer, format: int64, minimum: 0}
        expiration: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        expires_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        days_added: {type: integer, format: int64, minimum: 0}
        months_added: {type: integer, format: int64, minimum: 0}
        new_balance_cents: {type: integer, format: int64, minimum: 0}
    Deleted:
      type: object
      required: [success, cid, exists]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        exists: {type: boolean}
    BucketVersioning:
      type: object
      required: [enabled]
      additionalProperties: false
      properties:
        enabled: {type: boolean, description: "false suspends versioning, which keeps the existing versions"}
    BucketUndo:
      type: object
      required: [enabled]
      additionalProperties: false
      properties:
        enabled: {type: boolean}
    UndoSelection:
      type: object
      required: [place]
      additionalProperties: false
      properties:
        place: {type: string, enum: [objects, buckets, uploads, pastes, notes, bins], description: "pastes are those of Paste69, and notes those of PasteWizard. Only a list may omit it, and then covers the whole account"}
        bucket: {type: string, description: Only and always with the place objects}
        prefix: {type: string}
        name: {type: string, description: "One whole name, instead of a prefix"}
        since: {type: string, format: date-time, description: Inclusive}
        until: {type: string, format: date-time, description: Inclusive}
        by: {type: string, description: From the list of changes}
    UndoRequest:
      type: object
      required: [place, since]
      additionalProperties: false
      properties:
        place: {type: string, enum: [objects, buckets, uploads, pastes, notes, bins], description: "pastes are those of Paste69, and notes those of PasteWizard. Only a list may omit it, and then covers the whole account"}
        bucket: {type: string, description: Only and always with the place objects}
        prefix: {type: string}
        name: {type: string, description: "One whole name, instead of a prefix"}
        since: {type: string, format: date-time, description: Inclusive}
        until: {type: string, format: date-time, description: Inclusive}
        by: {type: string, description: From the list of changes}
        dry_run: {type: boolean}
        replace_newer: {type: boolean, description: Also restore the names that were written again after the change}
        as: {type: string, description: Another name for a deleted bucket}
        cursor: {type: string}
        only: {type: array, maxItems: 1000, items: {type: string}, description: "Restore only the items with these ids from a dry run, and skip those whose content or access has changed since"}
        through: {type: string, description: "From apply; ends the search for the items in only"}
    UndoItem:
      type: object
      required: [id, name, size, records]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
        title: {type: string, description: "Of a paste or a bin, whose name is its ID"}
        size: {type: integer, format: int64}
        reason: {type: string, description: "Why it is not restored: unchanged, or as in skipped"}
        text: {type: string}
        overwritten: {type: boolean, description: "The change overwrote it, and did not delete it"}
        records: {type: integer, format: int64, description: "How often the selected changes displaced the name; a list of changes for that name has each"}
        versioned: {type: boolean, description: The bucket keeps it as an old version}
        replaces: {type: boolean, description: Restoring it displaces what the name has}
        public: {type: boolean, description: Anonymous clients can read it once it is restored}
        no_longer_public: {type: boolean, description: "It was public, and returns private"}
    Change:
      type: object
      required: [place, since, until, time, deleted, overwritten, who]
      additionalProperties: false
      properties:
        place: {type: string, enum: [objects, buckets, uploads, pastes, notes, bins], description: "pastes are those of Paste69, and notes those of PasteWizard. Only a list may omit it, and then covers the whole account"}
        bucket: {type: string, description: Only and always with the place objects}
        prefix: {type: string}
        name: {type: string, description: "One whole name, instead of a prefix"}
        since: {type: string, format: date-time, description: Inclusive}
        until: {type: string, format: date-time, description: Inclusive}
        by: {type: string, description: From the list of changes}
        time: {type: string, format: date-time}
        deleted: {type: integer, format: int64}
        overwritten: {type: integer, format: int64}
        example: {type: string, description: "One of the names, or its title"}
        folder: {type: string, description: The innermost folder that contains all names}
        size: {type: integer, format: int64, description: "Of the displaced content, if one file is selected by its name"}
        who: {type: string}
        restrictions:
          type: object
          description: Of a deleted bucket that is selected by its name
          required: [denies_known, public_access_block, disables_acls, encrypts, blocks_client_keys]
          additionalProperties: false
          properties:
            denies: {type: string, description: A policy with its Deny statements}
            denies_known: {type: boolean, description: False if it was deleted below cluster level 8}
            public_access_block: {type: integer, description: "The sum of BlockPublicAcls (1), IgnorePublicAcls (2), BlockPublicPolicy (4) and RestrictPublicBuckets (8)"}
            disables_acls: {type: boolean}
            encrypts: {type: boolean, description: It had default encryption}
            blocks_client_keys: {type: boolean, description: It refused SSE-C}
    Changes:
      type: object
      required: [changes, more, kept_seconds]
      additionalProperties: false
      properties:
        changes: {type: array, items: {$ref: '#/components/schemas/Change'}}
        more: {type: boolean}
        older_until: {type: string, format: date-time, description: The value of until for the next page}
        "off": {type: string, enum: [undo_off, undo_off_in_bucket]}
        kept_seconds: {type: integer, format: int64}
        incomplete_until: {type: string, format: date-time, description: "The account had more changes than undo remembers, so some up to this time are missing"}
        privacy: {type: string, enum: [was_private, deleted_not_private], description: "If one object is selected by its name: a displaced object had a private ACL, or none had and the last one was deleted"}
    UndoStep:
      type: object
      required: [restored, bytes, replaced, were_public, unchanged, buckets, items, skipped, next]
      additionalProperties: false
      properties:
        restored: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        replaced: {type: integer, format: int64, description: "Of those restored, how many displaced what the name had"}
        replaced_names: {type: array, maxItems: 10, items: {type: string}, description: The first of those}
        were_public: {type: integer, format: int64, description: "Of those restored, how many lost a public ACL"}
        public: {type: integer, format: int64, description: "Of those restored, how many anonymous clients can read"}
        no_longer_public: {type: integer, format: int64, description: "Of those restored, how many were public, and return private"}
        missing: {type: integer, format: int64, description: "Items in only that are already restored, or that undo no longer remembers"}
        stay_private: {type: integer, format: int64, description: "Of those restored, how many got a private ACL, because they are not known to have been public or a later object of their name was private"}
        without_renewal: {type: integer, format: int64, description: "Of those restored, how many lost their renewal"}
        denies_known: {type: integer, format: int64, description: "Of the buckets, how many return with all Deny statements that they had. Those of the others are unknown"}
        restrictions: {type: array, items: {type: string}, description: "What returns with a deleted bucket, in words"}
        unchanged: {type: integer, format: int64}
        buckets: {type: integer, format: int64}
        items: {type: array, maxItems: 1000, items: {$ref: '#/components/schemas/UndoItem'}, description: All names of this step}
        apply:
          description: "Of a dry run, from cluster level 8 on: the request that restores exactly what this step lists as restored"
          allOf: [{$ref: '#/components/schemas/UndoRequest'}]
        skipped:
          type: array
          items:
            type: object
            required: [name, reason, text]
            additionalProperties: false
            properties:
              name: {type: string}
              reason: {type: string, description: "newer, erased, lost, taken_down, version_deleted, expired, would_publish, changed, or an error code"}
              text: {type: string}
        next:
          type: object
          nullable: true
          allOf: [{$ref: '#/components/schemas/UndoRequest'}]
    Forgotten:
      type: object
      required: [forgotten]
      additionalProperties: false
      properties:
        forgotten: {type: integer, format: int64}
    KeyWish:
      type: object
      required: [name]
      properties:
        name: {type: string, minLength: 1}
        expiresInDays: {type: integer, minimum: 1, maximum: 1825, default: 365, nullable: true}
        expires_at: {type: string, format: date-time, nullable: true, description: "Instead of expiresInDays. The key lasts for the whole days until then"}
    CredentialWish:
      type: object
      properties:
        api: {type: string, enum: [hashbin, hashbin-upload, paste69, jsonbin, jsonbin-access, jsonbin-collection, pastewizard, s3, s3-policy], default: hashbin, description: "hashbin-upload only uploads, jsonbin is the master key, and jsonbin-collection is an access key for one collection"}
        collection: {type: string, description: "Required for jsonbin-collection: the id of a collection of the account"}
        name: {type: string, description: Required except for jsonbin and pastewizard}
        expiresInDays: {type: integer, minimum: 1, maximum: 1825, nullable: true, description: "For hashbin and hashbin-upload (default 365), paste69 and s3 (default never)"}
        scopes: {type: array, items: {type: string}, description: "For s3, as in KeyWishOfOperator. For pastewizard: read, write. For jsonbin-access and jsonbin-collection: create, read, update, delete"}
        replace: {type: boolean, description: "For jsonbin: revoke the existing master key instead of failing with 409"}
        policy: {description: As in KeyWishOfOperator}
        access_key: {type: string, description: As in S3KeyWish}
        secret: {type: string, description: As in S3KeyWish}
        buckets: {type: array, maxItems: 20, items: {type: string}, description: As in S3KeyWish}
    S3KeyWish:
      type: object
      required: [name]
      properties:
        name: {type: string, minLength: 1}
        expiresInDays: {type: integer, minimum: 1, maximum: 1825, nullable: true, description: "If omitted, the key does not expire"}
        scopes: {type: array, items: {type: string}, description: As in KeyWishOfOperator}
        policy: {description: As in KeyWishOfOperator}
        access_key: {type: string, description: "As in KeyWishOfOperator, but also 409 for the id of a revoked key"}
        secret: {type: string, description: As in KeyWishOfOperator}
        buckets: {type: array, maxItems: 20, items: {type: string}, description: As in KeyWishOfOperator}
    PriceWish:
      type: object
      required: [size_bytes]
      properties:
        size_bytes: {type: integer, format: int64, minimum: 0}
        retention_months: {type: integer, minimum: 1, maximum: 1216}
        retention_days: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}
    ExtendWish:
      type: object
      properties:
        days: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}
        additional_months: {type: integer, minimum: 1, maximum: 1216}
        conditional_days: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30, description: "Another name for days"}
        max_cost_cents: {type: integer, format: int64, minimum: 0, description: "A more expensive extension fails with 409 max_cost_exceeded"}
        if_expires: {type: string, description: "If the upload has another expiry, the extension fails with 409 expiry_changed"}
    RenewalWish:
      type: object
      required: [days]
      properties:
        days: {type: integer, minimum: 30, maximum: 36480, multipleOf: 30}
