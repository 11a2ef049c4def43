# A node in an image, built from this tree:
#   docker build -f deploy/Dockerfile -t troupe --build-arg COMMIT=$(git rev-parse HEAD) .
#   docker run --rm -p 4222:4222 -p 127.0.0.1:8222:8222 troupe
ARG BASE=debian:trixie-slim

FROM gcc:16-trixie AS build
RUN apt-get -qq update && apt-get -qq -y install --no-install-recommends python3-venv \
    && python3 -m venv /opt/cmake && /opt/cmake/bin/pip install --quiet --no-cache-dir 'cmake==4.4.*' \
    && ln -s /opt/cmake/bin/cmake /usr/local/bin/
WORKDIR /src
COPY deploy deploy
RUN bash -c 'source deploy/lib/common.sh && install_packages build'
COPY . .
# What the log and /varz show; empty: that of the checkout, if there is git.
ARG COMMIT=
RUN bash -c 'source deploy/lib/common.sh \
    && configure release -DTROUPE_TESTS=OFF -DTROUPE_BENCH=OFF -DTROUPE_WERROR=OFF -DTROUPE_COMMIT=$COMMIT \
    && build release troupe \
    && cmake --install build/release --component gcc_runtime --prefix /out \
    && install -D build/release/troupe /out/bin/troupe \
    && strip --strip-debug /out/bin/troupe /out/lib/troupe/*'

FROM $BASE
# Existing volumes belong to uid 999. A new named volume takes the owner and mode of the folder that it covers.
RUN groupadd --system --gid 999 troupe \
    && useradd --system --uid 999 --gid troupe --home-dir /data troupe \
    && install -d -o troupe -g troupe -m 755 /data /backups \
    && install -d -m 1777 /tmp/nats
RUN --mount=type=bind,source=deploy,target=/mnt/deploy \
    bash -c 'source /mnt/deploy/lib/common.sh && install_packages runtime image' \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && for folder in / /etc/nats/ /usr/local/share/troupe/; do \
         install -D -m 644 /mnt/deploy/image/nats-server.conf ${folder}nats-server.conf || exit; done \
    && ln -s troupe /usr/local/bin/nats-server \
    && ln -s usr/local/bin/troupe /nats-server
# The server, and GCC's runtime, which is newer than Debian's.
COPY --from=build /out/ /usr/local/
COPY deploy/image/docker-entrypoint.sh /usr/local/bin/
COPY deploy/healthcheck /usr/local/bin/troupe-healthcheck
# A number, which Kubernetes needs for runAsNonRoot.
USER 999
WORKDIR /data
# Without store_dir, a new store goes there.
ENV STATE_DIRECTORY=/data
# Clients, monitoring.
EXPOSE 4222 8222
# Failures do not count in the start period, in which a large store is recovered.
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["troupe-healthcheck"]
# PID 1 gets `docker stop`'s SIGTERM; lame duck instead: docker stop --signal SIGUSR2 -t 180
ENTRYPOINT ["docker-entrypoint.sh"]
