FROM golang:1.26.8-trixie AS build
WORKDIR /src

# Modules first, so that a change of source alone doesn't download them again.
COPY go.mod go.sum ./
RUN go mod download

COPY . .
# Empty: the version of the source.
ARG VERSION=
RUN make build VERSION="$VERSION"

# Slim rather than distroless: compose.yaml needs a shell to make the secret, and Kubernetes
# runs sleep before it stops a node.
FROM debian:trixie-slim AS base
LABEL org.opencontainers.image.description="Distributed storage cluster for files, pastes, JSON documents and S3"
# A fixed id, so that the owner of a volume's files outlives the image. The
# directories exist with that owner because a new named volume takes it from them.
RUN groupadd --gid 10001 ringbin \
 && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /data --shell /usr/sbin/nologin ringbin \
 && install -d -m 0700 -o ringbin -g ringbin /data /secret
# The slim image has no CA certificates. Backups to HTTPS stores, OpenID Connect, mail and
# webhooks need them.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /usr/share/doc/ca-certificates/copyright /usr/share/doc/ca-certificates/copyright
COPY --from=build /src/bin/ringbin /usr/local/bin/ringbin
COPY --from=build /src/LICENSE /usr/share/ringbin/LICENSE
COPY --from=build /src/bin/ringbin.licenses /usr/share/ringbin/THIRD-PARTY-LICENSES.txt
# Selects the program's defaults for containers, which flags, variables and files all override.
ENV RINGBIN_IMAGE_VOLUME=/data

# Takes MinIO's place in a Compose file or a CI job: docker build --target minio
FROM base AS minio
# Health checks and setup scripts expect these clients in the server's container.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl minio-client wget \
 && rm -rf /var/lib/apt/lists/*
# Under MinIO's names, the program translates MinIO's command line and variables.
# Unlike dash, Bash replaces itself with the last command of "sh -c", which then receives the signal to stop.
RUN ln -s minio-client /usr/bin/mc \
 && ln -sf bash /usr/bin/sh \
 && ln -s /usr/local/bin/ringbin /usr/bin/minio \
 && ln -s /usr/local/bin/ringbin /usr/bin/docker-entrypoint.sh \
 && install -d -m 0777 -o ringbin -g ringbin /data /bitnami/minio/data /backup
ENV MC_CONFIG_DIR=/tmp/.mc MC_UPDATE=off
VOLUME /data
# Only the S3 port, as in MinIO's image, because proxies and CI runners choose a port by this list.
EXPOSE 9000
HEALTHCHECK --interval=5s --timeout=15s --start-period=10m CMD ["ringbin", "healthcheck"]
# It starts as root, because volumes for MinIO belong to root, and then changes its user.
ENTRYPOINT ["minio"]
CMD []

# The last stage is the default target.
FROM base AS ringbin
# A new named volume takes this mode, so that it works with any --user. A node that owns /data closes it to others.
RUN install -d -m 0777 -o ringbin -g ringbin /data /backup
USER 10001:10001
VOLUME /data
# Public API, raft and peer RPC, gossip. The admin port stays on loopback.
EXPOSE 8080 8081 8082/tcp 8082/udp
# Opening a large store after a crash takes time. The first success ends the start period.
HEALTHCHECK --interval=10s --timeout=15s --start-period=10m CMD ["ringbin", "healthcheck"]
ENTRYPOINT ["ringbin"]
CMD ["serve", "--data-dir", "/data"]
