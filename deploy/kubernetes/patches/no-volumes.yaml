# A JSON patch for either StatefulSet, for a cluster without persistent volumes. The shared maps are
# then lost when all pods stop. docs/agent/kubernetes.md shows how to apply it.
- {op: remove, path: /spec/volumeClaimTemplates}
- {op: add, path: /spec/template/spec/volumes/-, value: {name: data, emptyDir: {}}}
