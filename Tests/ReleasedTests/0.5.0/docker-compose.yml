# Three nodes, each with a PostgreSQL of its own; three Kafka brokers; Prometheus and Grafana. Names, ports and versions
# stand in .env, which is a copy of .env.template; docs/operate/containers.md explains the rest.
#
#   cp .env.template .env && docker compose up -d
#   cat .env.template .env.small >.env && docker compose up -d     # nodes and databases only

x-logging: &logging
  driver: json-file
  options: { max-size: 20m, max-file: "5" }

# What no container needs, none has.
x-confined: &confined
  restart: unless-stopped
  init: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: *logging

x-node-ports: &node-ports
  REDOUBT_GATEWAY_PORT: "8443"
  REDOUBT_PEER_PORT: "7100"

x-image: &image
  image: &image-name ${REDOUBT_IMAGE:?copy .env.template to .env}
  # The service init pulls or builds it for all.
  pull_policy: never

x-backups: &backups ${REDOUBT_BACKUP_VOLUME:-backups}:/backups

x-node: &node
  <<: [*image, *confined]
  read_only: true
  tmpfs: [/tmp]
  environment: *node-ports
  mem_limit: ${REDOUBT_MEMORY:?}
  ulimits: { nofile: 65536 }
  # A node that leads hands over before it ends.
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, /opt/redoubt/cluster/container/health, ready]
    interval: 5s
    timeout: 5s
    start_period: 120s
    retries: 6

x-postgres: &postgres
  <<: *confined
  image: ${POSTGRES_IMAGE:?}
  # From the start, because a process 1 of root without capabilities could not pass the stop signal on to this user.
  user: postgres
  entrypoint: [bash, /etc/postgresql/start]
  environment:
    POSTGRES_PASSWORD_FILE: /etc/redoubt/superuser.password
    POSTGRES_INITDB_ARGS: --auth-local=scram-sha-256 --encoding=UTF8 --no-locale --data-checksums
    PGDATA: /var/lib/postgresql/data/pgdata
    REDOUBT_PASSWORD_FILE: /etc/redoubt/redoubt.password
  command:
    - postgres
    - --config_file=/etc/postgresql/redoubt.conf
    - --hba_file=/etc/postgresql/pg_hba.conf
    - --listen_addresses=*
    - --wal_compression=lz4
    - --ssl=on
    - --ssl_min_protocol_version=TLSv1.3
    - --ssl_cert_file=/etc/redoubt/server.crt
    - --ssl_key_file=/etc/redoubt/server.key
  mem_limit: ${POSTGRES_MEMORY:?}
  shm_size: 256m
  # A fast shutdown writes a checkpoint first.
  stop_signal: SIGINT
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, pg_isready, --quiet, --host=127.0.0.1, --username=redoubt, --dbname=redoubt]
    interval: 5s
    timeout: 5s
    start_period: 120s
    retries: 6

x-kafka: &kafka
  <<: *confined
  image: ${KAFKA_IMAGE:?}
  mem_limit: ${KAFKA_MEMORY:?}
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, nc, -z, localhost, "9092"]
    interval: 5s
    timeout: 5s
    start_period: 120s
    retries: 6

# Listeners are named so that the image's script, which knows only Java's own key stores, leaves TLS to these settings.
x-kafka-environment: &kafka-environment
  CLUSTER_ID: ${KAFKA_CLUSTER_ID:?}
  KAFKA_HEAP_OPTS: ${KAFKA_HEAP:?}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: BROKER
  KAFKA_LISTENERS: BROKER://:9092,CONTROLLER://:9093,OUTSIDE://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: BROKER:SSL,CONTROLLER:SSL,OUTSIDE:SSL
  KAFKA_SSL_CLIENT_AUTH: required
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/broker.pem
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  # What was acknowledged is on two brokers at least.
  KAFKA_DEFAULT_REPLICATION_FACTOR: "3"
  KAFKA_MIN_INSYNC_REPLICAS: "2"
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "3"
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "3"
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "2"
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
  KAFKA_NUM_PARTITIONS: ${KAFKA_PARTITIONS:?}

services:
  # Makes keys, certificates, passwords, tokens and the nodes' configuration files, and ends.
  init:
    image: *image-name
    # Only here: several services that build one tag at once can fail with "already exists".
    build: { context: ., dockerfile: cluster/Dockerfile }
    user: "0:0"
    restart: "no"
    network_mode: none
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    # It hands each file to the user that is to read it.
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    security_opt: ["no-new-privileges:true"]
    logging: *logging
    healthcheck: { disable: true }
    entrypoint: [/opt/redoubt/cluster/container/init]
    command: []
    environment:
      <<: *node-ports
      REDOUBT_HOME: /authority
      REDOUBT_HANDOUTS: /handouts
      REDOUBT_SETTINGS: /settings
      REDOUBT_BACKUP_FOLDER: /backups
      REDOUBT_CLUSTER_ID: ${REDOUBT_CLUSTER_ID:?}
      REDOUBT_PUBLIC_HOST: ${REDOUBT_PUBLIC_HOST:?}
      REDOUBT_PUBLIC_PORTS: ${REDOUBT_PORT_1:?} ${REDOUBT_PORT_2:?} ${REDOUBT_PORT_3:?}
      REDOUBT_LOG_LEVEL: ${REDOUBT_LOG_LEVEL:?}
      KAFKA_BROKERS: kafka-1:9092,kafka-2:9092,kafka-3:9092
      KAFKA_PUBLIC_PORTS: ${KAFKA_PORT_1:?} ${KAFKA_PORT_2:?} ${KAFKA_PORT_3:?}
      KAFKA_TOPIC: ${KAFKA_TOPIC:?}
      KAFKA_ALERTS_TOPIC: ${KAFKA_ALERTS_TOPIC:?}
      KAFKA_DEAD_LETTER_TOPIC: ${KAFKA_DEAD_LETTER_TOPIC:?}
      KAFKA_GROUP: ${KAFKA_GROUP:?}
      KAFKA_WHEN_UNAVAILABLE: ${KAFKA_WHEN_UNAVAILABLE:?}
      KAFKA_POSTS: ${KAFKA_POSTS:-topic}
    volumes:
      - authority:/authority
      - node-1-keys:/handouts/node-1
      - node-2-keys:/handouts/node-2
      - node-3-keys:/handouts/node-3
      - postgres-1-keys:/handouts/postgres-1
      - postgres-2-keys:/handouts/postgres-2
      - postgres-3-keys:/handouts/postgres-3
      - kafka-1-keys:/handouts/kafka-1
      - kafka-2-keys:/handouts/kafka-2
      - kafka-3-keys:/handouts/kafka-3
      - operator-keys:/handouts/operator
      - prometheus-keys:/handouts/prometheus
      - grafana-keys:/handouts/grafana
      - first-start:/handouts/first-start
      - ./cluster/settings:/settings:ro
      - *backups

  node-1:
    <<: *node
    networks: { cluster: { aliases: [peer-1] }, database-1: {} }
    ports: ["${REDOUBT_BIND:?}:${REDOUBT_PORT_1:?}:8443"]
    volumes: ["node-1-data:/var/lib/redoubt", "node-1-keys:/etc/redoubt:ro", *backups]
    depends_on:
      init: { condition: service_completed_successfully }
      postgres-1: { condition: service_healthy }
      kafka-topics: { condition: service_completed_successfully }

  node-2:
    <<: *node
    networks: { cluster: { aliases: [peer-2] }, database-2: {} }
    ports: ["${REDOUBT_BIND:?}:${REDOUBT_PORT_2:?}:8443"]
    volumes: ["node-2-data:/var/lib/redoubt", "node-2-keys:/etc/redoubt:ro", *backups]
    depends_on:
      init: { condition: service_completed_successfully }
      postgres-2: { condition: service_healthy }
      kafka-topics: { condition: service_completed_successfully }

  node-3:
    <<: *node
    networks: { cluster: { aliases: [peer-3] }, database-3: {} }
    ports: ["${REDOUBT_BIND:?}:${REDOUBT_PORT_3:?}:8443"]
    volumes: ["node-3-data:/var/lib/redoubt", "node-3-keys:/etc/redoubt:ro", *backups]
    depends_on:
      init: { condition: service_completed_successfully }
      postgres-3: { condition: service_healthy }
      kafka-topics: { condition: service_completed_successfully }

  # Gives a new cluster the model that ships, and ends.
  model:
    <<: [*image, *confined]
    restart: "no"
    networks: [cluster]
    read_only: true
    tmpfs: [/tmp]
    healthcheck: { disable: true }
    entrypoint: [/opt/redoubt/cluster/container/first-model]
    command: []
    volumes: ["operator-keys:/etc/redoubt:ro", "first-start:/var/lib/redoubt"]
    depends_on:
      node-1: { condition: service_started }
      node-2: { condition: service_started }
      node-3: { condition: service_started }

  postgres-1:
    <<: *postgres
    networks: [database-1]
    volumes:
      - postgres-1-data:/var/lib/postgresql/data
      - postgres-1-keys:/etc/redoubt:ro
      - ./cluster/postgres/start:/etc/postgresql/start:ro
      - ./cluster/postgres/redoubt.conf:/etc/postgresql/redoubt.conf:ro
      - ./cluster/postgres/pg_hba.conf:/etc/postgresql/pg_hba.conf:ro
      - ./cluster/postgres/create-database.sh:/docker-entrypoint-initdb.d/create-database.sh:ro
    depends_on:
      init: { condition: service_completed_successfully }

  postgres-2:
    <<: *postgres
    networks: [database-2]
    volumes:
      - postgres-2-data:/var/lib/postgresql/data
      - postgres-2-keys:/etc/redoubt:ro
      - ./cluster/postgres/start:/etc/postgresql/start:ro
      - ./cluster/postgres/redoubt.conf:/etc/postgresql/redoubt.conf:ro
      - ./cluster/postgres/pg_hba.conf:/etc/postgresql/pg_hba.conf:ro
      - ./cluster/postgres/create-database.sh:/docker-entrypoint-initdb.d/create-database.sh:ro
    depends_on:
      init: { condition: service_completed_successfully }

  postgres-3:
    <<: *postgres
    networks: [database-3]
    volumes:
      - postgres-3-data:/var/lib/postgresql/data
      - postgres-3-keys:/etc/redoubt:ro
      - ./cluster/postgres/start:/etc/postgresql/start:ro
      - ./cluster/postgres/redoubt.conf:/etc/postgresql/redoubt.conf:ro
      - ./cluster/postgres/pg_hba.conf:/etc/postgresql/pg_hba.conf:ro
      - ./cluster/postgres/create-database.sh:/docker-entrypoint-initdb.d/create-database.sh:ro
    depends_on:
      init: { condition: service_completed_successfully }

  kafka-1:
    <<: *kafka
    networks: [cluster]
    ports: ["${REDOUBT_BIND:?}:${KAFKA_PORT_1:?}:9094"]
    environment:
      <<: *kafka-environment
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: BROKER://kafka-1:9092,OUTSIDE://${REDOUBT_PUBLIC_HOST:?}:${KAFKA_PORT_1:?}
    volumes: ["kafka-1-data:/var/lib/kafka/data", "kafka-1-keys:/etc/kafka/secrets:ro"]
    depends_on:
      init: { condition: service_completed_successfully }

  kafka-2:
    <<: *kafka
    networks: [cluster]
    ports: ["${REDOUBT_BIND:?}:${KAFKA_PORT_2:?}:9094"]
    environment:
      <<: *kafka-environment
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: BROKER://kafka-2:9092,OUTSIDE://${REDOUBT_PUBLIC_HOST:?}:${KAFKA_PORT_2:?}
    volumes: ["kafka-2-data:/var/lib/kafka/data", "kafka-2-keys:/etc/kafka/secrets:ro"]
    depends_on:
      init: { condition: service_completed_successfully }

  kafka-3:
    <<: *kafka
    networks: [cluster]
    ports: ["${REDOUBT_BIND:?}:${KAFKA_PORT_3:?}:9094"]
    environment:
      <<: *kafka-environment
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: BROKER://kafka-3:9092,OUTSIDE://${REDOUBT_PUBLIC_HOST:?}:${KAFKA_PORT_3:?}
    volumes: ["kafka-3-data:/var/lib/kafka/data", "kafka-3-keys:/etc/kafka/secrets:ro"]
    depends_on:
      init: { condition: service_completed_successfully }

  # Makes the topics that are not there yet, and ends.
  kafka-topics:
    <<: *confined
    image: ${KAFKA_IMAGE:?}
    restart: "no"
    networks: [cluster]
    mem_limit: ${KAFKA_MEMORY:?}
    environment:
      BROKERS: kafka-1:9092,kafka-2:9092,kafka-3:9092
      PARTITIONS: ${KAFKA_PARTITIONS:?}
      TOPICS: ${KAFKA_TOPIC:?} ${KAFKA_ALERTS_TOPIC:?} ${KAFKA_DEAD_LETTER_TOPIC:?}
    entrypoint: [/bin/bash, -euc]
    command:
      - |
        for topic in $$TOPICS; do
            /opt/kafka/bin/kafka-topics.sh --bootstrap-server "$$BROKERS" \
                --command-config /etc/kafka/secrets/client.properties --create --if-not-exists --topic "$$topic" \
                --partitions "$$PARTITIONS" --replication-factor 3 --config min.insync.replicas=2
        done
    volumes: ["kafka-1-keys:/etc/kafka/secrets:ro"]
    depends_on:
      kafka-1: { condition: service_healthy }
      kafka-2: { condition: service_healthy }
      kafka-3: { condition: service_healthy }

  prometheus:
    <<: *confined
    image: ${PROMETHEUS_IMAGE:?}
    networks: [cluster]
    ports: ["${REDOUBT_BIND:?}:${PROMETHEUS_PORT:?}:9090"]
    read_only: true
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=${PROMETHEUS_RETENTION:?}
    volumes:
      - prometheus-data:/prometheus
      - prometheus-keys:/etc/redoubt:ro
      - ./cluster/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./cluster/prometheus/rules.yml:/etc/prometheus/rules.yml:ro
    healthcheck:
      test: [CMD, wget, --quiet, -O, /dev/null, "http://localhost:9090/-/ready"]
      interval: 10s
      timeout: 5s
      start_period: 60s
      retries: 6
    depends_on:
      init: { condition: service_completed_successfully }

  grafana:
    <<: *confined
    image: ${GRAFANA_IMAGE:?}
    networks: [cluster]
    ports: ["${REDOUBT_BIND:?}:${GRAFANA_PORT:?}:3000"]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /etc/redoubt/admin.password
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_USERS_ALLOW_SIGN_UP: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/cluster.json
    volumes:
      - grafana-data:/var/lib/grafana
      - grafana-keys:/etc/redoubt:ro
      - ./cluster/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./cluster/grafana/dashboards:/etc/grafana/dashboards:ro
    healthcheck:
      test: [CMD, wget, --quiet, --spider, "http://localhost:3000/api/health"]
      interval: 10s
      timeout: 5s
      start_period: 60s
      retries: 6
    depends_on:
      init: { condition: service_completed_successfully }
      prometheus: { condition: service_started }
      # Some service must wait for it. Otherwise `up -d` returns before it is done, and `up --wait` fails when it ends.
      model: { condition: service_completed_successfully }

  # For people: docker compose run --rm operator cluster status
  operator:
    <<: [*image, *confined]
    profiles: [operator]
    restart: "no"
    networks: [cluster]
    read_only: true
    tmpfs: [/tmp]
    healthcheck: { disable: true }
    entrypoint: [/opt/redoubt/cluster/container/operator]
    command: [cluster, status]
    volumes: ["operator-keys:/etc/redoubt:ro"]
    depends_on:
      init: { condition: service_completed_successfully }

networks:
  # Nodes listen for each other at peer-N, a name that has an address here and nowhere else: a service's own name may stand
  # for its address in any of its networks.
  cluster: {}
  # A database is there for its own node and nobody else.
  database-1: { internal: true }
  database-2: { internal: true }
  database-3: { internal: true }

volumes:
  authority: {}
  backups: {}
  first-start: {}
  node-1-data: {}
  node-2-data: {}
  node-3-data: {}
  node-1-keys: {}
  node-2-keys: {}
  node-3-keys: {}
  postgres-1-data: {}
  postgres-2-data: {}
  postgres-3-data: {}
  postgres-1-keys: {}
  postgres-2-keys: {}
  postgres-3-keys: {}
  kafka-1-data: {}
  kafka-2-data: {}
  kafka-3-data: {}
  kafka-1-keys: {}
  kafka-2-keys: {}
  kafka-3-keys: {}
  operator-keys: {}
  prometheus-data: {}
  prometheus-keys: {}
  grafana-data: {}
  grafana-keys: {}
