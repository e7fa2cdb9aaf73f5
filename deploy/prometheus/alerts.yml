# Alerts for a cluster whose agents Prometheus scrapes as one job. docs/reference/problems.md says
# what to do about each. 'promtool test rules alerts_test.yml' tests them.
#
# If a target has a label with the name of one of selkie's, Prometheus renames selkie's to
# exported_NAME. A ServiceMonitor adds the label service in this way. The rules accept both names.
groups:
- name: selkie
  rules:
  - record: selkie:service_usable
    expr: max without (exported_service) (label_replace(selkie_service_usable, "service", "$1", "exported_service", "(.+)"))
  - record: selkie:service_usable:undrained
    # A drain is planned work.
    expr: >-
      selkie:service_usable
      unless on (job, instance, service) label_replace(selkie_service_drained == 1, "service", "$1", "exported_service", "(.+)")
      unless on (job, instance) selkie_drained == 1
  - record: selkie:service_expected
    # This is 1 while an agent offers a service, and stays so while that agent is an unreachable
    # target. The rule reads its own result, so it outlasts both the agents' memory and the retention.
    expr: >-
      group by (job, instance, service) (selkie:service_usable:undrained)
      or (last_over_time(selkie:service_expected[6h]) == 1) * on (job, instance) group_left () (1 - max by (job, instance) (up))
  - record: selkie:lease_held
    expr: max without (exported_lease) (label_replace(selkie_lease_held, "lease", "$1", "exported_lease", "(.+)"))
  - record: selkie:lease_expected
    # This is the same for the latest holder of a lease. It leaves out the locks of short jobs,
    # which their agents have not held or awaited for the whole last hour.
    expr: >-
      group by (job, instance, lease) (selkie:lease_held == 1 and count_over_time(selkie:lease_held[1h:5m]) >= 12)
      or 0 * (last_over_time(selkie:lease_expected[6h]) == 1 and on (job, lease) selkie:lease_held == 1)
      or (last_over_time(selkie:lease_expected[6h]) == 1) * on (job, instance) group_left () (1 - max by (job, instance) (up))
  - alert: SelkieProblem
    expr: max without (exported_kind) (label_replace(selkie_problems > 0, "kind", "$1", "exported_kind", "(.+)"))
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reports the problem {{ $labels.kind }}'
      description: "'selkie info' on that machine says more."
  - alert: SelkieMapsUnrelated
    expr: max by (job) (selkie_problems{kind="unrelated", exported_kind=""} or selkie_problems{exported_kind="unrelated"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'A member of {{ $labels.job }} may have the maps of another cluster, and stays away from a seed or a caller'
      description: "'selkie doctor' on the member with the problem unrelated names the other side, and the commands that merge the maps or give up those of one side."
  - alert: SelkieMembersMissing
    expr: min by (job) (selkie_members{state="alive", exported_state=""} or selkie_members{exported_state="alive"}) < count by (job) (selkie_build_info)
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
    expr: >-
      rate(selkie_packets_dropped_total{reason="key", exported_reason=""}[5m]) > 0
      or rate(selkie_packets_dropped_total{exported_reason="key"}[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} receives packets under a key that it lacks'
  - alert: SelkieForgedPackets
    expr: >-
      sum by (job, instance) (rate(selkie_packets_dropped_total{reason=~"forged|replay", exported_reason=""}[5m])
      or rate(selkie_packets_dropped_total{exported_reason=~"forged|replay"}[5m])) > 1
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
    # The part after the last 'or' finds a grace period that runs here, but has ended elsewhere.
    expr: >-
      selkie_keys - on (job, instance) group_left () (count by (job, instance) (selkie_key_retired_seconds > time()) or on (job, instance) 0 * selkie_keys)
      > on (job) group_left
      min by (job) (selkie_keys - on (job, instance) (count by (job, instance) (selkie_key_retired_seconds > time()) or on (job, instance) 0 * selkie_keys))
      or on (job, instance) selkie_keys and on (job, instance)
      (label_replace(selkie_key_retired_seconds > time(), "key", "$1", "exported_key", "(.+)")
      and on (job, key) label_replace(selkie_key_retired_seconds <= time(), "key", "$1", "exported_key", "(.+)"))
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} accepts a key that other members have retired or lack'
      description: "Whoever has that key is still a member. 'selkie access' names the key."
  - record: selkie:revoked_certificates
    expr: >-
      max by (job, instance, issuer, digest) (label_replace(label_replace(selkie_revoked_certificates,
      "issuer", "$1", "exported_issuer", "(.+)"), "digest", "$1", "exported_digest", "(.+)"))
  - record: selkie:revocation_list:latest
    # This is the latest list of each issuer, unless that is empty. Of two lists from the same second,
    # the longer one is the later.
    expr: >-
      topk by (job, issuer) (1, selkie:revoked_certificates / 1e6 + on (job, instance, issuer, digest)
      label_replace(label_replace(selkie_revocation_list_issued_seconds,
      "issuer", "$1", "exported_issuer", "(.+)"), "digest", "$1", "exported_digest", "(.+)"))
      and selkie:revoked_certificates > 0
  - alert: SelkieRevocationMissing
    # A member must have the digest of each latest list.
    expr: >-
      (0 * selkie_certificate_expiry_seconds + on (job, instance) group_left ()
      count by (job, instance) (selkie:revoked_certificates > 0 and on (job, issuer, digest) selkie:revocation_list:latest)
      or 0 * selkie_certificate_expiry_seconds)
      < on (job) group_left count by (job) (selkie:revocation_list:latest)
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
    # TCP also answers most probes whose datagrams are lost, which is about 2 % of them at 1 % loss.
    expr: >-
      rate(selkie_stream_acks_total[10m]) / on (job, instance) group_left () sum by (job, instance) (rate(selkie_probes_total[10m])) > 0.04
      unless selkie_connections > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} needs TCP for many probes: a firewall blocks UDP, or the network loses packets'
  - alert: SelkiePartialPartition
    # Lost packets make relays answer too: at 10 % loss, a fifth of the probes if the member has only UDP. If it has TCP,
    # that answers most of those probes, but none across a cut. The second part therefore finds much smaller cuts.
    expr: >-
      rate(selkie_probes_relayed_total[10m]) / on (job, instance) group_left () sum by (job, instance) (rate(selkie_probes_total[10m])) > 0.3
      or (rate(selkie_probes_relayed_total[10m]) / on (job, instance) group_left () sum by (job, instance) (rate(selkie_probes_total[10m])) > 0.04
      and rate(selkie_probes_relayed_total[10m]) > 2 * rate(selkie_stream_acks_total[10m])
      and (selkie_stream_probes_total > 0 or selkie_connections > 0)
      unless on (job, instance) (selkie_problems{kind="streams", exported_kind=""} or selkie_problems{exported_kind="streams"}) > 0)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reaches some members only through others'
      description: "Your programs' own connections between them may time out. 'selkie reachability' shows the broken paths, best on a member without this alert."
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
    expr: >-
      max by (job) (selkie_problems{kind="leader-majority", exported_kind=""} or selkie_problems{exported_kind="leader-majority"}) > 0
      unless max by (job) (selkie_leader_is_raft_leader) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The voters of {{ $labels.job }} have no majority, so nobody can hold a lease'
      description: "'selkie leader status' says which voters are missing."
  - alert: SelkieJobGone
    expr: max by (job, lease) (selkie:lease_expected) == 1 unless on (job, lease) selkie:lease_held == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Prometheus reaches no holder of the lease {{ $labels.lease }}'
      description: The machine of its last holder is gone. Start it, or run the job on another.
  - alert: SelkieServiceGone
    expr: max by (job, service) (selkie:service_expected) == 1 unless on (job, service) selkie:service_usable:undrained
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Prometheus reaches no machine that offers the service {{ $labels.service }}'
      description: Start one of its machines, or offer the service on another.
  - alert: SelkieServiceUnavailable
    # A service that is drained everywhere is planned work.
    expr: max by (job, service) (selkie:service_usable:undrained) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'No endpoint of the service {{ $labels.service }} is usable'
  - alert: SelkieServiceDrained
    expr: max by (job, service) (selkie:service_usable) == 0 unless on (job, service) selkie:service_usable:undrained
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The service {{ $labels.service }} is drained everywhere'
  - alert: SelkieEndpointFailing
    expr: >-
      selkie:service_usable:undrained == 0
      unless on (job, instance, service) label_replace(selkie_service_standby == 1, "service", "$1", "exported_service", "(.+)")
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The service {{ $labels.service }} of {{ $labels.instance }} fails its health check'
  - alert: SelkieOutage
    # This is the agents' headline. It also covers what the rules above cannot see, as when all machines of a service are down.
    expr: max by (job, area) (label_replace(selkie_health_level, "area", "$1", "exported_area", "(.+)")) == 3
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'An agent of {{ $labels.job }} reports an outage of its {{ $labels.area }}'
      description: "The headline of 'selkie top' says what is out."
