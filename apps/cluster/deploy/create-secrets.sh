#!/bin/sh
# Usage: sh create-secrets.sh [HOSTS ID...]
# Creates the directory secrets/ID with all that this node or gateway needs. HOSTS lists the names that clients connect
# to, separated by commas. The first run also creates the certificate authority and the tokens.
# Without arguments, it renews all certificates, and updates the authorities and tokens in all directories.
set -eu
umask 077
if [ $# = 0 ]; then
  synod certificates --dir secrets --renew
  set -- $(for directory in secrets/*/; do basename "$directory"; done)
else
  hosts=$1
  shift
  synod certificates --dir secrets --nodes "$(echo "$@" | tr ' ' ,)" --hosts "$hosts,localhost"
fi
cd secrets
for token in peers.token clients.token; do
  [ -f "$token" ] || head -c 32 /dev/urandom | base64 > "$token"
  if grep -q '^[[:space:]]*#' "$token"; then
    echo "secrets/$token has a line that starts with #: delete that line" >&2
    exit 1
  fi
done
# For Prometheus and other clients that send the whole content of a file.
head -n 1 clients.token > current.new && mv current.new current.token
for id in "$@"; do
  mkdir -p "$id"
  cp "$id.pem" "$id/node.pem"
  cp "$id.key" "$id/node.key"
  cp ca.pem clients.token "$id"
  [ "$id" = gateway ] || cp peers.token "$id"
done
