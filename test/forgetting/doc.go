// Package forgetting tests that a forgotten member is not a new situation.
//
// Most other tests end soon after their last fault, with the cluster restored. These play histories
// after which members stay away, let more than twice a shortened ForgetAfter pass in virtual time,
// and then use the cluster. Time alone may end an alarm. It must not change readiness, worsen the
// health, or cause more work.
package forgetting
