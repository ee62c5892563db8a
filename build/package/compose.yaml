# A cluster of containers on one machine (docs/cluster.md):
#
#   mycel cluster new lab --seeds member --set lend=models
#   CLUSTER_FILE="$(cat lab.cluster)" docker compose up --detach --scale worker=3
name: mycel

x-peer: &peer
  image: ${MYCEL_IMAGE:-localhost/mycel:2.1.0}
  init: true
  restart: unless-stopped
  stop_grace_period: 30s
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets:
    - source: cluster
      target: mycel.cluster
      uid: "6173"
      gid: "6173"
      mode: 0400
  healthcheck:  # as the image's, which Podman doesn't read from an OCI archive
    test: [CMD, mycel, peers]
    interval: 15s
    timeout: 12s
    start_period: 60s
    retries: 4

services:
  member:  # lasting: it keeps the models
    <<: *peer
    hostname: member
    command: [up]
    volumes: ["home:/data"]
  worker:  # ephemeral
    <<: *peer

volumes:
  home:

secrets:
  cluster:
    # A secret from a file would keep that file's owner and mode, so the container's user couldn't read it.
    environment: CLUSTER_FILE
