# Three Picket servers and an MQTT broker on one machine: see docs/start/containers.md.
# Keep the ports on loopback. The ensemble admits this file's network, including its gateway, from
# which some engines let all connections to a published port appear.

x-server: &server
  image: localhost/picket
  restart: unless-stopped
  user: "1000:1000"
  read_only: true
  cap_drop: [ALL]
  depends_on: [broker]
  # Stricter than the image's own check: healthy only as part of a quorum.
  healthcheck:
    test: [CMD, zkServer.sh, status]
    interval: 15s
    timeout: 15s
    start_period: 2m

x-ensemble: &ensemble
  ZOO_SERVERS: >-
    server.1=picket1:2888:3888;2181
    server.2=picket2:2888:3888;2181
    server.3=picket3:2888:3888;2181
  PICKET_ALLOW: subnet
  # The broker has no password, so picket.mqtt.public confirms that all who reach it may read.
  # The limits suit about 256 MiB for each server. Unlike mem_limit, they do not need the memory
  # cgroup, which Raspberry Pi OS turns off.
  ZOO_CFG_EXTRA: >-
    picket.tree.bytesMax=75497472
    picket.watches.bytesMax=25165824
    picket.page=read
    picket.mqtt.url=mqtt://broker:1883
    picket.mqtt.public=true
    metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider

services:
  picket1:
    <<: *server
    hostname: picket1
    environment: { <<: *ensemble, ZOO_MY_ID: "1" }
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8081:8080", "127.0.0.1:7001:7000"]
    volumes: ["data1:/data", "datalog1:/datalog"]
  picket2:
    <<: *server
    hostname: picket2
    environment: { <<: *ensemble, ZOO_MY_ID: "2" }
    ports: ["127.0.0.1:2182:2181", "127.0.0.1:8082:8080", "127.0.0.1:7002:7000"]
    volumes: ["data2:/data", "datalog2:/datalog"]
  picket3:
    <<: *server
    hostname: picket3
    environment: { <<: *ensemble, ZOO_MY_ID: "3" }
    ports: ["127.0.0.1:2183:2181", "127.0.0.1:8083:8080", "127.0.0.1:7003:7000"]
    volumes: ["data3:/data", "datalog3:/datalog"]
  broker:
    image: docker.io/library/eclipse-mosquitto:2
    restart: unless-stopped
    ports: ["127.0.0.1:1883:1883"]
    volumes: ["./mosquitto.conf:/mosquitto/config/mosquitto.conf:ro"]

volumes:
  data1: {}
  data2: {}
  data3: {}
  datalog1: {}
  datalog2: {}
  datalog3: {}
