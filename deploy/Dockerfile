# Build from the root of the repository: docker build -f deploy/Dockerfile -t raftboard:local .
# It needs BuildKit, which defines BUILDPLATFORM: Docker 23 or newer with the buildx plugin. The legacy builder fails at FROM.
# Go cross-compiles, so --platform linux/amd64,linux/arm64 needs no emulator.
FROM --platform=$BUILDPLATFORM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download && mkdir -p /out/empty
COPY . .
ARG TARGETARCH
ARG VERSION=""
RUN CGO_ENABLED=0 GOOS=linux GOARCH=$TARGETARCH go build -trimpath -ldflags "-s -w -X main.linked=$VERSION" -o /out/raftboard ./cmd/raftboard

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/raftboard /usr/bin/raftboard
# A new named volume takes its owner from the directory that it covers.
COPY --from=build --chown=65532:65532 /out/empty /var/lib/raftboard
COPY --from=build --chown=65532:65532 /out/empty /join
COPY --from=build --chown=65532:65532 /out/empty /attachments
COPY --from=build --chown=65532:65532 /out/empty /ca
COPY --from=build --chown=65532:65532 /out/empty /tls
COPY --from=build --chown=65532:65532 /out/empty /tmp
ENV PATH=/usr/bin
USER 65532:65532
EXPOSE 8970 8971 8972 8973
ENTRYPOINT ["/usr/bin/raftboard"]
