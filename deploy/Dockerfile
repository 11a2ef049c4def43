# A node in an image, built from this tree:
#   docker build -f deploy/Dockerfile -t troupe --build-arg COMMIT=$(git rev-parse HEAD) .
#   docker run --rm -p 4222:4222 -p 127.0.0.1:8222:8222 troupe
FROM debian:trixie AS build
WORKDIR /src
COPY deploy deploy
RUN bash -c 'source deploy/lib/common.sh && install_packages build'
COPY . .
# What the log and /varz show; empty: that of the checkout, if there is git.
ARG COMMIT=
RUN bash -c 'source deploy/lib/common.sh \
    && configure release -DTROUPE_TESTS=OFF -DTROUPE_BENCH=OFF -DTROUPE_WERROR=OFF -DTROUPE_COMMIT=$COMMIT \
    && build release troupe \
    && strip --strip-debug build/release/troupe'

FROM debian:trixie-slim
COPY deploy /tmp/deploy
RUN bash -c 'source /tmp/deploy/lib/common.sh && install_packages runtime' \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /tmp/deploy \
    && ln -s troupe /usr/local/bin/nats-server \
    && useradd --system --home-dir /data --create-home troupe
COPY --from=build /src/build/release/troupe /usr/local/bin/troupe
COPY deploy/healthcheck /usr/local/bin/troupe-healthcheck
USER troupe
WORKDIR /data
# Without store_dir, a new store goes there.
ENV STATE_DIRECTORY=/data
# Clients, monitoring.
EXPOSE 4222 8222
# Failures do not count in the start period, in which a large store is recovered.
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["troupe-healthcheck"]
# PID 1 gets `docker stop`'s SIGTERM; lame duck instead: docker stop --signal SIGUSR2 -t 180
ENTRYPOINT ["troupe"]
CMD ["-m", "8222"]
