openapi: 3.0.3
info:
  title: The PasteWizard API, as ringbin serves it
  version: "1.0.0"
  description: >-
    Password-protected and burn-after-read pastes, accessed with scoped tokens. Any node of the cluster serves any request. A success is 200 and an object whose ok is true; an error is an object whose ok is false, with a
    message. Every request needs a token: in the Authorization header, else in the query, else as a field of the body. Bodies
    are JSON, urlencoded forms or multipart forms, with the same fields. Flags are 0 and 1. Times are UTC.
    HEAD works like GET, but burns nothing and counts nothing. The scope admin passes every check.
    Every response has the headers X-Request-Id and X-Node, the ID of the node that responded.
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
servers:
  - url: /
tags:
  - name: pastes
  - name: administration
paths:
  /api/v1/paste.php:
    get:
      operationId: readPaste
      tags: [pastes]
      summary: "Read a paste. A burn-after-read paste is returned only to the first reader"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: hash, in: query, required: true, description: "Which paste", schema: {type: string}}
        - {name: password, in: query, description: "The password; prefer the header", schema: {type: string}}
        - {name: X-Paste-Password, in: header, description: "The password, if the paste has one", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/PasteResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "410": {$ref: '#/components/responses/Gone'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: readPasteByBody
      tags: [pastes]
      summary: "Read a paste, with the fields in the body"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: X-Paste-Password, in: header, description: "The password, if the paste has one", schema: {type: string}}
      requestBody: {$ref: '#/components/requestBodies/Read'}
      responses:
        "200": {$ref: '#/components/responses/PasteResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "410": {$ref: '#/components/responses/Gone'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/raw.php:
    get:
      operationId: rawPaste
      tags: [pastes]
      summary: "Read a paste's raw content"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: hash, in: query, required: true, description: "Which paste", schema: {type: string}}
        - {name: password, in: query, description: "The password; prefer the header", schema: {type: string}}
        - {name: X-Paste-Password, in: header, description: "The password, if the paste has one", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/ContentResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "410": {$ref: '#/components/responses/Gone'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: rawPasteByBody
      tags: [pastes]
      summary: "Read a paste, with the fields in the body"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: X-Paste-Password, in: header, description: "The password, if the paste has one", schema: {type: string}}
      requestBody: {$ref: '#/components/requestBodies/Read'}
      responses:
        "200": {$ref: '#/components/responses/ContentResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "410": {$ref: '#/components/responses/Gone'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/paste_create.php:
    post:
      operationId: createPaste
      tags: [pastes]
      summary: "Create a paste"
      description: >-
        Pastes are stored in UTF-8, so a form in another encoding must declare its charset. Unknown and repeated fields are ignored; if they hold
        files, the response header X-Ignored-Files names them.
      security: [{bearer: []}, {query: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Create'}
      responses:
        "200": {$ref: '#/components/responses/PasteCreatedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/paste_edit.php:
    post:
      operationId: editPaste
      tags: [pastes]
      summary: "Update one of your pastes"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody: {$ref: '#/components/requestBodies/Edit'}
      responses:
        "200": {$ref: '#/components/responses/PasteEditedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "410": {$ref: '#/components/responses/Gone'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "422": {$ref: '#/components/responses/KeyReused'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/paste_delete.php:
    post:
      operationId: deletePaste
      tags: [pastes]
      summary: "Delete one of your pastes, even if it was burned or has expired"
      security: [{bearer: []}, {query: []}]
      requestBody: {$ref: '#/components/requestBodies/Delete'}
      responses:
        "200": {$ref: '#/components/responses/PasteDeletedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/tokens.php:
    get:
      operationId: listTokens
      tags: [administration]
      summary: "List tokens by their id"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: user_id, in: query, description: "Filter by account", schema: {type: integer}}
        - {name: revoked, in: query, description: "1: include revoked tokens", schema: {type: integer, enum: [0, 1], default: 0}}
        - {name: limit, in: query, description: "Maximum number of results", schema: {type: integer, minimum: 1, maximum: 500, default: 50}}
        - {name: cursor, in: query, description: "The next_cursor of the previous page", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/TokenListResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/token_create.php:
    post:
      operationId: createToken
      tags: [administration]
      summary: "Create a token. Its secret is returned only once"
      security: [{bearer: []}, {query: []}]
      requestBody: {$ref: '#/components/requestBodies/TokenCreate'}
      responses:
        "200": {$ref: '#/components/responses/TokenCreatedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/token_edit.php:
    post:
      operationId: editToken
      tags: [administration]
      summary: "Update a token"
      security: [{bearer: []}, {query: []}]
      requestBody: {$ref: '#/components/requestBodies/TokenEdit'}
      responses:
        "200": {$ref: '#/components/responses/TokenEditedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/token_revoke.php:
    post:
      operationId: revokeToken
      tags: [administration]
      summary: "Revoke a token (idempotent)"
      security: [{bearer: []}, {query: []}]
      requestBody: {$ref: '#/components/requestBodies/TokenRevoke'}
      responses:
        "200": {$ref: '#/components/responses/TokenRevokedResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "413": {$ref: '#/components/responses/TooLarge'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /api/v1/logs.php:
    get:
      operationId: listLogs
      tags: [administration]
      summary: "Browse the logs of all nodes, newest first"
      security: [{bearer: []}, {query: []}]
      parameters:
        - {name: from, in: query, description: "From this time on: 2027-01-20 10:00:00 in UTC, or RFC 3339 with any offset", schema: {type: string}}
        - {name: to, in: query, description: "Before this time, in the same forms", schema: {type: string}}
        - {name: token_id, in: query, description: "Filter by token", schema: {type: integer}}
        - {name: user_id, in: query, description: "Filter by account", schema: {type: integer}}
        - {name: endpoint, in: query, description: "Filter by endpoint, such as paste.php", schema: {type: string}}
        - {name: status, in: query, description: "Filter by status", schema: {type: integer}}
        - {name: ip, in: query, description: "Filter by client address", schema: {type: string}}
        - {name: limit, in: query, description: "Maximum number of results", schema: {type: integer, minimum: 1, maximum: 500, default: 50}}
        - {name: cursor, in: query, description: "The next_cursor of the previous page", schema: {type: string}}
      responses:
        "200": {$ref: '#/components/responses/LogListResponse'}
        "400": {$ref: '#/components/responses/Invalid'}
        "401": {$ref: '#/components/responses/Unauthenticated'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "429": {$ref: '#/components/responses/RateLimited'}
        "500": {$ref: '#/components/responses/Internal'}
        "503": {$ref: '#/components/responses/Unavailable'}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: "A token, or the account's full-access key"}
    query: {type: apiKey, in: query, name: token}
  parameters:
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: "For seven days, a repeated request with the same key and credential has no effect, and its response has Idempotency-Replayed: true."
      schema: {type: string, minLength: 1, maxLength: 255}
  requestBodies:
    Read:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteReadWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/PasteReadWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/PasteReadWish'}}
    Create:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/PasteWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/PasteWish'}}
    Edit:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/PastePatch'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/PastePatch'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/PastePatch'}}
    Delete:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteDeleteWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/PasteDeleteWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/PasteDeleteWish'}}
    TokenCreate:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/TokenWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/TokenWish'}}
    TokenEdit:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenPatch'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/TokenPatch'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/TokenPatch'}}
    TokenRevoke:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenRevokeWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/TokenRevokeWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/TokenRevokeWish'}}
  responses:
    PasteResponse:
      description: "The paste, with its content"
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteRead'}}
    PasteCreatedResponse:
      description: "Created"
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteCreated'}}
    PasteEditedResponse:
      description: "Updated"
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteEdited'}}
    PasteDeletedResponse:
      description: "Deleted"
      content:
        application/json: {schema: {$ref: '#/components/schemas/PasteDeleted'}}
    TokenListResponse:
      description: "The tokens"
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenList'}}
    TokenCreatedResponse:
      description: "Created"
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenCreated'}}
    TokenEditedResponse:
      description: "Updated"
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenEdited'}}
    TokenRevokedResponse:
      description: "Revoked"
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenRevoked'}}
    LogListResponse:
      description: "The requests, and the nodes that were unreachable"
      content:
        application/json: {schema: {$ref: '#/components/schemas/LogList'}}
    Invalid:
      description: "A field is invalid or missing"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Forbidden:
      description: "The token lacks the permission, the paste has a password, or the quota is full"
      content:
        application/json: {schema: {$ref: '#/components/schemas/ErrorForbidden'}}
    NotFound:
      description: "Not found, or not visible to this token"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Gone:
      description: "The paste has expired or has been burned"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    TooLarge:
      description: "The content is too large"
      headers:
        X-Error-Detail: {description: The message with the limit that was exceeded, schema: {type: string}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    KeyReused:
      description: "The Idempotency-Key was used for a different request"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Internal:
      description: "Internal server error"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    ContentResponse:
      description: "The raw content"
      content:
        text/plain: {schema: {type: string}}
    Unauthenticated:
      description: "Missing or invalid token"
      headers:
        WWW-Authenticate: {required: true, schema: {type: string, enum: [Bearer]}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    RateLimited:
      description: "The token exceeded its rate limit, or tried too many passwords. The limit on passwords sends no RateLimit-Limit"
      headers:
        Retry-After: {required: true, schema: {type: integer, minimum: 1}}
        RateLimit-Limit: {description: "The size of the limit. Other responses also have these three headers if a limit applies", schema: {type: integer, format: int64}}
        RateLimit-Remaining: {description: "Requests left", schema: {type: integer, format: int64}}
        RateLimit-Reset: {description: "Seconds until the whole limit is available again", schema: {type: integer, format: int64}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/ErrorLimited'}}
    Unavailable:
      description: "Temporarily unavailable; the request may or may not have taken effect"
      headers:
        Retry-After: {required: true, schema: {type: integer, minimum: 1}}
        X-Outcome: {description: Whether the request had an effect, schema: {type: string, enum: [none, unknown]}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
  schemas:
    Error:
      type: object
      additionalProperties: false
      required: [ok, error]
      properties:
        ok: {type: boolean, enum: [false]}
        error: {type: string}
    ErrorForbidden:
      type: object
      additionalProperties: false
      required: [ok, error]
      properties:
        ok: {type: boolean, enum: [false]}
        error: {type: string}
        code: {type: string, enum: [insufficient_storage], description: "Only if the quota is full"}
        password_required: {type: boolean, enum: [true]}
    ErrorLimited:
      type: object
      additionalProperties: false
      required: [ok, error]
      properties:
        ok: {type: boolean, enum: [false]}
        error: {type: string}
        limit_per_minute: {type: integer, minimum: 1}
    Paste:
      type: object
      additionalProperties: false
      required: [hash, title, content, language, privacy, burn_after_read, short_url, created_at, expire_at, view_count, owner]
      properties:
        hash: {type: string, pattern: "^[A-Za-z0-9]{8}$"}
        title: {type: string, nullable: true}
        content: {type: string}
        language: {type: string, pattern: "^[A-Za-z0-9+#._-]{1,32}$"}
        privacy: {type: string, enum: [public, unlisted, private]}
        burn_after_read: {type: integer, enum: [0, 1]}
        short_url: {type: string}
        created_at: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d$"}
        expire_at: {type: string, nullable: true, pattern: "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d$"}
        view_count: {type: integer, minimum: 1}
        owner: {type: object, nullable: true, additionalProperties: false, required: [id, display_name], properties: {id: {type: integer, minimum: 1}, display_name: {type: string}}}
    PasteRead:
      type: object
      additionalProperties: false
      required: [ok, paste]
      properties:
        ok: {type: boolean, enum: [true]}
        paste: {$ref: '#/components/schemas/Paste'}
    PasteCreated:
      type: object
      additionalProperties: false
      required: [ok, hash, url, short_url]
      properties:
        ok: {type: boolean, enum: [true]}
        hash: {type: string, pattern: "^[A-Za-z0-9]{8}$"}
        url: {type: string}
        short_url: {type: string}
    PasteEdited:
      type: object
      additionalProperties: false
      required: [ok, hash, url]
      properties:
        ok: {type: boolean, enum: [true]}
        hash: {type: string, pattern: "^[A-Za-z0-9]{8}$"}
        url: {type: string}
    PasteDeleted:
      type: object
      additionalProperties: false
      required: [ok, deleted]
      properties:
        ok: {type: boolean, enum: [true]}
        deleted: {type: boolean, enum: [true]}
    Token:
      type: object
      additionalProperties: false
      required: [token_id, name, user, scopes, rate_limit_per_minute, created_at, revoked_at]
      properties:
        token_id: {type: integer, minimum: 1}
        name: {type: string}
        user: {type: object, nullable: true, additionalProperties: false, required: [id, display_name], properties: {id: {type: integer, minimum: 1}, display_name: {type: string}}}
        scopes: {type: array, minItems: 1, items: {type: string, enum: [read, write, admin]}}
        rate_limit_per_minute: {type: integer, minimum: 0, maximum: 1000000}
        created_at: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d$"}
        revoked_at: {type: string, nullable: true, pattern: "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d$"}
    TokenList:
      type: object
      additionalProperties: false
      required: [ok, tokens, next_cursor]
      properties:
        ok: {type: boolean, enum: [true]}
        tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}
        next_cursor: {type: string, nullable: true}
    TokenCreated:
      type: object
      additionalProperties: false
      required: [ok, token, token_id]
      properties:
        ok: {type: boolean, enum: [true]}
        token: {type: string, pattern: "^pw_[A-Za-z0-9]{43}$"}
        token_id: {type: integer, minimum: 1}
    TokenEdited:
      type: object
      additionalProperties: false
      required: [ok, token_id]
      properties:
        ok: {type: boolean, enum: [true]}
        token_id: {type: integer, minimum: 1}
    TokenRevoked:
      type: object
      additionalProperties: false
      required: [ok, revoked]
      properties:
        ok: {type: boolean, enum: [true]}
        revoked: {type: boolean, enum: [true]}
    Log:
      type: object
      additionalProperties: false
      required: [id, time, token_id, user, endpoint, status, ip, node]
      properties:
        id: {type: string, pattern: "^[0-9A-Z]{26}$"}
        time: {type: string, pattern: "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d$"}
        token_id: {type: integer, minimum: 1}
        user: {type: object, nullable: true, additionalProperties: false, required: [id, display_name], properties: {id: {type: integer, minimum: 1}, display_name: {type: string}}}
        endpoint: {type: string}
        status: {type: integer}
        ip: {type: string}
        node: {type: string}
    LogList:
      type: object
      additionalProperties: false
      required: [ok, logs, next_cursor, missing_nodes]
      properties:
        ok: {type: boolean, enum: [true]}
        logs: {type: array, items: {$ref: '#/components/schemas/Log'}}
        next_cursor: {type: string, nullable: true}
        missing_nodes: {type: array, items: {type: string}}
    PasteReadWish:
      type: object
      required: [hash]
      properties:
        token: {type: string}
        hash: {type: string}
        password: {type: string}
    PasteWish:
      type: object
      required: [content]
      properties:
        token: {type: string}
        title: {type: string, maxLength: 255}
        content: {type: string, minLength: 1}
        language: {type: string, pattern: "^[A-Za-z0-9+#._-]{1,32}$"}
        privacy: {type: string, enum: [public, unlisted, private]}
        expiry: {type: string, pattern: '^(never|10m|1h|1d|1w|1m|[0-9]+s)$', description: "never, 10m, 1h, 1d, 1w, 1m (a month), or seconds such as 7200s (extension)"}
        password: {type: string, maxLength: 1024}
        highlight: {type: integer, enum: [0, 1]}
        burn_after_read: {type: integer, enum: [0, 1]}
    PastePatch:
      type: object
      required: [hash]
      properties:
        token: {type: string}
        hash: {type: string}
        title: {type: string, maxLength: 255}
        content: {type: string, minLength: 1}
        language: {type: string, pattern: "^[A-Za-z0-9+#._-]{1,32}$"}
        privacy: {type: string, enum: [public, unlisted, private]}
        expiry: {type: string, pattern: '^(keep|never|10m|1h|1d|1w|1m|[0-9]+s)$', description: "keep, or a value as for a new paste"}
        password: {type: string, maxLength: 1024}
        clear_password: {type: integer, enum: [0, 1]}
    PasteDeleteWish:
      type: object
      required: [hash]
      properties:
        token: {type: string}
        hash: {type: string}
    TokenWish:
      type: object
      required: [name, scopes]
      properties:
        token: {type: string}
        user_id: {type: integer}
        name: {type: string, minLength: 1, maxLength: 64}
        scopes: {type: array, minItems: 1, items: {type: string, enum: [read, write, admin]}}
        rate_limit_per_minute: {type: integer, minimum: 0, maximum: 1000000}
    TokenPatch:
      type: object
      required: [token_id]
      properties:
        token: {type: string}
        token_id: {type: integer}
        name: {type: string, minLength: 1, maxLength: 64}
        scopes: {type: array, minItems: 1, items: {type: string, enum: [read, write, admin]}}
        rate_limit_per_minute: {type: integer, minimum: 0, maximum: 1000000}
    TokenRevokeWish:
      type: object
      required: [token_id]
      properties:
        token: {type: string}
        token_id: {type: integer}
