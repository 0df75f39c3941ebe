# GET /api/v1/openapi.json serves this document, with the routes below /admin/ and the components that it lacks added from openapi.yaml.
openapi: 3.0.3
info:
  title: WheelMQ HTTP API
  version: "1"
  description: |
    Programs send and receive messages below /api/v1/, and operators work below /admin/. Both cover every broker group of the
    server's cluster.

    A server with users wants a name and a password, by basic authentication or as the bearer token "name:password". Below /api/v1/
    the user needs the rights of a gRPC client, and below /admin/ Update on the cluster. Below /api/v1/ the broker group that stores
    or holds the message checks the user too. A server without users answers programs on its own machine or, if it was started with
    --admin-token, those that send the token.

    A duration is text with units ("2h", "1m30s") or a number of milliseconds. A time is RFC 3339, seconds or milliseconds since
    1970, "2030-01-31 09:00", "tomorrow 9am" or "+2h". One without a zone is UTC, and the answer then has the header
    Wheelmq-Assumed-Zone. Parameters and members that are not listed here are refused, and so is a JSON body that is not UTF-8.
servers:
  - url: /
security:
  - {}
  - token: []
  - user: []
tags:
  - {name: producing, description: "Sending messages, and changing those that are pending."}
  - {name: consuming, description: Receiving messages as a member of a group.}
  - {name: admin, description: "For operators. An answer that lacks a broker group has the member leftOut."}
paths:
  /api/v1/openapi.json:
    get:
      operationId: describe
      summary: This document
      responses:
        "200":
          description: This document
          content:
            application/json:
              schema: {type: object}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/messages:
    post:
      tags: [producing]
      operationId: send
      summary: Send a message
      description: >
        The request's body is the body of one message, and may have the Content-Encoding gzip, deflate or zstd. It needs Pub on the
        topic. Any content type will do, but with application/vnd.wheelmq.list+json this route does what sendList does.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/Delay"}
        - {$ref: "#/components/parameters/At"}
        - {name: key, in: query, schema: {type: array, items: {type: string, minLength: 1}}, description: "Keys to search for it by"}
        - {name: tag, in: query, schema: {type: string, minLength: 1}}
        - {name: name, in: query, schema: {$ref: "#/components/schemas/TimerName"}}
        - {name: dedupKey, in: query, schema: {$ref: "#/components/schemas/DedupKey"}}
        - {name: ttl, in: query, schema: {type: string, minLength: 1}, description: "A duration with a unit: it expires so long after its due time"}
        - {name: messageGroup, in: query, schema: {$ref: "#/components/schemas/MessageGroup"}}
        - {name: lane, in: query, schema: {$ref: "#/components/schemas/Lane"}}
        - {name: liteTopic, in: query, schema: {$ref: "#/components/schemas/LiteTopic"}}
        - {name: property, in: query, schema: {type: array, items: {type: string, pattern: "^[^=]+=.+$"}}, description: "NAME=VALUE"}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
            example: hello
          # The list's type is not named here: a generated Python client would choose it for every body.
      responses:
        "201":
          description: It is stored, or it repeats a message that is
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Sent"}
          links:
            read: {operationId: readMessage, parameters: {topic: $request.path.topic, id: "$response.body#/msgId"}}
            move: {operationId: moveMessage, parameters: {topic: $request.path.topic, id: "$response.body#/msgId"}}
            cancel: {operationId: cancelMessage, parameters: {topic: $request.path.topic, id: "$response.body#/msgId"}}
            receive: {operationId: receive, parameters: {topic: $request.path.topic}}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/lists:
    post:
      tags: [producing]
      operationId: sendList
      summary: Send a list of messages
      description: >
        The body is read as a list, whatever its content type. It is checked as a whole and then stored in its order, up to the
        first failure; the problem then has the member stored. It needs Pub on the topic.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
      requestBody:
        required: true
        content:
          application/vnd.wheelmq.list+json:
            schema: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/Draft"}}
            example: [{text: hello, delay: 30m}]
      responses:
        "201":
          description: Each is stored, or repeats a message that is
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SentList"}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/messages/{id}:
    get:
      tags: [producing]
      operationId: readMessage
      summary: Read a pending message
      description: It needs Pub, Sub or Get on the topic. With only Pub, the answer has just the ID, the name and the due time.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/IDOrName"}
        - {$ref: "#/components/parameters/NameInQuery"}
      responses:
        "200":
          description: It is pending
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Waiting"}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
    delete:
      tags: [producing]
      operationId: cancelMessage
      summary: Cancel a pending message, or end a series
      description: It needs Pub on the topic. 404 if no such message is pending, 409 (too-late) if it is just being delivered.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/IDOrName"}
        - {$ref: "#/components/parameters/NameInQuery"}
      responses:
        "204": {description: It will not be delivered}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/messages/{id}/move:
    post:
      tags: [producing]
      operationId: moveMessage
      summary: Give a pending message another due time
      description: Either delay or at. The message keeps its ID. Rights and errors are those of a cancel.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/IDOrName"}
        - {$ref: "#/components/parameters/Delay"}
        - {$ref: "#/components/parameters/At"}
        - {$ref: "#/components/parameters/NameInQuery"}
      responses:
        "200":
          description: It is moved
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Sent"}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/groups/{group}/receive:
    post:
      tags: [consuming]
      operationId: receive
      summary: Take messages, which return unless they are acknowledged
      description: A new group begins at the topic's first message. It needs Sub on the topic and on the group, as do ack and retry.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/GroupName"}
        - {name: wait, in: query, schema: {type: string, minLength: 1}, description: "How long to wait for a message: 0 by default, 1h at most", example: 20s}
        - {name: max, in: query, schema: {type: integer, minimum: 1, maximum: 32, default: 1}}
        - {name: invisible, in: query, schema: {type: string, minLength: 1}, description: "How long they are withheld from others; 1m by default", example: 5m}
        - {name: tag, in: query, schema: {type: string, minLength: 1}, description: "Only these tags, as in a||b; a single |, a comma or a * in a tag is refused. The group skips other messages for good"}
        - {name: sql, in: query, schema: {type: string, minLength: 1}, description: "Instead of tag: an SQL92 filter"}
      responses:
        "200":
          description: The messages; none if the wait has ended
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Batch"}
          links:
            ack:
              operationId: ack
              parameters: {topic: $request.path.topic, group: $request.path.group}
              requestBody: $response.body
            retry:
              operationId: retry
              parameters: {topic: $request.path.topic, group: $request.path.group}
              requestBody: $response.body
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/groups/{group}/ack:
    post:
      tags: [consuming]
      operationId: ack
      summary: Acknowledge messages
      description: >
        If a handle fails, the problem has the members settled and failed. 409 (too-late) after the invisible time, and for a message
        that is acknowledged already. 400 for a handle of another topic or group.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/GroupName"}
        - {$ref: "#/components/parameters/Handle"}
      requestBody: {$ref: "#/components/requestBodies/Handles"}
      responses:
        "200":
          description: All are done
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [acknowledged]
                properties:
                  acknowledged: {type: integer}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /api/v1/topics/{topic}/groups/{group}/retry:
    post:
      tags: [consuming]
      operationId: retry
      summary: Have messages delivered again, or become dead letters after their last attempt
      description: Until then their handles stay valid, so a delay also buys a consumer more time. Errors are those of ack.
      parameters:
        - {$ref: "#/components/parameters/TopicName"}
        - {$ref: "#/components/parameters/GroupName"}
        - {$ref: "#/components/parameters/Handle"}
        - {name: delay, in: query, schema: {type: string, minLength: 1}, description: "By default that of the group's retry policy", example: 30s}
      requestBody: {$ref: "#/components/requestBodies/Handles"}
      responses:
        "200":
          description: The delay of each
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [retries]
                properties:
                  retries:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [handle, delayMs]
                      properties:
                        handle: {type: string}
                        delayMs: {type: integer, format: int64}
        4XX: {$ref: "#/components/responses/Problem"}
        5XX: {$ref: "#/components/responses/Problem"}
  /admin/backup:
    post:
      tags: [admin]
      operationId: backup
      summary: This server's whole store, as a stream for wheelmq backup
      description: With users it needs a super user.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                known: {type: array, items: {type: string}, description: "The parts that the client has already"}
      responses:
        "200":
          description: The stream
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Error"}

  /admin/profiles/cpu:
    get:
      tags: [admin]
      operationId: cpuProfile
      summary: Record a CPU profile of this server
      description: With users it needs a super user.
      parameters:
        - {$ref: "#/components/parameters/ProfileSeconds"}
      responses:
        "200":
          description: The profile, for go tool pprof
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Error"}

  /admin/profiles/mutex:
    get:
      tags: [admin]
      operationId: mutexProfile
      summary: Record a mutex contention profile of this server
      description: With users it needs a super user.
      parameters:
        - {$ref: "#/components/parameters/ProfileSeconds"}
      responses:
        "200":
          description: The profile, for go tool pprof
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Error"}

  /admin/profiles/heap:
    get:
      tags: [admin]
      operationId: heapProfile
      summary: Get a heap profile of this server
      description: With users it needs a super user.
      responses:
        "200":
          description: The profile, for go tool pprof
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Error"}

  /admin/profiles/goroutine:
    get:
      tags: [admin]
      operationId: goroutineProfile
      summary: Get a goroutine profile of this server
      description: With users it needs a super user.
      responses:
        "200":
          description: The profile, for go tool pprof
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Error"}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    user: {type: http, scheme: basic}
  parameters:
    ProfileSeconds: {name: seconds, in: query, schema: {type: integer, minimum: 1, maximum: 300, default: 30}, description: "How long to record", example: 1}
    TopicName: {name: topic, in: path, required: true, schema: {type: string, pattern: "^[%|a-zA-Z0-9_-]+$", maxLength: 127}, example: orders}
    GroupName: {name: group, in: path, required: true, schema: {type: string, pattern: "^[%|a-zA-Z0-9_-]+$", maxLength: 120}, example: billing}
    IDOrName: {name: id, in: path, required: true, schema: {type: string, minLength: 1}, description: "The msgId of its send, or its name"}
    NameInQuery: {name: name, in: query, schema: {type: string, minLength: 1}, description: "With the id -: its name. Many clients drop the names . and .. from a path"}
    Delay: {name: delay, in: query, schema: {type: string, minLength: 1}, description: "It is due after this duration", example: 30m}
    At: {name: at, in: query, schema: {type: string, minLength: 1}, description: "Instead of delay: it is due at this time, or now if that has passed"}
    Handle: {name: handle, in: query, schema: {type: array, items: {type: string, minLength: 1}}}
  requestBodies:
    Handles:
      description: Handles, or the answer to a receive as it is. With those of the query they may be 1,000.
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              handles: {type: array, items: {type: string}}
              messages:
                type: array
                items:
                  type: object
                  required: [handle]
                  properties:
                    handle: {type: string}
              leftOut: {description: It is ignored}
  responses:
    Problem:
      description: What is wrong
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    TimerName: {type: string, minLength: 1, description: "WMQ_TIMER_KEY: the message replaces the pending one of this name"}
    DedupKey: {type: string, minLength: 1, description: "WMQ_DEDUP_KEY: a later send with this key stores nothing"}
    MessageGroup: {type: string, minLength: 1, description: "Messages of one message group go to one queue, in their order"}
    Lane: {type: string, minLength: 1, description: "WMQ_LANE: the lane that it is for"}
    LiteTopic: {type: string, minLength: 1, description: "A lite topic below a topic of the type LITE"}
    Properties: {type: object, additionalProperties: {type: string}}
    Draft:
      type: object
      additionalProperties: false
      description: It needs text or body, and may have one of delay, at and dueMs
      properties:
        text: {type: string, minLength: 1, description: "The body, in UTF-8"}
        body: {type: string, format: byte, description: "The body, in base64"}
        binary: {type: boolean, description: "It must be true beside a body without text"}
        tags: {type: string}
        keys: {type: string, description: "Separated by blanks"}
        properties: {$ref: "#/components/schemas/Properties"}
        delay: {$ref: "#/components/schemas/Duration"}
        at: {description: "A time, as text or as a number"}
        dueMs: {description: "The same as at"}
        name: {$ref: "#/components/schemas/TimerName"}
        dedupKey: {$ref: "#/components/schemas/DedupKey"}
        ttl: {type: string, minLength: 1, description: "A duration with a unit"}
        messageGroup: {$ref: "#/components/schemas/MessageGroup"}
        lane: {$ref: "#/components/schemas/Lane"}
        liteTopic: {$ref: "#/components/schemas/LiteTopic"}
    Sent:
      type: object
      additionalProperties: false
      required: [msgId]
      properties:
        msgId: {type: string}
        dueMs: &dueMs {type: integer, format: int64, description: "In milliseconds since 1970; absent if it does not wait"}
        due: &due {type: string, format: date-time, description: "The same time"}
        duplicate: {type: boolean, description: "Nothing was stored, and the other members are those of the first message"}
    SentList:
      type: object
      additionalProperties: false
      required: [messages]
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/Sent"}}
    Waiting:
      type: object
      additionalProperties: false
      required: [msgId, topic]
      properties:
        msgId: {type: string}
        topic: {type: string}
        dueMs: *dueMs
        due: *due
        name: {$ref: "#/components/schemas/TimerName"}
        paused: {type: boolean}
        <<: &content
          tags: {type: string}
          keys: {type: string}
          messageGroup: {$ref: "#/components/schemas/MessageGroup"}
          liteTopic: {$ref: "#/components/schemas/LiteTopic"}
          properties: {$ref: "#/components/schemas/Properties"}
          text: {type: string, description: "The body, if it is UTF-8"}
          body: {type: string, format: byte}
          compressed: {type: string, description: "The format of a body that is given as it is stored, because it is corrupt or expands beyond 64 MiB"}
    Received:
      type: object
      additionalProperties: false
      required: [handle, msgId, topic, bornMs, storeMs, reconsumeTimes]
      properties:
        handle: {type: string, description: "For ack and retry under the same topic and group, at any server of the cluster"}
        msgId: {type: string}
        topic: {type: string}
        bornMs: {type: integer, format: int64}
        storeMs: {type: integer, format: int64}
        dueMs: {type: integer, format: int64, description: "Of a delayed message"}
        reconsumeTimes: {type: integer, format: int32, description: "The deliveries before this one"}
        <<: *content
    Batch:
      type: object
      additionalProperties: false
      required: [messages]
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/Received"}}
        leftOut: {$ref: "#/components/schemas/LeftOut"}
    Problem:
      type: object
      additionalProperties: false
      description: RFC 9457
      required: [title, status, detail, kind]
      properties:
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: "What is wrong, for people"}
        kind: {$ref: "#/components/schemas/ProblemKind"}
        stored: {type: array, items: {$ref: "#/components/schemas/Sent"}, description: "The first messages of the request, which are stored"}
        settled: {type: array, items: {type: string}, description: "The handles that had their effect"}
        failed:
          type: array
          description: The other handles
          items:
            type: object
            additionalProperties: false
            required: [handle, kind, detail]
            properties:
              handle: {type: string}
              kind: {$ref: "#/components/schemas/ProblemKind"}
              detail: {type: string}
    ProblemKind:
      type: string
      description: |
        For programs: invalid (400, 415), unauthorized (401), forbidden (403), not-found (404), method (405),
        refused (409: the state of the topic, group or message forbids it), too-late (409), too-large (413),
        limit (429: try again later), internal (500), unavailable (503: try again later), timeout (504),
        unconfirmed (504: it is stored, but the disk or a slave has not confirmed it)
      enum: [invalid, unauthorized, forbidden, not-found, method, refused, too-late, too-large, limit, internal, unavailable, timeout, unconfirmed]
