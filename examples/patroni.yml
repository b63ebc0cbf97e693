# Patroni's configuration for the first of three PostgreSQL hosts, with its leader lock in Relevo (docs/etcd.md).
# On each host, set its own name and address. Choose your own secrets, and let only the user postgres read this file.
scope: main
name: pg-1

etcd3:
  hosts: proxy-1.relevo.internal:2379,proxy-2.relevo.internal:2379
  protocol: https
  cacert: /etc/patroni/tls/client-ca.pem
  cert: /etc/patroni/tls/client.pem
  key: /etc/patroni/tls/client.key
  username: patroni
  password: SECRET-RELEVO

restapi:
  listen: 10.0.1.31:8008
  connect_address: 10.0.1.31:8008
  authentication:
    username: patroni
    password: SECRET-REST

bootstrap:
  # Only for the first start. Later, use patronictl edit-config.
  dcs:
    # How long the lock of a dead primary lasts. loop_wait and twice retry_timeout must fit into it.
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    # A commit waits until a replica has it. Only that replica can take over.
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 10.0.1.31:5432
  connect_address: 10.0.1.31:5432
  data_dir: /var/lib/postgresql/15/main
  bin_dir: /usr/lib/postgresql/15/bin
  pgpass: /var/lib/postgresql/patroni.pgpass
  parameters:
    unix_socket_directories: /var/run/postgresql
  pg_hba:
    - local all all peer
    - host all all 10.0.0.0/16 scram-sha-256
    - host replication replicator 10.0.0.0/16 scram-sha-256
  authentication:
    superuser:
      username: postgres
      password: SECRET-POSTGRES
    replication:
      username: replicator
      password: SECRET-REPLICATOR
