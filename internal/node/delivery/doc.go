// Package delivery carries the application's messages, requests and broadcasts. It repeats what it
// sends until that is confirmed, hands each message of another member to the application once, and
// keeps answers until their callers have them. docs/internals/requests.md has the rules.
//
// A message or a request is a call. The calls between this node and one other member belong to a
// line, which has a mutex of its own, so that they need the loop only for datagrams. Package paths
// decides which way they take.
//
// The loop calls HandleDatagram, HandleGossip, MembersChanged, FollowSelf, Upkeep and Close. Any
// goroutine may call Inbox, Lost, Check and BroadcastReceiver. All other methods, and those of a
// [Request], may wait for the loop, and run on other goroutines.
package delivery
