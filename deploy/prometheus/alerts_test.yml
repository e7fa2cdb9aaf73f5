rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
- name: a healthy cluster raises no alert
  interval: 1m
  input_series:
  - {series: 'up{job="selkie", instance="a"}', values: 1x60}
  - {series: 'selkie_build_info{job="selkie", instance="a"}', values: 1x60}
  - {series: 'selkie_build_info{job="selkie", instance="b"}', values: 1x60}
  - {series: 'selkie_members{job="selkie", instance="a", state="alive"}', values: 2x60}
  - {series: 'selkie_members{job="selkie", instance="b", state="alive"}', values: 2x60}
  - {series: 'selkie_problems{job="selkie", instance="a", kind="clock"}', values: 0x60}
  - {series: 'selkie_refutations_total{job="selkie", instance="a"}', values: 1x60}
  alert_rule_test:
  - {eval_time: 60m, alertname: SelkieProblem}
  - {eval_time: 60m, alertname: SelkieMembersMissing}
  - {eval_time: 60m, alertname: SelkieAgentGone}
  - {eval_time: 60m, alertname: SelkieSuspected}

- name: maps of another cluster
  interval: 1m
  input_series:
  - {series: 'selkie_problems{job="selkie", instance="a", kind="unrelated"}', values: 0x4 1x10 0x10}
  - {series: 'selkie_problems{job="selkie", instance="b", kind="unrelated"}', values: 0x4 1x10 0x10}
  alert_rule_test:
  - {eval_time: 4m, alertname: SelkieMapsUnrelated}
  - eval_time: 10m
    alertname: SelkieMapsUnrelated
    exp_alerts:
    - exp_labels: {job: selkie, severity: critical}
      exp_annotations:
        summary: A member of selkie may have the maps of another cluster, and stays away from a seed or a caller
        description: "'selkie doctor' on the member with the problem unrelated names the other side, and the commands that merge the maps or give up those of one side."
  - {eval_time: 20m, alertname: SelkieMapsUnrelated}

- name: a split cluster
  interval: 1m
  input_series:
  - {series: 'selkie_build_info{job="selkie", instance="a"}', values: 1x10}
  - {series: 'selkie_build_info{job="selkie", instance="b"}', values: 1x10}
  - {series: 'selkie_build_info{job="selkie", instance="c"}', values: 1x10}
  - {series: 'selkie_members{job="selkie", instance="a", state="alive"}', values: 2x10}
  - {series: 'selkie_members{job="selkie", instance="b", state="alive"}', values: 2x10}
  - {series: 'selkie_members{job="selkie", instance="c", state="alive"}', values: 1x10}
  alert_rule_test:
  - eval_time: 5m
    alertname: SelkieMembersMissing
    exp_alerts:
    - exp_labels: {job: selkie, severity: critical}
      exp_annotations:
        summary: An agent of selkie sees 1 members alive, fewer than Prometheus reaches
        description: The cluster is split, or a member has another key or cluster name.

- name: an agent that is gone
  interval: 1m
  input_series:
  - {series: 'up{job="selkie", instance="a"}', values: 1x10}
  - {series: 'up{job="selkie", instance="b"}', values: 0x10}
  - {series: 'up{job="another", instance="x"}', values: 0x10}
  - {series: 'selkie_build_info{job="selkie", instance="a"}', values: 1x10}
  alert_rule_test:
  - eval_time: 5m
    alertname: SelkieAgentGone
    exp_alerts:
    - exp_labels: {job: selkie, instance: b, severity: warning}
      exp_annotations: {summary: Prometheus cannot reach the agent b}

- name: all agents are gone
  interval: 1m
  input_series:
  - {series: 'up{job="selkie", instance="a"}', values: 1x4 0x120}
  - {series: 'up{job="another", instance="x"}', values: 0x125}
  - {series: 'selkie_build_info{job="selkie", instance="a"}', values: 1x4 stale}
  alert_rule_test:
  - eval_time: 2h
    alertname: SelkieAgentGone
    exp_alerts:
    - exp_labels: {job: selkie, instance: a, severity: warning}
      exp_annotations: {summary: Prometheus cannot reach the agent a}

- name: problems, forged packets, and what is lost
  interval: 1m
  input_series:
  - {series: 'selkie_problems{job="selkie", instance="a", kind="storage"}', values: 1x30}
  - {series: 'selkie_packets_dropped_total{job="selkie", instance="a", reason="forged"}', values: 0+40x30}
  - {series: 'selkie_packets_dropped_total{job="selkie", instance="a", reason="replay"}', values: 0+40x30}
  - {series: 'selkie_packets_dropped_total{job="selkie", instance="a", reason="unknown"}', values: 0+900x30}
  - {series: 'selkie_log_lines_lost_total{job="selkie", instance="a"}', values: 0+1x30}
  alert_rule_test:
  - eval_time: 20m
    alertname: SelkieProblem
    exp_alerts:
    - exp_labels: {job: selkie, instance: a, kind: storage, severity: warning}
      exp_annotations:
        summary: a reports the problem storage
        description: "'selkie info' on that machine says more."
  - eval_time: 20m
    alertname: SelkieForgedPackets
    exp_alerts:
    - exp_labels: {job: selkie, instance: a, severity: warning}
      exp_annotations: {summary: 'a receives damaged, forged or repeated packets'}
  - eval_time: 20m
    alertname: SelkieSlowReader
    exp_alerts:
    - exp_labels: {job: selkie, instance: a, severity: warning}
      exp_annotations: {summary: 'The program, the commands or the log of a are too slow, so something is lost'}

- name: a certificate is overdue, a short one is not, and a stranger's is refused
  interval: 1m
  input_series:
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="overdue"}', values: 173400x30}
  - {series: 'selkie_certificate_overdue{job="selkie", instance="overdue"}', values: 1x30}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="short"}', values: 86400x30}
  - {series: 'selkie_certificate_overdue{job="selkie", instance="short"}', values: 0x30}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="refusing"}', values: 8640000x30}
  - {series: 'selkie_problems{job="selkie", instance="refusing", kind="certificate"}', values: 1x30}
  alert_rule_test:
  - eval_time: 10m
    alertname: SelkieCertificateExpires
    exp_alerts:
    - exp_labels: {job: selkie, instance: overdue, severity: critical}
      exp_annotations:
        summary: The certificate of overdue, or its CA, has 2d 0h 0m 0s left
        description: The member is cut off when it expires. Replace its files, which needs no restart.

- name: the certificate of an HTTPS endpoint is overdue, and a short one is not
  interval: 1m
  input_series:
  - {series: 'selkie_admin_certificate_expiry_seconds{job="selkie", instance="overdue"}', values: 173400x30}
  - {series: 'selkie_admin_certificate_overdue{job="selkie", instance="overdue"}', values: 1x30}
  - {series: 'selkie_admin_certificate_expiry_seconds{job="selkie", instance="short"}', values: 86400x30}
  - {series: 'selkie_admin_certificate_overdue{job="selkie", instance="short"}', values: 0x30}
  alert_rule_test:
  - eval_time: 10m
    alertname: SelkieAdminCertificateExpires
    exp_alerts:
    - exp_labels: {job: selkie, instance: overdue, severity: critical}
      exp_annotations:
        summary: The HTTPS certificate of overdue has 2d 0h 0m 0s left
        description: Jobs and scrapes cannot connect once it expires. Replace its files, which needs no restart.

- name: only a member's own certificate raises the critical alert
  interval: 1m
  input_series:
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="overdue"}', values: 173400x30}
  - {series: 'selkie_certificate_overdue{job="selkie", instance="overdue"}', values: 1x30}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="refusing"}', values: 86400x30}
  - {series: 'selkie_certificate_overdue{job="selkie", instance="refusing"}', values: 0x30}
  - {series: 'selkie_problems{job="selkie", instance="refusing", kind="certificate"}', values: 1x30}
  alert_rule_test:
  - eval_time: 10m
    alertname: SelkieCertificateExpires
    exp_alerts:
    - exp_labels: {job: selkie, instance: overdue, severity: critical}
      exp_annotations:
        summary: The certificate of overdue, or its CA, has 2d 0h 0m 0s left
        description: The member is cut off when it expires. Replace its files, which needs no restart.

- name: UDP is not blamed in a cluster on TCP, or for a slight loss
  interval: 1m
  input_series:
  - {series: 'selkie_stream_acks_total{job="selkie", instance="tcp"}', values: 0+30x30}
  - {series: 'selkie_connections{job="selkie", instance="tcp"}', values: 2x30}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="udp"}', values: 0+30x30}
  - {series: 'selkie_probes_total{job="selkie", instance="udp", result="answered"}', values: 0+60x30}
  - {series: 'selkie_probes_total{job="selkie", instance="tcp", result="answered"}', values: 0+60x30}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="lossy"}', values: 0+1x30}
  - {series: 'selkie_probes_total{job="selkie", instance="lossy", result="answered"}', values: 0+60x30}
  - {series: 'selkie_connections{job="selkie", instance="udp"}', values: 0x30}
  alert_rule_test:
  - eval_time: 20m
    alertname: SelkieDatagramsLost
    exp_alerts:
    - exp_labels: {job: selkie, instance: udp, severity: warning}
      exp_annotations: {summary: 'udp needs TCP for many probes: a firewall blocks UDP, or the network loses packets'}

- name: one service has no endpoint, another has a failing and a drained one
  interval: 1m
  input_series:
  - {series: 'selkie_service_usable{job="selkie", instance="a", service="db"}', values: 0x30}
  - {series: 'selkie_service_usable{job="selkie", instance="c", service="db"}', values: 0x30}
  - {series: 'selkie_service_standby{job="selkie", instance="c", service="db"}', values: 1x30}
  - {series: 'selkie_service_usable{job="selkie", instance="a", service="wiki"}', values: 0x30}
  - {series: 'selkie_service_usable{job="selkie", instance="a", service="web"}', values: 0x30}
  - {series: 'selkie_service_usable{job="selkie", instance="b", service="web"}', values: 0x30}
  - {series: 'selkie_service_usable{job="selkie", instance="c", service="web"}', values: 1x30}
  - {series: 'selkie_service_usable{job="selkie", instance="d", service="web"}', values: 0x30}
  - {series: 'selkie_service_drained{job="selkie", instance="b", service="web"}', values: 0x30}
  - {series: 'selkie_service_drained{job="selkie", instance="d", service="web"}', values: 1x30}
  - {series: 'selkie_drained{job="selkie", instance="a"}', values: 1x30}
  - {series: 'selkie_drained{job="selkie", instance="b"}', values: 0x30}
  - {series: 'selkie_drained{job="selkie", instance="c"}', values: 0x30}
  alert_rule_test:
  - eval_time: 10m
    alertname: SelkieServiceUnavailable
    exp_alerts:
    - exp_labels: {job: selkie, service: db, severity: critical}
      exp_annotations: {summary: No endpoint of the service db is usable}
  - eval_time: 10m
    alertname: SelkieServiceDrained
    exp_alerts:
    - exp_labels: {job: selkie, service: wiki, severity: warning}
      exp_annotations: {summary: The service wiki is drained everywhere}
  - eval_time: 10m
    alertname: SelkieEndpointFailing
    exp_alerts:
    - exp_labels: {job: selkie, instance: b, service: web, severity: warning}
      exp_annotations: {summary: The service web of b fails its health check}

- name: the voters lose their majority after one of them was cut off
  interval: 1m
  input_series:
  - {series: 'selkie_problems{job="selkie", instance="a", kind="leader-majority"}', values: 1x30}
  - {series: 'selkie_leader_is_raft_leader{job="selkie", instance="a"}', values: 0x30}
  - {series: 'selkie_problems{job="selkie", instance="b", kind="leader-majority"}', values: 0x10 1x19}
  - {series: 'selkie_leader_is_raft_leader{job="selkie", instance="b"}', values: 1x10 0x19}
  - {series: 'selkie_problems{job="unfounded", instance="x", kind="leader-majority"}', values: 0x30}
  - {series: 'selkie_leader_is_raft_leader{job="unfounded", instance="x"}', values: 0x30}
  - {series: 'selkie_leader_is_raft_leader{job="another", instance="y"}', values: 1x30}
  alert_rule_test:
  - {eval_time: 10m, alertname: SelkieLeaseMajorityLost}
  - eval_time: 13m
    alertname: SelkieLeaseMajorityLost
    exp_alerts:
    - exp_labels: {job: selkie, severity: critical}
      exp_annotations:
        summary: The voters of selkie have no majority, so nobody can hold a lease
        description: "'selkie leader status' says which voters are missing."

- name: a rotation that has missed a member
  # In the job "grace", c has not retired the key. In "leak", it has given the key a day. In "done", b has just joined.
  interval: 1m
  input_series:
  - {series: 'selkie_keys{job="grace", instance="a"}', values: 2x20}
  - {series: 'selkie_keys{job="grace", instance="c"}', values: 2x20}
  - {series: 'selkie_keys{job="leak", instance="a"}', values: 1x20}
  - {series: 'selkie_keys{job="leak", instance="c"}', values: 2x20}
  - {series: 'selkie_keys{job="edited", instance="a"}', values: 1x20}
  - {series: 'selkie_keys{job="edited", instance="c"}', values: 2x20}
  - {series: 'selkie_keys{job="done", instance="a"}', values: 2x20}
  - {series: 'selkie_keys{job="done", instance="b"}', values: 1x20}
  - {series: 'selkie_key_retired_seconds{job="grace", instance="a", key="old"}', values: 86400x20}
  - {series: 'selkie_key_retired_seconds{job="leak", instance="a", key="old"}', values: 0x20}
  - {series: 'selkie_key_retired_seconds{job="leak", instance="c", key="old"}', values: 86400x20}
  - {series: 'selkie_key_retired_seconds{job="done", instance="a", key="old"}', values: 86400x20}
  alert_rule_test:
  - eval_time: 15m
    alertname: SelkieRetiredKeyAccepted
    exp_alerts:
    - exp_labels: {job: grace, instance: c, severity: warning}
      exp_annotations:
        summary: c accepts a key that other members have retired or lack
        description: "Whoever has that key is still a member. 'selkie access' names the key."
    - exp_labels: {job: leak, instance: c, severity: warning}
      exp_annotations:
        summary: c accepts a key that other members have retired or lack
        description: "Whoever has that key is still a member. 'selkie access' names the key."
    - exp_labels: {job: edited, instance: c, severity: warning}
      exp_annotations:
        summary: c accepts a key that other members have retired or lack
        description: "Whoever has that key is still a member. 'selkie access' names the key."

- name: a revocation that has missed some members
  # b has an earlier list with the same entries, c has a shorter one, and d has none. Only a has an empty list of another CA.
  interval: 1m
  input_series:
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="a"}', values: 9000000x20}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="b"}', values: 9000000x20}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="c"}', values: 9000000x20}
  - {series: 'selkie_certificate_expiry_seconds{job="selkie", instance="d"}', values: 9000000x20}
  - {series: 'selkie_revoked_certificates{job="selkie", instance="a", issuer="ca", digest="two"}', values: 2x20}
  - {series: 'selkie_revoked_certificates{job="selkie", instance="b", issuer="ca", digest="two"}', values: 2x20}
  - {series: 'selkie_revoked_certificates{job="selkie", instance="c", issuer="ca", digest="one"}', values: 1x20}
  - {series: 'selkie_revoked_certificates{job="selkie", instance="a", issuer="other", digest="empty"}', values: 0x20}
  - {series: 'selkie_revocation_list_issued_seconds{job="selkie", instance="a", issuer="ca", digest="two"}', values: 1798002000x20}
  - {series: 'selkie_revocation_list_issued_seconds{job="selkie", instance="b", issuer="ca", digest="two"}', values: 1798001000x20}
  - {series: 'selkie_revocation_list_issued_seconds{job="selkie", instance="c", issuer="ca", digest="one"}', values: 1798002000x20}
  - {series: 'selkie_revocation_list_issued_seconds{job="selkie", instance="a", issuer="other", digest="empty"}', values: 1798000000x20}
  alert_rule_test:
  - eval_time: 15m
    alertname: SelkieRevocationMissing
    exp_alerts:
    - exp_labels: {job: selkie, instance: c, severity: warning}
      exp_annotations:
        summary: c lacks a revocation list that other members have
        description: "A revocation or a change of CA is unfinished. 'selkie access' says which member to correct."
    - exp_labels: {job: selkie, instance: d, severity: warning}
      exp_annotations:
        summary: d lacks a revocation list that other members have
        description: "A revocation or a change of CA is unfinished. 'selkie access' says which member to correct."

- name: the alert of one service does not hide the outage of another
  # The only machine of another service is down, so that service has no series.
  interval: 1m
  input_series:
  - {series: 'selkie_service_usable{job="selkie", instance="a", service="web"}', values: 0x10}
  - {series: 'selkie_health_level{job="selkie", instance="a", area="services"}', values: 3x10}
  - {series: 'selkie_health_level{job="selkie", instance="a", area="members"}', values: 1x10}
  alert_rule_test:
  - eval_time: 5m
    alertname: SelkieOutage
    exp_alerts:
    - exp_labels: {job: selkie, area: services, severity: critical}
      exp_annotations:
        summary: An agent of selkie reports an outage of its services
        description: "The headline of 'selkie top' says what is out."

- name: one link of ten members is broken, or zones with only UDP are cut apart
  interval: 1m
  input_series:
  - {series: 'selkie_probes_total{job="selkie", instance="default", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="default"}', values: 0+5x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="default"}', values: 0x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="default"}', values: 0+5x40}
  - {series: 'selkie_problems{job="selkie", instance="default", kind="streams"}', values: 0x40}
  - {series: 'selkie_probes_total{job="selkie", instance="tls", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="tls"}', values: 0+5x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="tls"}', values: 0x40}
  - {series: 'selkie_connections{job="selkie", instance="tls"}', values: 8x40}
  - {series: 'selkie_probes_total{job="selkie", instance="udp", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="udp"}', values: 0+63x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="udp"}', values: 0x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="udp"}', values: 0x40}
  alert_rule_test:
  - eval_time: 20m
    alertname: SelkiePartialPartition
    exp_alerts:
    - exp_labels: {job: selkie, instance: default, severity: warning}
      exp_annotations:
        summary: default reaches some members only through others
        description: "Your programs' own connections between them may time out. 'selkie reachability' shows the broken paths, best on a member without this alert."
    - exp_labels: {job: selkie, instance: tls, severity: warning}
      exp_annotations:
        summary: tls reaches some members only through others
        description: "Your programs' own connections between them may time out. 'selkie reachability' shows the broken paths, best on a member without this alert."
    - exp_labels: {job: selkie, instance: udp, severity: warning}
      exp_annotations:
        summary: udp reaches some members only through others
        description: "Your programs' own connections between them may time out. 'selkie reachability' shows the broken paths, best on a member without this alert."

- name: a tenth of the packets is lost, or a cut lasts four minutes
  interval: 1m
  input_series:
  - {series: 'selkie_probes_total{job="selkie", instance="default", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="default"}', values: 0+9x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="default"}', values: 0+15x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="default"}', values: 0+20x40}
  - {series: 'selkie_probes_total{job="selkie", instance="tls", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="tls"}', values: 0+3x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="tls"}', values: 0x40}
  - {series: 'selkie_connections{job="selkie", instance="tls"}', values: 9x40}
  - {series: 'selkie_probes_total{job="selkie", instance="udp", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="udp"}', values: 0+21x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="udp"}', values: 0x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="udp"}', values: 0x40}
  - {series: 'selkie_probes_total{job="selkie", instance="blocked-tcp", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="blocked-tcp"}', values: 0+21x40}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="blocked-tcp"}', values: 0x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="blocked-tcp"}', values: 0+21x40}
  - {series: 'selkie_problems{job="selkie", instance="blocked-tcp", kind="streams"}', values: 1x40}
  - {series: 'selkie_probes_total{job="selkie", instance="brief", result="answered"}', values: 0+100x40}
  - {series: 'selkie_probes_relayed_total{job="selkie", instance="brief"}', values: 0+90x4 360x35}
  - {series: 'selkie_stream_acks_total{job="selkie", instance="brief"}', values: 0x40}
  - {series: 'selkie_stream_probes_total{job="selkie", instance="brief"}', values: 0+90x4 360x35}
  alert_rule_test:
  - {eval_time: 12m, alertname: SelkiePartialPartition}
  - {eval_time: 17m, alertname: SelkiePartialPartition}
  - {eval_time: 40m, alertname: SelkiePartialPartition}

- name: the only machine of a service and a job stays away for longer than any range of a rule
  # The services on b are web, which only b offers, api, which a offers too, old, which was retired
  # before b stopped, and wiki, which was drained. The lease report is its own, sync moves to a and
  # is later retired, and cron is the lock of a short job. After 20 hours b is no longer a target.
  interval: 1m
  input_series:
  - {series: 'up{job="selkie", instance="a"}', values: 1x1300}
  - {series: 'up{job="selkie", instance="b"}', values: 1x120 0x1080 stale}
  - {series: 'selkie_service_usable{job="selkie", instance="b", service="web"}', values: 1x120 stale}
  - {series: 'selkie_service_usable{job="selkie", instance="b", service="api"}', values: 1x120 stale}
  - {series: 'selkie_service_usable{job="selkie", instance="a", service="api"}', values: 1x1300}
  - {series: 'selkie_service_usable{job="selkie", instance="b", service="old"}', values: 1x110 stale}
  - {series: 'selkie_service_usable{job="selkie", instance="b", service="wiki"}', values: 1x110 0x9 stale}
  - {series: 'selkie_service_drained{job="selkie", instance="b", service="wiki"}', values: 0x110 1x9 stale}
  - {series: 'selkie_lease_held{job="selkie", instance="b", lease="report"}', values: 1x120 stale}
  - {series: 'selkie_lease_held{job="selkie", instance="b", lease="sync"}', values: 1x120 stale}
  - {series: 'selkie_lease_held{job="selkie", instance="a", lease="sync"}', values: 0x121 1x100 stale}
  - {series: 'selkie_lease_held{job="selkie", instance="b", lease="cron"}', values: _x115 1x5 stale}
  alert_rule_test:
  - {eval_time: 2h, alertname: SelkieServiceGone}
  - {eval_time: 2h, alertname: SelkieJobGone}
  - eval_time: 19h
    alertname: SelkieServiceGone
    exp_alerts:
    - exp_labels: {job: selkie, service: web, severity: critical}
      exp_annotations:
        summary: Prometheus reaches no machine that offers the service web
        description: Start one of its machines, or offer the service on another.
  - eval_time: 19h
    alertname: SelkieJobGone
    exp_alerts:
    - exp_labels: {job: selkie, lease: report, severity: critical}
      exp_annotations:
        summary: Prometheus reaches no holder of the lease report
        description: The machine of its last holder is gone. Start it, or run the job on another.
  - {eval_time: 21h, alertname: SelkieServiceGone}
  - {eval_time: 21h, alertname: SelkieJobGone}

- name: a ServiceMonitor gives the targets the label service
  # It renames selkie's label in the job "renamed". In "honoured", it has honorLabels.
  interval: 1m
  input_series:
  - {series: 'selkie_service_usable{job="renamed", instance="a", service="selkie", exported_service="db"}', values: 0x30}
  - {series: 'selkie_service_usable{job="renamed", instance="a", service="selkie", exported_service="web"}', values: 1x30}
  - {series: 'selkie_service_usable{job="renamed", instance="b", service="selkie", exported_service="wiki"}', values: 0x30}
  - {series: 'selkie_service_usable{job="renamed", instance="c", service="selkie", exported_service="db"}', values: 0x30}
  - {series: 'selkie_service_standby{job="renamed", instance="c", service="selkie", exported_service="db"}', values: 1x30}
  - {series: 'selkie_service_usable{job="renamed", instance="c", service="selkie", exported_service="web"}', values: 0x30}
  - {series: 'selkie_service_drained{job="renamed", instance="c", service="selkie", exported_service="web"}', values: 1x30}
  - {series: 'selkie_drained{job="renamed", instance="b", service="selkie"}', values: 1x30}
  - {series: 'selkie_service_usable{job="honoured", instance="b", service="wiki"}', values: 0x30}
  - {series: 'selkie_drained{job="honoured", instance="b", service="selkie"}', values: 1x30}
  alert_rule_test:
  - eval_time: 10m
    alertname: SelkieServiceUnavailable
    exp_alerts:
    - exp_labels: {job: renamed, service: db, severity: critical}
      exp_annotations: {summary: No endpoint of the service db is usable}
  - eval_time: 10m
    alertname: SelkieServiceDrained
    exp_alerts:
    - exp_labels: {job: renamed, service: wiki, severity: warning}
      exp_annotations: {summary: The service wiki is drained everywhere}
    - exp_labels: {job: honoured, service: wiki, severity: warning}
      exp_annotations: {summary: The service wiki is drained everywhere}
  - eval_time: 10m
    alertname: SelkieEndpointFailing
    exp_alerts:
    - exp_labels: {job: renamed, instance: a, service: db, severity: warning}
      exp_annotations: {summary: The service db of a fails its health check}

- name: the targets have the other labels that selkie uses
  interval: 1m
  input_series:
  - {series: 'selkie_build_info{job="state", instance="a", state="ohio"}', values: 1x40}
  - {series: 'selkie_members{job="state", instance="a", state="ohio", exported_state="alive"}', values: 0x40}
  - {series: 'selkie_problems{job="kind", instance="a", kind="vm", exported_kind="leader-majority"}', values: 1x40}
  - {series: 'selkie_health_level{job="area", instance="a", area="north", exported_area="services"}', values: 3x40}
  - {series: 'selkie_packets_dropped_total{job="reason", instance="a", reason="x", exported_reason="key"}', values: 0+1x40}
  - {series: 'selkie_packets_dropped_total{job="reason", instance="a", reason="x", exported_reason="forged"}', values: 0+90x40}
  - {series: 'selkie_probes_total{job="result", instance="a", result="x", exported_result="answered"}', values: 0+60x40}
  - {series: 'selkie_probes_relayed_total{job="result", instance="a", result="x"}', values: 0+30x40}
  - {series: 'selkie_stream_acks_total{job="result", instance="a", result="x"}', values: 0+30x40}
  - {series: 'selkie_keys{job="key", instance="a", key="x"}', values: 1x40}
  - {series: 'selkie_keys{job="key", instance="b", key="y"}', values: 2x40}
  - {series: 'selkie_key_retired_seconds{job="key", instance="a", key="x", exported_key="old"}', values: 0x40}
  - {series: 'selkie_key_retired_seconds{job="key", instance="b", key="y", exported_key="old"}', values: 86400x40}
  - {series: 'selkie_certificate_expiry_seconds{job="issuer", instance="a", issuer="x"}', values: 9000000x40}
  - {series: 'selkie_certificate_expiry_seconds{job="issuer", instance="b", issuer="x"}', values: 9000000x40}
  - {series: 'selkie_revoked_certificates{job="issuer", instance="a", issuer="x", exported_issuer="ca", digest="one"}', values: 1x40}
  - {series: 'selkie_revocation_list_issued_seconds{job="issuer", instance="a", issuer="x", exported_issuer="ca", digest="one"}', values: 1x40}
  promql_expr_test:
  - eval_time: 40m
    expr: count by (alertname, job) (ALERTS{alertstate="firing", job!~"kind|area|key|issuer"})
    exp_samples:
    - {labels: '{alertname="SelkieMembersMissing", job="state"}', value: 1}
    - {labels: '{alertname="SelkieUnknownKey", job="reason"}', value: 1}
    - {labels: '{alertname="SelkieForgedPackets", job="reason"}', value: 1}
    - {labels: '{alertname="SelkieDatagramsLost", job="result"}', value: 1}
    - {labels: '{alertname="SelkiePartialPartition", job="result"}', value: 1}
  - eval_time: 40m
    expr: count by (alertname, instance, kind, area) (ALERTS{alertstate="firing", job=~"kind|area|key|issuer"})
    exp_samples:
    - {labels: '{alertname="SelkieProblem", instance="a", kind="leader-majority"}', value: 1}
    - {labels: '{alertname="SelkieLeaseMajorityLost"}', value: 1}
    - {labels: '{alertname="SelkieOutage", area="services"}', value: 1}
    - {labels: '{alertname="SelkieRetiredKeyAccepted", instance="b"}', value: 1}
    - {labels: '{alertname="SelkieRevocationMissing", instance="b"}', value: 1}
