# The compose file of 0.2.0, for the volumes that it made. Its three nodes share one certificate. See docs/containers.md.
name: raftboard

x-container: &container
  image: raftboard:local
  pull_policy: never # no image is published: the service certs builds it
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
    certs: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, raftboard, status, --check, --local]
    interval: 5s
    timeout: 15s
    start_period: 5m

x-environment: &environment
  GOMEMLIMIT: 1638MiB # 80 % of mem_limit
  RAFTBOARD_DATA_DIR: /var/lib/raftboard/data
  RAFTBOARD_GRPC_ADDR: ":8970"
  RAFTBOARD_RAFT_ADDR: ":8971"
  RAFTBOARD_HTTP_ADDR: ":8972"
  RAFTBOARD_ADMIN_ADDR: ":8973"
  RAFTBOARD_BOOTSTRAP_EXPECT: "3"
  RAFTBOARD_JOIN: n1:8970,n2:8970,n3:8970
  RAFTBOARD_TLS_CA: /tls/ca.crt
  RAFTBOARD_TLS_CERT: /tls/node.crt
  RAFTBOARD_TLS_KEY: /tls/node.key
  # The health check and `docker compose exec` sign in with the node's certificate.
  RAFTBOARD_CACERT: /tls/ca.crt
  RAFTBOARD_CERT: /tls/node.crt
  RAFTBOARD_KEY_FILE: /tls/node.key

services:
  # This service creates or renews the certificate and exits. No other one sees the authority's key.
  certs:
    <<: *container
    build: {context: .., dockerfile: deploy/Dockerfile}
    command: [cert, ensure, --ca=/ca, --out=/tls, "--host=n1,n2,n3,localhost,127.0.0.1"]
    network_mode: none
    volumes: ["ca:/ca", "tls:/tls"]

  n1:
    <<: *node
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n1
      RAFTBOARD_ADVERTISE: n1
    ports: ["127.0.0.1:8970:8970", "127.0.0.1:8972:8972"]
    volumes: ["n1:/var/lib/raftboard", "tls:/tls:ro"]

  n2:
    <<: *node
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n2
      RAFTBOARD_ADVERTISE: n2
    ports: ["127.0.0.1:8980:8970", "127.0.0.1:8982:8972"]
    volumes: ["n2:/var/lib/raftboard", "tls:/tls:ro"]

  n3:
    <<: *node
    environment:
      <<: *environment
      RAFTBOARD_NODE_NAME: n3
      RAFTBOARD_ADVERTISE: n3
    ports: ["127.0.0.1:8990:8970", "127.0.0.1:8992:8972"]
    volumes: ["n3:/var/lib/raftboard", "tls:/tls:ro"]

volumes:
  ca:
  tls:
  n1:
  n2:
  n3:
