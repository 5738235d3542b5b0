# A minimal Prometheus configuration for one Picket ensemble: see picket help operate/monitoring.
global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files: [alerts.yml]

scrape_configs:
  # One job per ensemble. The rules apply to every job whose name starts with "picket".
  - job_name: picket
    static_configs:
      # Your boards' addresses or DNS names. Official Prometheus builds cannot resolve .local names.
      - targets: [192.168.1.11:7000, 192.168.1.12:7000, 192.168.1.13:7000]
