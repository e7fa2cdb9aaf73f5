// Package docker tests the Dockerfile and the compose file on a real Docker engine. The tests need
// the engine of .ci/docker. In the root of the repository:
//
//	.ci/deploy docker
//	RUN=Compose .ci/deploy docker
package docker
