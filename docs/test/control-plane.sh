set -e
cd "$(mktemp -d)"
port=${API_PORT:-6443}
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" > tokens.csv
openssl genrsa -out accounts.key 2048

kube-apiserver --etcd-servers="$ETCDCTL_ENDPOINTS" --cert-dir=. --token-auth-file=tokens.csv \
  --bind-address=127.0.0.1 --secure-port="$port" --advertise-address=192.0.2.1 \
  --service-cluster-ip-range=10.0.0.0/24 --service-account-issuer=https://test.invalid \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key > log 2>&1 &
server=$!
trap 'kill -9 $server; rm -r "$PWD"' EXIT

k() { kubectl --server="https://127.0.0.1:$port" --insecure-skip-tls-verify --token="$token" --cache-dir=. "$@"; }
until k get --raw /readyz > /dev/null 2>&1; do kill -0 $server; sleep 1; done
k create configmap colours --from-literal=sky=blue
k get configmap colours --output 'jsonpath={.data.sky}'
