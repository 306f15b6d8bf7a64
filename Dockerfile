FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=auto -pgo=packaging/streamd.pgo -ldflags=-s -o /streamd ./cmd/streamd \
 && mkdir /data && chown 65532:65532 /data && mkdir -p -m 1777 /scratch/tmp

FROM scratch
COPY --from=build /streamd /streamd
# For backups to a bucket over HTTPS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chown=65532:65532 /data /data
# restore and backup verify need a temporary directory.
COPY --from=build /scratch/ /
USER 65532:65532
VOLUME /data
# Files for Redis say "dir ./".
WORKDIR /data
EXPOSE 6379
# Inside a container the loopback interface is the container's own: listen on all, and set a password or a network policy. As variables, these are
# known to `streamd ping` too.
ENV STREAMD_BIND="* -::*" STREAMD_DIR=/data
# Containers without a server, such as workers, must turn this check off: see docs/install.md.
HEALTHCHECK --interval=10s --timeout=6s --start-period=5m CMD ["/streamd", "ping"]
ENTRYPOINT ["/streamd"]
