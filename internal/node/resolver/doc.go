// Package resolver finds the endpoints of services, and the members that own their keys. It indexes
// the offers in a view, applies the rules of package catalog to them, and caches the results.
// docs/internals/endpoints.md has the rules.
//
// The work runs on the callers' goroutines, and any goroutine may use a [Resolver] or a [Set].
// [Resolver.Resolve], [Resolver.Watch] and [Resolver.Version] may wait for the loop, and so must
// not be called on it. The methods of a [Directory] run on the loop.
package resolver
