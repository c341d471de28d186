# Builds the image from a clone, for compose.yaml. Releases use deploy/container, which needs no
# container engine. Its tests check that both images run in the same way.
ARG GO_IMAGE=docker.io/library/golang:1.27
FROM ${GO_IMAGE} AS build
WORKDIR /src
COPY . .
ARG PGO=cmd/edge-node/release.pgo
RUN CGO_ENABLED=0 go build -pgo "$PGO" -trimpath -o /out/edge-node \
    -ldflags "-s -w -X github.com/starling-im/starling/cmd/edge-node/internal/cli.sourceVersion=v$(cat VERSION)+source" \
    ./cmd/edge-node \
 && install -d /out/var/lib /out/run \
 && install -d -m 700 -o 65532 -g 65532 /out/var/lib/starling /out/run/starling

FROM scratch
COPY --from=build /out /
USER 65532:65532
ENV STARLING_DATA=/var/lib/starling STARLING_LISTEN=:7400 STARLING_HOME=/var/lib/starling
EXPOSE 7400/tcp 7400/udp
VOLUME ["/var/lib/starling"]
HEALTHCHECK --interval=10s --timeout=6s --start-period=1m0s --retries=3 CMD ["/edge-node","health","--data","/var/lib/starling"]
ENTRYPOINT ["/edge-node"]
CMD ["run"]
