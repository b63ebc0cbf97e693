# For a cluster with certificates (TLS_DIR). `relevo certs DIR ... --clients prometheus` creates these files. The
# targets use the names from NODES, because the certificates contain those.
scrape_configs:
  - job_name: relevo
    scheme: https
    tls_config:
      ca_file: /etc/prometheus/relevo/client-ca.pem
      cert_file: /etc/prometheus/relevo/client.pem
      key_file: /etc/prometheus/relevo/client.key
    static_configs:
      - targets: ['ada:26787', 'bob:26788', 'cy:26789', 'proxy:8080']
