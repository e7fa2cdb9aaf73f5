package prom

import "github.com/prometheus/client_golang/prometheus"

// all has the descriptions of the metrics below.
var all []*prometheus.Desc

func desc(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("selkie_"+name, help, labels, nil)
	all = append(all, d)
	return d
}

// The metrics. Their names do not change.
var (
	metricMembers        = desc("members", "Known members, this one included.", "state")
	metricTransitions    = desc("member_transitions_total", "Changes of the state of a member.", "from", "to")
	metricHealth         = desc("health_score", "Health score of Lifeguard. 0 is good; above it, probes are slower.")
	metricProbes         = desc("probes_total", "Finished probes.", "result")
	metricProbesRelayed  = desc("probes_relayed_total", "Probes that were answered only through another member.")
	metricSuspicions     = desc("suspicions_total", "Suspicions of members.")
	metricRefutations    = desc("refutations_total", "Suspicions that this member refuted.")
	metricMsgSent        = desc("messages_sent_total", "Sent packets of the protocol.", "type")
	metricMsgReceived    = desc("messages_received_total", "Received packets of the protocol.", "type")
	metricSent           = desc("packets_sent_total", "Sent packets.")
	metricReceived       = desc("packets_received_total", "Received packets.")
	metricDropped        = desc("packets_dropped_total", "Packets that were ignored at least in part.", "reason")
	metricBytesSent      = desc("packet_bytes_sent_total", "Bytes of sent packets.")
	metricBytesReceive   = desc("packet_bytes_received_total", "Bytes of received packets.")
	metricSendErrors     = desc("send_errors_total", "Packets that the system failed to send.")
	metricBacklog        = desc("updates_backlog", "Updates that are still being gossiped.")
	metricRenewals       = desc("renewals_total", "How often this member took a new identity, usually after it was declared down.")
	metricStreams        = desc("streams_total", "TCP connections that were opened or accepted.")
	metricStreamsOut     = desc("streams_refused_total", "TCP connections that were refused or broke off.")
	metricStreamProbes   = desc("stream_probes_total", "Probes that were repeated over TCP.")
	metricStreamAcks     = desc("stream_acks_total", "Probes that were answered only over TCP.")
	metricDials          = desc("dials_total", "Connections to check whether a process still runs.")
	metricDialsRefused   = desc("dials_refused_total", "Connections to check a process that were refused, by its machine or by a firewall.")
	metricDialsDropped   = desc("dials_dropped_total", "Checks of a process that were skipped because too many were waiting.")
	metricEntriesRefused = desc("entries_refused_total", "Map entries and tags from other members that exceeded a limit or had a timestamp in the future.")
	metricPayloadsLost   = desc("payloads_lost_total", "Payloads that were dropped because the program did not read them in time, or could not be reached.", "kind")
	metricUndelivered    = desc("broadcasts_undelivered_total", "Broadcasts of this member that an active member never confirmed.")
	metricPending        = desc("pending", "Writes and broadcasts of this member that are on their way to an active member.", "kind")
	metricMapEntries     = desc("map_entries", "Keys in all shared maps.")
	metricMapBytes       = desc("map_bytes", "Space that the shared maps take, out of 64 MiB.")
	metricMapOwn         = desc("map_own_bytes", "Space that the entries last written by this member take.")
	metricMapDeleted     = desc("map_deleted_bytes", "Space that the tombstones of the last three days take, out of 64 MiB.")
	metricLogLost        = desc("log_lines_lost_total", "Log lines that were dropped because their reader was too slow.")
	metricKeys           = desc("keys", "Keys that this member accepts.")
	metricKeyMissing     = desc("primary_key_missing_members", "Active members that do not accept the primary key of this member, or have not announced it.")
	metricOverdue        = desc("certificate_overdue", "1 if the certificate of this member, or a CA above it, is overdue for renewal. Absent without TLS.")
	metricExpiry         = desc("certificate_expiry_seconds", "Unix time at which the certificate of this member, or a CA above it, expires. Absent without TLS.")
	metricRevoked        = desc("revoked_certificates", "Certificates that the revocation lists of an issuer revoke on this member. The digest is that of their serial numbers.", "issuer", "digest")
	metricListIssued     = desc("revocation_list_issued_seconds", "Unix time at which the latest revocation list of an issuer on this member was issued.", "issuer", "digest")
	metricConnections    = desc("connections", "Connections that carry packets. 0 unless the transport is TCP.")
	metricDrained        = desc("drained", "1 if this member is drained.")
	metricServiceUsable  = desc("service_usable", "1 if an instance of a service on this member can take work; 0 if all fail or are drained.", "service")
	metricServiceDrained = desc("service_drained", "1 if a service of this member has a drain of its own.", "service")
	metricServiceStandby = desc("service_standby", "1 if a service of this member fails a check for which that is a normal state.", "service")
	metricLabelUsable    = desc("service_label_usable", "1 if an instance of a service on this member that has a label, or is in that zone, can take work; 0 if all of those fail or are drained.", "service", "label")
	metricBadServices    = desc("bad_services_total", "Malformed service tags from other members, which were skipped.")
	metricProblems       = desc("problems", "1 if this member has a problem of this kind, as 'selkie info' lists them.", "kind")
	metricBuild          = desc("build_info", "Version of selkie.", "version", "go")
)
