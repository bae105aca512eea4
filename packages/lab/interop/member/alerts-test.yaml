# For `promtool test rules`: the alerts that must wake someone do, and a rolling restart wakes no one.
rule_files: [../../../../deploy/monitoring/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="synod",instance="m1"}', values: 1x30 0x10 }
      - { series: 'up{job="synod",instance="o1"}', values: 1x40 }
      - { series: 'synod_observer_level{job="synod",instance="o1"}', values: 1x40 }
      - { series: 'etcd_server_has_leader{job="synod",instance="o1"}', values: 1x30 0x10 }
      - { series: 'synod_health_findings{job="synod",instance="m1",severity="degraded"}', values: 0 1x5 0x30 }
      - {
          series: 'synod_health_findings{job="synod",instance="m1",severity="failure"}',
          values: 0 1 0x10 2x10,
        }
      - { series: 'synod_postgres_transaction_id_age{job="synod",instance="m1"}', values: 2e8x20 16e8x20 }
    alert_rule_test:
      - { eval_time: 20m, alertname: SynodPostgresNearsWraparound, exp_alerts: [] }
      - eval_time: 35m
        alertname: SynodPostgresNearsWraparound
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: PostgreSQL has old transaction ids, and will refuse writes when their age reaches 2.1 billion.
              description: Run `synod health`. It names the database, and what holds its vacuum back.
      - { eval_time: 6m, alertname: SynodDegraded, exp_alerts: [] }
      - { eval_time: 2m, alertname: SynodFailing, exp_alerts: [] }
      - { eval_time: 20m, alertname: SynodAllMembersDown, exp_alerts: [] }
      - eval_time: 20m
        alertname: SynodFailing
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: Not everything is served.
              description: Run `synod health`. Each finding says what to do.
      - { eval_time: 35m, alertname: SynodNoLeader, exp_alerts: [] }
      - eval_time: 35m
        alertname: SynodObserversCutOff
        exp_alerts:
          - exp_labels: { job: synod, severity: warning }
            exp_annotations:
              summary: "Observers that serve only stale reads: 1."
              description: Run `synod observer list` at a member, and repair their network.
      - eval_time: 35m
        alertname: SynodAllMembersDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No member answers.
              description: Start the members, or repair the network.
  - interval: 1m
    input_series:
      - {
          series: 'synod_admission_refusals_total{job="synod",instance="m1",reason="busy"}',
          values: 0 9x9 9+9x10,
        }
    alert_rule_test:
      - { eval_time: 7m, alertname: SynodRefusesClients, exp_alerts: [] }
      - eval_time: 20m
        alertname: SynodRefusesClients
        exp_alerts:
          - exp_labels: { job: synod, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 refuses requests or connections.
              description: Run `synod top`. It shows who loads the cluster.
  - interval: 1m
    input_series:
      - {
          series: 'synod_queue_retention_used_ratio{job="synod",instance="m1",queue="mail"}',
          values: 0.75x10 0.76x10,
        }
      - {
          series: 'synod_queue_retention_used_ratio{job="synod",instance="m2",queue="mail"}',
          values: 0.75x10 0.76x10,
        }
      - { series: 'synod_queue_retention_used_ratio{job="synod",instance="m1",queue="idle"}', values: 0x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: SynodQueueMessagesExpireSoon, exp_alerts: [] }
      - eval_time: 20m
        alertname: SynodQueueMessagesExpireSoon
        exp_alerts:
          - exp_labels: { job: synod, queue: mail, severity: warning }
            exp_annotations:
              summary: The queue mail will soon delete a message that no worker has finished.
              description: Start its workers, or resume it. To gain time, raise its MessageRetentionPeriod. Run `synod health`.
