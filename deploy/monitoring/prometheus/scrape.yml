# For a cluster without certificates, or with PLAINTEXT=http: the HTTP ports use no TLS.
scrape_configs:
  - job_name: relevo
    static_configs:
      - targets: ['ada:26787', 'bob:26788', 'cy:26789', 'proxy:8080']
