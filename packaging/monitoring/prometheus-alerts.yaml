# Alert rules for Prometheus. The name of the scrape job must contain "hearth".
# docs/operate/monitoring.md explains the setup.
groups:
  - name: hearth
    rules:
      - alert: HearthDown
        expr: max by (namespace, job) (up{job=~".*hearth.*"}) == 0 or absent(up{job=~".*hearth.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Hearth doesn't respond.
          description: Check that it runs, and that Prometheus sends the right token.

      - alert: HearthNotReady
        expr: hearth_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} isn't ready."
          description: /readyz gives the reason.

      - alert: HearthStorageUnreachable
        expr: hearth_storage_away > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't reach the database for {{ $labels.data }}."
          description: If all nodes agree, the database is down. Otherwise, check this node's network.

      - alert: HearthValkeyUnreachable
        expr: hearth_counters_away > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't reach Valkey."
          description: If all nodes agree, Valkey is down. A cluster refuses writes meanwhile.

      - alert: HearthServerErrors
        # "other" includes the health checks, which have their own rule.
        expr: |
          sum by (namespace, job) (rate(hearth_requests_total{operation!="other", status=~"5.."}[5m]))
            / sum by (namespace, job) (rate(hearth_requests_total{operation!="other"}[5m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail."
          description: The log has the errors.

      - alert: HearthOperatorAlert
        expr: max by (namespace, job) (hearth_alerts) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Hearth has raised an alert, for example about backups, disk space or S3.
          description: The console and `hearth admin alert list` show the problem and its fix.

      - alert: HearthWorkerCrashed
        expr: increase(hearth_worker_crashes_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A process of {{ $labels.instance }} has crashed and was replaced."
          description: The log has the cause, just before `worker exited`.

      - alert: HearthOutboxStuck
        expr: hearth_outbox_age_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "A later step of a change, such as a system message, is stuck on {{ $labels.instance }}."
          description: >-
            Hearth keeps retrying. In the log, `step delayed` names the outage to fix, and
            `step failed` is a bug to report.

      - alert: HearthOverloaded
        expr: hearth_overloaded > 0 or quantile_over_time(0.5, hearth_loop_lag_seconds[10m]) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't keep up."
          description: Add workers or nodes. If the CPU is idle, check the disk or the database.

  - name: hearth-cluster
    rules:
      - alert: HearthPartitionsWithoutLeader
        # The second term covers a cluster that has no leader at all.
        expr: |
          (
            sum by (namespace, job) (hearth_cluster_partitions)
              or 0 * sum by (namespace, job) (hearth_cluster_linked)
          ) < 1021
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Some communities have no leader, or Prometheus doesn't scrape every node.
          description: Run `hearth cluster`.

      - alert: HearthNodeDown
        expr: up{job=~".*hearth.*"} == 0 and on (namespace, job) up == 1
        # A node may take this long to hand over its sessions when it stops.
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down, hangs, or waits for the other nodes."
          description: Run `hearth cluster`, and read the node's log.

      - alert: HearthNodeUnlinked
        expr: hearth_cluster_linked == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} isn't connected to a leader."
          description: Run `hearth doctor cluster` on it.

      - alert: HearthBrokenLink
        expr: hearth_cluster_broken_links > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and another node can't reach each other."
          description: Check the firewall and routes. The log names the other node in `link to a node is broken`.

      - alert: HearthLargePacketsLost
        expr: hearth_cluster_mtu_links > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Large packets between {{ $labels.instance }} and another node are lost."
          description: Lower the nodes' MTU. Overlay networks often cause this.

      - alert: HearthNodeUnfit
        expr: hearth_cluster_node_fault > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't do its work. The cause is: {{ $labels.cause }}."
          description: "`hearth doctor cluster` shows its measurements."

      - alert: HearthClockSkew
        expr: abs(hearth_cluster_clock_offset_seconds) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} from the database's."
          description: Synchronize it. If all nodes agree, the database's clock is wrong.

      - alert: HearthEngineFar
        # Only a leader's distance slows down writes.
        expr: |
          hearth_cluster_engine_round_trip_seconds > 0.01
            and on (namespace, job, instance) hearth_cluster_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A round trip from {{ $labels.instance }} to {{ $labels.engine }} takes {{ $value | humanizeDuration }}."
          description: Move the node closer to the engine, or remove its `jobs` role.

      - alert: HearthNodeSteppedDown
        expr: hearth_cluster_stepped_down > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has left its partitions to the other nodes."
          description: Its log says why.

      - alert: HearthLeaderBusy
        expr: rate(hearth_cluster_leader_cpu_seconds_total[5m]) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leader on {{ $labels.instance }} uses almost a whole core."
          description: >-
            Add a node with the `jobs` role. That won't help if this node has far more writes than
            the others, because it then leads one very busy community.

      - alert: HearthLeaderSlow
        expr: hearth_cluster_lag_seconds > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A leader takes {{ $value | humanizeDuration }} to respond to {{ $labels.instance }}."
          description: Check the leaders' CPU and the network.
