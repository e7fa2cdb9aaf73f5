// Package metadata has the names, key IDs and tags of all members: their encoding, our own, and the
// exchange that fetches missing ones. Service offers and the drain status are stored as tags too.
//
// The methods of a [Store] run on the loop, with these exceptions, which wait for it and so run on
// other goroutines: SetTags, SetTag, Offer, Withdraw, Drain, Resume, TakeItems and Answer. An
// [Encoded] value never changes.
package metadata
