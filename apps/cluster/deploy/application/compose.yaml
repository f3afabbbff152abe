name: app

x-environment: &environment
  CLUSTER: orders
  PEERS: n1=wss://app1:8751,n2=wss://app2:8751,n3=wss://app3:8751

# No depends_on: a new cluster is healthy only when all three founders run.
x-app: &app
  build: .
  restart: unless-stopped
  stop_grace_period: 15s
  mem_limit: 1g
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://localhost:8080/ops/v1/health').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s
    start_period: 10m

services:
  app1:
    <<: *app
    environment: { <<: *environment, ID: n1, HOST: app1 }
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["app1:/var/lib/synod", "./secrets/n1:/etc/synod:ro"]
  app2:
    <<: *app
    environment: { <<: *environment, ID: n2, HOST: app2 }
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["app2:/var/lib/synod", "./secrets/n2:/etc/synod:ro"]
  app3:
    <<: *app
    environment: { <<: *environment, ID: n3, HOST: app3 }
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["app3:/var/lib/synod", "./secrets/n3:/etc/synod:ro"]

volumes: { app1: {}, app2: {}, app3: {} }
