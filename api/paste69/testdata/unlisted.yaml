# The aliases and pages, which the served description omits. rig_test.go appends the components of that description,
# so that the responses of these routes are validated too.
openapi: 3.0.3
info: {title: Aliases and pages of Paste69, version: "1.0.0"}
paths:
  /:
    post:
      operationId: createPasteAtRoot
      tags: [pastes]
      summary: "Create a paste (alias of /p). With the setting plain_links, the response to a multipart body is only the link, as with 0x0.st"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: filename, in: query, description: "Name of the file", schema: {type: string}}
        - {name: extension, in: query, description: "Extension of the file", schema: {type: string}}
        - {name: ext, in: query, description: "Same as extension", schema: {type: string}}
        - {name: expires_in, in: query, description: "A duration, such as 24h or 7 days 2 hours and 45 minutes, or never", schema: {type: string}}
        - {name: expires, in: query, description: "Same as expires_in; with plain_links and a multipart body also a number of hours, or the end in Unix milliseconds", schema: {type: string}}
        - {name: expires_at, in: query, description: "YYYY-MM-DD or an RFC 3339 time; UTC if it has no offset", schema: {type: string}}
        - {name: private, in: query, description: "Readable only with the key", schema: {type: string}}
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        $ref: '#/components/requestBodies/Create'
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PasteCreated'}
            text/html: {schema: {type: string}}
            text/plain: {schema: {type: string, description: "The URL of the paste, if Accept names text/plain and not JSON, or with plain_links"}}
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
    put:
      operationId: putUnnamedFile
      tags: [pastes]
      summary: "Create a paste from the raw body, for curl -T -"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content:
          '*/*': {}
      responses:
        "200":
          description: "The URL of the paste. X-Url-Delete is the URL that deletes it."
          content:
            text/plain: {schema: {type: string}}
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
    get:
      operationId: frontPage
      tags: [pages]
      summary: "Upload forms"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /upload:
    post:
      operationId: createPasteUpload
      tags: [pastes]
      summary: "Create a paste (alias of /p)"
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
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PasteCreated'}
            text/html: {schema: {type: string}}
            text/plain: {schema: {type: string, description: "The URL of the paste, if Accept names text/plain and not JSON"}}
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
  /documents:
    post:
      operationId: createDocument
      tags: [pastes]
      summary: "Create a paste from the raw body, for hastebin clients"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content:
          '*/*': {}
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema:
                type: object
                required: [key]
                additionalProperties: false
                properties:
                  key: {type: string, description: "The id of the paste"}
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
  /share/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: readSharedPaste
      tags: [pastes]
      summary: "Alias of /{id}, for hastebin clients"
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
            text/html: {schema: {type: string}}
        "206":
          description: "The requested range"
          content:
            '*/*': {}
            text/html: {schema: {type: string}}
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
  /pastes:
    get:
      operationId: listPastesAlias
      tags: [pastes]
      summary: "List your pastes (alias of /p/list)"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: page, in: query, schema: {type: integer, minimum: 1}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100}}
        - {name: sort, in: query, description: "created_at, expires_at, size, filename, views, clicks; reversed by a leading -", schema: {type: string}}
        - {name: per_page, in: query, description: "Same as limit", schema: {type: string}}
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
  /{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: readPasteAtRoot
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
            text/html: {schema: {type: string}}
        "206":
          description: "The requested range"
          content:
            '*/*': {}
            text/html: {schema: {type: string}}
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
    put:
      operationId: putFile
      tags: [pastes]
      summary: "Create a paste from the raw body, named after the path, for curl -T. The name may equal another route"
      security: [{}, {bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
      requestBody:
        required: true
        content:
          '*/*': {}
      responses:
        "200":
          description: "The URL of the paste. X-Url-Delete is the URL that deletes it."
          content:
            text/plain: {schema: {type: string}}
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
    delete:
      operationId: deleteAtRoot
      tags: [pastes]
      summary: "Delete a paste or a short link"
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
  /p/{id}/raw.{ext}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: ext, in: path, required: true, schema: {type: string}}
    get:
      operationId: rawPasteNamed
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
  /raw/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: raw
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
  /p/{id}/download.{ext}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: ext, in: path, required: true, schema: {type: string}}
    get:
      operationId: downloadPasteNamed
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
  /download/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: download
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
  /p/{id}/expiry:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    put:
      operationId: setPasteExpiryAlias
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
    get:
      operationId: confirmPaste
      tags: [pastes]
      summary: "Show a confirmation page for a delete URL, for browsers only. Deletes nothing"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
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
      operationId: postPasteByKey
      tags: [pastes]
      summary: "Delete with the delete key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
            text/html: {schema: {type: string}}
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
    get:
      operationId: confirm
      tags: [pastes]
      summary: "Show a confirmation page for a delete URL, for browsers only. Deletes nothing"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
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
      operationId: postByKey
      tags: [pastes]
      summary: "Delete with the delete key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
            text/html: {schema: {type: string}}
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
  /u/{id}/{key}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: key, in: path, required: true, schema: {type: string}}
    get:
      operationId: confirmLink
      tags: [pastes]
      summary: "Show a confirmation page for a delete URL, for browsers only. Deletes nothing"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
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
    delete:
      operationId: deleteLinkByKey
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
    post:
      operationId: postLinkByKey
      tags: [pastes]
      summary: "Delete with the delete key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
            text/html: {schema: {type: string}}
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
  /delete/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    delete:
      operationId: delete
      tags: [pastes]
      summary: "Delete a paste or a short link"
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
    post:
      operationId: postDelete
      tags: [pastes]
      summary: "Delete a paste or a short link"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}, {deleteKey: []}, {queryDeleteKey: []}]
      responses:
        "200":
          description: "Done"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Done'}
            text/html: {schema: {type: string}}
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
  /url:
    post:
      operationId: shortenUrl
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
  /shorten:
    post:
      operationId: shortenAlias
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
  /urls:
    get:
      operationId: listLinksAlias
      tags: [links]
      summary: "List your short links (alias of /u/list)"
      security: [{bearer: []}, {apiKey: []}, {queryKey: []}]
      parameters:
        - {name: page, in: query, schema: {type: integer, minimum: 1}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100}}
        - {name: sort, in: query, description: "created_at, expires_at, size, filename, views, clicks; reversed by a leading -", schema: {type: string}}
        - {name: per_page, in: query, description: "Same as limit", schema: {type: string}}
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
  /url/{id}/stats:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: linkStatsAlias
      tags: [links]
      summary: "Get a short link's click statistics"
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
            text/html: {schema: {type: string}}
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
  /u/{id}/expiry:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    put:
      operationId: setLinkExpiryAlias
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
  /url/{id}/expire:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    put:
      operationId: setUrlExpiry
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
    get:
      operationId: keyRequestPage
      tags: [pages]
      summary: "Web form for requesting an API key"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
        "405":
          $ref: '#/components/responses/MethodNotAllowed'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api-key:
    post:
      operationId: requestKeyAlias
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
  /submit:
    get:
      operationId: submitPage
      tags: [pages]
      summary: "Upload forms"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /docs:
    get:
      operationId: docsPage
      tags: [pages]
      summary: "API documentation with examples"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /docs/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      operationId: recipe
      tags: [pages]
      summary: "Configuration for a screenshot tool: ringbin.sxcu, ringbin-links.sxcu or flameshot.sh"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /stats:
    get:
      operationId: statsPage
      tags: [pages]
      summary: "Cluster statistics"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            text/html: {schema: {type: string}}
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /assets/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      operationId: asset
      tags: [pages]
      summary: "A static asset"
      security: []
      responses:
        "200":
          description: "Done"
          content:
            '*/*': {}
        "404":
          $ref: '#/components/responses/NotFound'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
