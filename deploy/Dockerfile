# An image with the agent and nothing else. In the root of the repository:
#
#	docker build -f deploy/Dockerfile -t selkie .
#
# It runs as any user. With a read-only root, mount a directory for the agent's socket: --tmpfs /run/user.
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN VERSION=$(deploy/package/version) && CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags="-s -w -X github.com/selkie-go/selkie.packageVersion=v$VERSION" -o /out/usr/bin/selkie ./cmd/selkie
# The directories for the agent's socket and state. Another user has its socket below /run/user, and
# may use /var/lib/selkie through group 0, which 'docker run --user UID' and OpenShift give it.
RUN mkdir -p /out/run/selkie /out/run/user /out/var/lib/selkie && chown 65532:65532 /out/run/selkie && chown 65532:0 /out/var/lib/selkie && chmod 0700 /out/run/selkie && chmod 1777 /out/run/user && chmod 0770 /out/var/lib/selkie

FROM scratch
COPY --from=build /out /
USER 65532:65532
# Without --data-dir, the agent keeps the maps below $XDG_STATE_HOME/selkie.
ENV XDG_STATE_HOME=/var/lib
VOLUME /var/lib/selkie
EXPOSE 7946/udp 7946/tcp
ENTRYPOINT ["/usr/bin/selkie"]
CMD ["agent"]
