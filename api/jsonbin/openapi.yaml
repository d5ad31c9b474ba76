openapi: 3.0.3
info:
  title: The JSONBin v3 API, as ringbin serves it
  version: "3.0.0"
  description: >-
    Bins of JSON with versions, collections, schema docs and access keys. Any node of the cluster serves any request. Paths are case-insensitive, and a trailing slash is ignored. A success is always 200, even
    if it creates something. Every error is an object with a message. Records are stored and sent as they were written, without insignificant white space.
    Every response has the headers X-Request-Id and X-Node, the ID of the node that responded.
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
servers:
  - url: /
tags:
  - name: access keys
  - name: bins
  - name: collections
  - name: schema docs
  - name: XL bins
  - name: usage logs
  - name: master key
paths:
  /v3/a:
    get:
      operationId: listAccessKeys
      tags: [access keys]
      summary: "List the access keys, oldest first"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/AccessKeyListResponse'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: createAccessKey
      tags: [access keys]
      summary: "Create an access key"
      security: [{master: []}]
      parameters:
        - {name: X-Key-Name, in: header, required: true, description: "Its name", schema: {type: string}}
      requestBody: {$ref: '#/components/requestBodies/KeyPermissions'}
      responses:
        "200": {$ref: '#/components/responses/AccessKeyResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteNoAccessKey
      tags: [access keys]
      summary: "Always fails, because the id is missing"
      security: [{master: []}]
      responses:
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/a/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: updateAccessKey
      tags: [access keys]
      summary: "Change an access key's permissions without changing the key"
      security: [{master: []}]
      parameters:
        - {name: X-Key-Name, in: header, description: "A new name", schema: {type: string}}
      requestBody: {$ref: '#/components/requestBodies/KeyPermissions'}
      responses:
        "200": {$ref: '#/components/responses/AccessKeyResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteAccessKey
      tags: [access keys]
      summary: "Delete an access key"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/NamedGoneResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b:
    post:
      operationId: createBin
      tags: [bins]
      summary: "Create a bin"
      security: [{master: []}, {access: []}]
      parameters:
        - {name: X-Bin-Private, in: header, description: "false makes it public", schema: {type: string}}
        - {name: X-Bin-Name, in: header, description: "Its name", schema: {type: string}}
        - {name: X-Collection-Id, in: header, description: "The bin's collection", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Record'}
      responses:
        "200": {$ref: '#/components/responses/BinCreatedResponse'}
        "400": {$ref: '#/components/responses/InvalidOrMismatch'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readBin
      tags: [bins]
      summary: "Read the base record"
      description: >-
        X-JSON-Path has the syntax of the npm package jsonpath 1.x, and the leading $ is optional. It can select fields and elements ($.todos[0].id or
        todos.0.id), a field at any depth ($..name), all children ($.users[*]), several of them ($.users[0,2]), slices ($.users[-1:], $.users[::-1]),
        the length of an array ($.users.length), a computed index ($.users[(@.length-1)]), and the elements that match a filter ($.users[?(@.age>20 &&
        @.city!="Oslo")], $.users[?(/^a/i.test(@.name))]). An update or a deletion with this header fails with 400.
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-JSON-Path, in: header, description: "A JSONPath expression that selects parts of the record", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "The ETag that the client has", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinReadResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateBin
      tags: [bins]
      summary: "Update a bin's record"
      description: >-
        If-Match accepts strong and weak ETags.
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-Bin-Versioning, in: header, description: "Whether to store the record as a new version", schema: {type: string}}
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Record'}
      responses:
        "200": {$ref: '#/components/responses/BinUpdatedResponse'}
        "400": {$ref: '#/components/responses/InvalidOrMismatch'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    patch:
      operationId: patchBin
      tags: [bins]
      summary: "Change a part of a bin's newest record with a JSON Merge Patch. For a private bin, an access key needs the permissions update and read"
      description: >-
        The record and the patch must be objects. Versions, schemas, size limits and If-Match apply as for PUT. A patch that has waited 15 seconds for
        others fails with 503.
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-Bin-Versioning, in: header, description: "Whether to store the record as a new version", schema: {type: string}}
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content:
          application/merge-patch+json: {schema: {type: object, additionalProperties: true}}
          application/json: {schema: {type: object, additionalProperties: true}}
      responses:
        "200": {$ref: '#/components/responses/BinUpdatedResponse'}
        "400": {$ref: '#/components/responses/InvalidOrMismatch'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteBin
      tags: [bins]
      summary: "Delete a bin with its versions"
      security: [{master: []}, {access: []}]
      parameters:
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinGoneResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/latest:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readLatest
      tags: [bins]
      summary: "Read the latest version"
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-JSON-Path, in: header, description: "A JSONPath expression that selects parts of the record", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "The ETag that the client has", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinReadResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/qs/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readQuick
      tags: [bins]
      summary: "Read the latest version, under another path that clients use"
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-JSON-Path, in: header, description: "A JSONPath expression that selects parts of the record", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "The ETag that the client has", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinReadResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/{version}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
      - {name: version, in: path, required: true, description: "latest, or the number of a version; 0 is the base", schema: {type: string}}
    get:
      operationId: readVersion
      tags: [bins]
      summary: "Read a version"
      security: [{}, {master: []}, {access: []}]
      parameters:
        - {name: X-JSON-Path, in: header, description: "A JSONPath expression that selects parts of the record", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "The ETag that the client has", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinReadResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/versions/count:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: countVersions
      tags: [bins]
      summary: "Count the versions"
      security: [{}, {master: []}, {access: []}]
      responses:
        "200": {$ref: '#/components/responses/VersionCountResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/versions:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    delete:
      operationId: deleteVersions
      tags: [bins]
      summary: "Delete the versions"
      security: [{master: []}]
      parameters:
        - {name: X-Preserve-Latest, in: header, description: "true keeps the latest version as the base record", schema: {type: string}}
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/VersionsGoneResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/meta/privacy:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: setPrivacy
      tags: [bins]
      summary: "Make a bin private or public"
      security: [{master: []}]
      parameters:
        - {name: X-Bin-Private, in: header, required: true, description: "true or false", schema: {type: string}}
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/PrivacySetResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/b/{id}/meta/name:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: renameBin
      tags: [bins]
      summary: "Rename a bin"
      security: [{master: []}]
      parameters:
        - {name: X-Bin-Name, in: header, required: true, description: "The name", schema: {type: string}}
        - {name: If-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "ETags, or *", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/RenamedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "412": {$ref: '#/components/responses/Changed'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c:
    post:
      operationId: createCollection
      tags: [collections]
      summary: "Create a collection"
      security: [{master: []}]
      parameters:
        - {name: X-Collection-Name, in: header, required: true, description: "The name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/CollectionResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: listCollections
      tags: [collections]
      summary: "List all collections, oldest first"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/CollectionListResponse'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readCollection
      tags: [collections]
      summary: "Read a collection"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/CollectionResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteCollection
      tags: [collections]
      summary: "Delete a collection; its bins become uncategorized"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/NamedGoneResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}/meta/name:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: renameCollection
      tags: [collections]
      summary: "Rename a collection"
      security: [{master: []}]
      parameters:
        - {name: X-Collection-Name, in: header, required: true, description: "The name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/RenamedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}/schemadoc/add:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: attachSchema
      tags: [collections]
      summary: "Attach a schema doc to a collection"
      security: [{master: []}]
      parameters:
        - {name: X-Schema-Doc-Id, in: header, required: true, description: "The schema doc", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/AttachedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}/schemadoc/remove:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: detachSchema
      tags: [collections]
      summary: "Detach the schema doc from a collection"
      security: [{master: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/AttachedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}/bins:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: listBins
      tags: [collections]
      summary: "List the first page of a collection's bins; the id uncategorized lists bins without a collection"
      description: >-
        The bins are sorted by ID, which for imported bins may not match their age.
      security: [{master: []}]
      parameters:
        - {name: X-Sort-Order, in: header, description: "ascending for the oldest first", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinListResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/c/{id}/bins/{last}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
      - {name: last, in: path, required: true, description: "The last id of the previous page, or a page number", schema: {type: string}}
    get:
      operationId: listMoreBins
      tags: [collections]
      summary: "List a later page of a collection's bins; the id uncategorized lists bins without a collection"
      security: [{master: []}]
      parameters:
        - {name: X-Sort-Order, in: header, description: "ascending for the oldest first", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinListResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/s:
    post:
      operationId: createSchemaDoc
      tags: [schema docs]
      summary: "Create a schema doc"
      description: >-
        Records are validated by the rules of draft-07. With the $schema of 2019-09 or 2020-12, a schema is rejected if it has constraints beside a
        $ref, or validation keywords that draft-07 lacks or interprets differently, such as prefixItems, dependentRequired and unevaluatedProperties.
        With draft-04, it is rejected if it has exclusiveMinimum, exclusiveMaximum, or later keywords such as const and if.


        In patterns, \p{...} supports neither emoji properties nor Script_Extensions. A pattern that is invalid or too large as JavaScript is read as
        RE2.
      security: [{master: []}]
      parameters:
        - {name: X-Schema-Doc-Name, in: header, required: true, description: "The name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Record'}
      responses:
        "200": {$ref: '#/components/responses/SchemaDocResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/s/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readSchemaDoc
      tags: [schema docs]
      summary: "Read a schema doc"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/SchemaDocResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateSchemaDoc
      tags: [schema docs]
      summary: "Replace a schema, or rename its doc, or both"
      security: [{master: []}]
      parameters:
        - {name: X-Schema-Doc-Name, in: header, description: "The name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Record'}
      responses:
        "200": {$ref: '#/components/responses/SchemaDocResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/s/{id}/meta/name:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    put:
      operationId: renameSchemaDoc
      tags: [schema docs]
      summary: "Rename a schema doc"
      security: [{master: []}]
      parameters:
        - {name: X-Schema-Doc-Name, in: header, required: true, description: "The name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      responses:
        "200": {$ref: '#/components/responses/SchemaDocRenamedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/l:
    get:
      operationId: listUsage
      tags: [usage logs]
      summary: "List the days on which requests on the account's bins were logged, newest first"
      description: >-
        Each node logs up to 1,000,000 requests for an account's bins per day, and keeps them for jsonbin.log_retention_days.
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/UsageDaysResponse'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/l/{day}:
    parameters:
      - {name: day, in: path, required: true, description: "The day in UTC, as DD-MM-YYYY", schema: {type: string}}
    get:
      operationId: readUsage
      tags: [usage logs]
      summary: "Download the requests on the account's bins of one day, as a zip file"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/UsageFileResponse'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/xl/b:
    post:
      operationId: createXLBin
      tags: [XL bins]
      summary: "Create an XL bin, which allows larger records"
      description: >-
        An XL bin holds one record of up to jsonbin.xl_max_bytes, which nodes stream instead of loading it into memory. It has no versions or
        collection, and access keys do not work with it. The response header X-Ignored-Files names the form's other files.
      security: [{master: []}]
      parameters:
        - {name: X-Bin-Private, in: header, description: "false makes it public", schema: {type: string}}
        - {name: X-Bin-Name, in: header, description: "Its name", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/XLRecord'}
      responses:
        "200": {$ref: '#/components/responses/XLCreatedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/xl/b/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The id, 24 hex characters", schema: {type: string}}
    get:
      operationId: readXLBin
      tags: [XL bins]
      summary: "Read the record of an XL bin"
      security: [{}, {master: []}]
      parameters:
        - {name: If-None-Match, in: header, description: "The ETag that the client has", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/BinReadResponse'}
        "304": {$ref: '#/components/responses/Unchanged'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteXLBin
      tags: [XL bins]
      summary: "Delete an XL bin"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/XLGoneResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v3/x/master-key:
    post:
      operationId: rotateMasterKey
      tags: [master key]
      summary: "Replace the master key"
      security: [{master: []}]
      responses:
        "200": {$ref: '#/components/responses/MasterKeyResponse'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
components:
  securitySchemes:
    master: {type: apiKey, in: header, name: X-Master-Key, description: "The master key, or the account's full-access key. Takes precedence over an access key"}
    access: {type: apiKey, in: header, name: X-Access-Key, description: "Grants access to bins according to its permissions, and only in its collection if it has one"}
  parameters:
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: "For seven days, a repeated request with the same key and credential has no effect, and its response has Idempotency-Replayed: true. Without a credential, it must be a random UUID."
      schema: {type: string, minLength: 1, maxLength: 255}
  requestBodies:
    Record:
      description: "A JSON object or array"
      content: {application/json: {schema: {}}}
    XLRecord:
      required: true
      description: "A form with the record as the file xlbin. Without such a field, the first file is the record"
      content:
        multipart/form-data:
          schema: {type: object, properties: {xlbin: {type: string, format: binary, description: "A JSON object or array"}}}
    KeyPermissions:
      required: true
      description: "The key's permissions. Unquoted names and a trailing comma are accepted"
      content: {application/json: {schema: {$ref: '#/components/schemas/Permissions'}}}
  headers:
    ETag: {description: "The revision of the bin. Any record but the newest has an ETag that no write accepts", schema: {type: string}}
    RetryAfter: {description: "Seconds", schema: {type: integer}}
  responses:
    AccessKeyListResponse:
      description: "The access keys"
      content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/AccessKey'}}}}
    AccessKeyResponse:
      description: "The access key"
      content: {application/json: {schema: {$ref: '#/components/schemas/AccessKey'}}}
    NamedGoneResponse:
      description: "Deleted"
      content: {application/json: {schema: {$ref: '#/components/schemas/NamedGone'}}}
    BinCreatedResponse:
      description: "The bin was created"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/BinCreated'}}}
    BinReadResponse:
      description: >-
        The record or the JSONPath matches, and the bin's metadata. With the header X-Bin-Meta: false or the query meta=false,
        which this file omits because they change the type, the body is only the value of record
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/BinRead'}}}
    Unchanged:
      description: "Not modified"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
    BinUpdatedResponse:
      description: "The record is stored"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/BinUpdated'}}}
    BinGoneResponse:
      description: "The bin is deleted"
      content: {application/json: {schema: {$ref: '#/components/schemas/BinGone'}}}
    VersionCountResponse:
      description: "The number of versions above the base"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/VersionCount'}}}
    VersionsGoneResponse:
      description: "The versions are deleted, or there were none"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/VersionsGone'}, {$ref: '#/components/schemas/Message'}]}}}
    PrivacySetResponse:
      description: "The privacy was changed"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/PrivacySet'}}}
    RenamedResponse:
      description: "The name was changed"
      content: {application/json: {schema: {$ref: '#/components/schemas/Renamed'}}}
    CollectionResponse:
      description: "The collection"
      content: {application/json: {schema: {$ref: '#/components/schemas/Collection'}}}
    CollectionListResponse:
      description: "The collections"
      content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/CollectionItem'}}}}
    AttachedResponse:
      description: "The schema doc that was attached or detached"
      content: {application/json: {schema: {$ref: '#/components/schemas/Attached'}}}
    BinListResponse:
      description: "The page"
      content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BinItem'}}}}
    SchemaDocResponse:
      description: "The schema doc"
      content: {application/json: {schema: {$ref: '#/components/schemas/SchemaDoc'}}}
    SchemaDocRenamedResponse:
      description: "The name was changed"
      content: {application/json: {schema: {$ref: '#/components/schemas/SchemaDocRenamed'}}}
    XLCreatedResponse:
      description: "The XL bin was created"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/XLCreated'}}}
    XLGoneResponse:
      description: "The XL bin is deleted"
      content: {application/json: {schema: {$ref: '#/components/schemas/XLGone'}}}
    UsageDaysResponse:
      description: "The days"
      content: {application/json: {schema: {$ref: '#/components/schemas/UsageDays'}}}
    UsageFileResponse:
      description: >-
        A zip file. DD-MM-YYYY.json in it is a list of UsageItem, oldest first. If nodes were unreachable, missing.json
        has their names, as MissingNodes
      headers:
        Content-Disposition: {description: "The name of the file, DD-MM-YYYY.zip", schema: {type: string}}
      content: {application/zip: {schema: {type: string, format: binary}}}
    MasterKeyResponse:
      description: "The new master key, which is not shown again"
      content: {application/json: {schema: {$ref: '#/components/schemas/MasterKey'}}}
    Invalid:
      description: "Invalid request"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    InvalidOrMismatch:
      description: "Invalid request, or the record does not match its collection's schema doc"
      content: {application/json: {schema: {anyOf: [{$ref: '#/components/schemas/Message'}, {$ref: '#/components/schemas/Mismatch'}]}}}
    Unauthenticated:
      description: "Missing or invalid key"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    Forbidden:
      description: "The key lacks the permission, or a limit was reached"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    NotFound:
      description: "Not found"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    Changed:
      description: "The current revision fails If-Match or If-None-Match"
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    TooLarge:
      description: "The body is too large"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    KeyReused:
      description: "The Idempotency-Key was used for a different request"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    RateLimited:
      description: "Too many requests"
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        RateLimit-Limit: {description: "The size of the limit. Other responses also have these three headers if a limit applies", schema: {type: integer, format: int64}}
        RateLimit-Remaining: {description: "Requests left", schema: {type: integer, format: int64}}
        RateLimit-Reset: {description: "Seconds until the whole limit is available again", schema: {type: integer, format: int64}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    Internal:
      description: "Internal server error"
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
    Unavailable:
      description: "Not now"
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        X-Outcome: {description: Whether the request had an effect, schema: {type: string, enum: [none, unknown]}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Message'}}}
  schemas:
    Message:
      type: object
      additionalProperties: false
      required: [message]
      properties:
        message: {type: string}
    Mismatch:
      type: object
      additionalProperties: false
      required: [message, schemaDocID, schemaDocName]
      properties:
        message: {type: string}
        schemaDocID: {type: string, pattern: "^[0-9a-f]{24}$"}
        schemaDocName: {type: string}
    Rights:
      type: object
      additionalProperties: false
      required: [update, delete, create, read]
      properties:
        update: {type: boolean}
        delete: {type: boolean}
        create: {type: boolean}
        read: {type: boolean}
    Permissions:
      type: object
      additionalProperties: false
      required: [bins]
      properties:
        bins: {$ref: '#/components/schemas/Rights'}
        collectionId: {type: string, description: "Restricts the key to the bins of this collection. It cannot be changed later"}
    Name:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
    AccessKey:
      type: object
      additionalProperties: false
      required: [keyPermissions, accessKeyId, accessKey, metadata]
      properties:
        keyPermissions: {$ref: '#/components/schemas/Permissions'}
        accessKeyId: {type: string, pattern: "^[0-9a-f]{24}$"}
        accessKey: {type: string, pattern: "^\\$2b\\$10\\$[./A-Za-z0-9]{53}$"}
        metadata: {$ref: '#/components/schemas/Name'}
    IDAndName:
      type: object
      additionalProperties: false
      required: [id, name]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        name: {type: string}
    NamedGone:
      type: object
      additionalProperties: false
      required: [metadata, message]
      properties:
        metadata: {$ref: '#/components/schemas/IDAndName'}
        message: {type: string}
    BinCreatedMeta:
      type: object
      additionalProperties: false
      required: [id, createdAt, private]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
        private: {type: boolean}
        name: {type: string}
        collectionId: {type: string, pattern: "^[0-9a-f]{24}$"}
    BinCreated:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {}
        metadata: {$ref: '#/components/schemas/BinCreatedMeta'}
    BinRead:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {}
        records: {type: array, items: {}, description: "With X-JSON-Path: the matches, which record also has"}
        metadata: {$ref: '#/components/schemas/BinCreatedMeta'}
    BinUpdatedMeta:
      type: object
      additionalProperties: false
      required: [parentId, private]
      properties:
        parentId: {type: string, pattern: "^[0-9a-f]{24}$"}
        private: {type: boolean}
        version: {type: integer}
    BinUpdated:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {}
        metadata: {$ref: '#/components/schemas/BinUpdatedMeta'}
    VersionsGoneMeta:
      type: object
      additionalProperties: false
      required: [id, versionsDeleted]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        versionsDeleted: {type: integer}
    BinGone:
      type: object
      additionalProperties: false
      required: [metadata, message]
      properties:
        metadata: {$ref: '#/components/schemas/VersionsGoneMeta'}
        message: {type: string}
    VersionCountMeta:
      type: object
      additionalProperties: false
      required: [id, versionCount, private]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        versionCount: {type: integer}
        private: {type: boolean}
    VersionCount:
      type: object
      additionalProperties: false
      required: [metadata, metaData]
      properties:
        metadata: {$ref: '#/components/schemas/VersionCountMeta'}
        metaData: {$ref: '#/components/schemas/VersionCountMeta'}
    VersionsGone:
      type: object
      additionalProperties: false
      required: [metadata, metaData, message]
      properties:
        metadata: {$ref: '#/components/schemas/VersionsGoneMeta'}
        metaData: {$ref: '#/components/schemas/VersionsGoneMeta'}
        message: {type: string}
    Privacy:
      type: object
      additionalProperties: false
      required: [private]
      properties:
        private: {type: boolean}
    PrivacySet:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {type: string, pattern: "^[0-9a-f]{24}$"}
        metadata: {$ref: '#/components/schemas/Privacy'}
    Renamed:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {type: string, pattern: "^[0-9a-f]{24}$"}
        metadata: {$ref: '#/components/schemas/Name'}
    CollectionMeta:
      type: object
      additionalProperties: false
      required: [createdAt, name]
      properties:
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
        name: {type: string}
    Collection:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {type: string, pattern: "^[0-9a-f]{24}$"}
        metadata: {$ref: '#/components/schemas/CollectionMeta'}
    CollectionItem:
      type: object
      additionalProperties: false
      required: [record, collectionMeta, createdAt]
      properties:
        record: {type: string, pattern: "^[0-9a-f]{24}$"}
        collectionMeta: {$ref: '#/components/schemas/Name'}
        schemaDocId: {type: string, pattern: "^[0-9a-f]{24}$"}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
    AttachedMeta:
      type: object
      additionalProperties: false
      required: [id, createdAt]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
    Attached:
      type: object
      additionalProperties: false
      required: [collectionName, schemaDocId, metadata]
      properties:
        collectionName: {type: string}
        schemaDocId: {type: string, pattern: "^[0-9a-f]{24}$"}
        metadata: {$ref: '#/components/schemas/AttachedMeta'}
    Snippet:
      type: object
      additionalProperties: false
      properties:
        name: {type: string}
    BinItem:
      type: object
      additionalProperties: false
      required: [snippetMeta, private, record, createdAt]
      properties:
        snippetMeta: {$ref: '#/components/schemas/Snippet'}
        private: {type: boolean}
        record: {type: string, pattern: "^[0-9a-f]{24}$"}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
    SchemaDocMeta:
      type: object
      additionalProperties: false
      required: [id, name, createdAt]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        name: {type: string}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
    SchemaDoc:
      type: object
      additionalProperties: false
      required: [record, metadata]
      properties:
        record: {type: object}
        metadata: {$ref: '#/components/schemas/SchemaDocMeta'}
    SchemaDocRenamed:
      type: object
      additionalProperties: false
      required: [metadata]
      properties:
        metadata: {$ref: '#/components/schemas/IDAndName'}
    XLCreatedMeta:
      type: object
      additionalProperties: false
      required: [id, createdAt, private]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
        createdAt: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
        private: {type: boolean}
        name: {type: string}
    XLCreated:
      type: object
      additionalProperties: false
      required: [metadata]
      properties:
        metadata: {$ref: '#/components/schemas/XLCreatedMeta'}
    XLGoneMeta:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{24}$"}
    XLGone:
      type: object
      additionalProperties: false
      required: [metadata, message]
      properties:
        metadata: {$ref: '#/components/schemas/XLGoneMeta'}
        message: {type: string}
    UsageDays:
      type: object
      additionalProperties: false
      required: [logs]
      properties:
        logs: {type: array, items: {type: string, pattern: "^\\d\\d-\\d\\d-\\d{4}$"}}
    UsageItem:
      type: object
      additionalProperties: false
      required: [time, method, route, binId, status, ip, userAgent, key, accessKeyId]
      properties:
        time: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"}
        method: {type: string}
        route: {type: string, description: "The path without /v3, with :id in place of the id"}
        binId: {type: string, pattern: "^[0-9a-f]{24}$"}
        status: {type: integer}
        ip: {type: string}
        userAgent: {type: string}
        key: {type: string, enum: [none, master, access]}
        accessKeyId: {type: string, nullable: true, description: "The access key that was used"}
    MissingNodes:
      type: object
      additionalProperties: false
      required: [nodes]
      properties:
        nodes: {type: array, items: {type: string}}
    MasterKey:
      type: object
      additionalProperties: false
      required: [masterKey]
      properties:
        masterKey: {type: string, pattern: "^\\$2b\\$10\\$[./A-Za-z0-9]{53}$"}
