# Three nodes on one machine, with TLS and tokens. See docs/containers.md.
name: raftboard

x-container: &container
  image: raftboard:local
  pull_policy: never # no image is published: the service invite builds it
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  command: [serve]
  restart: unless-stopped
  stop_grace_period: 60s
  mem_limit: 2g
  tmpfs: ["/tmp:mode=1777"]
  depends_on:
    invite: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, raftboard, status, --check, --local]
    interval: 5s
    timeout: 15s
    start_period: 5m

x-environment: &environment
  GOMEMLIMIT: 1638MiB # 80 % of mem_limit
  RAFTBOARD_DATA_DIR: /var/lib/raftboard/data
  RAFTBOARD_ADMIN_ADDR: ":8973"
  RAFTBOARD_JOIN_FILE: /join/string
  # The nodes share a volume for attached files. For a bucket, write s3://BUCKET/PREFIX, and fill in the lines below it.
  RAFTBOARD_ATTACHMENTS: /attachments
  # AWS_ENDPOINT_URL: https://s3.example.com
  # AWS_ACCESS_KEY_ID: ${AWS_ACCESS_KEY_ID:?}
  # AWS_SECRET_ACCESS_KEY: ${AWS_SECRET_ACCESS_KEY:?}
  # The health check and `docker compose exec` sign in with the node's certificate.
  RAFTBOARD_CACERT: /var/lib/raftboard/data/tls/ca.crt
  RAFTBOARD_CERT: /var/lib/raftboard/data/tls/node.crt
  RAFTBOARD_KEY_FILE: /var/lib/raftboard/data/tls/node.key

services:
  # n1 founds the cluster only while /join/string does not exist. After the loss of its volume it joins like the others.
  n1:
    <<: *node
    command: [serve, --init]
    depends_on: {}
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n1
      RAFTBOARD_ADVERTISE: n1
    ports: ["127.0.0.1:8970:8970", "127.0.0.1:8972:8972"]
    volumes: ["n1:/var/lib/raftboard", "join:/join", "attachments:/attachments"]

  # This service writes the join string and exits. Later it finds the file, and so needs no majority for the nodes to start.
  invite:
    <<: *container
    build: {context: .., dockerfile: deploy/Dockerfile} # needs BuildKit
    command: [invite, --node, --out=/join/string, --if-exists=keep, --data-dir=/var/lib/raftboard/data, "--endpoints=n1:8970",
      --timeout=1m, --leader-wait=1m]
    depends_on:
      n1: {condition: service_started}
    volumes: ["n1:/var/lib/raftboard:ro", "join:/join"]

  n2:
    <<: *node
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n2
      RAFTBOARD_ADVERTISE: n2
    ports: ["127.0.0.1:8980:8970", "127.0.0.1:8982:8972"]
    volumes: ["n2:/var/lib/raftboard", "join:/join", "attachments:/attachments"]

  n3:
    <<: *node
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n3
      RAFTBOARD_ADVERTISE: n3
    ports: ["127.0.0.1:8990:8970", "127.0.0.1:8992:8972"]
    volumes: ["n3:/var/lib/raftboard", "join:/join", "attachments:/attachments"]

volumes:
  attachments:
  join:
  n1:
  n2:
  n3:
