openapi: 3.0.3
info:
  title: The admin API of ringbin
  version: "1.0.0"
  description: >-
    Accounts, payments, takedowns, settings, cluster members and backups. Every node serves it on its admin port, and on its
    public port while the setting admin_api is on. Errors have the format of the HashBin API. Clients must ignore unknown fields.
    Every response has the headers X-Request-Id and X-Node, the ID of the node that responded.
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
servers:
  - url: /
tags:
  - name: operator
  - name: moving
paths:
  /api/admin/init:
    post:
      operationId: initCluster
      tags: [operator]
      summary: Create the first account of a new cluster
      description: >-
        Creates the account, its keys and its buckets and, unless `public` is true, applies the settings of a private
        server, all atomically. The client generates the keys. Repeating a successful request changes nothing. Any other
        request fails with `already_initialized` if the cluster has or ever had an account.
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [access_key, secret]
              properties:
                email: {type: string, maxLength: 254, default: admin@localhost}
                key: {type: string, pattern: '^hb_live_[0-9A-Za-z]{32}$', description: A random full-access key; omit it to create none}
                access_key: {type: string, minLength: 3, maxLength: 128, description: The S3 access key id}
                secret: {type: string, minLength: 8, maxLength: 128, description: The S3 secret key}
                buckets: {type: array, maxItems: 100, items: {type: string}}
                public: {type: boolean, default: false}
      responses:
        "201":
          description: The account, and the addresses for its clients
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema:
                type: object
                required: [account, email, buckets, url, s3_endpoint, warnings, missing]
                additionalProperties: false
                properties:
                  account: {type: string, maxLength: 64, pattern: '^user_'}
                  email: {type: string}
                  buckets: {type: array, items: {type: string}}
                  url: {type: string}
                  s3_endpoint: {type: string}
                  warnings: {type: array, items: {type: string}, description: Options of the node with which people can still sign up}
                  missing:
                    type: array
                    description: What a public service still lacks
                    items:
                      type: object
                      required: [code, text, command]
                      additionalProperties: false
                      properties:
                        code: {type: string}
                        text: {type: string}
                        command: {type: string, description: "The arguments of the ringbin command that supplies it, or empty"}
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
  /api/admin/accounts:
    post:
      operationId: createAccount
      tags: [operator]
      summary: "Create an account"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountWish'}
      responses:
        "201":
          description: The account
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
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
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    get:
      operationId: listAccounts
      tags: [operator]
      summary: All accounts
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/email'
      responses:
        "200":
          description: A page of accounts
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Accounts'}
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
  /api/admin/accounts/{id}:
    patch:
      operationId: updateAccount
      tags: [operator]
      summary: "Update an account"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountPatch'}
      responses:
        "200":
          description: The account
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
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
    get:
      operationId: getAccount
      tags: [operator]
      summary: Show an account and count what it contains
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      responses:
        "200":
          description: The account, or the record that remains of a deleted one
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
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
    delete:
      operationId: deleteAccount
      tags: [operator]
      summary: Disable an account, and remove its data after the deletion grace period
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      responses:
        "200":
          description: The account, with the state of its deletion
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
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
  /api/admin/accounts/{id}/invitations:
    post:
      operationId: invite
      tags: [operator]
      summary: Create a one-time login link
      description: >-
        The link opens a session with full access, expires after 3 days, and replaces the account's previous invitation.
        An unknown email address gets a new account. The status is 409 if no link can open the account, if the node lacks
        both an HTTPS address and the option plain-http, or if the link cannot be mailed.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, description: Display name of a new account}
                mail: {type: boolean, description: Mail the link instead of returning it}
      responses:
        "201":
          description: The invitation
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [account_id, created, link, mailed, expires]
                properties:
                  account_id: {type: string}
                  created: {type: boolean, description: The account is new}
                  link: {type: string, nullable: true, description: Null if it was mailed}
                  mailed: {type: boolean}
                  expires: {type: string, format: date-time}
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
  /api/admin/accounts/{id}/restore:
    post:
      operationId: restoreAccount
      tags: [operator]
      summary: Undo the deletion of an account
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRestore'}
      responses:
        "200":
          description: The account
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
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
  /api/admin/accounts/{id}/deposit:
    post:
      operationId: deposit
      tags: [operator]
      summary: Credit an account, once per payment reference
      description: With a payment token, unknown fields are refused.
      security: [{operator: []}, {operatorHeader: []}, {payment: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DepositWish'}
      responses:
        "200":
          description: The entry
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Deposit'}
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
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/admin/accounts/{id}/reversal:
    post:
      operationId: reverseDeposit
      tags: [operator]
      summary: Take back a deposit or a part of it
      security: [{operator: []}, {operatorHeader: []}, {payment: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReversalWish'}
      responses:
        "200":
          description: The entry
          headers:
            Idempotency-Replayed: {$ref: '#/components/headers/Idempotency-Replayed'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Reversal'}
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
        "422":
          $ref: '#/components/responses/Mismatch'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
  /api/admin/payment-tokens:
    post:
      operationId: createPaymentToken
      tags: [operator]
      summary: Create a token that can only record and reverse deposits
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PaymentTokenWish'}
      responses:
        "201":
          description: The token with its secret
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewPaymentToken'}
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
    get:
      operationId: listPaymentTokens
      tags: [operator]
      summary: List the payment tokens
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: The tokens without their secrets
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentTokens'}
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
  /api/admin/payment-tokens/{name}:
    delete:
      operationId: revokePaymentToken
      tags: [operator]
      summary: Revoke a payment token
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The revoked token
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentToken'}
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
  /api/admin/accounts/{id}/apikeys:
    post:
      operationId: createKeyFor
      tags: [operator]
      summary: "Create a key for an account"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyWishOfOperator'}
      responses:
        "200":
          description: "The new key. Its secret is returned only once"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewKeyOfAnyAPI'}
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
  /api/admin/accounts/{id}/items:
    post:
      operationId: importItem
      tags: [operator, moving]
      summary: Create an item under the id that it had on another host
      description: >-
        The body is a MovedItem in one line of at most 64 KiB, a line feed, and the content that its cid names. The
        versions of a bin come in order. An item that exists never changes, so the request can be repeated. 409 if the
        id belongs to something else on this cluster, or did.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200":
          description: The account has the item
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ImportedItem'}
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
        "507":
          $ref: '#/components/responses/NoRoom'
  /api/admin/accounts/{id}/credentials:
    get:
      operationId: listCredentialsOf
      tags: [operator]
      summary: "List an account's active credentials"
      description: >-
        Keys and tokens of all APIs, each followed by its open sessions. Revoked and expired ones are omitted.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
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
  /api/admin/accounts/{id}/credentials/{credential}/scopes:
    post:
      operationId: grantScopesOf
      tags: [operator]
      summary: Add the scope lock or publish to an S3 key, which keeps its secret
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
        - $ref: '#/components/parameters/credentialOfAccount'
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
  /api/admin/accounts/{id}/credentials/{credential}:
    delete:
      operationId: revokeCredentialOf
      tags: [operator]
      summary: "Revoke an account's key, token or session"
      description: >-
        Keys and tokens that were created with it stay valid, unless with_created is true. The response lists them.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
        - $ref: '#/components/parameters/credentialOfAccount'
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
  /api/admin/buckets/{name}/members:
    get:
      operationId: getAnyBucketMembers
      tags: [operator]
      summary: List who has access to a bucket
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: changeAnyBucketMembers
      tags: [operator]
      summary: Add, change and remove members in one step
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/buckets/{name}/transfer:
    post:
      operationId: transferBucket
      tags: [operator]
      summary: Give a bucket to another account
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/bucketName'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TransferWish'}
      responses:
        "200":
          description: The bucket with its new owner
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
  /api/admin/accounts/{id}/access:
    get:
      operationId: getAccountAccess
      tags: [operator]
      summary: List the buckets that an account can reach, and its groups
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      responses:
        "200":
          description: All except public buckets
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Access'}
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
  /api/admin/accounts/{id}/imported-keys:
    post:
      operationId: importKey
      tags: [operator]
      summary: Create, update or suspend an S3 key that comes from MinIO
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ImportedKeyWish'}
      responses:
        "200":
          description: What was done, or would be in a dry run
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ImportOutcome'}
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
  /api/admin/accounts/{id}/imported-keys/{key}/secret:
    post:
      operationId: rotateImportedKey
      tags: [operator]
      summary: Give an S3 key from MinIO another secret, and keep its rights
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/accountId'
        - {name: key, in: path, required: true, schema: {type: string}, description: The access key id}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SecretWish'}
      responses:
        "200":
          description: The old secret no longer works, and no import brings it back
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ImportOutcome'}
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
  /api/admin/groups:
    get:
      operationId: listGroups
      tags: [operator]
      summary: List the groups
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: All groups
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Groups'}
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createGroup
      tags: [operator]
      summary: Create a group
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GroupWish'}
      responses:
        "201":
          description: The group
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Group'}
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
  /api/admin/groups/{name}:
    get:
      operationId: getGroup
      tags: [operator]
      summary: Show a group with its accounts and buckets
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the group, schema: {type: string}}
      responses:
        "200":
          description: The group
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Group'}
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
      operationId: changeGroup
      tags: [operator]
      summary: Add and remove accounts
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the group, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GroupChangeWish'}
      responses:
        "200":
          description: The group
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Group'}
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
      operationId: deleteGroup
      tags: [operator]
      summary: Delete a group and its access to buckets
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the group, schema: {type: string}}
      responses:
        "200":
          description: The group is deleted
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Removal'}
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
  /api/admin/buckets:
    get:
      operationId: listAllBuckets
      tags: [operator]
      summary: List the buckets of all accounts
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - {name: account, in: query, description: "The id or email address of an account, to list all of its buckets on one page", schema: {type: string}}
      responses:
        "200":
          description: A page of buckets, sorted by name
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AllBuckets'}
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
  /api/admin/s3keys/{id}/policy:
    get:
      operationId: getAnyKeyPolicy
      tags: [operator]
      summary: Show the policy of an S3 key
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: putAnyKeyPolicy
      tags: [operator]
      summary: Replace the policy of an S3 key
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: deleteAnyKeyPolicy
      tags: [operator]
      summary: Remove the policy of an S3 key
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/buckets/{name}/versioning:
    put:
      operationId: setAnyBucketVersioning
      tags: [operator]
      summary: Enable or suspend the versioning of a bucket
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/buckets/{name}/policy:
    get:
      operationId: getAnyBucketPolicy
      tags: [operator]
      summary: Show the policy of a bucket
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: putAnyBucketPolicy
      tags: [operator]
      summary: Replace the policy of a bucket
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: deleteAnyBucketPolicy
      tags: [operator]
      summary: Remove the policy of a bucket
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/explain:
    get:
      operationId: explainAnyAccess
      tags: [operator]
      summary: Decide a request to S3 without carrying it out
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/buckets/{name}:
    get:
      operationId: getAnyBucket
      tags: [operator]
      summary: Show a bucket with its quota and state
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: setAnyBucketQuota
      tags: [operator]
      summary: Set the quota of a bucket, which its owner then cannot change
      security: [{operator: []}, {operatorHeader: []}]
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
      operationId: deleteAnyBucket
      tags: [operator]
      summary: Delete an empty bucket
      security: [{operator: []}, {operatorHeader: []}]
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
  /api/admin/content/{cid}:
    delete:
      operationId: blockContent
      tags: [operator]
      summary: "Take content down, or undo a takedown"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BlockWish'}
      responses:
        "200":
          description: "Whether the content is now blocked"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Blocked'}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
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
  /api/admin/takedowns:
    get:
      operationId: listTakedowns
      tags: [operator]
      summary: "List the history of takedowns, oldest first"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: "A page of the history"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Takedowns'}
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
      operationId: takeDown
      tags: [operator]
      summary: "Take down the item behind a link, or undo a takedown"
      description: >-
        The link may be any that the cluster generates: for a paste, a short link, a bin, content or an S3 object, with or without
        host and extension. From then on no node shows or accepts the same bytes or, for a short link, the same target.
        A link that names several items gets 400, with an unambiguous link to each in `details.link`.
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TakedownWish'}
      responses:
        "200":
          description: "The item, and whether it is now blocked"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Shown'}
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
  /api/admin/reports:
    get:
      operationId: listReports
      tags: [operator]
      summary: "List open abuse reports"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: link, in: query, schema: {type: string}, description: "Return only the item behind this link"}
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: "A page of reported items"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Reports'}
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
  /api/admin/reports/dismiss:
    post:
      operationId: dismissReports
      tags: [operator]
      summary: "Dismiss an item's reports and keep the item"
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DismissWish'}
      responses:
        "200":
          description: "The item behind the link"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Shown'}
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
  /api/admin/s3/targets:
    get:
      operationId: listEventTargets
      tags: [operator]
      summary: "List the webhook targets for S3 events"
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: "All targets, sorted by name"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EventTargets'}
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
  /api/admin/s3/resume-events:
    post:
      operationId: resumeEvents
      tags: [operator]
      summary: Resume the event targets and the expiry digest that a restore has paused
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: The names of the targets that were paused
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EventsResumed'}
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
  /api/admin/s3/targets/{name}:
    put:
      operationId: setEventTarget
      tags: [operator]
      summary: "Add or update a webhook target"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/target'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EventTargetWish'}
      responses:
        "200":
          description: The address
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EventTargetSet'}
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
      operationId: removeEventTarget
      tags: [operator]
      summary: "Remove a webhook target and its queued events"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/target'
      responses:
        "200":
          description: "Removed"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EventTargetRemoved'}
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
  /api/admin/settings:
    get:
      operationId: getSettings
      tags: [operator]
      summary: The cluster's settings
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: All settings
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Settings'}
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
      operationId: setSettings
      tags: [operator]
      summary: Change settings
      description: >-
        A size or a duration may also be a string with a unit, such as "5GiB" or "2d". A nested setting may also be
        given by its dotted name, such as "paste69.max_upload".
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SettingsPatch'}
      responses:
        "200":
          description: All settings
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Settings'}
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
  /api/admin/settings/plan:
    post:
      operationId: planSettings
      tags: [operator]
      summary: Show what a change of settings would do
      description: >-
        Takes the same body as a change, and changes nothing. A change of erasure_coding is refused with 409 if content
        would not fit, or would not survive the loss of one node or zone. So is turning on s3.encryption while a node reads
        the cluster secret from its data directory.
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SettingsPatch'}
      responses:
        "200":
          description: The plan
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SettingsPlan'}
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
  /api/admin/settings/defaults:
    get:
      operationId: getDefaultSettings
      tags: [operator]
      summary: The settings that a new cluster would get on the same disks
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: All defaults
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Settings'}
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
  /api/admin/settings/reset:
    post:
      operationId: resetSettings
      tags: [operator]
      summary: Reset settings to their defaults
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [names]
              additionalProperties: false
              properties:
                names: {type: array, minItems: 1, items: {type: string}, description: Dotted names such as paste69.max_upload}
      responses:
        "200":
          description: All settings
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Settings'}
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
  /api/admin/cluster:
    get:
      operationId: getCluster
      tags: [operator]
      summary: "The cluster's status, as seen by the responding node"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: test_drives, in: query, schema: {type: boolean}, description: "If any content is coded, test the members' drives first, which spins up idle ones"}
      responses:
        "400":
          $ref: '#/components/responses/BadRequest'
        "200":
          description: The members
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cluster'}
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
  /api/admin/cluster/events:
    get:
      operationId: listEvents
      tags: [operator]
      summary: "The activity log of the last 90 days, newest first"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: "A page of the history"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Events'}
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
  /api/admin/cluster/nodes/{id}:
    delete:
      operationId: removeNode
      tags: [operator]
      summary: Remove a member
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/memberId'
        - {name: force, in: query, schema: {type: boolean}, description: "true removes the member even if content may lose its last replica or have too few shards"}
      responses:
        "200":
          description: Removed
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RemovedNode'}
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
  /api/admin/cluster/leave:
    post:
      operationId: leaveTogether
      tags: [operator]
      summary: "Drain several members in one rebalance"
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LeaveTogetherWish'}
      responses:
        "200":
          description: They leave
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LeavingTogether'}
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
  /api/admin/cluster/nodes/{id}/leave:
    post:
      operationId: leave
      tags: [operator]
      summary: "Drain a member, which is then removed and exits"
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/memberId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LeaveWish'}
      responses:
        "200":
          description: It leaves
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leaving'}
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
      operationId: abortLeave
      tags: [operator]
      summary: Cancel the departure of a leaving member
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/memberId'
      responses:
        "200":
          description: It stays
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leaving'}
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
  /api/admin/cluster/nodes/{id}/remove-drive:
    post:
      operationId: removeDrive
      tags: [operator]
      summary: Start to move the blobs off one of a member's drives, or forget a drive that is out of service
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/memberId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DriveRemovalWish'}
      responses:
        "200":
          description: The removal has started, or is complete
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Drive'}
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
  /api/admin/cluster/nodes/{id}/reclaim-drive:
    post:
      operationId: reclaimDrive
      tags: [operator]
      summary: Count the blobs on a protected drive that the cluster does not need, and optionally let the member erase them
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/memberId'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DriveReclaimWish'}
      responses:
        "200":
          description: What the drive holds
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DriveReclaim'}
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
  /api/admin/cluster/probe-drives:
    post:
      operationId: probeDrives
      tags: [operator]
      summary: Make members test their drives, which wakes idle ones. The cluster's status then has the result
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DriveProbeWish'}
      responses:
        "200":
          description: "The test has finished"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DriveProbeResult'}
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
  /api/admin/cluster/locate:
    get:
      operationId: locateObject
      tags: [operator]
      summary: Show which nodes store an S3 object
      description: >-
        Like locateContent, for the content of an object. A page has up to 64 parts of a multipart object. A cursor
        becomes invalid if the object is replaced.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: key, in: query, required: true, schema: {type: string}}
        - {name: version, in: query, description: "Default: the current version", schema: {type: string}}
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: The owners and their copies
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Location'}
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
  /api/admin/cluster/locate/{cid}:
    get:
      operationId: locateContent
      tags: [operator]
      summary: Show which nodes store a CID
      description: >-
        Every member checks which copies it has during the request, without reading their data. A CID without a record
        has the state "unknown", and is listed with the owners that it would have.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
      responses:
        "200":
          description: The owners and their copies
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Location'}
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
  /api/admin/cluster/lost:
    get:
      operationId: listLost
      tags: [operator]
      summary: Search for records whose content has no good replica
      description: >-
        The members test their drives before the first page, and are asked about every blob during the request. A page
        has up to 256 entries, one for each affected blob of a record, and the parts of an object are adjacent. Any page
        may be empty: the search is complete only when next_cursor is null.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/cursor'
      responses:
        "200":
          description: A page of the search
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LostPage'}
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
  /api/admin/cluster/lost/{cid}:
    put:
      operationId: refill
      tags: [operator]
      summary: Store the bytes of a lost blob again
      description: >-
        The node verifies the body against the CID and sends it to the blob's owners. No metadata, balance or quota
        changes, and the request can be repeated. The status is 404 if nothing refers to the blob, and 409 or 507 if no
        owner could store it.
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200":
          description: At least one owner has stored the blob
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Refilled'}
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
        "507":
          $ref: '#/components/responses/NoRoom'
  /api/admin/cluster/repair:
    post:
      operationId: scheduleRepair
      tags: [operator]
      summary: Make every member start a repair pass, which spreads refilled content and updates the health report
      security: [{operator: []}, {operatorHeader: []}]
      responses:
        "200":
          description: The passes are scheduled
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RepairScheduled'}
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
  /api/admin/cluster/moves:
    post:
      operationId: holdMoves
      tags: [operator]
      summary: "Cancel and pause rebalancing, or resume it. A membership change also resumes it"
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HoldWish'}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Held'}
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
  /api/admin/backup/snapshot:
    get:
      operationId: getSnapshot
      tags: [operator]
      summary: "Download a snapshot of the metadata, for a backup"
      description: >-
        A stream in ringbin's snapshot format. It ends with a checksum, and is incomplete without one.
        It holds everything that was acknowledged before the request.
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      responses:
        "200":
          description: The snapshot
          headers:
            X-Cluster-Id: {required: true, schema: {type: string}}
            X-Index: {required: true, description: "The index of the snapshot's last log entry", schema: {type: integer, minimum: 1}}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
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
  /api/admin/backup/finished:
    post:
      operationId: finishBackup
      tags: [operator]
      summary: Record that a backup of the whole cluster is complete
      description: "The cluster then knows its last backup. Programs that make backups send it at their end, as \"ringbin backup create\" does."
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      parameters:
        - {name: target, in: query, description: "Where the backup is stored: a path, or a URL without credentials", schema: {type: string, maxLength: 8192}}
        - {name: found_empty, in: query, description: "The target has lost the cluster's earlier backups. Health then reports backup_vanished", schema: {type: boolean}}
        - {name: level, in: query, description: "The highest cluster level that the program can read. A backup without a higher one holds the cluster level for up to 8 days", schema: {type: integer, minimum: 0}}
      responses:
        "200":
          description: Recorded
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Recorded'}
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
  /api/admin/backup/log:
    get:
      operationId: getLog
      tags: [operator]
      summary: "The committed log entries after a position, for a continuous backup"
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      parameters:
        - {name: after, in: query, description: "The index of the last entry that the follower has; 0: none", schema: {type: integer, minimum: 0}}
        - {name: digest, in: query, description: "The SHA-256 of that entry, in hexadecimal", schema: {type: string}}
      responses:
        "200":
          description: "CBOR with the entries and the CIDs of their content, or with the newest position after a gap or a fork"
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
  /api/admin/backup/progress:
    post:
      operationId: reportProgress
      tags: [operator]
      summary: Record how far a follower has stored the log
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FollowerWish'}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Recorded'}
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
  /api/admin/backup/bundle:
    post:
      operationId: getBundle
      tags: [operator]
      summary: Many small blobs, for a standby
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BundleRequest'}
      responses:
        "200":
          description: "A CBOR array with the content of each blob, or null for one that must be requested singly"
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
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
  /api/admin/backup/takeover:
    post:
      operationId: completeHandover
      tags: [operator]
      summary: Complete the handover to the standby that sends this request
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TakeoverWish'}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Recorded'}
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
  /api/admin/cluster/handover:
    post:
      operationId: beginHandover
      tags: [operator]
      summary: "Stop serving clients, so that a standby can take over"
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HandoverWish'}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Handover'}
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
  /api/admin/cluster/handover/cancel:
    post:
      operationId: cancelHandover
      tags: [operator]
      summary: Serve clients again
      security: [{operator: []}, {operatorHeader: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CancellationWish'}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Removal'}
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
  /api/admin/cluster/followers:
    delete:
      operationId: removeFollower
      tags: [operator]
      summary: Forget a follower or a regular backup that has stopped
      security: [{operator: []}, {operatorHeader: []}]
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Removal'}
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
  /api/admin/backup/blobs/{cid}:
    get:
      operationId: getStoredBlob
      tags: [operator]
      summary: The bytes of stored content, for a backup
      description: >-
        Returns any content that a node still stores, also if it was taken down. If no replica can be read, the
        status is 404 for content that was deleted and 503 for content that is still referenced.
      security: [{operator: []}, {operatorHeader: []}, {backup: []}, {backupHeader: []}]
      parameters:
        - $ref: '#/components/parameters/cid'
      responses:
        "200":
          description: The content
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "206":
          description: "The requested range"
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
            multipart/byteranges:
              schema: {type: string, format: binary}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthenticated'
        "404":
          $ref: '#/components/responses/NotFound'
        "416":
          $ref: '#/components/responses/RangeNotSatisfiable'
        "429":
          $ref: '#/components/responses/RateLimited'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
components:
  securitySchemes:
    operator: {type: http, scheme: bearer, description: The operator token}
    operatorHeader: {type: apiKey, in: header, name: X-Admin-Token}
    payment: {type: http, scheme: bearer, description: "A payment token, which also works while the setting admin_api is off"}
    backup: {type: http, scheme: bearer, description: The backup token}
    backupHeader: {type: apiKey, in: header, name: X-Admin-Token, description: The backup token}
  headers:
    Retry-After: {description: Whole seconds, schema: {type: integer, minimum: 0}}
    Idempotency-Replayed: {description: "The response is replayed from an earlier request with the same Idempotency-Key", schema: {type: string, enum: ["true"]}}
    WWW-Authenticate: {required: true, schema: {type: string}}
    Content-Range: {required: true, schema: {type: string}}
  parameters:
    accountId: {name: id, in: path, required: true, description: "The account's id or email address", schema: {type: string}}
    bucketName: {name: name, in: path, required: true, schema: {type: string}}
    credentialId: {name: id, in: path, required: true, description: An id from the list of credentials, schema: {type: string}}
    credentialOfAccount: {name: credential, in: path, required: true, description: An id from the list of credentials, schema: {type: string}}
    withCreated: {name: with_created, in: query, description: "true: also revoke the keys and tokens that were created with it", schema: {type: boolean, default: false}}
    memberId: {name: id, in: path, required: true, description: "The member's id or its name; 409 when several members have the name", schema: {type: string}}
    target: {name: name, in: path, required: true, description: "1 to 64 letters, digits, hyphens and underscores", schema: {type: string}}
    cid: {name: cid, in: path, required: true, description: A 256t CID, schema: {type: string}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 50}}
    cursor: {name: cursor, in: query, description: "The next_cursor of the previous response, or its cursor in the list of uploads", schema: {type: string}}
    email: {name: email, in: query, schema: {type: string}}
    idempotencyKey: {name: Idempotency-Key, in: header, description: "The same key and request are executed and charged once, for 7 days", schema: {type: string, minLength: 1, maxLength: 255}}
    ifNoneMatch: {name: If-None-Match, in: header, schema: {type: string}}
    ifMatch: {name: If-Match, in: header, schema: {type: string}}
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
      description: "If-Match or If-None-Match failed"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorPreconditionFailed'}
    TooLarge:
      description: "The request exceeds a size limit"
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ErrorTooLarge'}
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
    ImportedItem:
      type: object
      required: [created]
      additionalProperties: false
      properties:
        created: {type: boolean, description: "false: the item already existed"}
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
    TransferWish:
      type: object
      required: [account]
      additionalProperties: false
      properties:
        account: {type: string, description: The id or email address of the new owner}
    BucketTransfer:
      type: object
      required: [from_account_id, moved_versions]
      additionalProperties: false
      properties:
        from_account_id: {type: string}
        moved_versions: {type: integer, format: int64}
    Access:
      type: object
      required: [account_id, disabled, buckets, groups]
      additionalProperties: false
      properties:
        account_id: {type: string}
        disabled: {type: boolean}
        buckets: {type: array, items: {$ref: '#/components/schemas/ReachedBucket'}}
        groups: {type: array, items: {$ref: '#/components/schemas/Membership'}}
    ReachedBucket:
      type: object
      required: [name, role, owner, through, imported]
      additionalProperties: false
      properties:
        name: {type: string}
        role: {type: string, enum: [owner, write, read, policy]}
        owner: {type: string}
        through: {type: array, items: {type: string}}
        imported: {type: boolean}
    Membership:
      type: object
      required: [name, until]
      additionalProperties: false
      properties:
        name: {type: string, description: Of the group or of the account}
        until: {type: string, nullable: true, description: When a role lapses without a new login}
    Groups:
      type: object
      required: [groups]
      additionalProperties: false
      properties:
        groups: {type: array, items: {$ref: '#/components/schemas/Group'}}
    Group:
      type: object
      required: [name, role]
      additionalProperties: false
      properties:
        name: {type: string}
        role: {type: string, nullable: true}
        accounts: {type: array, items: {$ref: '#/components/schemas/Membership'}}
        buckets: {type: array, items: {type: string}}
    GroupWish:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {type: string}
        role: {type: string, description: The role of single sign-on that the group follows}
    GroupChangeWish:
      type: object
      additionalProperties: false
      properties:
        add: {type: array, items: {type: string}}
        remove: {type: array, items: {type: string}}
    Removal:
      type: object
      required: [deleted]
      additionalProperties: false
      properties:
        deleted: {type: boolean}
    ImportedKeyWish:
      type: object
      required: [access_key]
      additionalProperties: false
      properties:
        access_key: {type: string}
        secret: {type: string}
        name: {type: string}
        policy: {description: "A policy, or a string that contains it"}
        parent: {type: string, description: The user of a service account}
        parent_policy: {description: That user's policy}
        expires_at: {type: string}
        no_temporary_credentials: {type: boolean}
        suspend: {type: boolean, description: Only make the imported key with this id expire}
        dry_run: {type: boolean}
    SecretWish:
      type: object
      required: [secret]
      additionalProperties: false
      properties:
        secret: {type: string, minLength: 8, maxLength: 128}
    ImportOutcome:
      type: object
      required: [outcome]
      additionalProperties: false
      properties:
        outcome: {type: string, enum: [created, updated, unchanged, suspended]}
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
    AllBuckets:
      type: object
      required: [buckets, next_cursor]
      additionalProperties: false
      properties:
        buckets: {type: array, items: {$ref: '#/components/schemas/BucketDetails'}}
        next_cursor: {type: string, nullable: true}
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
    Account:
      type: object
      required: [id, email, name, balance_cents, disabled, role, number, created, used_bytes, quotas, deletion]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^user_'}
        email: {type: string}
        unverified_email: {type: string, description: "The unverified address under which the account was created, if any"}
        name: {type: string}
        balance_cents: {type: integer, format: int64, minimum: 0}
        disabled: {type: boolean}
        role: {type: string, enum: [user, admin], description: In PasteWizard}
        number: {type: integer, format: int64, minimum: 1, nullable: true, description: "Its id in PasteWizard; null if it has none yet"}
        created: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
        used_bytes: {type: integer, format: int64, minimum: 0}
        quotas: {type: array, description: The quotas in effect, items: {$ref: '#/components/schemas/Quota'}}
        deletion:
          type: object
          nullable: true
          required: [state, requested, undo_until, finished, locked]
          additionalProperties: false
          properties:
            state: {type: string, enum: [scheduled, removing, locked, finished], description: "locked: only locked versions remain"}
            requested: {type: string, format: date-time}
            undo_until: {type: string, format: date-time, description: Nothing is removed before this time}
            finished: {type: string, format: date-time, nullable: true}
            locked: {$ref: '#/components/schemas/Locks'}
        deletion_grace_seconds: {type: integer, format: int64, minimum: 0, description: Only when one account is shown}
        contents:
          type: object
          description: Only when one account is shown
          required: [buckets, objects, old_versions, files, pastes, links, pastewizard_pastes, bins, collections, schemas, keys, locked]
          additionalProperties: false
          properties:
            buckets: {type: integer, format: int64, minimum: 0}
            objects: {type: integer, format: int64, minimum: 0}
            old_versions: {type: integer, format: int64, minimum: 0}
            files: {type: integer, format: int64, minimum: 0}
            pastes: {type: integer, format: int64, minimum: 0}
            links: {type: integer, format: int64, minimum: 0}
            shared_buckets: {type: array, items: {type: string}, description: Those that other accounts use}
            pastewizard_pastes: {type: integer, format: int64, minimum: 0}
            bins: {type: integer, format: int64, minimum: 0}
            collections: {type: integer, format: int64, minimum: 0}
            schemas: {type: integer, format: int64, minimum: 0}
            keys: {type: integer, format: int64, minimum: 0}
            locked: {$ref: '#/components/schemas/Locks'}
    Locks:
      type: object
      required: [versions, legal_holds, retained_until]
      additionalProperties: false
      properties:
        versions: {type: integer, format: int64, minimum: 0, description: Object versions whose lock is in force}
        legal_holds: {type: integer, format: int64, minimum: 0}
        retained_until: {type: string, format: date-time, nullable: true, description: The latest retention date}
    AccountRestore:
      type: object
      additionalProperties: false
      properties:
        keep_remaining: {type: boolean, description: "Also after the grace period, when a part of the data is gone"}
    Accounts:
      type: object
      required: [accounts, next_cursor]
      additionalProperties: false
      properties:
        accounts: {type: array, items: {$ref: '#/components/schemas/Account'}}
        next_cursor: {type: string, nullable: true}
    Deposit:
      type: object
      required: [id, account_id, amount_cents, balance_after_cents, reference, created_at]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^txn_'}
        account_id: {type: string, maxLength: 64, pattern: '^user_'}
        amount_cents: {type: integer, format: int64}
        balance_after_cents: {type: integer, format: int64, minimum: 0}
        reference: {type: string}
        created_at: {type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$'}
    Reversal:
      type: object
      required: [id, account_id, amount_cents, deposit_cents, balance_after_cents, reference, created_at]
      additionalProperties: false
      properties:
        id: {type: string, maxLength: 64, pattern: '^txn_'}
        account_id: {type: string, maxLength: 64, pattern: '^user_'}
        amount_cents: {type: integer, format: int64, minimum: 1, description: What was taken from the balance}
        deposit_cents: {type: integer, format: int64, minimum: 1}
        balance_after_cents: {type: integer, format: int64, minimum: 0}
        reference: {type: string}
        refund_id: {type: string, description: Only if the request has one}
        created_at: {type: string, format: date-time}
    PaymentToken:
      type: object
      required: [name, created_at]
      additionalProperties: false
      properties:
        name: {type: string}
        created_at: {type: string, format: date-time}
    NewPaymentToken:
      type: object
      required: [name, created_at, token]
      additionalProperties: false
      properties:
        name: {type: string}
        created_at: {type: string, format: date-time}
        token: {type: string, description: "The secret, which is shown only once"}
    PaymentTokens:
      type: object
      required: [tokens]
      additionalProperties: false
      properties:
        tokens: {type: array, items: {$ref: '#/components/schemas/PaymentToken'}}
    Blocked:
      type: object
      required: [cid, blocked]
      additionalProperties: false
      properties:
        cid: {type: string, pattern: '^[A-Za-z0-9_-]{8,94}$'}
        blocked: {type: boolean}
    Takedowns:
      type: object
      required: [takedowns, next_cursor]
      additionalProperties: false
      properties:
        takedowns:
          type: array
          items:
            type: object
            required: [cid, target, blocked, reason, at, index]
            additionalProperties: false
            properties:
              cid: {type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{8,94}$', description: 'null for a short link'}
              target: {type: string, nullable: true, description: 'what short links lead to; null for content'}
              blocked: {type: boolean, description: 'whether it was refused from then on, or allowed again'}
              reason: {type: string}
              at: {type: string, format: date-time}
              index: {type: integer, format: int64, minimum: 0}
        next_cursor: {type: string, nullable: true}
    Shown:
      type: object
      required: [link, kind, cid, target, name, account_id, created, expires, private, blocked]
      additionalProperties: false
      properties:
        link: {type: string, description: "The path at which the item is served, or s3://BUCKET/KEY for an object"}
        kind: {type: string, enum: [content, paste, link, note, bin, object], description: 'note: a paste of PasteWizard; object: a reported S3 object'}
        cid: {type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{8,94}$', description: 'null for a short link'}
        target: {type: string, nullable: true, description: "The destination of a short link"}
        name: {type: string, nullable: true}
        account_id: {type: string, nullable: true}
        created: {type: string, format: date-time, nullable: true}
        expires: {type: string, format: date-time, nullable: true}
        private: {type: boolean}
        blocked: {type: boolean}
        unchanged: {type: boolean, description: "Only after a takedown or an undo that had no effect"}
        content_gone: {type: boolean, description: "Only after a takedown or an undo, if the content was erased or never stored"}
    Reports:
      type: object
      required: [reported, next_cursor]
      additionalProperties: false
      properties:
        reported:
          type: array
          items:
            type: object
            required: [link, kind, cid, target, name, account_id, created, expires, private, blocked, hidden, reports]
            additionalProperties: false
            properties:
              link: {type: string, description: "The path at which the item is served, or s3://BUCKET/KEY for an object"}
              kind: {type: string, enum: [content, paste, link, note, bin, object], description: 'note: a paste of PasteWizard; object: a reported S3 object'}
              cid: {type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{8,94}$', description: 'null for a short link'}
              target: {type: string, nullable: true, description: "The destination of a short link"}
              name: {type: string, nullable: true}
              account_id: {type: string, nullable: true}
              created: {type: string, format: date-time, nullable: true}
              expires: {type: string, format: date-time, nullable: true}
              private: {type: boolean}
              blocked: {type: boolean}
              hidden: {type: boolean, description: "Hidden from the public until the operator decides"}
              encryption: {type: string, enum: [SSE-S3, SSE-C], description: "Only for an encrypted object that `link` selects; its CID is that of the ciphertext"}
              preview: {type: string, description: "With SSE-S3, the beginning of the object if it is text"}
              reports:
                type: array
                description: "The latest reports, from up to ten reporters, oldest first"
                items:
                  type: object
                  required: [at, reason, contact]
                  additionalProperties: false
                  properties:
                    at: {type: string, format: date-time}
                    reason: {type: string}
                    contact: {type: string, nullable: true}
        next_cursor: {type: string, nullable: true}
    Settings:
      type: object
      required: [contact, payment_url, terms_url, hide_after_reports, hashbin, s3, paste69, jsonbin, pastewizard, deletion_grace_seconds, clock_proof_seconds, keys_max, email_login, expiry_digest, undo, undo_records_max, medium_blobs_on_drives, single_node_ok, erasure_coding, max_upload_bytes, price_cents_per_gib_month, rate_limit_key_per_minute, rate_limit_ip_per_minute, cors_origins, admin_api, quota_bytes, anonymous_quota_bytes, anonymous_daily_bytes, free_quota_bytes, unlimited_ok, copies, voter_target, concurrent_requests_key, concurrent_requests_ip]
      additionalProperties: false
      properties:
        max_upload_bytes: {type: integer, format: int64}
        price_cents_per_gib_month: {type: integer, format: int64}
        rate_limit_key_per_minute: {type: integer, format: int64}
        rate_limit_ip_per_minute: {type: integer, format: int64}
        cors_origins: {type: array, items: {type: string}}
        admin_api: {type: boolean}
        quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What each account may store, unless it has a quota of its own; 0 for no quota"}
        anonymous_quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What all anonymous uploads may store together; 0 for no quota. New clusters begin with a tenth of the volume"}
        anonymous_daily_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What one address may store in a day without a key, through each node; 0 for no limit. New clusters begin with a hundredth of the volume, at most 1 GiB"}
        free_quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What each account may store without paying, unless it has a quota of its own; 0 for no quota. New clusters begin with a tenth of the volume, at most 10 GiB"}
        single_node_ok: {type: boolean, description: Health does not report single_copy while the cluster has one member}
        unlimited_ok: {type: boolean, description: Health does not report missing limits}
        copies: {type: integer, format: int64}
        voter_target: {type: integer, format: int64}
        concurrent_requests_key: {type: integer, format: int64, description: "Requests that the keys of one account may have open on a node at a time; 0: no limit."}
        concurrent_requests_ip: {type: integer, format: int64, description: "Requests without a key that one address may have open on a node at a time; 0: no limit."}
        deletion_grace_seconds: {type: integer, format: int64, minimum: 1}
        clock_proof_seconds: {type: integer, format: int64, minimum: 0, description: "How long the clocks must agree on a date before content that expired by then is removed"}
        email_login: {type: string, enum: ["off", login, signup], description: Whether visitors can log in and sign up by a mailed link}
        expiry_digest: {type: boolean, description: Users are warned by email of expiring uploads and keys}
        undo: {type: boolean, description: Users can undo deletions and overwrites during the deletion grace period}
        undo_records_max: {type: integer, format: int64, minimum: 0, maximum: 100000000, description: "Deleted and overwritten items that undo remembers per account; 0: 1000000, or enough for all that the account has owned"}
        medium_blobs_on_drives: {type: boolean, description: "Nodes with drives move blobs above 64 KiB there"}
        keys_max: {type: integer, format: int64, minimum: 0, maximum: 5000, description: "Valid keys per account and API; 0: 25"}
        erasure_coding: {type: string, enum: ["off", "4+2", "3+3"], description: "The scheme with which old content of 2 MiB and more is stored as six shards instead of replicas"}
        hide_after_reports: {type: integer, format: int64, minimum: 0, maximum: 10, description: "Number of reporters after which an item is hidden from the public until the operator decides; 0 to disable"}
        contact: {type: string, maxLength: 2048, description: "The operator's contact: an email address, a URL, or empty"}
        payment_url: {type: string, maxLength: 2048, description: "The operator's payment page, or empty. {account} stands for the paying account's id"}
        terms_url: {type: string, maxLength: 2048, description: "The operator's terms of service, or empty"}
        hashbin: {$ref: '#/components/schemas/HashBinSettings'}
        s3: {$ref: '#/components/schemas/S3Settings'}
        paste69: {$ref: '#/components/schemas/Paste69Settings'}
        jsonbin: {$ref: '#/components/schemas/JSONBinSettings'}
        pastewizard: {$ref: '#/components/schemas/PasteWizardSettings'}
    SettingsPatch:
      type: object
      additionalProperties: {description: A nested setting or group of settings under its dotted name}
      properties:
        max_upload_bytes: {type: integer, format: int64}
        price_cents_per_gib_month: {type: integer, format: int64}
        rate_limit_key_per_minute: {type: integer, format: int64}
        rate_limit_ip_per_minute: {type: integer, format: int64}
        cors_origins: {type: array, items: {type: string}}
        admin_api: {type: boolean}
        quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What each account may store, unless it has a quota of its own; 0 for no quota"}
        anonymous_quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What all anonymous uploads may store together; 0 for no quota. New clusters begin with a tenth of the volume"}
        anonymous_daily_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What one address may store in a day without a key, through each node; 0 for no limit. New clusters begin with a hundredth of the volume, at most 1 GiB"}
        free_quota_bytes: {type: integer, format: int64, minimum: 0, maximum: 4611686018427387903, description: "What each account may store without paying, unless it has a quota of its own; 0 for no quota. New clusters begin with a tenth of the volume, at most 10 GiB"}
        single_node_ok: {type: boolean, description: Health does not report single_copy while the cluster has one member}
        unlimited_ok: {type: boolean, description: Health does not report missing limits}
        copies: {type: integer, format: int64}
        voter_target: {type: integer, format: int64}
        concurrent_requests_key: {type: integer, format: int64}
        concurrent_requests_ip: {type: integer, format: int64}
        deletion_grace_seconds: {type: integer, format: int64, minimum: 1}
        clock_proof_seconds: {type: integer, format: int64, minimum: 0, description: "How long the clocks must agree on a date before content that expired by then is removed"}
        email_login: {type: string, enum: ["off", login, signup], description: Whether visitors can log in and sign up by a mailed link}
        expiry_digest: {type: boolean, description: Users are warned by email of expiring uploads and keys}
        undo: {type: boolean, description: Users can undo deletions and overwrites during the deletion grace period}
        undo_records_max: {type: integer, format: int64, minimum: 0, maximum: 100000000, description: "Deleted and overwritten items that undo remembers per account; 0: 1000000, or enough for all that the account has owned"}
        medium_blobs_on_drives: {type: boolean, description: "Nodes with drives move blobs above 64 KiB there"}
        keys_max: {type: integer, format: int64, minimum: 0, maximum: 5000, description: "Valid keys per account and API; 0: 25"}
        erasure_coding: {type: string, enum: ["off", "4+2", "3+3"], description: "The scheme with which old content of 2 MiB and more is stored as six shards instead of replicas"}
        hide_after_reports: {type: integer, format: int64, minimum: 0, maximum: 10, description: Not 1}
        contact: {type: string, maxLength: 2048, description: "The operator's contact: an email address, a URL, or empty"}
        payment_url: {type: string, maxLength: 2048, description: "The operator's payment page, or empty. {account} stands for the paying account's id"}
        terms_url: {type: string, maxLength: 2048, description: "The operator's terms of service, or empty"}
        hashbin: {$ref: '#/components/schemas/HashBinPatch'}
        s3: {$ref: '#/components/schemas/S3Patch'}
        paste69: {$ref: '#/components/schemas/Paste69Patch'}
        jsonbin: {$ref: '#/components/schemas/JSONBinPatch'}
        pastewizard: {$ref: '#/components/schemas/PasteWizardPatch'}
    HashBinSettings:
      type: object
      required: [plain_uploads]
      additionalProperties: false
      properties:
        plain_uploads: {type: boolean, description: Uploads may lack both X-Content-Hash and X-Retention-Days}
    HashBinPatch:
      type: object
      additionalProperties: false
      properties:
        plain_uploads: {type: boolean, description: Uploads may lack both X-Content-Hash and X-Retention-Days}
    S3Settings:
      type: object
      required: [upload_days, lock_days, encrypted_volumes, require_signature_v4, confine_public_objects, encryption]
      additionalProperties: false
      properties:
        upload_days: {type: integer, format: int64, minimum: 0, maximum: 36500, description: "Days after which an incomplete multipart upload is aborted; 0: 7 days"}
        lock_days: {type: integer, format: int64, minimum: 0, maximum: 36500, description: "Maximum retention period of an object lock, in days; 0: 3650 days"}
        encrypted_volumes: {type: boolean, description: "The operator declares that the volumes of all nodes are encrypted"}
        require_signature_v4: {type: boolean, description: "S3 rejects AWS Signature Version 2"}
        confine_public_objects: {type: boolean, description: "Anonymous clients can use S3 only on the S3 port and at the S3 domain"}
        encryption: {type: string, enum: ["off", requested, always], description: "Which new objects are encrypted with the cluster's keys (SSE-S3)"}
    S3Patch:
      type: object
      additionalProperties: false
      properties:
        upload_days: {type: integer, format: int64, minimum: 0, maximum: 36500, description: "Days after which an incomplete multipart upload is aborted; 0: 7 days"}
        lock_days: {type: integer, format: int64, minimum: 0, maximum: 36500, description: "Maximum retention period of an object lock, in days; 0: 3650 days"}
        encrypted_volumes: {type: boolean, description: "The operator declares that the volumes of all nodes are encrypted"}
        require_signature_v4: {type: boolean, description: "S3 rejects AWS Signature Version 2"}
        confine_public_objects: {type: boolean, description: "Anonymous clients can use S3 only on the S3 port and at the S3 domain"}
        encryption: {type: string, enum: ["off", requested, always], description: "Which new objects are encrypted with the cluster's keys (SSE-S3)"}
    JSONBinSettings:
      type: object
      required: [access_keys_max, name_max, bin_name_max, versions_max, record_max_bytes, xl_max_bytes, schema_max_bytes, page_size, versioning, public_update, allow_blank, requests_per_month, requests_per_minute, pricing_url, upgrade_url, log_retention_days]
      additionalProperties: false
      properties:
        access_keys_max: {type: integer, format: int64, minimum: 0, description: "Access keys of an account; 0 for no limit"}
        name_max: {type: integer, format: int64, minimum: 1, description: "Maximum length of the name of a key, collection or schema doc"}
        bin_name_max: {type: integer, format: int64, minimum: 1}
        versions_max: {type: integer, format: int64, minimum: 0, description: "Maximum versions of a bin, excluding its base record"}
        record_max_bytes: {type: integer, format: int64, minimum: 1}
        xl_max_bytes: {type: integer, format: int64, minimum: 1}
        schema_max_bytes: {type: integer, format: int64, minimum: 1}
        page_size: {type: integer, format: int64, minimum: 1}
        versioning: {type: boolean}
        public_update: {type: boolean, description: "Public bins can be updated without a key"}
        allow_blank: {type: boolean}
        requests_per_month: {type: integer, format: int64, minimum: 0, description: "Per account; 0 for no limit"}
        requests_per_minute: {type: integer, format: int64, minimum: 0, description: "Per account; 0 for no limit"}
        pricing_url: {type: string}
        upgrade_url: {type: string}
        log_retention_days: {type: integer, format: int64, minimum: 1}
    JSONBinPatch:
      type: object
      additionalProperties: false
      properties:
        access_keys_max: {type: integer, format: int64, minimum: 0, description: "Access keys of an account; 0 for no limit"}
        name_max: {type: integer, format: int64, minimum: 1, description: "Maximum length of the name of a key, collection or schema doc"}
        bin_name_max: {type: integer, format: int64, minimum: 1}
        versions_max: {type: integer, format: int64, minimum: 0, description: "Maximum versions of a bin, excluding its base record"}
        record_max_bytes: {type: integer, format: int64, minimum: 1}
        xl_max_bytes: {type: integer, format: int64, minimum: 1}
        schema_max_bytes: {type: integer, format: int64, minimum: 1}
        page_size: {type: integer, format: int64, minimum: 1}
        versioning: {type: boolean}
        public_update: {type: boolean, description: "Public bins can be updated without a key"}
        allow_blank: {type: boolean}
        requests_per_month: {type: integer, format: int64, minimum: 0, description: "Per account; 0 for no limit"}
        requests_per_minute: {type: integer, format: int64, minimum: 0, description: "Per account; 0 for no limit"}
        pricing_url: {type: string}
        upgrade_url: {type: string}
        log_retention_days: {type: integer, format: int64, minimum: 1}
    PasteWizardSettings:
      type: object
      required: [content_max_bytes, rate_limit_default, expired_keep_days, log_retention_days, base_url, cors]
      additionalProperties: false
      properties:
        content_max_bytes: {type: integer, format: int64, minimum: 1, maximum: 67108864}
        rate_limit_default: {type: integer, format: int64, minimum: 0, maximum: 1000000, description: "Default requests per minute for a new token; 0 for no limit"}
        expired_keep_days: {type: integer, format: int64, minimum: 0, description: "How long an expired paste is reported as expired"}
        log_retention_days: {type: integer, format: int64, minimum: 1}
        base_url: {type: string, description: "Base of generated URLs; if empty, the request's host is used"}
        cors: {type: boolean}
    PasteWizardPatch:
      type: object
      additionalProperties: false
      properties:
        content_max_bytes: {type: integer, format: int64, minimum: 1, maximum: 67108864}
        rate_limit_default: {type: integer, format: int64, minimum: 0, maximum: 1000000, description: "Default requests per minute for a new token; 0 for no limit"}
        expired_keep_days: {type: integer, format: int64, minimum: 0, description: "How long an expired paste is reported as expired"}
        log_retention_days: {type: integer, format: int64, minimum: 1}
        base_url: {type: string, description: "Base of generated URLs; if empty, the request's host is used"}
        cors: {type: boolean}
    Paste69Settings:
      type: object
      required: [enabled, anonymous_uploads, max_upload, max_upload_key, anonymous_min_days, anonymous_max_days, key_min_days, key_max_days, retention_reference, retention_never, keys_mode, fetch_uploads, fetch_titles, fetch_ports, fetch_deny, serve_html, cors_origins, flush_millis, flush_count, rates, plain_links]
      additionalProperties: false
      properties:
        enabled: {type: boolean}
        anonymous_uploads: {type: boolean}
        max_upload: {type: integer, format: int64, minimum: 1, description: "Maximum size of an anonymous paste, in bytes"}
        max_upload_key: {type: integer, format: int64, minimum: 1, description: "Maximum size of a paste created with a key, in bytes"}
        anonymous_min_days: {type: integer, format: int64, minimum: 1}
        anonymous_max_days: {type: integer, format: int64, minimum: 1}
        key_min_days: {type: integer, format: int64, minimum: 1}
        key_max_days: {type: integer, format: int64, minimum: 1}
        retention_reference: {type: integer, format: int64, minimum: 1, description: "The size in bytes at which the minimum retention applies"}
        retention_never: {type: string, enum: [key, nobody, anyone], description: "Who may create permanent pastes"}
        keys_mode: {type: string, enum: [closed, mail, log, open], description: "How a visitor gets a key from POST /keys/request"}
        fetch_uploads: {type: boolean}
        fetch_titles: {type: boolean}
        fetch_ports: {type: array, items: {type: integer, format: int64, minimum: 1, maximum: 65535}}
        fetch_deny: {type: array, items: {type: string}, description: "Networks from which URLs are never fetched"}
        serve_html: {type: boolean}
        cors_origins: {type: array, items: {type: string}}
        flush_millis: {type: integer, format: int64, minimum: 1, description: "How long views and clicks are buffered in memory"}
        flush_count: {type: integer, format: int64, minimum: 1, description: "How many views and clicks are buffered"}
        rates: {$ref: '#/components/schemas/Paste69Rates'}
        plain_links: {type: boolean, description: "POST / responds to multipart uploads with only the link, as 0x0.st does"}
    Paste69Patch:
      type: object
      additionalProperties: false
      properties:
        enabled: {type: boolean}
        anonymous_uploads: {type: boolean}
        max_upload: {type: integer, format: int64, minimum: 1, description: "Maximum size of an anonymous paste, in bytes"}
        max_upload_key: {type: integer, format: int64, minimum: 1, description: "Maximum size of a paste created with a key, in bytes"}
        anonymous_min_days: {type: integer, format: int64, minimum: 1}
        anonymous_max_days: {type: integer, format: int64, minimum: 1}
        key_min_days: {type: integer, format: int64, minimum: 1}
        key_max_days: {type: integer, format: int64, minimum: 1}
        retention_reference: {type: integer, format: int64, minimum: 1, description: "The size in bytes at which the minimum retention applies"}
        retention_never: {type: string, enum: [key, nobody, anyone], description: "Who may create permanent pastes"}
        keys_mode: {type: string, enum: [closed, mail, log, open], description: "How a visitor gets a key from POST /keys/request"}
        fetch_uploads: {type: boolean}
        fetch_titles: {type: boolean}
        fetch_ports: {type: array, items: {type: integer, format: int64, minimum: 1, maximum: 65535}}
        fetch_deny: {type: array, items: {type: string}, description: "Networks from which URLs are never fetched"}
        serve_html: {type: boolean}
        cors_origins: {type: array, items: {type: string}}
        flush_millis: {type: integer, format: int64, minimum: 1, description: "How long views and clicks are buffered in memory"}
        flush_count: {type: integer, format: int64, minimum: 1, description: "How many views and clicks are buffered"}
        rates: {$ref: '#/components/schemas/Paste69RatesPatch'}
        plain_links: {type: boolean, description: "POST / responds to multipart uploads with only the link, as 0x0.st does"}
    Paste69Rates:
      type: object
      description: "Limits per node; 0 for no limit"
      required: [write_addr, write_key, read_addr, read_key, key_requests_per_hour, key_requests_per_day_email, wrong_secrets_per_minute]
      additionalProperties: false
      properties:
        write_addr: {$ref: '#/components/schemas/Bucket'}
        write_key: {$ref: '#/components/schemas/Bucket'}
        read_addr: {$ref: '#/components/schemas/Bucket'}
        read_key: {$ref: '#/components/schemas/Bucket'}
        key_requests_per_hour: {type: integer, format: int64, minimum: 0}
        key_requests_per_day_email: {type: integer, format: int64, minimum: 0}
        wrong_secrets_per_minute: {type: integer, format: int64, minimum: 0}
    Paste69RatesPatch:
      type: object
      additionalProperties: false
      properties:
        write_addr: {$ref: '#/components/schemas/Bucket'}
        write_key: {$ref: '#/components/schemas/Bucket'}
        read_addr: {$ref: '#/components/schemas/Bucket'}
        read_key: {$ref: '#/components/schemas/Bucket'}
        key_requests_per_hour: {type: integer, format: int64, minimum: 0}
        key_requests_per_day_email: {type: integer, format: int64, minimum: 0}
        wrong_secrets_per_minute: {type: integer, format: int64, minimum: 0}
    Bucket:
      type: object
      required: [per_second, burst]
      additionalProperties: false
      properties:
        per_second: {type: integer, format: int64, minimum: 0}
        burst: {type: integer, format: int64, minimum: 0}
    BucketVersioning:
      type: object
      required: [enabled]
      additionalProperties: false
      properties:
        enabled: {type: boolean, description: "false suspends versioning, which keeps the existing versions"}
    DriveProbeWish:
      type: object
      properties:
        node: {type: string, description: "Name or id of a member; by default all members"}
    DriveProbeResult:
      type: object
      required: [unfinished]
      additionalProperties: false
      properties:
        unfinished: {type: array, items: {type: string}, description: "Names of the members that did not finish the test"}
    LostPage:
      type: object
      required: [lost, next_cursor]
      additionalProperties: false
      properties:
        lost: {type: array, items: {$ref: '#/components/schemas/LostContent'}}
        next_cursor: {type: string, nullable: true}
    Location:
      type: object
      required: [contents, unanswered, next_cursor]
      additionalProperties: false
      properties:
        object: {$ref: '#/components/schemas/LocatedObject'}
        contents: {type: array, items: {$ref: '#/components/schemas/LocatedContent'}, description: "Empty for a delete marker"}
        unanswered: {type: array, items: {type: string}, description: "Names of the members that did not report their copies"}
        stale: {type: boolean, description: "No leader has confirmed that the node's metadata is current"}
        next_cursor: {type: string, nullable: true}
    LocatedObject:
      type: object
      required: [bucket, key, size, modified]
      additionalProperties: false
      properties:
        bucket: {type: string}
        key: {type: string}
        version: {type: string}
        size: {type: integer, format: int64, minimum: 0}
        modified: {type: string, format: date-time}
        parts: {type: integer, format: int64, minimum: 1}
        encrypted: {type: boolean, description: "The CIDs and sizes of its contents are those of the ciphertext"}
        delete_marker: {type: boolean}
        taken_down: {type: boolean}
    LocatedContent:
      type: object
      required: [cid, size, state, form, copies]
      additionalProperties: false
      properties:
        cid: {type: string}
        part: {type: integer, format: int64, minimum: 1}
        size: {type: integer, format: int64, minimum: 0}
        state: {type: string, enum: [live, expired, unreferenced, erased, taken_down, unknown]}
        form: {type: string, enum: [inline, replicas, "3+3", "4+2"]}
        partition: {type: integer, format: int64, minimum: 0, maximum: 1023, description: "Absent for inline content"}
        copies: {type: array, items: {$ref: '#/components/schemas/LocatedCopy'}}
    LocatedCopy:
      type: object
      required: [node, node_id, role, state]
      additionalProperties: false
      properties:
        node: {type: string, description: "Its name, or its id if it was removed"}
        node_id: {type: string}
        zone: {type: string}
        shard: {type: integer, format: int64, minimum: 1, maximum: 6, description: "Data shards come first. Absent for a whole replica"}
        role: {type: string, enum: [owner, old_owner, new_owner, leftover]}
        state: {type: string, enum: [present, corrupt, missing, pending, absent, unreachable, removed]}
        offline_drives: {type: array, items: {type: string}, description: "For a missing copy, the node's drives that have blobs and are out of service"}
    LostContent:
      type: object
      required: [kind, size, cid, unanswered]
      additionalProperties: false
      properties:
        kind:
          type: string
          enum: [content, paste, note, bin, schema, object, noncurrent, multipart]
          description: "content: a HashBin upload; noncurrent: an older version of an object; multipart: an unfinished multipart upload"
        id: {type: string, description: "The record's id in its own API; absent for objects"}
        bucket: {type: string}
        key: {type: string}
        version: {type: string, description: "The version of a bin, or of an object in a versioned bucket"}
        account: {type: string, description: "The owner; absent if anonymous"}
        email: {type: string, description: "The owner's address"}
        size: {type: integer, format: int64, minimum: 0, description: "Size of the record's entire content; 0 for multipart"}
        cid: {type: string, description: "The blob that has no good replica"}
        part: {type: integer, minimum: 1, description: "The number of the part that the blob is; absent if it is the whole content"}
        unanswered: {type: array, items: {type: string}, description: "Names of the members that could have a replica but did not answer. The blob is known to be lost only if there are none"}
    Refilled:
      type: object
      required: [cid]
      additionalProperties: false
      properties:
        cid: {type: string}
    RepairScheduled:
      type: object
      required: [unanswered]
      additionalProperties: false
      properties:
        unanswered: {type: array, items: {type: string}, description: "Names of the members that did not accept the request"}
    DriveRemovalWish:
      type: object
      required: [path]
      properties:
        path: {type: string, minLength: 1}
        force: {type: boolean, description: "Proceed even if the blobs do not fit elsewhere or are damaged, or if the drive is out of service and may hold their only replicas"}
    DriveReclaimWish:
      type: object
      required: [path]
      properties:
        path: {type: string, minLength: 1}
        confirm: {type: boolean, description: "End the protection; otherwise nothing is changed"}
    DriveReclaim:
      type: object
      required: [path, protected_for, blobs, bytes, unneeded_blobs, unneeded_bytes, reclaimed]
      additionalProperties: false
      properties:
        path: {type: string}
        protected_for: {type: string, description: "Empty if the drive was not protected"}
        blobs: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        unneeded_blobs: {type: integer, format: int64, minimum: 0, description: "Blobs that the cluster's metadata does not refer to"}
        unneeded_bytes: {type: integer, format: int64, minimum: 0}
        reclaimed: {type: boolean, description: "This request has ended the protection"}
    Drive:
      type: object
      required: [path, state, since, blobs, bytes, free_bytes, total_bytes, floor_bytes]
      additionalProperties: false
      properties:
        path: {type: string}
        id: {type: string}
        state: {type: string, enum: [ok, waiting, missing, failed, foreign, removing, removed]}
        reason: {type: string, description: "Why the drive is out of service, or why its removal is stuck"}
        since: {type: string, format: date-time}
        unlisted: {type: boolean, description: "The path is not among the node's options, so the node only reads the drive"}
        conflict: {type: string, enum: [clone, in_use, data_dir_copy], description: "Why a drive whose marker names the node is foreign"}
        displaced: {type: boolean, description: "Another drive is at the path, so requests name this one by its id"}
        protected_for: {type: string, description: "A former owner whose blobs may be on the drive. No file on it is deleted until it is reclaimed"}
        unreadable: {type: integer, format: int64, minimum: 0, description: "Files and directories that exist but cannot be read"}
        unreadable_cause: {type: string}
        blobs: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        free_bytes: {type: integer, format: int64, minimum: 0}
        total_bytes: {type: integer, format: int64, minimum: 0}
        floor_bytes: {type: integer, format: int64, minimum: 0, description: "The minimum free space"}
        scrubbed: {type: string, format: date-time, description: "When its last complete scrub finished"}
    Member:
      type: object
      required: [id, name, http, rpc, zone, version, alive, voter, leader, partitions, applied_index, blobs, bytes, free_bytes, total_bytes, missing_copies, corrupt_copies, lost_blobs, store_rebuild, leaving, next_partitions, move_blobs_left, move_bytes_left, pulled_blobs, pulled_bytes, state_hash, state_index, level]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
        http: {type: string}
        rpc: {type: string}
        zone: {type: string}
        no_content: {type: boolean, description: "Present only for a member that votes and serves, but stores no content"}
        version: {type: string}
        alive: {type: boolean}
        voter: {type: boolean}
        leader: {type: boolean}
        partitions: {type: integer, format: int64, minimum: 0}
        applied_index: {type: integer, format: int64, minimum: 0}
        blobs: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        free_bytes: {type: integer, format: int64, minimum: 0}
        total_bytes: {type: integer, format: int64, minimum: 0, description: "Size of the volume with its content, or the sum over its drives; 0 if it is not known"}
        drives: {type: array, items: {$ref: '#/components/schemas/Drive'}}
        data_dir_free_bytes: {type: integer, format: int64, minimum: 0, description: "For a member with drives: free bytes on its data directory's volume"}
        data_dir_total_bytes: {type: integer, format: int64, minimum: 0, description: "For a member with drives: size of its data directory's volume"}
        shards: {type: integer, format: int64, minimum: 0, description: "How many it owns of the six shards of each partition, in all"}
        shard_bytes: {type: integer, format: int64, minimum: 0, description: "The part of bytes that is shards"}
        removal_cost: {type: string, description: "For a member with shards: what its removal does to coded content"}
        upload_outage: {type: string, description: "A warning if draining or removing the member would stop uploads, because others are down"}
        leftovers: {$ref: '#/components/schemas/Leftovers'}
        missing_copies: {type: integer, format: int64, minimum: 0}
        corrupt_copies: {type: integer, format: int64, minimum: 0}
        lost_blobs: {type: integer, format: int64, minimum: 0, description: "Blobs without any good replica, counted by their first owner"}
        store_rebuild: {type: boolean, description: "Its corrupt blob database is being replaced"}
        leaving: {type: boolean}
        next_partitions: {type: integer, format: int64, minimum: 0, description: "In the target ring of the current rebalance"}
        move_blobs_left: {type: integer, format: int64, minimum: 0}
        move_bytes_left: {type: integer, format: int64, minimum: 0}
        pulled_blobs: {type: integer, format: int64, minimum: 0, description: "Fetched for ring changes and repair, since its start"}
        pulled_bytes: {type: integer, format: int64, minimum: 0}
        state_hash: {type: string}
        state_index: {type: integer, format: int64, minimum: 0}
        level: {type: integer, format: int64, minimum: 0, description: "The highest cluster level that its version supports; 0 while it is unreachable"}
        silent_since: {type: string, format: date-time, description: "For an unreachable member: when the responding node noticed"}
        certificate_ends: {type: string, format: date-time, description: "When the public port's certificate expires, if it has one"}
        backup_read: {type: string, format: date-time, description: "When a backup last read all metadata through the member, since it started"}
        replace: {type: string, description: "For an unreachable member: the command that starts a replacement; DIR and FILE stand for its data directory and secret file"}
    Leftovers:
      type: object
      description: "The replicas and shards that remain on a member after a rebalance or a conversion"
      required: [blobs, bytes]
      additionalProperties: false
      properties:
        blobs: {type: integer, format: int64, minimum: 1}
        bytes: {type: integer, format: int64, minimum: 1}
        kept_until: {type: string, format: date-time, description: "When their grace period is over. If absent, the member erases each as soon as all owners confirm their copies"}
        weak_ring: {type: boolean, description: "Some stay until kept_until even if the member is short of space, because their content has less redundancy than the settings require"}
    Cluster:
      type: object
      required: [cluster_id, node, leader, term, applied_index, ring_version, next_ring_version, r, w, level, newest_level, behind, move, nodes]
      additionalProperties: false
      properties:
        cluster_id: {type: string}
        node: {type: string}
        leader: {type: string}
        term: {type: integer, format: int64, minimum: 0}
        applied_index: {type: integer, format: int64, minimum: 0}
        ring_version: {type: integer, format: int64, minimum: 0}
        next_ring_version: {type: integer, format: int64, minimum: 0}
        r: {type: integer, format: int64, minimum: 0}
        w: {type: integer, format: int64, minimum: 0}
        level: {type: integer, format: int64, minimum: 0, description: "The feature level that all members support and the cluster uses"}
        newest_level: {type: integer, format: int64, minimum: 0, description: "The highest level that the responding node supports"}
        behind: {type: array, items: {type: string}, description: "The members that hold the cluster below newest_level, and why"}
        last_backup: {$ref: '#/components/schemas/LastBackup'}
        followers: {type: array, items: {$ref: '#/components/schemas/Follower'}}
        handover: {$ref: '#/components/schemas/Handover'}
        move: {$ref: '#/components/schemas/Move'}
        nodes: {type: array, items: {$ref: '#/components/schemas/Member'}}
        zones: {type: array, items: {$ref: '#/components/schemas/Zone'}, description: "Absent if no member has a zone"}
        stored: {$ref: '#/components/schemas/Stored'}
        capacity: {$ref: '#/components/schemas/Capacity'}
        coding: {$ref: '#/components/schemas/Coding'}
        findings: {type: array, items: {$ref: '#/components/schemas/Finding'}, description: "The responding node's health reasons, most severe first. Absent if there are none"}
    Finding:
      type: object
      required: [code, severity, text, meaning, do]
      additionalProperties: false
      properties:
        code: {type: string}
        severity: {type: string, enum: [data_loss, outage, failure, warning, info]}
        text: {type: string, description: "Names the affected nodes or drives"}
        count: {type: integer, format: int64}
        since: {type: string, format: date-time}
        members: {type: array, items: {$ref: '#/components/schemas/DownMember'}, description: "Only for node_down"}
        meaning: {type: string}
        do: {type: string, description: "What the operator should do in this situation"}
    DownMember:
      type: object
      required: [id, name, rpc, since, replace]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
        rpc: {type: string}
        since: {type: string, format: date-time}
        replace: {type: string, description: "The command that starts a new node in its place; empty if no node can join now, or one is replacing it"}
        removable: {type: boolean, description: "Present if the other members can store all replicas, protect coded content and survive another failure"}
        stranded_drives:
          type: array
          description: Its drives that running members have, and can use only after a takeover
          items:
            type: object
            additionalProperties: false
            required: [node, path]
            properties:
              node: {type: string, description: Name of the running member}
              path: {type: string}
        replaced_by: {type: string, description: "Present if a running member is taking its place: the id of that member"}
        has_shards: {type: boolean, description: "Present if it owns shards of coded content"}
        secret_differs: {type: boolean, description: "Present if it had another cluster secret when it was last reached"}
    Zone:
      type: object
      required: [name, nodes, alive, voters]
      additionalProperties: false
      properties:
        name: {type: string}
        nodes: {type: integer, format: int64, minimum: 1}
        alive: {type: integer, format: int64, minimum: 0}
        voters: {type: integer, format: int64, minimum: 0}
    Stored:
      type: object
      description: The cluster's content, each counted once, without inline, deleted and expired content. Absent until the node has finished its first count
      required: [contents, bytes, counted_at]
      additionalProperties: false
      properties:
        contents: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        counted_at: {type: string, format: date-time}
    Capacity:
      type: object
      description: How much content fits with all its replicas or shards, counting each content once. Absent while the free space of a member that stores content is unknown
      required: [usable_bytes, free_bytes, limited_by]
      additionalProperties: false
      properties:
        usable_bytes: {type: integer, format: int64, minimum: 0, description: "Content that fits when each member stores its share"}
        free_bytes: {type: integer, format: int64, minimum: 0}
        limited_by: {type: string, description: "Name of the member that reaches its minimum free space first"}
        data_dir_first: {type: boolean, description: "Present if that member has drives, but its data directory fills before them"}
    Coding:
      type: object
      description: Absent while coding is off, no content is coded and the ring has no places for shards
      required: [setting, due, waiting, replica_bytes, shard_bytes, replicas, schemes]
      additionalProperties: false
      properties:
        setting: {type: string, enum: ["off", "4+2", "3+3"]}
        due: {$ref: '#/components/schemas/ContentTally'}
        waiting: {$ref: '#/components/schemas/ContentTally'}
        obstacle: {type: string, description: "What holds up the conversion, if anything does"}
        replica_bytes: {type: integer, format: int64, minimum: 0, description: "On the disks of the reachable members"}
        shard_bytes: {type: integer, format: int64, minimum: 0, description: "On the disks of the reachable members"}
        margin: {type: integer, format: int64, description: "How many more shards the worst coded content can lose now, at least. Negative if content may be unreadable, and absent if none is coded"}
        drives_tested: {type: boolean, description: "Present if the members have just tested their drives. Otherwise the margin may count on an idle drive that is gone"}
        any_lost: {type: boolean, description: "Present if some content is lost, which the margin does not cover"}
        replicas:
          type: object
          required: [tolerance, survives]
          additionalProperties: false
          properties:
            tolerance: {$ref: '#/components/schemas/Tolerance'}
            survives: {type: string, description: "The tolerance in words"}
        schemes:
          type: array
          description: The schemes that any content has
          items:
            type: object
            required: [scheme, contents, bytes, tolerance, survives]
            additionalProperties: false
            properties:
              scheme: {type: string, enum: ["4+2", "3+3"]}
              contents: {type: integer, format: int64, minimum: 1}
              bytes: {type: integer, format: int64, minimum: 0, description: "Of the content, not of its shards"}
              tolerance: {$ref: '#/components/schemas/Tolerance'}
              survives: {type: string, description: "The tolerance in words"}
    ContentTally:
      type: object
      description: Content that is due for conversion, or waiting for its grace period, as the reachable members last counted it
      required: [contents, bytes]
      additionalProperties: false
      properties:
        contents: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
    SettingsPlan:
      type: object
      additionalProperties: false
      properties:
        erasure_coding:
          type: object
          description: The effect on content of 2 MiB and more. Absent if the scheme stays the same
          required: [from, to, contents, bytes, before, after, peak_bytes, summary, warnings]
          additionalProperties: false
          properties:
            from: {type: string, enum: ["off", "4+2", "3+3"]}
            to: {type: string, enum: ["off", "4+2", "3+3"]}
            contents: {type: integer, format: int64, minimum: 0}
            bytes: {type: integer, format: int64, minimum: 0, description: "Of the content, counted once"}
            before: {$ref: '#/components/schemas/PlannedForm'}
            after: {$ref: '#/components/schemas/PlannedForm'}
            peak_bytes: {type: integer, format: int64, minimum: 0, description: "The most that the content takes on all members while both forms exist"}
            summary: {type: array, items: {type: string}, description: "The figures and any advice, as sentences"}
            warnings: {type: array, items: {type: string}, description: "The operator should confirm a change that has any"}
        deletion_grace:
          type: object
          description: What a shorter deletion_grace_seconds makes final. Absent if the period gets no shorter
          required: [contents, bytes, takedowns, changes, expired_uploads, incomplete, warnings]
          additionalProperties: false
          properties:
            contents: {type: integer, format: int64, minimum: 0, description: Blobs that are erased}
            bytes: {type: integer, format: int64, minimum: 0}
            takedowns: {type: integer, format: int64, minimum: 0}
            changes: {type: integer, format: int64, minimum: 0, description: Deletions and overwrites that can no longer be undone}
            expired_uploads: {type: integer, format: int64, minimum: 0}
            incomplete: {type: boolean, description: "There was too much to count, so the figures are lower bounds"}
            warnings: {type: array, items: {type: string}, description: "The figures as sentences, which the operator should confirm"}
        copies:
          type: object
          description: Absent unless a lower value of copies leaves content with fewer replicas
          required: [contents, warnings]
          additionalProperties: false
          properties:
            contents: {type: integer, format: int64, minimum: 0, description: Blobs that the cluster stores}
            warnings: {type: array, items: {type: string}, description: "The effect as sentences, which the operator should confirm"}
        encryption:
          type: object
          description: Absent if s3.encryption stays the same
          required: [summary]
          additionalProperties: false
          properties:
            summary: {type: array, items: {type: string}, description: "What the change means, as sentences"}
    PlannedForm:
      type: object
      required: [stored_bytes, tolerance, survives]
      additionalProperties: false
      properties:
        stored_bytes: {type: integer, format: int64, minimum: 0, description: "On all members together"}
        tolerance: {$ref: '#/components/schemas/Tolerance'}
        survives: {type: string, description: "The tolerance in words"}
    Tolerance:
      type: object
      description: How many zones, nodes or drives may be lost at the same time without losing content, if no replica or shard is missing
      required: [zoned, zones, nodes, drives, drives_after_zones, drives_after_nodes]
      additionalProperties: false
      properties:
        zoned: {type: boolean, description: "Whether any node has a zone. A node without one is a zone of its own"}
        zones: {type: integer, format: int64, minimum: 0}
        nodes: {type: integer, format: int64, minimum: 0}
        drives: {type: integer, format: int64, minimum: 0}
        drives_after_zones: {type: integer, format: int64, minimum: 0, description: "Drives that may be lost in addition to the zones"}
        drives_after_nodes: {type: integer, format: int64, minimum: 0, description: "Drives that may be lost in addition to the nodes"}
    BundleRequest:
      type: object
      required: [cids]
      additionalProperties: false
      properties:
        cids: {type: array, maxItems: 256, items: {type: string}, description: "Of at most 4 MiB in total"}
    TakeoverWish:
      type: object
      required: [log, index, cluster_id]
      additionalProperties: false
      properties:
        log: {type: string}
        index: {type: integer}
        cluster_id: {type: string}
        copy: {type: string, description: "Only a request with the same value can be repeated"}
        forced: {type: boolean, description: "Although the standby lacks the last writes"}
    HandoverWish:
      type: object
      required: [to]
      additionalProperties: false
      properties:
        to: {type: string}
        force: {type: boolean, description: "Even if the standby is behind or has a problem"}
    CancellationWish:
      type: object
      additionalProperties: false
      properties:
        force: {type: boolean, description: "Even if the standby was promoted"}
    Handover:
      type: object
      required: [to, since]
      additionalProperties: false
      properties:
        to: {type: string}
        since: {type: string, format: date-time}
        successor: {type: string, description: "The id of the promoted cluster"}
    FollowerWish:
      type: object
      required: [name, log, index]
      properties:
        name: {type: string}
        log: {type: string, description: "Identifies the follower if its name changes"}
        index: {type: integer, minimum: 1}
        reaches_ms: {type: integer, description: "The date of that entry; 0 while it cannot be restored"}
        problem: {type: string, description: "Describes a backup's new gap, or a standby's present problem"}
        standby: {type: boolean}
        warning: {type: string, description: "Describes trouble that is ahead of a standby, such as low space"}
        level: {type: integer, description: "The highest cluster level that the follower supports; default: 6"}
        cluster_id: {type: string, description: "The cluster that it follows; any other refuses the report"}
    Follower:
      type: object
      required: [name, index, reported, lag_seconds]
      additionalProperties: false
      properties:
        name: {type: string}
        index: {type: integer}
        reaches: {type: string, format: date-time, description: "The last second that it can restore"}
        reported: {type: string, format: date-time}
        lag_seconds: {type: integer}
        standby: {type: boolean}
    LastBackup:
      type: object
      required: [at, node]
      additionalProperties: false
      properties:
        at: {type: string, format: date-time}
        node: {type: string, description: "The member through which it was created"}
        target: {type: string, description: "The address of its bucket, or HOST:PATH; absent if it was recorded without one"}
    Events:
      type: object
      required: [events, next_cursor]
      additionalProperties: false
      properties:
        events:
          type: array
          items:
            type: object
            required: [at, kind, what, more, subject, text, amount, by, changes]
            additionalProperties: false
            properties:
              at: {type: string, format: date-time}
              kind: {type: string, description: "Such as node_away, node_back, leader, takedown, deposit, settings, backup; new ones may come"}
              what: {type: string, description: "What happened, as a sentence"}
              more: {type: string, description: "Such as the reason; may be empty"}
              subject: {type: string, description: "The name of a node or item, an account id, or a health code"}
              text: {type: string, description: "Reason, reference of a deposit, or names of settings"}
              amount: {type: integer, format: int64, description: "A deposit in cents, or a duration in milliseconds"}
              by: {type: string, description: "Who caused it, such as the admin token or a person; empty for the cluster itself"}
              changes:
                type: array
                items:
                  type: object
                  required: [name, old, new, secret]
                  additionalProperties: false
                  properties:
                    name: {type: string}
                    old: {type: string}
                    new: {type: string}
                    secret: {type: boolean, description: "The values were not recorded"}
        next_cursor: {type: string, nullable: true}
    Recorded:
      type: object
      required: [recorded]
      additionalProperties: false
      properties:
        recorded: {type: boolean, enum: [true]}
    Move:
      type: object
      description: "Progress of the current rebalance"
      required: [from_version, to_version, partitions_left, since_ms, held, blobs_left, bytes_left]
      additionalProperties: false
      properties:
        from_version: {type: integer, format: int64, minimum: 0}
        to_version: {type: integer, format: int64, minimum: 0, description: "0 if there is no rebalance"}
        partitions_left: {type: integer, format: int64, minimum: 0}
        since_ms: {type: integer, format: int64, minimum: 0, description: "Time of the ring's last change, in Unix milliseconds"}
        held: {type: boolean}
        blobs_left: {type: integer, format: int64, minimum: 0}
        bytes_left: {type: integer, format: int64, minimum: 0}
        pending: {type: boolean, description: "Present while the leader waits for further nodes to join or leave, before it begins a rebalance"}
        obstacle: {type: string, description: "Why the rebalance does not advance or, if to_version is 0, why the leader holds the next one"}
    Leaving:
      type: object
      required: [id, leaving, warnings]
      additionalProperties: false
      properties:
        id: {type: string}
        leaving: {type: boolean}
        warnings: {type: array, items: {type: string}}
    LeavingTogether:
      type: object
      required: [ids, warnings]
      additionalProperties: false
      properties:
        ids: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}
    Held:
      type: object
      required: [held]
      additionalProperties: false
      properties:
        held: {type: boolean}
        accepted: {type: string, description: "Present with force: why the rebalance would have been held, or empty"}
    LeaveWish:
      type: object
      properties:
        force: {type: boolean, default: false, description: "Proceed even if this reduces the number of replicas or leaves no fault tolerance"}
    LeaveTogetherWish:
      type: object
      required: [nodes]
      properties:
        nodes: {type: array, minItems: 1, items: {type: string}, description: "IDs or names. The cluster checks what it loses with all of them, and drains none if it refuses"}
        force: {type: boolean, default: false, description: "Proceed even if this reduces the number of replicas or leaves no fault tolerance"}
    HoldWish:
      type: object
      required: [hold]
      properties:
        hold: {type: boolean}
        force: {type: boolean, description: "With hold false: also start a rebalance that the leader holds"}
    RemovedNode:
      type: object
      required: [id, removed]
      additionalProperties: false
      properties:
        id: {type: string}
        removed: {type: boolean, enum: [true]}
    KeyWishOfOperator:
      type: object
      properties:
        name: {type: string, description: "Required except for jsonbin and pastewizard"}
        expiresInDays: {type: integer, minimum: 1, maximum: 1825, nullable: true, description: "Defaults to 365 for hashbin and hashbin-upload. Keys for paste69 and s3 do not expire by default, and those for jsonbin and pastewizard cannot expire"}
        api: {type: string, enum: [hashbin, hashbin-upload, paste69, jsonbin, pastewizard, s3, s3-policy], default: hashbin, description: "For jsonbin, the key replaces the account's master key. For s3, the id is the access key id"}
        scopes: {type: array, items: {type: string}, description: "For pastewizard: read, write, admin. For s3: read, write, append (adds objects but cannot replace or delete them), get, list, put, delete, lock, publish, and bypass (removes locks). Defaults to read and write"}
        policy: {description: "For s3, as in PolicyWish. The key then gets no default scopes. The api s3-policy is the same as s3 with a policy"}
        access_key: {type: string, pattern: '^[A-Za-z0-9._@][A-Za-z0-9._@-]{2,127}$', description: "For s3: the access key id, which cannot begin with a hyphen. 409 if an unrevoked key has it. Random by default"}
        secret: {type: string, minLength: 8, maxLength: 128, description: "For s3: printable characters without spaces. Random by default"}
        buckets: {type: array, maxItems: 20, items: {type: string}, description: "For s3: restricts the key to these locations, each BUCKET or BUCKET/PREFIX. Defaults to all buckets that the account can reach"}
        rate_limit_per_minute: {type: integer, format: int64, description: "0 for the default. For pastewizard, 0 means no limit, and the setting's default applies if it is omitted"}
    AccountWish:
      type: object
      required: [email, name]
      properties:
        email: {type: string, maxLength: 254}
        name: {type: string, minLength: 1}
        balance_cents: {type: integer, format: int64, minimum: 0}
    AccountPatch:
      type: object
      properties:
        disabled: {type: boolean}
        name: {type: string}
        email: {type: string}
        quota_bytes: {type: integer, format: int64, minimum: 0}
        role: {type: string, enum: [user, admin]}
    DepositWish:
      type: object
      required: [amount_cents, reference]
      properties:
        amount_cents: {type: integer, format: int64, minimum: 1}
        reference: {type: string, minLength: 1}
    ReversalWish:
      type: object
      additionalProperties: false
      required: [reference]
      properties:
        reference: {type: string, minLength: 1, description: The reference of the deposit}
        refund_id: {type: string, minLength: 1, description: "Identifies one of several parts, each of which is taken once"}
        amount_cents: {type: integer, format: int64, minimum: 1, description: "Default: what remains of the deposit"}
        up_to_balance: {type: boolean, default: false, description: "Take less if the balance is lower. An empty balance still fails with deposit_spent"}
        max_cents: {type: integer, format: int64, minimum: 1, description: "With up_to_balance, the most to take. The request still counts as done, so a repetition takes no more"}
    PaymentTokenWish:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$'}
    TakedownWish:
      type: object
      required: [link]
      properties:
        link: {type: string}
        reason: {type: string, description: Required to take it down}
        block: {type: boolean, default: true, description: 'false: allow it again'}
    EventTargetWish:
      type: object
      required: [url]
      properties:
        url: {type: string}
        token: {type: string, description: 'Sent as Authorization: Bearer TOKEN; left out: none'}
        accounts:
          type: array
          maxItems: 100
          items: {type: string}
          description: IDs of the accounts that may use the target. An empty list allows all accounts. Required for a new target. If omitted, an existing target keeps its list
        overtaking:
          type: boolean
          description: Lets the events of other buckets overtake one that keeps failing. If omitted, an existing target keeps its choice and a new target delivers in strict order
    EventTargetSet:
      type: object
      additionalProperties: false
      required: [name, url]
      properties:
        name: {type: string}
        url: {type: string}
    EventTargetRemoved:
      type: object
      additionalProperties: false
      required: [name, removed]
      properties:
        name: {type: string}
        removed: {type: boolean}
    EventTargets:
      type: object
      additionalProperties: false
      required: [targets]
      properties:
        targets:
          type: array
          items: {$ref: '#/components/schemas/EventTarget'}
    EventTarget:
      type: object
      additionalProperties: false
      required: [name, url, token, waiting, lost]
      properties:
        name: {type: string}
        url: {type: string}
        token: {type: boolean, description: "The target has a token"}
        waiting: {type: integer, format: int64, description: Events that it has not accepted yet}
        lost: {type: integer, format: int64, description: 'Events that it never got, because too many waited or for too long'}
        paused: {type: boolean, description: 'Present if a restore has paused the delivery'}
        accounts: {type: array, items: {type: string}, description: 'IDs of the accounts that may use the target; omitted if all accounts may'}
        overtaking: {type: boolean, description: 'Present if the events of other buckets may overtake one that keeps failing'}
    EventsResumed:
      type: object
      additionalProperties: false
      required: [resumed]
      properties:
        digest_resumed: {type: boolean, description: Present if the expiry digest was paused too}
        resumed:
          type: array
          items: {type: string}
    DismissWish:
      type: object
      required: [link]
      properties:
        link: {type: string}
    BlockWish:
      type: object
      properties:
        reason: {type: string}
        block: {type: boolean, default: true}
