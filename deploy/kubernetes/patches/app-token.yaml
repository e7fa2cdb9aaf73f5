# A JSON patch for any workload, before lead.yaml. The agents also accept the token of the Secret
# selkie-app, with the app role. docs/agent/kubernetes.md shows how to apply it.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value: {name: SELKIE_APP_TOKEN_FILE, value: /etc/selkie-app/token}
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: {name: app-token, mountPath: /etc/selkie-app, readOnly: true}
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: app-token
    secret: {secretName: selkie-app, defaultMode: 0440}
