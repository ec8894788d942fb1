#!/bin/sh
# advertising.sh NAME DATA CLIENT PEER: one of three members of Go etcd, which learn each other's real addresses from a
# shared folder. etcd runs as a child of this script.
set -eu
name=$1 data=$2 client=$3 peer=$4
book=$(dirname "$data")/addresses
mkdir -p "$book"
echo "$name=http://$peer" >"$book/.$name"
mv "$book/.$name" "$book/$name"
until [ "$(ls "$book" | wc -l)" -eq 3 ]; do sleep 0.05; done
etcd --name="$name" --data-dir="$data" \
  --listen-client-urls="http://$client" --advertise-client-urls="http://$client" \
  --listen-peer-urls="http://$peer" --initial-advertise-peer-urls="http://$peer" \
  --initial-cluster="$(cat "$book"/* | paste -s -d ,)" &
wait $!
