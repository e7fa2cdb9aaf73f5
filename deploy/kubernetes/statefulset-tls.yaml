# statefulset.yaml with mutual TLS instead of a key, and without UDP. Apply cluster.yaml first, and
# make the secret selkie-tls, as docs/kubernetes.md shows.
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
        - --tls-cert=/etc/selkie/tls.crt
        - --tls-key=/etc/selkie/tls.key
        - --tls-ca=/etc/selkie/ca.crt
        - --tls-peer=members.example.com # a name in the certificate
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: SELKIE_ADMIN # of the agent, and of commands in the pod
          value: http://:7947
        - name: SELKIE_ADMIN_TOKEN
          valueFrom: {secretKeyRef: {name: selkie, key: token}}
        ports:
        - {name: gossip-tcp, containerPort: 7946, protocol: TCP}
        - {name: admin, containerPort: 7947}
        readinessProbe:
          httpGet: {path: /readyz, port: admin}
          periodSeconds: 2
        livenessProbe:
          httpGet: {path: /livez, port: admin}
          timeoutSeconds: 3
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: tls, mountPath: /etc/selkie, readOnly: true} # a subPath would never be renewed
      volumes:
      - name: tls
        secret:
          secretName: selkie-tls
          defaultMode: 0440
          items:
          - {key: tls.crt, path: tls.crt}
          - {key: tls.key, path: tls.key}
          - {key: ca.crt, path: ca.crt}
