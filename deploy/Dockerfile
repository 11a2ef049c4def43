# A node in an image, built from this tree:
#   docker build -f deploy/Dockerfile -t troupe --build-arg COMMIT=$(git rev-parse HEAD) .
#   docker run --rm -p 4222:4222 -p 127.0.0.1:8222:8222 troupe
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
    && strip --strip-debug build/release/troupe /out/lib/troupe/*'

FROM debian:trixie-slim
COPY deploy /tmp/deploy
RUN bash -c 'source /tmp/deploy/lib/common.sh && install_packages runtime' \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /tmp/deploy \
    && ln -s troupe /usr/local/bin/nats-server \
    && useradd --system --home-dir /data --create-home troupe
COPY --from=build /src/build/release/troupe /usr/local/bin/troupe
# GCC's runtime, which is newer than Debian's. The server's RPATH names this folder.
COPY --from=build /out/lib/troupe /usr/local/lib/troupe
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
