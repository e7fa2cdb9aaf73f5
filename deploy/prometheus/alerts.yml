# Alerts for a cluster whose agents Prometheus scrapes as one job. docs/reference/problems.md says
# what to do about each. 'promtool test rules alerts_test.yml' tests them.
groups:
- name: selkie
  rules:
  - alert: SelkieProblem
    expr: selkie_problems > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reports the problem {{ $labels.kind }}'
      description: "'selkie info' on that machine says more."
  - alert: SelkieMembersMissing
    expr: min by (job) (selkie_members{state="alive"}) < count by (job) (selkie_build_info)
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'An agent of {{ $labels.job }} sees {{ $value }} members alive, fewer than Prometheus reaches'
      description: The cluster is split, or a member has another key or cluster name.
  - alert: SelkieAgentGone
    # A job is one of agents for a day after the last of them has answered.
    expr: up == 0 and on (job) last_over_time(selkie_build_info[1d])
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: 'Prometheus cannot reach the agent {{ $labels.instance }}'
  - alert: SelkieUnhealthy
    expr: selkie_health_score > 2
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Probes of {{ $labels.instance }} fail: its machine is slow, or its network loses packets'
  - alert: SelkieSuspected
    expr: rate(selkie_refutations_total[10m]) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'Other members suspect {{ $labels.instance }} again and again, though it runs'
  - alert: SelkieDeclaredDown
    expr: increase(selkie_renewals_total[1h]) > 3
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} was declared down while it ran, or two processes share its address'
  - alert: SelkieUnknownKey
    expr: rate(selkie_packets_dropped_total{reason="key"}[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} receives packets under a key that it lacks'
  - alert: SelkieForgedPackets
    expr: sum by (job, instance) (rate(selkie_packets_dropped_total{reason=~"forged|replay"}[5m])) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} receives damaged, forged or repeated packets'
  - alert: SelkieKeyNotAccepted
    expr: selkie_primary_key_missing_members > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value }} members do not accept the key that {{ $labels.instance }} uses'
  - alert: SelkieRetiredKeyAccepted
    # The first part compares the number of keys that members have not retired.
    # The last line finds a grace period that runs here, but has ended elsewhere.
    expr: >-
      selkie_keys - (count without (key) (selkie_key_retired_seconds > time()) or 0 * selkie_keys)
      > on (job) group_left
      min by (job) (selkie_keys - (count without (key) (selkie_key_retired_seconds > time()) or 0 * selkie_keys))
      or count without (key) (selkie_key_retired_seconds > time() and on (job, key) selkie_key_retired_seconds <= time())
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} accepts a key that other members have retired or lack'
      description: "Whoever has that key is still a member. 'selkie access' names the key."
  - alert: SelkieRevocationMissing
    # A member must have the digest of the latest list of each issuer, unless that is empty. Of two lists from the same
    # second, the longer one is the later.
    expr: >-
      (count without (issuer, digest) (selkie_revoked_certificates and on (job, issuer, digest)
      topk by (job, issuer) (1, selkie_revocation_list_issued_seconds + selkie_revoked_certificates / 1e6)
      and selkie_revoked_certificates > 0) or 0 * selkie_certificate_expiry_seconds)
      < on (job) group_left
      count by (job) (topk by (job, issuer) (1, selkie_revocation_list_issued_seconds + selkie_revoked_certificates / 1e6)
      and selkie_revoked_certificates > 0)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} lacks a revocation list that other members have'
      description: "A revocation or a change of CA is unfinished. 'selkie access' says which member to correct."
  - alert: SelkieCertificateExpires
    # A certificate is overdue in the last twentieth of its lifetime, so a short-lived one raises no alert while it is
    # renewed in time.
    expr: >-
      selkie_certificate_expiry_seconds - time() < 7 * 86400
      and selkie_certificate_overdue > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The certificate of {{ $labels.instance }}, or its CA, has {{ $value | humanizeDuration }} left'
      description: The member is cut off when it expires. Replace its files, which needs no restart.
  - alert: SelkieAdminCertificateExpires
    # The scrapes fail once the certificate has expired, so this has to fire before.
    expr: selkie_admin_certificate_expiry_seconds - time() < 7 * 86400 and selkie_admin_certificate_overdue > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The HTTPS certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left'
      description: Jobs and scrapes cannot connect once it expires. Replace its files, which needs no restart.
  - alert: SelkieDatagramsLost
    expr: rate(selkie_stream_acks_total[10m]) > 0 unless selkie_connections > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reaches a member by TCP only: a firewall blocks UDP'
  - alert: SelkiePartialPartition
    # Lost packets make relays answer too: at 10 % loss, a fifth of the probes if the member has only UDP. If it has TCP,
    # that answers most of those probes, but none across a cut. The second part therefore finds much smaller cuts.
    expr: >-
      rate(selkie_probes_relayed_total[10m]) / sum without (result) (rate(selkie_probes_total[10m])) > 0.3
      or (rate(selkie_probes_relayed_total[10m]) / sum without (result) (rate(selkie_probes_total[10m])) > 0.04
      and rate(selkie_probes_relayed_total[10m]) > 2 * rate(selkie_stream_acks_total[10m])
      and (selkie_stream_probes_total > 0 or selkie_connections > 0)
      unless ignoring (kind) selkie_problems{kind="streams"} > 0)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reaches some members only through others'
      description: "Requests between them time out. 'selkie reachability' shows the broken paths, best on a member without this alert."
  - alert: SelkieSendErrors
    expr: rate(selkie_send_errors_total[5m]) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} cannot send packets: no route, full buffers, or a firewall'
  - alert: SelkieSlowReader
    expr: rate(selkie_payloads_lost_total[10m]) > 0 or rate(selkie_hook_events_dropped_total[10m]) > 0 or rate(selkie_log_lines_lost_total[10m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The program, the commands or the log of {{ $labels.instance }} are too slow, so something is lost'
  - alert: SelkieLeaseMajorityLost
    # An agent that is cut off reports the problem too, but then another one is still the Raft leader.
    expr: max by (job) (selkie_problems{kind="leader-majority"}) > 0 unless max by (job) (selkie_leader_is_raft_leader) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The voters of {{ $labels.job }} have no majority, so nobody can hold a lease'
      description: "'selkie leader status' says which voters are missing."
  - alert: SelkieServiceUnavailable
    # A service that is drained everywhere is planned work.
    expr: max by (job, service) (selkie_service_usable unless selkie_service_drained == 1 unless ignoring (service) selkie_drained == 1) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'No endpoint of the service {{ $labels.service }} is usable'
  - alert: SelkieServiceDrained
    expr: max by (job, service) (selkie_service_usable) == 0 unless on (job, service) (selkie_service_usable unless selkie_service_drained == 1 unless ignoring (service) selkie_drained == 1)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The service {{ $labels.service }} is drained everywhere'
  - alert: SelkieEndpointFailing
    expr: selkie_service_usable == 0 unless selkie_service_drained == 1 unless selkie_service_standby == 1 unless ignoring (service) selkie_drained == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The service {{ $labels.service }} of {{ $labels.instance }} fails its health check'
  - alert: SelkieOutage
    # This is the agents' headline. It also covers what the rules above cannot see, as when all machines of a service are down.
    expr: max by (job, area) (selkie_health_level) == 3
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'An agent of {{ $labels.job }} reports an outage of its {{ $labels.area }}'
      description: "The headline of 'selkie top' says what is out."
