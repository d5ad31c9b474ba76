openapi: 3.0.3
info:
  title: The Paste69 API, as ringbin serves it
  version: "1.0.0"
  description: >-
    Pastes, short links and API keys. Any node of the cluster serves any request. A success is 200
    and contains success, the envelope data, and a flat copy of the fields of data. Flat URLs are
    absolute; URLs in data are relative on the main routes and absolute on the aliases. Clients must ignore unknown fields.
    A Paste69 key is also accepted in Authorization with another scheme or none, and as the user name or password of Basic
    authentication. Other Basic credentials are ignored, but an anonymous upload that has a ringbin key anywhere else, or one of
    another kind, is 401. A charset that an upload declares is kept. A JSON body that has a file name in the query or in
    X-Filename is stored as it is if it has neither content nor url, or has other members and the name of a JSON file.
    GET ignores punctuation at the end of a link. This file omits the web pages, the HTML that browsers receive instead of JSON,
    and aliases such as /{id}, /raw/{id}, /download/{id}, PUT / and PUT /{filename}.
    Every response has the headers X-Request-Id and X-Node, the ID of the node that responded.
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
servers:
  - url: /
tags:
  - name: pastes
  - name: links
  - name: keys
paths:
  /p:
    post:
      operationId: createPaste
      tags: [pastes]
      summary: "Create a paste"
      description: >-
        A request creates one paste, so a form with a second file gets 400. A paste's name loses its directory and invisible characters, and its link
        ends in the name's extension. Size limits apply to the decompressed content. Unknown options are ignored, unless they request a protection
        that this API cannot apply, such as a password or max_views, which gives 400.


        curl -T and the type application/octet-stream always store a file unchanged. With the default type of curl --data-binary, a file that consists
        only of an upload's fields, such as one that begins with content=, is read as a form. With the default type of curl -d or fetch, JSON and XML
        are stored as a file, or refused with 400 if they have content and ask for a protection, such as private. So is a POST with neither a type nor
        a name, unless it is JSON with only the fields of an upload. A named JSON file is refused with 400 if its members look like the fields of a
        private paste.


        The root's children in the first 1 MiB decide what an XML body is, even if it is malformed. If they are content or url and only other fields
        of an upload, the body is fields, which must be well-formed XML 1.0 without a DOCTYPE. With unknown, repeated or nested elements beside
        content or url, it is a file. That file is refused if it asks for a protection or has api_key, or if it has content and is cut off or exceeds
        1 MiB. Beside url, only private and the expiry count as protections.


        As in all APIs, the headers of a multipart form must follow the standard, or the form gets 400. Put quotes around a boundary or a file name
        that has spaces, = or non-ASCII characters, and write a quote in a name as %22. In filename*, also escape parentheses. A part can be in base64
        or quoted-printable.


        Stored bytes are never converted. Valid UTF-8 is served as UTF-8, and other text with the charset declared in Content-Type or the form field
        _charset_. Use a name that browsers know, such as shift_jis instead of cp932. Without a declared charset, the paste's page guesses from a byte
        order mark or the first 1,024 bytes, and falls back to Windows-1252. XML fields must be in UTF-8, in UTF-16 with a byte order mark, or in the
        encoding that the document declares.
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: filename, in: query, description: "Name of the file", schema: {type: string}}
        - {name: extension, in: query, description: "Extension of the file", schema: {type: string}}
        - {name: ext, in: query, description: "Same as extension", schema: {type: string}}
        - {name: expires_in, in: query, description: "A duration, such as 24h or 7 days 2 hours and 45 minutes, or never", schema: {type: string}}
        - {name: expires, in: query, description: "Same as expires_in", schema: {type: string}}
        - {name: expires_at, in: query, description: "YYYY-MM-DD or an RFC 3339 time; UTC if it has no offset", schema: {type: string}}
        - {name: private, in: query, description: "Readable only with the key", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/Create'
      responses:
        "200":
          description: "The paste. If Accept names text/plain and not JSON, the body is only its URL"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PasteCreated'}
        "303":
          description: "For browsers: a redirect to the paste's page"
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422": {$ref: '#/components/responses/KeyReused'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/list:
    get:
      operationId: listPastes
      tags: [pastes]
      summary: "List your pastes"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: page, in: query, schema: {type: integer, minimum: 1}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100}}
        - {name: sort, in: query, description: "created_at, expires_at, size, filename, views, clicks; reversed by a leading -", schema: {type: string}}
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PasteList'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: readPaste
      tags: [pastes]
      summary: "Get a paste's page, raw content or metadata, depending on Accept"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: raw, in: query, description: "The raw content, regardless of Accept", schema: {type: string}}
      responses:
        "200":
          description: "Done"
          content:
            '*/*': {}
            application/json:
              schema: {$ref: '#/components/schemas/PasteMetadata'}
        "206":
          description: "The requested range"
          content:
            '*/*': {}
        "304":
          description: "Not modified"
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/Precondition'
        "416":
          $ref: '#/components/responses/Range'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deletePaste
      tags: [pastes]
      summary: "Delete a paste"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/{id}/raw:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: rawPaste
      tags: [pastes]
      summary: "Get a paste's raw content"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      responses:
        "200":
          description: "Done"
          content:
            '*/*': {}
        "206":
          description: "The requested range"
          content:
            '*/*': {}
        "304":
          description: "Not modified"
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/Precondition'
        "416":
          $ref: '#/components/responses/Range'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/{id}/download:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: downloadPaste
      tags: [pastes]
      summary: "Download a paste as an attachment"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      responses:
        "200":
          description: "Done"
          content:
            '*/*': {}
        "206":
          description: "The requested range"
          content:
            '*/*': {}
        "304":
          description: "Not modified"
        "404":
          $ref: '#/components/responses/NotFound'
        "412":
          $ref: '#/components/responses/Precondition'
        "416":
          $ref: '#/components/responses/Range'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/{id}/expire:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    put:
      operationId: setPasteExpiry
      tags: [pastes]
      summary: "Change a paste's expiry"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      parameters:
        - {name: expires_in, in: query, description: "A duration, such as 24h or 7 days 2 hours and 45 minutes, or never", schema: {type: string}}
        - {name: expires, in: query, description: "Same as expires_in", schema: {type: string}}
        - {name: expires_at, in: query, description: "YYYY-MM-DD or an RFC 3339 time; UTC if it has no offset", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/Expiry'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PasteManaged'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422": {$ref: '#/components/responses/KeyReused'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /p/{id}/{key}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: key, in: path, required: true, schema: {type: string}}
    delete:
      operationId: deletePasteByKey
      tags: [pastes]
      summary: "Delete with the delete key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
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
  /delete/{id}/{key}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: key, in: path, required: true, schema: {type: string}}
    delete:
      operationId: deleteByKey
      tags: [pastes]
      summary: "Delete with the delete key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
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
  /u:
    post:
      operationId: shorten
      tags: [links]
      summary: "Create a short link"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/Shorten'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Link'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422": {$ref: '#/components/responses/KeyReused'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /u/list:
    get:
      operationId: listLinks
      tags: [links]
      summary: "List your short links"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: page, in: query, schema: {type: integer, minimum: 1}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100}}
        - {name: sort, in: query, description: "created_at, expires_at, size, filename, views, clicks; reversed by a leading -", schema: {type: string}}
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LinkList'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /u/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: follow
      tags: [links]
      summary: "Redirect to the target"
      security: []
      responses:
        "307":
          description: "A redirect to the target"
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteLink
      tags: [links]
      summary: "Delete a short link"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: updateLink
      tags: [links]
      summary: "Change the target or the title of a short link"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/LinkUpdate'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Link'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422": {$ref: '#/components/responses/KeyReused'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /u/{id}/stats:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: linkStats
      tags: [links]
      summary: "Get a short link's click statistics"
      description: >-
        For each link and UTC day, the statistics count up to 100,000 unique visitors and up to 256 referrers, and list the ten most frequent of the
        whole period. If one node sees more than 64 different referrers in a second, some are omitted.
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: start_date, in: query, description: "YYYY-MM-DD, in UTC", schema: {type: string}}
        - {name: end_date, in: query, description: "YYYY-MM-DD, inclusive", schema: {type: string}}
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LinkStats'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /u/{id}/expire:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    put:
      operationId: setLinkExpiry
      tags: [links]
      summary: "Change a short link's expiry"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      parameters:
        - {name: expires_in, in: query, description: "A duration, such as 24h or 7 days 2 hours and 45 minutes, or never", schema: {type: string}}
        - {name: expires, in: query, description: "Same as expires_in", schema: {type: string}}
        - {name: expires_at, in: query, description: "YYYY-MM-DD or an RFC 3339 time; UTC if it has no offset", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/Expiry'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Link'}
        "400":
          $ref: '#/components/responses/Invalid'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "413":
          $ref: '#/components/responses/TooLarge'
        "422": {$ref: '#/components/responses/KeyReused'}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /keys/request:
    post:
      operationId: requestKey
      tags: [keys]
      summary: "Request an API key"
      security: []
      requestBody:
        $ref: '#/components/requestBodies/KeyRequest'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyRequested'}
        "400":
          $ref: '#/components/responses/Invalid'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /keys/verify:
    get:
      operationId: verifyKey
      tags: [keys]
      summary: "The confirmation page of a key link, for browsers; without a token, the description of the API key"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: token, in: query, description: "The token from the email", schema: {type: string}}
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyInfo'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "405":
          $ref: '#/components/responses/MethodNotAllowed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: redeemToken
      tags: [keys]
      summary: "Exchange a verification token for an API key"
      security: []
      requestBody:
        $ref: '#/components/requestBodies/Token'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyIssued'}
        "400":
          $ref: '#/components/responses/Invalid'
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
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: "A Paste69 key, or the account's full-access key"}
    apiKey: {type: apiKey, in: header, name: X-Api-Key}
    queryKey: {type: apiKey, in: query, name: api_key}
    deleteKey: {type: apiKey, in: header, name: X-Delete-Key}
    queryDeleteKey: {type: apiKey, in: query, name: key}
  parameters:
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: "For seven days, a repeated request with the same key and credential has no effect, and its response has Idempotency-Replayed: true. Without a credential, it must be a random UUID."
      schema: {type: string, minLength: 1, maxLength: 255}
  requestBodies:
    Create:
      description: >-
        The fields, or with any other type the content itself; then the options come from the query and from X-Filename, X-Extension, X-Expires-In, X-Expires-At and X-Private. Like every body it may have Content-Encoding gzip.
        An XML body with fields can have at most 1 MiB, and gets 413 above that, or 400 if it is malformed.
        XML whose root has neither content nor url, or also has other children and asks for no protection, is content, with the usual limit.
      content:
        application/json: {schema: {$ref: '#/components/schemas/CreateWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/CreateWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/CreateWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/CreateWish'}}
        '*/*': {schema: {type: string, format: binary}}
    Shorten:
      description: >-
        The fields, or a lone URL as text. With an empty body all fields may be in the query.
      content:
        application/json: {schema: {$ref: '#/components/schemas/ShortenWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/ShortenWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/ShortenWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/ShortenWish'}}
        '*/*': {schema: {type: string, format: binary}}
    LinkUpdate:
      description: >-
        The fields to update.
      content:
        application/json: {schema: {$ref: '#/components/schemas/LinkWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/LinkWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/LinkWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/LinkWish'}}
    Expiry:
      description: >-
        Exactly one of the two. With an empty body, it may be in the query.
      content:
        application/json: {schema: {$ref: '#/components/schemas/ExpiryWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/ExpiryWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/ExpiryWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/ExpiryWish'}}
    KeyRequest:
      description: >-
        The requester.
      content:
        application/json: {schema: {$ref: '#/components/schemas/KeyRequestWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/KeyRequestWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/KeyRequestWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/KeyRequestWish'}}
    Token:
      description: >-
        The token, if it is not in the query.
      content:
        application/json: {schema: {$ref: '#/components/schemas/TokenWish'}}
        application/x-www-form-urlencoded: {schema: {$ref: '#/components/schemas/TokenWish'}}
        multipart/form-data: {schema: {$ref: '#/components/schemas/TokenWish'}}
        application/xml: {schema: {$ref: '#/components/schemas/TokenWish'}}
  responses:
    Invalid:
      description: "Invalid request"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Unauthenticated:
      description: "Missing or invalid credentials"
      headers:
        WWW-Authenticate: {required: true, schema: {type: string}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Forbidden:
      description: "Owned by another account, disabled, or the quota is full"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    NotFound:
      description: "Not found, or private to another account"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    MethodNotAllowed:
      description: "Only browsers get this page"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Precondition:
      description: "A precondition of the request failed"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    TooLarge:
      description: "Too large"
      headers:
        X-Error-Detail: {description: The message with the limit that was exceeded, schema: {type: string}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    KeyReused:
      description: "The Idempotency-Key was used for a different request"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Range:
      description: "The requested range is outside the content"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    RateLimited:
      description: "Too many requests"
      headers:
        Retry-After: {required: true, schema: {type: integer, minimum: 1}}
        RateLimit-Limit: {description: "The size of the limit. Other responses also have these three headers if a limit applies", schema: {type: integer, format: int64}}
        RateLimit-Remaining: {description: "Requests left", schema: {type: integer, format: int64}}
        RateLimit-Reset: {description: "Seconds until the whole limit is available again", schema: {type: integer, format: int64}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Internal:
      description: "Internal server error"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Conflict:
      description: "The ending is taken, or the link was reported"
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
    Unavailable:
      description: "Not now"
      headers:
        X-Outcome: {description: Whether the request had an effect, schema: {type: string, enum: [none, unknown]}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Error'}}
  schemas:
    PasteCreatedData:
      type: object
      required: [id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, delete_url]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^(/|https?://)'}
        raw_url: {type: string, pattern: '^(/|https?://)'}
        download_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
    PasteCreated:
      type: object
      required: [success, data, id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, delete_url]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/PasteCreatedData'}
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^https?://'}
        raw_url: {type: string, pattern: '^https?://'}
        download_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
    PasteManagedData:
      type: object
      required: [id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^(/|https?://)'}
        raw_url: {type: string, pattern: '^(/|https?://)'}
        download_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
    PasteManaged:
      type: object
      required: [success, data, id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/PasteManagedData'}
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^https?://'}
        raw_url: {type: string, pattern: '^https?://'}
        download_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
    PasteMetadataData:
      type: object
      required: [id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, views]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^(/|https?://)'}
        raw_url: {type: string, pattern: '^(/|https?://)'}
        download_url: {type: string, pattern: '^(/|https?://)'}
        views: {type: integer, format: int64, minimum: 0}
        mimeType: {type: string, x-go-name: MimeTypeAlias, description: "Same as mime_type"}
        content: {type: string}
    PasteMetadata:
      type: object
      required: [success, data, id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, views]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/PasteMetadataData'}
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^https?://'}
        raw_url: {type: string, pattern: '^https?://'}
        download_url: {type: string, pattern: '^https?://'}
        views: {type: integer, format: int64, minimum: 0}
        mimeType: {type: string, x-go-name: MimeTypeAlias, description: "Same as mime_type"}
        content: {type: string}
    PasteItem:
      type: object
      required: [id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, delete_url, views]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^(/|https?://)'}
        raw_url: {type: string, pattern: '^(/|https?://)'}
        download_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
        views: {type: integer, format: int64, minimum: 0}
    PasteItemFlat:
      type: object
      required: [id, filename, size, mime_type, created_at, expires_at, private, url, raw_url, download_url, delete_url, views]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z]{8}$'}
        filename: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        mime_type: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        url: {type: string, pattern: '^https?://'}
        raw_url: {type: string, pattern: '^https?://'}
        download_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
        views: {type: integer, format: int64, minimum: 0}
    PasteListData:
      type: object
      required: [items, total, page, limit]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/PasteItem'}}
        total: {type: integer, format: int64, minimum: 0}
        page: {type: integer, format: int64, minimum: 0}
        limit: {type: integer, format: int64, minimum: 0}
    PasteList:
      type: object
      required: [success, data, items, total, page, limit]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/PasteListData'}
        items: {type: array, items: {$ref: '#/components/schemas/PasteItemFlat'}}
        total: {type: integer, format: int64, minimum: 0}
        page: {type: integer, format: int64, minimum: 0}
        limit: {type: integer, format: int64, minimum: 0}
    LinkData:
      type: object
      required: [id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string}
        original_url: {type: string}
        short_url: {type: string, pattern: '^(/|https?://)'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
    Link:
      type: object
      required: [success, data, id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/LinkData'}
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string, pattern: '^https?://'}
        original_url: {type: string}
        short_url: {type: string, pattern: '^https?://'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
    LinkItem:
      type: object
      required: [id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string}
        original_url: {type: string}
        short_url: {type: string, pattern: '^(/|https?://)'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
    LinkItemFlat:
      type: object
      required: [id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string}
        original_url: {type: string}
        short_url: {type: string, pattern: '^https?://'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
    LinkListData:
      type: object
      required: [items, total, page, limit]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/LinkItem'}}
        total: {type: integer, format: int64, minimum: 0}
        page: {type: integer, format: int64, minimum: 0}
        limit: {type: integer, format: int64, minimum: 0}
    LinkList:
      type: object
      required: [success, data, items, total, page, limit]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/LinkListData'}
        items: {type: array, items: {$ref: '#/components/schemas/LinkItemFlat'}}
        total: {type: integer, format: int64, minimum: 0}
        page: {type: integer, format: int64, minimum: 0}
        limit: {type: integer, format: int64, minimum: 0}
    Day:
      type: object
      required: [date, value]
      additionalProperties: false
      properties:
        date: {type: string, format: date-time}
        value: {type: integer, format: int64, minimum: 0}
    LinkStatsData:
      type: object
      required: [id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url, start_date, end_date, total_views, unique_views, views_by_day, top_referrers, top_countries, top_browsers]
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string}
        original_url: {type: string}
        short_url: {type: string, pattern: '^(/|https?://)'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^(/|https?://)'}
        delete_url: {type: string, pattern: '^(/|https?://)'}
        start_date: {type: string, format: date}
        end_date: {type: string, format: date}
        total_views: {type: integer, format: int64, minimum: 0}
        unique_views: {type: integer, format: int64, minimum: 0}
        views_by_day: {type: array, items: {$ref: '#/components/schemas/Day'}}
        top_referrers: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
        top_countries: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
        top_browsers: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
    LinkStats:
      type: object
      required: [success, data, id, url, original_url, short_url, title, clicks, last_click, created_at, expires_at, stats_url, delete_url, start_date, end_date, total_views, unique_views, views_by_day, top_referrers, top_countries, top_browsers]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/LinkStatsData'}
        id: {type: string, pattern: '^[0-9A-Za-z_-]{3,64}$'}
        url: {type: string, pattern: '^https?://'}
        original_url: {type: string}
        short_url: {type: string, pattern: '^https?://'}
        title: {type: string}
        clicks: {type: integer, format: int64, minimum: 0}
        last_click: {type: string, format: date-time, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        stats_url: {type: string, pattern: '^https?://'}
        delete_url: {type: string, pattern: '^https?://'}
        start_date: {type: string, format: date}
        end_date: {type: string, format: date}
        total_views: {type: integer, format: int64, minimum: 0}
        unique_views: {type: integer, format: int64, minimum: 0}
        views_by_day: {type: array, items: {$ref: '#/components/schemas/Day'}}
        top_referrers: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
        top_countries: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
        top_browsers: {type: object, additionalProperties: {type: integer, format: int64, minimum: 1}, maxProperties: 10}
    KeyRequestedData:
      type: object
      required: [email, delivery]
      additionalProperties: false
      properties:
        email: {type: string}
        delivery: {type: string, enum: [email, log, response]}
        api_key: {type: string, pattern: '^p69_[0-9A-Za-z]{60}$'}
    KeyRequested:
      type: object
      required: [success, message, data, email, delivery]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        message: {type: string}
        data: {$ref: '#/components/schemas/KeyRequestedData'}
        email: {type: string}
        delivery: {type: string, enum: [email, log, response]}
        api_key: {type: string, pattern: '^p69_[0-9A-Za-z]{60}$'}
    KeyIssuedData:
      type: object
      required: [api_key, name, email]
      additionalProperties: false
      properties:
        api_key: {type: string, pattern: '^p69_[0-9A-Za-z]{60}$'}
        name: {type: string}
        email: {type: string}
    KeyIssued:
      type: object
      required: [success, message, data, api_key, name, email]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        message: {type: string}
        data: {$ref: '#/components/schemas/KeyIssuedData'}
        api_key: {type: string, pattern: '^p69_[0-9A-Za-z]{60}$'}
        name: {type: string}
        email: {type: string}
    Days:
      type: object
      required: [min, max]
      additionalProperties: false
      properties:
        min: {type: integer, format: int64, minimum: 0}
        max: {type: integer, format: int64, minimum: 0}
    KeyInfoData:
      type: object
      required: [valid, name, email, email_verified, created_at, max_upload_size, retention_days]
      additionalProperties: false
      properties:
        valid: {type: boolean, enum: [true]}
        name: {type: string}
        email: {type: string}
        email_verified: {type: boolean}
        created_at: {type: string, format: date-time}
        max_upload_size: {type: integer, format: int64, minimum: 0}
        retention_days: {$ref: '#/components/schemas/Days'}
    KeyInfo:
      type: object
      required: [success, data, valid, name, email, email_verified, created_at, max_upload_size, retention_days]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        data: {$ref: '#/components/schemas/KeyInfoData'}
        valid: {type: boolean, enum: [true]}
        name: {type: string}
        email: {type: string}
        email_verified: {type: boolean}
        created_at: {type: string, format: date-time}
        max_upload_size: {type: integer, format: int64, minimum: 0}
        retention_days: {$ref: '#/components/schemas/Days'}
    Done:
      type: object
      required: [success, message]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [true]}
        message: {type: string}
    Error:
      type: object
      required: [success, error]
      additionalProperties: false
      properties:
        success: {type: boolean, enum: [false]}
        error: {type: string}
        code: {type: string, enum: [insufficient_storage], description: "Only if the quota is full"}
    CreateWish:
      type: object
      properties:
        file: {type: string, format: binary}
        content: {type: string}
        url: {type: string}
        filename: {type: string}
        extension: {type: string}
        ext: {type: string}
        expires_in: {type: string}
        expires: {type: string}
        expires_at: {type: string}
        private: {type: boolean}
    ShortenWish:
      type: object
      properties:
        url: {type: string}
        title: {type: string}
        ending: {type: string, description: "The last part of the short link: 3 to 64 letters, digits, hyphens and underscores"}
        expires_in: {type: string}
        expires: {type: string}
        expires_at: {type: string}
        private: {type: boolean}
    LinkWish:
      type: object
      properties:
        url: {type: string}
        title: {type: string}
    ExpiryWish:
      type: object
      properties:
        expires_in: {type: string}
        expires: {type: string}
        expires_at: {type: string}
    KeyRequestWish:
      type: object
      properties:
        name: {type: string}
        email: {type: string}
    TokenWish:
      type: object
      properties:
        token: {type: string}
