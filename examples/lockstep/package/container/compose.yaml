# Three nodes with one command line: see docs/operating/containers.md. First make the file `secret` beside this one.
x-node: &node
  image: lockstep:latest
  pull_policy: never
  command:
    - run
    - /data/files
    - --state=/data/state
    - --listen=0.0.0.0:8001
    - --metrics=0.0.0.0:9001
    - --secret=/run/secrets/lockstep
    - --cluster=a,b,c
  secrets: [lockstep]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped

services:
  a:
    <<: *node
    hostname: a
    volumes: ["a:/data"]
  b:
    <<: *node
    hostname: b
    volumes: ["b:/data"]
  c:
    <<: *node
    hostname: c
    volumes: ["c:/data"]

volumes:
  a:
  b:
  c:

secrets:
  lockstep:
    file: ./secret
