# Build it in the root of a clone: docker build -f deploy/container/Dockerfile -t millrace .
ARG BASE=docker.io/library/node:26-trixie-slim

FROM ${BASE} AS build
WORKDIR /build
COPY . .
# Only what a node loads stays, in the versions of the lock file. koffi is for Kerberos.
RUN npm ci --include=dev \
  && npm pkg set "dependencies.koffi=$(node -p "require('./package.json').peerDependencies.koffi")" \
  && npm pkg delete devDependencies peerDependencies peerDependenciesMeta \
  && npm prune --ignore-scripts \
  && mkdir package \
  && mv dist node_modules package.json LICENSE package/

FROM ${BASE}
LABEL org.opencontainers.image.title="Millrace" \
  org.opencontainers.image.description="A Kafka-compatible message broker" \
  org.opencontainers.image.licenses="Apache-2.0"
RUN apt-get update \
  && apt-get install --yes --no-install-recommends libgssapi-krb5-2 \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /build/package /opt/millrace
COPY --chmod=755 deploy/container/millrace-entrypoint /usr/local/bin/
# Group 0 may write, because OpenShift chooses the user. Compose files for Kafka's image call /etc/kafka/docker/run.
# They often do so through sh, which as dash would drop the variables with a hyphen or a dot in their name.
RUN ln -sf bash /bin/sh \
  && mkdir -p /etc/kafka/docker /etc/kafka/secrets /mnt/shared/config /var/lib/kafka/data \
  && ln -s /opt/millrace/dist/launch.cjs /usr/local/bin/millrace \
  && ln -s /usr/local/bin/millrace-entrypoint /etc/kafka/docker/run \
  && chown -R 1000:0 /var/lib/kafka \
  && chmod -R 770 /var/lib/kafka
# Kerberos refuses every login if it cannot write its replay cache, and /var/tmp may be read-only.
ENV MILLRACE_IMAGE_ROOT=/ MILLRACE_HTTP_LISTENER=0.0.0.0:9404 KRB5RCACHEDIR=/dev/shm
USER 1000:1000
WORKDIR /var/lib/kafka
VOLUME /var/lib/kafka/data
EXPOSE 9092 9404
HEALTHCHECK --interval=10s --timeout=15s --start-period=10m --retries=3 CMD ["millrace", "health", "check", "--ready"]
ENTRYPOINT ["/usr/local/bin/millrace-entrypoint"]
CMD []
