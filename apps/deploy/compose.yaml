# docker compose -f apps/deploy/compose.yaml up
# Three nodes, which run the scheduler together. Their ports are open to each other alone; the command runs inside:
# docker compose -f apps/deploy/compose.yaml exec node-1 flotilla --scheduler node-1:7410 status
# Certificates are made by the first start, and kept. Only for a try are those of all nodes in one volume.
x-node: &node
  image: flotilla
  build: { context: ../.., dockerfile: apps/deploy/Dockerfile }
  restart: on-failure
  # With the same list on every node, a node that has lost its volume joins again, and founds no second cluster.
  # The containers share a machine, although each has a host name of its own.
  environment:
    FLOTILLA_CERTS: /certs
    FLOTILLA_JOIN: "node-1:7410,node-2:7410,node-3:7410"
    FLOTILLA_LABEL: host=compose
  depends_on:
    certificates: { condition: service_completed_successfully }
  # A node hands on what it leads before it ends.
  stop_grace_period: 40s

services:
  certificates:
    image: flotilla
    build: { context: ../.., dockerfile: apps/deploy/Dockerfile }
    command:
      - sh
      - -c
      - >-
        test -f /certs/node.crt ||
        (flotilla --certs /certs cert init && flotilla --certs /certs cert node --host node-1,node-2,node-3)
    volumes: ["certs:/certs"]
  node-1:
    <<: *node
    command: flotilla-node --listen 0.0.0.0:7410 --advertise node-1:7410
    volumes: ["node-1:/data", "certs:/certs"]
  node-2:
    <<: *node
    command: flotilla-node --listen 0.0.0.0:7410 --advertise node-2:7410
    volumes: ["node-2:/data", "certs:/certs"]
  node-3:
    <<: *node
    command: flotilla-node --listen 0.0.0.0:7410 --advertise node-3:7410
    volumes: ["node-3:/data", "certs:/certs"]

volumes: { certs: {}, node-1: {}, node-2: {}, node-3: {} }
