// Package postgres tests the fencing recipe of docs/library/leases.md on a real PostgreSQL. The
// tests need the server of .ci/postgres. In the root of the repository:
//
//	.ci/deploy postgres
package postgres
