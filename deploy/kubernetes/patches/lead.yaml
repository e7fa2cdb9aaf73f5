# A JSON patch for either StatefulSet. It makes the three agents voters, and runs a job in one
# pod at a time. docs/agent/kubernetes.md shows how to apply it.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --voters=selkie-0,selkie-1,selkie-2

# The agent becomes a sidecar, which Kubernetes stops only after the job has released the lease.
- {op: add, path: /spec/template/spec/initContainers, value: []}
- {op: move, from: /spec/template/spec/containers/0, path: /spec/template/spec/initContainers/0}
- {op: add, path: /spec/template/spec/initContainers/0/restartPolicy, value: Always}
- op: add # 'selkie lead' exits if no agent answers at its start
  path: /spec/template/spec/initContainers/0/startupProbe
  value: {httpGet: {path: /livez, port: admin}, periodSeconds: 1, timeoutSeconds: 3, failureThreshold: 120}
- op: add # for 'kubectl exec' and 'kubectl logs'
  path: /spec/template/metadata/annotations/kubectl.kubernetes.io~1default-container
  value: selkie

# The time that the command needs to end, and 15 s for the agent.
- {op: replace, path: /spec/template/spec/terminationGracePeriodSeconds, value: 30}

- op: add
  path: /spec/template/spec/containers/-
  value:
    name: report
    image: report-scheduler # yours, with a copy of /usr/bin/selkie
    command: [/usr/bin/selkie, lead, report, --, /usr/local/bin/report-scheduler]
    env:
    - {name: SELKIE_ADMIN, value: "http://127.0.0.1:7947"}
    - {name: SELKIE_ADMIN_TOKEN_FILE, value: /etc/selkie/token}
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop: [ALL]
    volumeMounts:
    - {name: job-token, mountPath: /etc/selkie, readOnly: true} # a subPath would never be updated

# The job gets no key. It gets the admin token, unless lead-app-token.yaml replaces that.
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: job-token
    secret:
      secretName: selkie
      defaultMode: 0440
      items:
      - {key: token, path: token}
