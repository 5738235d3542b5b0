# A minimal Prometheus configuration for one Picket ensemble: see docs/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files: [alerts.yml]

scrape_configs:
  # One job per ensemble. The rules apply to every job whose name starts with "picket".
  - job_name: picket
    static_configs:
      - targets: [board1.local:7000, board2.local:7000, board3.local:7000]
