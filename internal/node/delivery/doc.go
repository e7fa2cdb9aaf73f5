// Package delivery carries the application's messages, requests and broadcasts. It repeats what it
// sends until that is confirmed, hands each message of another member to the application once, and
// keeps answers until their callers have them.
//
// The methods of a [Service] that handle input run on the loop: HandleDatagram, HandleStream,
// HandleGossip, TakeReceipts and BeginDownload, and so do Due, Expire and Check. Any goroutine may
// call Inbox, Lost and BroadcastReceiver. All other methods, and those of a [Request] and a
// [Download], may wait for the loop, and run on other goroutines.
package delivery
