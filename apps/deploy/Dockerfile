# docker build -f apps/deploy/Dockerfile -t flotilla .
# The first stage packs the package; what runs has the package alone, and needs no network but the cluster's.
# Node is pinned, so that an image gets only a version on which the tests have run.
ARG NODE_VERSION=26.15.1

FROM node:${NODE_VERSION}-slim AS pack
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund && npm pack --workspace flotilla --pack-destination /packed

FROM node:${NODE_VERSION}-slim AS installed
COPY --from=pack /packed /packed
RUN npm install --global --no-audit --no-fund /packed/*.tgz && rm -r /packed /root/.npm \
  && install -d -o node -g node /data && install -d -m 0700 -o node -g node /certs

# With `--target etcd`: an image for kubeadm's static pod, which runs the command `etcd` as root.
FROM installed AS etcd
RUN ln -s flotilla-etcd /usr/local/bin/etcd
CMD ["etcd"]

FROM installed
USER node
VOLUME /data
ENV FLOTILLA_DATA_DIR=/data FLOTILLA_SCHEDULER_DATA_DIR=/data
STOPSIGNAL SIGTERM
CMD ["flotilla-node"]
