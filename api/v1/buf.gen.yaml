version: v2
plugins:
  - local: protoc-gen-go
    out: ../../internal/gateway/apiv1
    opt: paths=source_relative
  - local: protoc-gen-connect-go
    out: .
    opt:
      - paths=source_relative
      - package_suffix
      - simple
  - local: [go, run, ../internal/gobindings]
    out: ../..
    strategy: all
  - local: [go, run, ../internal/openapi]
    out: .
    strategy: all
