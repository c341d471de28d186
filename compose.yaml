# `docker compose up` builds this clone and starts three regions. See deploy/container/README.md.
name: starling
include:
  - path: [deploy/container/compose.yaml, deploy/container/compose.build.yaml]
