# A patch for either StatefulSet, after https.yaml and lead.yaml. The job calls its agent over HTTPS,
# and trusts the ConfigMap selkie-api-ca. docs/agent/kubernetes.md shows how to apply it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: selkie
spec:
  template:
    spec:
      initContainers:
      - name: selkie
        startupProbe:
          httpGet: {scheme: HTTPS}
      containers:
      - name: report # as in lead.yaml
        env:
        - {name: SELKIE_ADMIN, value: "https://127.0.0.1:7947"}
        - {name: SELKIE_ADMIN_TLS_CA, value: /etc/selkie-api-ca/ca.crt}
        volumeMounts:
        - {name: api-ca, mountPath: /etc/selkie-api-ca, readOnly: true}
      volumes:
      - name: api-ca
        configMap: {name: selkie-api-ca}
