// Package recipes runs the manual's recipes and the files in deploy with the built command, beside
// real programs such as HAProxy, nginx, Traefik, Prometheus and Consul. Each machine has a network
// namespace and a root directory of its own.
//
// A busy machine can fail most of these tests, so "go test" skips those and "make real" runs them.
// They need Linux and root.
package recipes
