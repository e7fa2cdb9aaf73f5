# statefulset.yaml with mutual TLS instead of a key, and without UDP. It needs cluster.yaml, the
# Secrets selkie and selkie-tls, and the ConfigMap selkie-ca, as docs/agent/kubernetes.md shows.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: selkie
spec:
  serviceName: selkie
  replicas: 3
  selector:
    matchLabels:
      app: selkie
  template:
    metadata:
      labels:
        app: selkie
      annotations: # members talk past the proxy of a service mesh
        traffic.sidecar.istio.io/excludeInboundPorts: "7946"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7946"
        config.linkerd.io/skip-inbound-ports: "7946"
        config.linkerd.io/skip-outbound-ports: "7946"
    spec:
      terminationGracePeriodSeconds: 15 # more than --leave-timeout, which is 5 s
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: selkie
        image: selkie # yours
        args:
        - agent
        - --bind=$(POD_IP)
        - --name=$(POD_NAME)
        - --join=selkie:7946
        - --strict-bootstrap # a pod that cannot join is not ready, and stops the rollout
        - --tls-cert=/etc/selkie/tls.crt
        - --tls-key=/etc/selkie/tls.key
        - --tls-ca=/etc/selkie-ca/ca.crt
        - --tls-peer=members.example.com # a name in the certificate
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: SELKIE_ADMIN # this and the token are for the agent, and for commands in the pod
          value: http://:7947
        - name: SELKIE_ADMIN_TOKEN_FILE
          value: /etc/selkie/token
        - name: SELKIE_DATA_DIR
          value: /var/lib/selkie
        ports:
        - {name: gossip-tcp, containerPort: 7946, protocol: TCP}
        - {name: admin, containerPort: 7947}
        readinessProbe:
          httpGet: {path: /readyz, port: admin}
          periodSeconds: 2
        resources: # docs/sizing.md says how much more large maps and many leases need
          requests: {cpu: 50m, memory: 64Mi}
        livenessProbe:
          httpGet: {path: /livez, port: admin}
          timeoutSeconds: 3
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: secrets, mountPath: /etc/selkie, readOnly: true} # a subPath would never be updated
        - {name: ca, mountPath: /etc/selkie-ca, readOnly: true}
        - {name: data, mountPath: /var/lib/selkie}
      volumes:
      - name: secrets
        projected:
          defaultMode: 0440
          sources:
          - secret:
              name: selkie-tls
              items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
          - secret:
              name: selkie
              items:
              - {key: token, path: token}
      - name: ca # apart from the certificate, so that a renewal never changes whom the pods trust
        configMap:
          name: selkie-ca
          items:
          - {key: ca.crt, path: ca.crt}
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
