// Package kubernetes tests the manifests and the recipes of docs/agent/kubernetes.md on a real
// Kubernetes. The tests need the cluster of .ci/kubernetes. In the root of the repository:
//
//	.ci/deploy kubernetes
//	RUN=RollingRestart/daemonset .ci/deploy kubernetes
package kubernetes
