# The image of faultline itself, for job.yaml and for --runtime kubernetes. docs/guide/kubernetes.md has the build command.
ARG BASE=node:26-bookworm-slim

FROM ${BASE}
WORKDIR /app
ENV NODE_ENV=production
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund --update-notifier=false
COPY workloads workloads
COPY dist/src dist/src
RUN node dist/src/bundle/cache-main.js
USER node
ENTRYPOINT ["node", "--enable-source-maps", "/app/dist/src/main.js"]
