# A ring of three nodes on one machine, to try it out: `docker compose up --build`.
# One machine is one failure domain, so this is no substitute for three of them.

x-image: &image
  image: ringbin:local
  networks: [ring]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *image
  pull_policy: never # the service "secret" builds the image
  depends_on:
    secret:
      condition: service_completed_successfully
  restart: unless-stopped
  # After SIGTERM a node finishes its requests and hands over leadership. It ends
  # by itself within 30 s.
  stop_grace_period: 40s
  # Healthy means ready for requests. "docker inspect" shows the reasons if it is not.
  healthcheck:
    test: [CMD, ringbin, doctor, --ready]
    interval: 10s
    timeout: 15s
    start_period: 60s

services:
  # All nodes derive their trust in each other from one secret, so it is made
  # once, before any of them starts, and never replaced: a half-written file
  # must not count as made, hence the rename.
  secret:
    <<: *image
    # Only this service builds the image, because concurrent builds of one tag can fail.
    build:
      context: .
      args:
        VERSION: ${VERSION:-}
    restart: "no"
    entrypoint: ["/bin/sh", "-euc"]
    command:
      - |
        umask 077
        [ -s /secret/cluster.secret ] && exit 0
        ringbin secret > /secret/cluster.secret.new
        mv /secret/cluster.secret.new /secret/cluster.secret
    volumes: ["secret:/secret"]
    # Covers the image's VOLUME, which would leave an anonymous one behind.
    tmpfs: [/data]

  # --behind-tls lets a node serve plain HTTP on more than loopback. Inside the
  # container it has to listen on all interfaces to be published at all, and it
  # is published on the host's loopback only, so no plain HTTP leaves the machine.
  # For others, put a TLS terminator in front; don't publish these ports.
  n1:
    <<: *node
    command:
      - serve
      - --data-dir=/data
      - --name=n1
      - --http=0.0.0.0:8080
      - --behind-tls
      - --rpc=0.0.0.0:8081
      - --gossip=0.0.0.0:8082
      - --admin=127.0.0.1:8083
      - --advertise-host=n1
      - --cluster-secret-file=/secret/cluster.secret
      - --bootstrap-expect=3
      - --join=n1:8081,n2:8081,n3:8081
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["n1:/data", "secret:/secret:ro"]

  n2:
    <<: *node
    command:
      - serve
      - --data-dir=/data
      - --name=n2
      - --http=0.0.0.0:8080
      - --behind-tls
      - --rpc=0.0.0.0:8081
      - --gossip=0.0.0.0:8082
      - --admin=127.0.0.1:8083
      - --advertise-host=n2
      - --cluster-secret-file=/secret/cluster.secret
      - --bootstrap-expect=3
      - --join=n1:8081,n2:8081,n3:8081
    ports: ["127.0.0.1:8090:8080"]
    volumes: ["n2:/data", "secret:/secret:ro"]

  n3:
    <<: *node
    command:
      - serve
      - --data-dir=/data
      - --name=n3
      - --http=0.0.0.0:8080
      - --behind-tls
      - --rpc=0.0.0.0:8081
      - --gossip=0.0.0.0:8082
      - --admin=127.0.0.1:8083
      - --advertise-host=n3
      - --cluster-secret-file=/secret/cluster.secret
      - --bootstrap-expect=3
      - --join=n1:8081,n2:8081,n3:8081
    ports: ["127.0.0.1:8100:8080"]
    volumes: ["n3:/data", "secret:/secret:ro"]

networks:
  ring:
    driver: bridge

volumes:
  secret:
  n1:
  n2:
  n3:
