// Package keeping checks that a cluster keeps its maps under default settings: through crashes,
// rolling restarts, cuts and outages of DNS. It also checks that these rules leave a first rollout
// easy. Whole nodes run on a simulated network in virtual time.
package keeping
