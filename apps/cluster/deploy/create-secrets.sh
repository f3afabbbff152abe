#!/bin/sh
# Usage: sh create-secrets.sh HOSTS ID...
# Creates the directory secrets/ID with all that this node or gateway needs. HOSTS lists the names that clients connect
# to, separated by commas. The first run also creates the certificate authority and the tokens.
set -eu
umask 077
hosts=$1
shift
mkdir -p secrets
for token in secrets/peers.token secrets/clients.token; do
  [ -f "$token" ] || head -c 32 /dev/urandom | base64 > "$token"
done
for id in "$@"; do
  synod certificates --dir secrets --nodes "$id" --hosts "$hosts,localhost"
  mkdir -p "secrets/$id"
  cp "secrets/$id.pem" "secrets/$id/node.pem"
  cp "secrets/$id.key" "secrets/$id/node.key"
  cp secrets/ca.pem secrets/clients.token "secrets/$id"
  [ "$id" = gateway ] || cp secrets/peers.token "secrets/$id"
done
