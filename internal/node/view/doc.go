// Package view has the list of members that the application reads, and hands its changes to the
// watchers. A [View] never changes: the loop edits a [Draft], and puts the result into the [Feed].
//
// [Feed.Publish] and [Feed.PublishIfUnwatched] run on the loop. Any goroutine may call the other
// methods of a Feed, and read a View and its members.
package view
