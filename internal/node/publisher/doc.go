// Package publisher turns the notifications of the core and new metadata into views and events, and
// logs them. It also keeps the departed members of the view in step with the core, and with what an
// earlier process or another member knows of them.
//
// All methods of a [Publisher] run on the loop.
package publisher
