name: synod

x-container: &container
  image: ${SYNOD_IMAGE:-synod}
  working_dir: /etc/synod
  restart: unless-stopped
  stop_grace_period: 15s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# No depends_on: a new cluster is healthy only when all three founders run.
x-node: &node
  <<: *container
  mem_limit: 2g
  entrypoint: >-
    synod node --data /var/lib/synod/data
    --listen 0.0.0.0:8751 --peer-cert node.pem --peer-key node.key --peer-ca ca.pem --peer-token-file peers.token
    --client-listen 0.0.0.0:8701 --cert node.pem --key node.key --cacert ca.pem --token-file clients.token
  healthcheck:
    test:
      - CMD
      - env
      - NODE_EXTRA_CA_CERTS=ca.pem
      - node
      - --eval
      - "fetch('https://localhost:8701/v1/health').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s
    start_period: 10m

# The names of services differ from the ids, because a certificate is valid for every id among its host names.
services:
  db1:
    <<: *node
    command: --id n1 --cluster ${CLUSTER:-orders} --peers n1=wss://db1:8751,n2=wss://db2:8751,n3=wss://db3:8751
    volumes: ["db1:/var/lib/synod", "./secrets/n1:/etc/synod:ro"]
  db2:
    <<: *node
    command: --id n2 --cluster ${CLUSTER:-orders} --peers n1=wss://db1:8751,n2=wss://db2:8751,n3=wss://db3:8751
    volumes: ["db2:/var/lib/synod", "./secrets/n2:/etc/synod:ro"]
  db3:
    <<: *node
    command: --id n3 --cluster ${CLUSTER:-orders} --peers n1=wss://db1:8751,n2=wss://db2:8751,n3=wss://db3:8751
    volumes: ["db3:/var/lib/synod", "./secrets/n3:/etc/synod:ro"]
  # Replaces a lost node. It starts only when it is named.
  db4:
    <<: *node
    profiles: [replacement]
    command: --id n4 --join https://gateway:8700 --advertise db4
    volumes: ["db4:/var/lib/synod", "./secrets/n4:/etc/synod:ro"]
  gateway:
    <<: *container
    command: >-
      gateway --listen 0.0.0.0:8700 --cert node.pem --key node.key --cacert ca.pem --token-file clients.token
      --nodes n1=https://db1:8701,n2=https://db2:8701,n3=https://db3:8701
    ports: ["127.0.0.1:8700:8700"]
    volumes: ["./secrets/gateway:/etc/synod:ro"]

volumes: { db1: {}, db2: {}, db3: {}, db4: {} }
