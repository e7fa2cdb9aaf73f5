# A JSON patch for any workload, before all other patches. The agents serve their API over HTTPS, with
# the certificate of the Secret selkie-api. docs/agent/kubernetes.md shows how to apply it.
- {op: add, path: /spec/template/spec/containers/0/args/-, value: "--admin=https://:7947"}
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --admin-tls-cert=/etc/selkie-api/tls.crt}
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --admin-tls-key=/etc/selkie-api/tls.key}
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: {name: api-certificate, mountPath: /etc/selkie-api, readOnly: true}
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: api-certificate
    secret: {secretName: selkie-api, defaultMode: 0440}

# Commands in the agent's container use its socket. That gives full control, so do not share its volume.
- {op: test, path: /spec/template/spec/containers/0/env/2/name, value: SELKIE_ADMIN}
- {op: remove, path: /spec/template/spec/containers/0/env/2}
- {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: socket, mountPath: /tmp}}
- {op: add, path: /spec/template/spec/volumes/-, value: {name: socket, emptyDir: {}}}

# For the DaemonSet, write startupProbe in the last line.
- {op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS}
- {op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS}
