# A private three-node cluster on one machine, for evaluation and CI. One machine is one
# failure domain, so this does not replace three machines.
#
#   docker compose up --build --detach
#
# The S3 endpoint is http://127.0.0.1:8080, with the access key id "ringbin" and the bucket
# "files". These commands print the S3 secret key, and create a key for the dashboard:
#
#   docker compose exec n1 cat /secret/s3.secret
#   docker compose exec n1 ringbin key create --account admin@localhost --name browser
#
# To choose the values, set RINGBIN_INIT_ACCESS_KEY, RINGBIN_INIT_SECRET and
# RINGBIN_INIT_BUCKETS before the first start. Later changes have no effect.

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
  environment:
    RINGBIN_CLUSTER_SECRET_FILE: /secret/cluster.secret # for commands in "docker compose exec"
    RINGBIN_INIT_ACCESS_KEY: ${RINGBIN_INIT_ACCESS_KEY:-ringbin}
    RINGBIN_INIT_SECRET: ${RINGBIN_INIT_SECRET:-} # if it is empty, the file is used
    RINGBIN_INIT_SECRET_FILE: /secret/s3.secret
    RINGBIN_INIT_BUCKETS: ${RINGBIN_INIT_BUCKETS:-files}
    RINGBIN_BALLAST_BYTES: ${RINGBIN_BALLAST_BYTES:-64MiB} # three nodes would reserve 3 GiB of one disk
  # After SIGTERM a node finishes its requests and transfers leadership. It exits
  # within 30 s.
  stop_grace_period: 40s
  # Healthy means ready for requests. "docker inspect" shows the reasons if it is not.
  healthcheck:
    test: [CMD, ringbin, doctor, --ready]
    interval: 10s
    timeout: 15s
    start_period: 60s

services:
  # Generates the cluster secret and the S3 secret key before any node starts, and never
  # replaces them. The rename keeps a partly written file from counting as complete.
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
        cd /secret
        [ -s cluster.secret ] || { ringbin secret >new; mv new cluster.secret; }
        [ -s s3.secret ] || { od -An -N20 -tx1 /dev/urandom | tr -d ' \n' >new; echo >>new; mv new s3.secret; }
        # 1.2.0 and 1.3.0 wrote the secret on two lines, which a node refuses.
        [ "$$(wc -l <s3.secret)" -le 1 ] || { tr -d '\n' <s3.secret >new; echo >>new; mv new s3.secret; }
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
