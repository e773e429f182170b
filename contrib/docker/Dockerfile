# A drop-in replacement for etcd's image. The programs are in /usr/local/bin, and are configured with flags
# or ETCD_* variables.
# Build it from the root of the repository: docker build -f contrib/docker/Dockerfile -t etcd-ts .

FROM node:26-slim AS build
WORKDIR /src
COPY . .
RUN npm pack --pack-destination /tmp

FROM node:26-slim
COPY --from=build /tmp/etcd-ts-*.tgz /tmp/
RUN npm install --global /tmp/etcd-ts-*.tgz && rm -rf /tmp/etcd-ts-*.tgz /root/.npm \
  && install -d -m 0777 /var/lib/etcd
# V8's code cache is not part of the npm package.
COPY --from=build /src/dist/bundle/compiled /usr/local/lib/node_modules/etcd-ts/dist/bundle/compiled
# As in etcd's image the user is root, because only root can write to the directories that Docker creates for
# volumes. --user works too.
# The data directory is <name>.etcd in the working directory. Setting ETCD_DATA_DIR here would conflict with
# the flag --data-dir.
WORKDIR /var/lib/etcd
VOLUME /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]
